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

// An id without a sequence number gets `sequence`.
std::optional<StreamId> parse_stream_id(std::string_view text, uint64_t sequence = 0);
// These three functions fail the call if the word is no id. A bound may also be - or +, and a
// leading ( excludes its id.
StreamId id_at(Call& call, size_t i);
StreamId lower_bound_at(Call& call, size_t i);
StreamId upper_bound_at(Call& call, size_t i);

// Fails the call for an invalid subcommand of XGROUP or XINFO.
void fail_subcommand(Call& call);
// Fails the call because the key in word 2 has no group with the name in word 3.
void fail_no_group(Call& call);

// Returns the words of XREAD or XREADGROUP that are keys; as many ids follow them. The range is
// empty if the words are invalid.
Range stream_keys_in(const Arguments& arguments);

struct StreamReadOptions {
  Range keys;
  uint64_t count = 0;  // 0 sets no limit.
  std::optional<int64_t> timeout_ms{};
  // This word names the group, and the next one the consumer. It is 0 without a group.
  size_t group = 0;
  bool acknowledges = false;  // With NOACK, no entry becomes pending.

  static StreamReadOptions of(Call& call);
};
// Returns how the read waits, or nullopt if it never does. It looks at no key.
std::optional<Blocking> blocking_of_read(Call& call);

}  // namespace torc::node::commands
