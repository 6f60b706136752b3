// What Interests and Outboxes share: each has one message under way to a member, and sends it again
// until it is acknowledged.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

constexpr Duration kPubsubResend = std::chrono::milliseconds(250);
// No client waits longer for a member that does not acknowledge.
constexpr Duration kPubsubPatience = std::chrono::seconds(1);

struct Unacknowledged {
  std::optional<Instant> since{};  // none: no message is under way
  Instant sent_at{};

  bool is_overdue(Instant now) const { return since && now - *since >= kPubsubPatience; }
  bool may_send(Instant now) const { return !since || now - sent_at >= kPubsubResend; }
  void on_sent(Instant now) {
    since = since.value_or(now);
    sent_at = now;
  }
};

// Which start of a member its messages are of.
struct HeardStart {
  uint64_t start = 0;
  uint64_t hlc = 0;  // when the first of them was sent

  // False for a late message of an earlier start.
  bool is_replaced_by(uint64_t other, const pb::Envelope& message) const {
    return other != start && message.hlc() >= hlc;
  }
};

}  // namespace torc::node
