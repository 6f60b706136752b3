// Round: one question to the owners of a partition, as one epoch has them, and who has said what.
// While the partition moves these are the old owners and the new ones, and a quorum needs enough of
// both. Part of an Attempt, or of the reading of a page.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>

#include "daemon/node/coordinator/links.h"
#include "daemon/node/coordinator/quorum.h"
#include "daemon/node/coordinator/redialer.h"

namespace torc::node {

// An owner that says "later" is asked again after the first delay, and one that is silent after the
// second at the earliest.
constexpr Duration kRetrySoon = std::chrono::milliseconds(20);
constexpr Duration kResendAfter = std::chrono::milliseconds(250);

template <typename Visit>
void for_each_of(ReplicaSet owners, Visit visit) {
  for (; owners != 0; owners &= owners - 1) visit(static_cast<uint32_t>(std::countr_zero(owners)));
}

class Round {
 public:
  Round(Runtime& runtime, const ClusterState& cluster, Links& links, Redialer& redialer)
      : runtime_(runtime), cluster_(cluster), links_(links), redialer_(redialer) {}

  // The owners as the view has them now, also the new ones by the rule `joint`. Nobody is asked.
  void address(uint32_t partition, Rule joint, std::span<const NodeId> left_out = {});
  // The same owners get another question.
  void clear() { asked = repeated = answered = refused = later = failed = full = 0; }
  void judge_liveness();

  uint64_t epoch() const { return epoch_; }
  uint32_t partition() const { return partition_; }
  // The owners, or their roles, have changed since; or this flush is later.
  bool is_outdated(uint64_t flush) const {
    return std::max(cluster_.newest_view().changed_at(partition_), flush) > epoch_;
  }
  Link& link(uint32_t owner) const { return *links_of_[owner]; }
  std::optional<uint32_t> index_of(NodeId member) const;

  ReplicaSet all() const { return from_ | to_; }
  // Whose records count. What was acknowledged is with the old owners; a new one may have only a
  // write that failed.
  ReplicaSet compared() const { return runtime_.keeps(Rule::kReadOldOwners) ? from_ : all(); }
  ReplicaSet reachable() const { return reachable_; }
  ReplicaSet unasked() const { return reachable_ & ~asked; }
  ReplicaSet awaited() const { return reachable_ & asked & ~(answered | refused | later | failed); }
  // Those that have agreed, or may yet.
  ReplicaSet possible() const { return answered | (reachable_ & ~(refused | failed)); }

  // The error says why the level cannot be.
  std::expected<Quorum, std::string> quorum_of(Level level, bool at_least_majority = false) const;
  Quorum majority() const;
  // The reachable owners that are likely to meet the quorum first, and the best of them.
  ReplicaSet fastest(const Quorum& quorum) const;
  uint32_t best_of(ReplicaSet owners) const;

  // Too few owners are reachable: the dead are called. Nullopt while that may help, for a request
  // that began at `since`; else its error.
  std::optional<ErrorReply> redial(const Quorum& quorum, Instant since);
  ErrorReply too_few_error(const Quorum& quorum) const;
  // "n2 n3 answered, n1 failed, n4 did not".
  std::string who_answered() const;
  std::string names(ReplicaSet owners) const;

  ReplicaSet asked = 0;
  ReplicaSet repeated = 0;  // were sent the record more than once
  ReplicaSet answered = 0;
  ReplicaSet refused = 0;  // for good; a higher ballot may pass
  ReplicaSet later = 0;    // have done nothing, or the question may be lost: to be asked again
  ReplicaSet failed = 0;
  ReplicaSet full = 0;  // of those: their disks have no room

 private:
  Runtime& runtime_;
  const ClusterState& cluster_;
  Links& links_;
  Redialer& redialer_;
  uint64_t epoch_ = 0;
  uint32_t partition_ = 0;
  uint32_t count_ = 0;
  ReplicaSet from_ = 0;  // at rest both are the same
  ReplicaSet to_ = 0;
  ReplicaSet left_out_ = 0;
  ReplicaSet reachable_ = 0;
  std::array<Link*, 2 * kOwnersMax> links_of_{};
};

}  // namespace torc::node
