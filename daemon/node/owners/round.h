// Round: one request to the owners that a partition has in one epoch, with a tally of their
// answers. While the partition moves, the owners are the old ones and the new ones, and a quorum
// needs enough of both.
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

// An owner that answers "later" is asked again after kRetrySoon. An owner that is silent is asked
// again after kResendAfter at the earliest.
constexpr Duration kRetrySoon = std::chrono::milliseconds(20);
constexpr Duration kResendAfter = std::chrono::milliseconds(250);

class Round {
 public:
  explicit Round(Links& links) : links_(&links) {}

  // Takes the partition's owners from the newest view, and clears the tally. The new owners of a
  // moving partition are included unless the rule `joint` is switched off. It sends nothing.
  void address(uint32_t partition, Rule joint, std::span<const NodeId> left_out = {});
  // Clears the tally, for another request to the same owners.
  void clear() { asked = repeated = answered = refused = later = failed = full = 0; }
  void judge_liveness() {
    links_->judge(*owners_);
    reachable_ = owners_->live & ~left_out_;
  }

  // Makes the round's next messages carry the newest epoch. The round still counts the owners of
  // the epoch in which it was addressed.
  void restamp() { epoch_ = links_->cluster().newest_view().epoch(); }

  uint64_t epoch() const { return epoch_; }
  uint32_t partition() const { return partition_; }
  // Returns true if the owners or their roles have changed since the round's epoch, or if the epoch
  // `flush` is later than that.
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
  // Returns those of the members that are owners in this round.
  ReplicaSet set_of(std::span<const NodeId> members) const;

  ReplicaSet all() const { return owners_->from | owners_->to; }
  // Returns the owners whose records count. Every acknowledged write is with the old owners,
  // whereas a new owner may have only a write that has failed.
  ReplicaSet compared() const {
    return links_->runtime().keeps(Rule::kReadOldOwners) ? owners_->from : all();
  }
  ReplicaSet reachable() const { return reachable_; }
  ReplicaSet unasked() const { return reachable_ & ~asked; }
  ReplicaSet awaited() const { return reachable_ & asked & ~(answered | refused | later | failed); }
  // Returns the owners that have agreed, or may still agree.
  ReplicaSet possible() const { return answered | (reachable_ & ~(refused | failed)); }

  // Returns true if each owner that was sent the record has refused it for lack of disk space, so
  // that none has it.
  bool has_found_no_room() const { return full != 0 && full == asked && repeated == 0; }
  // Returns the owners whose disks take such a record, according to their last reports.
  ReplicaSet with_room(DiskRoom::Limit limit, size_t record_bytes = 0) const {
    ReplicaSet owners = 0;
    for (uint32_t owner = 0; owner < owners_->links.size(); ++owner)
      owners |= ReplicaSet{link(owner).room.takes(limit, record_bytes)} << owner;
    return owners;
  }
  // Returns the owners whose disks refuse all new data. It is a quick test for the usual case, in
  // which there are none.
  ReplicaSet low_on_room() const {
    ReplicaSet owners = 0;
    for (uint32_t owner = 0; const Link* const link : owners_->links)
      owners |= ReplicaSet{link->room.is_low} << owner++;
    return owners;
  }

  // Returns the quorum for the level, or the reason why the level is impossible.
  std::expected<Quorum, std::string> quorum_of(Level level, bool at_least_majority = false) const;
  const Quorum& majority() const { return owners_->majority; }
  // fastest() returns the reachable owners that are likely to meet the quorum first, and best_of()
  // the one of `owners` with the lowest rank.
  ReplicaSet fastest(const Quorum& quorum) const {
    const bool is_usual = reachable_ == owners_->live && quorum == majority();
    return is_usual ? owners_->fastest : owners_->fastest_of(reachable_, quorum);
  }
  uint32_t best_of(ReplicaSet owners) const { return owners_->best_of(owners); }
  // Returns the longest of these owners' time limits, for reads or for stores.
  Duration usual(Duration Link::* limit, ReplicaSet owners) const {
    Duration longest{};
    for_each_of(owners, [&](uint32_t owner) { longest = std::max(longest, link(owner).*limit); });
    return longest;
  }

  // Called when too few owners are reachable. Contacts the owners that are considered dead, and
  // returns nullopt while that may still help a request that began at `since`. After that it
  // returns the request's error.
  std::optional<ErrorReply> redial(Redialer& redialer, const Quorum& quorum, Instant since) const;
  ErrorReply too_few_error(const Quorum& quorum) const;
  // Describes the tally for an error message: "n2 n3 answered, n1 failed, n4 did not".
  std::string who_answered() const;
  std::string names(ReplicaSet owners) const;

  ReplicaSet asked = 0;
  ReplicaSet repeated = 0;  // These owners were sent the record more than once.
  ReplicaSet answered = 0;
  ReplicaSet refused = 0;  // These refusals are final, but a higher ballot may pass.
  // These owners are to be asked again: they have put the request off, or it may be lost.
  ReplicaSet later = 0;
  ReplicaSet failed = 0;
  ReplicaSet full = 0;  // These owners have failed because their disks have no room.

 private:
  Links* links_;
  std::shared_ptr<Owners> owners_;
  uint64_t epoch_ = 0;
  uint32_t partition_ = 0;
  ReplicaSet left_out_ = 0;
  ReplicaSet reachable_ = 0;
};

}  // namespace torc::node
