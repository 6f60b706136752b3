// Round: one question to the owners of a partition, as one epoch has them, and who has said what.
// While the partition moves these are the old owners and the new ones, and a quorum needs enough of
// both.
#pragma once

#include <algorithm>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "daemon/node/owners/links.h"
#include "daemon/node/owners/quorum.h"
#include "daemon/node/owners/redialer.h"

namespace torc::node {

// An owner that says "later" is asked again after the first delay, and one that is silent after the
// second at the earliest.
constexpr Duration kRetrySoon = std::chrono::milliseconds(20);
constexpr Duration kResendAfter = std::chrono::milliseconds(250);

class Round {
 public:
  explicit Round(Links& links) : links_(&links) {}

  // The owners as the view has them now, also the new ones by the rule `joint`. Nobody is asked.
  void address(uint32_t partition, Rule joint, std::span<const NodeId> left_out = {});
  // The same owners get another question.
  void clear() { asked = repeated = answered = refused = later = failed = full = 0; }
  void judge_liveness() {
    links_->judge(*owners_);
    reachable_ = owners_->live & ~left_out_;
  }

  // Its next messages are of the newest epoch, though it counts the owners of its own.
  void restamp() { epoch_ = links_->cluster().newest_view().epoch(); }

  uint64_t epoch() const { return epoch_; }
  uint32_t partition() const { return partition_; }
  // The owners, or their roles, have changed since; or this flush is later.
  bool is_outdated(uint64_t flush) const {
    return std::max(links_->cluster().newest_view().changed_at(partition_), flush) > epoch_;
  }
  Link& link(uint32_t owner) const { return *owners_->links[owner]; }
  std::optional<uint32_t> index_of(NodeId member) const {
    for (uint32_t owner = 0; owner < owners_->links.size(); ++owner) {
      if (link(owner).member == member) return owner;
    }
    return std::nullopt;
  }

  std::vector<NodeId> members(ReplicaSet owners) const;
  // Those of the members that are owners.
  ReplicaSet set_of(std::span<const NodeId> members) const;

  ReplicaSet all() const { return owners_->from | owners_->to; }
  // Whose records count. What was acknowledged is with the old owners; a new one may have only a
  // write that failed.
  ReplicaSet compared() const {
    return links_->runtime().keeps(Rule::kReadOldOwners) ? owners_->from : all();
  }
  ReplicaSet reachable() const { return reachable_; }
  ReplicaSet unasked() const { return reachable_ & ~asked; }
  ReplicaSet awaited() const { return reachable_ & asked & ~(answered | refused | later | failed); }
  // Those that have agreed, or may yet.
  ReplicaSet possible() const { return answered | (reachable_ & ~(refused | failed)); }

  // Each owner that was sent the record has refused it for lack of room, so none has it.
  bool has_found_no_room() const { return full != 0 && full == asked && repeated == 0; }
  // The owners whose disks take such a record, by what they have last told.
  ReplicaSet with_room(DiskRoom::Limit limit, size_t record_bytes = 0) const {
    ReplicaSet owners = 0;
    for (uint32_t owner = 0; owner < owners_->links.size(); ++owner)
      owners |= ReplicaSet{link(owner).room.takes(limit, record_bytes)} << owner;
    return owners;
  }
  // The owners whose disks refuse all new data. It is the quick test for the usual case of none.
  ReplicaSet low_on_room() const {
    ReplicaSet owners = 0;
    for (uint32_t owner = 0; const Link* const link : owners_->links)
      owners |= ReplicaSet{link->room.is_low} << owner++;
    return owners;
  }

  // The error says why the level cannot be.
  std::expected<Quorum, std::string> quorum_of(Level level, bool at_least_majority = false) const;
  const Quorum& majority() const { return owners_->majority; }
  // The reachable owners that are likely to meet the quorum first, and the best of them.
  ReplicaSet fastest(const Quorum& quorum) const {
    const bool is_usual = reachable_ == owners_->live && quorum == majority();
    return is_usual ? owners_->fastest : owners_->fastest_of(reachable_, quorum);
  }
  uint32_t best_of(ReplicaSet owners) const { return owners_->best_of(owners); }
  // The longest of their limits.
  Duration usual(Duration Link::* limit, ReplicaSet owners) const {
    Duration longest{};
    for_each_of(owners, [&](uint32_t owner) { longest = std::max(longest, link(owner).*limit); });
    return longest;
  }

  // Too few owners are reachable: the dead are called. Nullopt while that may help, for a request
  // that began at `since`; else its error.
  std::optional<ErrorReply> redial(Redialer& redialer, const Quorum& quorum, Instant since) const;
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
  Links* links_;
  std::shared_ptr<Owners> owners_;
  uint64_t epoch_ = 0;
  uint32_t partition_ = 0;
  ReplicaSet left_out_ = 0;
  ReplicaSet reachable_ = 0;
};

}  // namespace torc::node
