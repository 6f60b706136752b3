// FormatMarker: marks this daemon's store with the format of a newer version, from when on the
// previous release refuses the store. A member does that when it is told to, as an upgrade is
// finalized, or else before it acts in the new version (README.md). Driven by its Node.
#pragma once

#include <cstdint>
#include <optional>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class FormatMarker {
 public:
  FormatMarker(Runtime& runtime, const ClusterState& cluster)
      : runtime_(runtime), cluster_(cluster) {}

  // Takes what the store held at the start: its mark, and whether an epoch.
  void start(uint32_t format, bool has_epoch);
  // REQUIRES for the rest: this daemon is a member.
  void on_view_changed();
  void on_order(const pb::Envelope& message);
  // Whether the store is marked for the message's version. If not, the marking begins, and the
  // message is to be dropped like one that was lost.
  bool is_ready_for(const pb::Envelope& message) {
    return message.version() <= marked_ || catch_up_with(message.version());
  }
  void describe(pb::StatusReply& reply) const;

 private:
  bool catch_up_with(uint32_t version);
  void mark(uint32_t version);

  Runtime& runtime_;
  const ClusterState& cluster_;
  uint32_t marked_ = kOldestVersion;
  std::optional<uint32_t> stored_version_;  // of the epoch that the store held at the start
  bool is_marking_ = false;
};

}  // namespace torc::node
