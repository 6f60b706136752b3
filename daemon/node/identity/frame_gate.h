// FrameGate: decides for each message from another daemon whether its sender counts. Only one
// process counts for a node id, only while it is a member, and its disk only while that is known
// not to be an old copy. A member that has just left may still end the commands of its clients. The
// Node asks it first, and does what it says.
#pragma once

#include <chrono>
#include <map>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/identity/disk_doubt.h"
#include "daemon/node/identity/return_check.h"
#include "daemon/node/identity/twin.h"

namespace torc::node {

struct Judgment {
  enum class Verdict {
    kTake,
    kHold,  // until the ReturnCheck releases it
    kDrop,
    kAnswer,  // the sender does not count, but gets an answer or an alarm; `outsider` says why
  };
  enum class Outsider {
    kSearches,     // it looks for the members, and may be a clone
    kHasOwnId,     // another process with this daemon's node id
    kAbsurdClock,  // following it could use up the range of the hybrid clock
    kRemoved,      // it was a member once
    kOutdated,     // it was out when the upgrade was finalized, and may run the previous release
  };

  Verdict verdict = Verdict::kDrop;
  Outsider outsider{};
  bool is_heard = false;      // a sign of life, also if the message is held or dropped
  bool tells_health = false;  // what it says of its sender is true of the member
};

// Whether the sender says that its own disk may have gone back in time.
bool is_in_doubt(const pb::Envelope& message);

class FrameGate {
 public:
  // For a member to learn that it has left, and to drain (operators/drain.h).
  static constexpr Duration kLeavingMax = std::chrono::seconds(10);

  FrameGate(Runtime& runtime, const ClusterState& cluster, Twin& twin, DiskDoubt& doubt,
            ReturnCheck& returns)
      : runtime_(runtime), cluster_(cluster), twin_(twin), doubt_(doubt), returns_(returns) {}

  // Also shows the message to the three parts that it asks. What only they need ends as kDrop.
  Judgment judge(pb::Envelope& message);
  // REQUIRES: gossip still knows the members of `before`.
  void on_view_changed(const ClusterView& before);

 private:
  struct Leaver {
    Address address;
    Instant until;
  };

  bool is_request_of_leaver(const pb::Envelope& message) const;
  // REQUIRES: this daemon is a member.
  Judgment judge_process(pb::Envelope& message);
  Judgment::Verdict judge_disk(const pb::Envelope& message);

  Runtime& runtime_;
  const ClusterState& cluster_;
  Twin& twin_;
  DiskDoubt& doubt_;
  ReturnCheck& returns_;
  std::map<NodeId, Leaver> leavers_;  // were alive when an epoch removed them
};

}  // namespace torc::node
