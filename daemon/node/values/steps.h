// What the steps of an atomic command do to the value of their key, as the commands of Redis do it.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "daemon/node/base/atomic.pb.h"

namespace torc::node {

// What the steps see of a key, and leave behind.
struct AtomicState {
  std::optional<std::string> value{};  // none: there is no such key
  uint64_t expires_at_ms = 0;          // since the Unix epoch; 0: never, or there is no value

  bool operator==(const AtomicState&) const = default;
};

bool only_reads(const pb::AtomicCommand& command);
// Whether the outcome of the step holds the key's value.
bool returns_value(const pb::AtomicStep& step);
// By how much more than its own bytes the command can lengthen a value: SET_RANGE pads with zeros.
size_t padding_bytes_max(const pb::AtomicCommand& command);

// Runs all steps of the command in order. A step that ends in an error changes nothing, and the
// others still count. The values in the outcome have at most kValueBytesMax together. `now_ms`,
// since the Unix epoch, is what durations count from; an expiry that is not after it deletes the
// value. Positive durations are longer by `margin_ms`. If the kind or the condition of any step is
// unknown, all steps end in an error.
pb::AtomicOutcome apply(const pb::AtomicCommand& command, AtomicState& state, uint64_t now_ms,
                        uint64_t margin_ms = 0);

}  // namespace torc::node
