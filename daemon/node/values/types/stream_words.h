// The words that the commands on streams share: ids, subcommands, and the options of XREAD. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/node/values/outlook.h"
#include "daemon/node/values/types/stream.h"

namespace torc::node::commands {

constexpr const char* kInvalidId = "ERR Invalid stream ID specified as stream command argument";

// `sequence` is for an id that has none.
std::optional<StreamId> parse_stream_id(std::string_view text, uint64_t sequence = 0);
// They fail if the word is no id. A bound may also be - or +, and with ( it leaves its id out.
StreamId id_at(Call& call, size_t i);
StreamId lower_bound_at(Call& call, size_t i);
StreamId upper_bound_at(Call& call, size_t i);

// Of XGROUP and XINFO.
void fail_subcommand(Call& call);
// Of the group in word 3, at the key in word 2.
void fail_no_group(Call& call);

// The words of XREAD and XREADGROUP that are keys; as many ids follow. Empty if they are wrong.
Range stream_keys_in(const Arguments& arguments);

struct StreamReadOptions {
  Range keys;
  uint64_t count = 0;  // 0: all
  std::optional<int64_t> timeout_ms{};
  size_t group = 0;           // its word, which that of the consumer follows; 0: none
  bool acknowledges = false;  // NOACK: nothing becomes pending

  static StreamReadOptions of(Call& call);
};
// Looks at no key. Nullopt if it never waits.
std::optional<Blocking> blocking_of_read(Call& call);

}  // namespace torc::node::commands
