// Reads one value of Redis 6 to 8 or of Valkey, in any of their encodings. What is damaged, or of
// an unknown type, fails the input; a visitor may have got a part by then. It does not look for
// names that occur twice. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/rdb/format.h"
#include "daemon/rdb/input.h"
#include "storage/types/stream.h"

namespace torc::rdb {

using ElementVisitor = std::function<void(const Element&)>;

// Nullopt if torc has no such type.
std::optional<ValueType> type_of(Code code, unsigned version);

// Reads what follows the code. Returns why torc cannot store it though it is sound; mostly nothing.
// A stream is in memory as it is packed, since its groups come last, and are visited first.
std::string read_value(Input& input, Code code, const ElementVisitor& on_element,
                       storage::StreamVisitor& stream);

// Reads what a module has saved. Returns the name of its type.
std::string skip_module(Input& input);

struct Payload {
  std::string_view value;  // with its code
  unsigned version = 0;
};
// Of what DUMP has answered. Nullopt if its checksum is wrong.
std::optional<Payload> open_payload(std::string_view bytes);

}  // namespace torc::rdb
