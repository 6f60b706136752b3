#include "membership/member_table.h"

#include <xxhash.h>

#include <algorithm>
#include <cassert>

namespace torc::membership {

uint32_t start_hash(const MemberInfo& member) {
  const uint64_t parts[] = {member.id.value, member.start};
  return is_live(member.liveness) ? static_cast<uint32_t>(XXH3_64bits(parts, sizeof parts)) : 0;
}

MemberTable::MemberTable(size_t strangers_max, size_t banned_max)
    : strangers_max_(strangers_max), banned_max_(banned_max) {}

MemberTable::Outcome MemberTable::apply(const Rumor& rumor, Instant now) {
  const NodeId id = rumor.member.id;
  if (banned_.contains(id)) return Outcome::kOld;

  const auto found = entries_.find(id);
  if (found == entries_.end()) {
    // Dead members that the topology does not name are not learnt.
    if (!membership::is_live(rumor.member.liveness) || is_full_of_strangers()) {
      return Outcome::kOld;
    }
    Entry& entry = entries_[id];
    ids_.push_back(id);
    entry.rumor = rumor;
    entry.rumor.member.since = now;
    ++strangers_;
    ++live_;
    starts_digest_ += start_hash(rumor.member);
    return Outcome::kLearnt;
  }

  Rumor& known = found->second.rumor;
  if (!supersedes(rumor.member, known.member)) {
    return supersedes(known.member, rumor.member) ? Outcome::kStale : Outcome::kOld;
  }
  const bool other_liveness = rumor.member.liveness != known.member.liveness;
  const bool other_address =
      rumor.member.peer != known.member.peer || rumor.member.client != known.member.client;
  const bool other_offer =
      rumor.member.tags != known.member.tags || rumor.member.is_unready != known.member.is_unready;
  const Instant since = other_liveness ? now : known.member.since;
  live_ += membership::is_live(rumor.member.liveness);
  live_ -= membership::is_live(known.member.liveness);
  starts_digest_ += start_hash(rumor.member) - start_hash(known.member);
  known = rumor;
  known.member.since = since;
  return other_liveness || other_address || other_offer ? Outcome::kChanged : Outcome::kRenewed;
}

NodeId MemberTable::longest_gone_stranger() const {
  const MemberInfo* longest = nullptr;
  for (const auto& [id, entry] : entries_) {
    const MemberInfo& member = entry.rumor.member;
    if (entry.named || membership::is_live(member.liveness)) continue;
    if (!longest || member.since < longest->since) longest = &member;
  }
  return longest ? longest->id : NodeId{};
}

bool MemberTable::add_named(const MemberInfo& member, Instant now) {
  if (banned_.erase(member.id) != 0) std::erase(banned_order_, member.id);

  const auto [found, is_new] = entries_.try_emplace(member.id);
  Entry& entry = found->second;
  if (!is_new && !entry.named) --strangers_;
  entry.named = true;
  MemberInfo& known = entry.rumor.member;
  if (is_new) {
    ids_.push_back(member.id);
    known = member;
    known.liveness = Liveness::kDead;
    known.since = now;
  } else if (known.incarnation == 0) {
    known.name = member.name;
    known.peer = member.peer;
    known.client = member.client;
  }
  return is_new;
}

void MemberTable::forget(NodeId id) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  if (!found->second.named) --strangers_;
  if (membership::is_live(found->second.rumor.member.liveness)) --live_;
  starts_digest_ -= start_hash(found->second.rumor.member);
  entries_.erase(found);
  std::swap(*std::find(ids_.begin(), ids_.end(), id), ids_.back());
  ids_.pop_back();
}

void MemberTable::ban(NodeId id) {
  assert(!entries_.contains(id));
  if (!banned_.insert(id).second) return;
  banned_order_.push_back(id);
  if (banned_order_.size() <= banned_max_) return;
  banned_.erase(banned_order_.front());
  banned_order_.pop_front();
}

const Rumor* MemberTable::find_rumor(NodeId id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second.rumor;
}

const MemberInfo* MemberTable::find(NodeId id) const {
  const Rumor* rumor = find_rumor(id);
  return rumor ? &rumor->member : nullptr;
}

bool MemberTable::has_live_below(NodeId id, size_t count) const {
  for (auto at = entries_.begin(); count > 0 && at != entries_.end() && at->first < id; ++at)
    count -= membership::is_live(at->second.rumor.member.liveness);
  return count == 0;
}

NodeId MemberTable::live_after(NodeId id, uint64_t places) const {
  if (live_ == 0) return {};
  places %= live_;
  for (auto at = entries_.upper_bound(id);; ++at) {
    if (at == entries_.end()) at = entries_.begin();
    if (membership::is_live(at->second.rumor.member.liveness) && places-- == 0) return at->first;
  }
}

bool MemberTable::is_live(NodeId id) const {
  const MemberInfo* member = find(id);
  return member && membership::is_live(member->liveness);
}

std::vector<NodeId> MemberTable::live_at(const Address& peer) const {
  std::vector<NodeId> ids;
  for (const auto& [id, entry] : entries_) {
    const MemberInfo& member = entry.rumor.member;
    if (member.peer == peer && membership::is_live(member.liveness)) ids.push_back(id);
  }
  return ids;
}

std::vector<MemberInfo> MemberTable::list() const {
  std::vector<MemberInfo> members;
  members.reserve(entries_.size());
  for (const auto& [id, entry] : entries_) members.push_back(entry.rumor.member);
  return members;
}

}  // namespace torc::membership
