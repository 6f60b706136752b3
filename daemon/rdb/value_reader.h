// Reads one value of Redis 6 to 8 or of Valkey, in any of their encodings. What is damaged, or of
// an unknown type, fails the input; a visitor may have got a part by then. It does not look for
// names that occur twice. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/rdb/format.h"
#include "daemon/rdb/hash_template.h"
#include "daemon/rdb/input.h"
#include "storage/types/stream.h"

namespace torc::rdb {

// Nullopt if torc has no such type.
std::optional<ValueType> type_of(Code code);
// Whether read_value() finds the end of such a value, be it of a type that torc lacks.
bool is_known(Code code);

// Reads what follows the code. Returns why torc cannot store it though it is sound; mostly nothing.
// A stream is in memory as it is packed, since its groups come last, and are visited first.
std::string read_value(Input& input, Code code, const ElementVisitor& on_element,
                       storage::StreamVisitor& stream, const HashTemplates& templates = {});

// Reads what a module has saved. Returns the name of its type.
std::string skip_module(Input& input);
// Reads one class of what modules have attached to a key. Returns its name.
std::string skip_key_metadata(Input& input);

struct Payload {
  std::string_view value;  // with its code
  unsigned version = 0;
};
// Of what DUMP has answered. Nullopt if its checksum is wrong.
std::optional<Payload> open_payload(std::string_view bytes);

}  // namespace torc::rdb
