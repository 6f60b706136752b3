// ChangePlan: what a change would do to the cluster: partitions and bytes that each member gains
// and loses, the balance, violated rack rules and missing copies. `torc plan` shows it, and its pin
// ties a commit to what was shown. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/state/partition_bytes.h"
#include "daemon/node/epochs/next_epoch.h"

namespace torc::node {

struct ChangePlan {
  struct Member {
    std::string name;
    // No value before: the member joins. No value after: it leaves.
    std::optional<pb::TopologyMember> before{};
    std::optional<pb::TopologyMember> after{};
    uint64_t partitions_before = 0;
    uint64_t partitions_after = 0;
    uint64_t in = 0;  // partitions
    uint64_t out = 0;
    // As PartitionBytes estimates them; no value if no member answered.
    std::optional<uint64_t> bytes_in{};
    std::optional<uint64_t> bytes_out{};
  };
  // Figures of one table.
  struct Shape {
    double load_max = 0;          // the fullest member's partitions over its fair share
    uint64_t racks_violated = 0;  // partitions with more owners in a rack than the rack rule allows
    uint64_t shortfall = 0;       // owners missing over all partitions
    uint32_t replication = 0;
    uint32_t failures_survived = 0;  // of any members, until keys or the voters lack a majority
  };

  uint64_t epoch = 0;  // the epoch the change is applied to
  std::string change{};
  std::vector<Member> members{};  // sorted by name
  uint64_t moved = 0;             // copies of partitions that would be made
  double seconds = 0;  // that they take at the present rate, of what is known of their size
  Shape before{};
  Shape after{};
  uint64_t pin = 0;                           // plan_pin()
  std::shared_ptr<const ClusterView> next{};  // the epoch that would begin the change
  std::string objection{};                    // why it cannot be committed; empty when it can
  std::string warning{};                      // about what will be lost or missing; may be empty
};

// `held` is before compression. The error says why the change is impossible.
std::expected<ChangePlan, std::string> plan_change(
    const ClusterView& view, const EpochChange& change, const BytesHeld& held,
    const std::function<bool(NodeId)>& runs = [](NodeId) { return true; });

// The plan as JSON; `id` is empty when it cannot be committed.
std::string plan_json(const ChangePlan& plan, const std::string& id);

}  // namespace torc::node
