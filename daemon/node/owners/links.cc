#include "daemon/node/owners/links.h"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <utility>

namespace torc::node {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

bool share_rack(const ClusterState& cluster, NodeId member) {
  const pb::TopologyMember* const self = cluster.named_in_topology(cluster.self);
  const pb::TopologyMember* const other = cluster.named_in_topology(member);
  return self != nullptr && other != nullptr && !self->rack().empty() &&
         self->rack() == other->rack();
}

// Gossip tells only whether a disk is low. A member with a low disk is assumed to take nothing but
// deletions.
DiskRoom room_by_gossip(const HealthState& health, NodeId member) {
  const auto told = health.refusals.find(member);
  if (told == health.refusals.end() || !told->second.values) return {};
  return {.free = DiskRoom::kNoGrowth, .reserve = DiskRoom::kNewData, .is_low = true};
}

}  // namespace

uint32_t Owners::best_of(ReplicaSet candidates) const {
  assert(candidates != 0);
  auto best = static_cast<uint32_t>(std::countr_zero(candidates));
  for_each_of(candidates, [&](uint32_t owner) {
    if (links[owner]->rank < links[best]->rank) best = owner;
  });
  return best;
}

ReplicaSet Owners::fastest_of(ReplicaSet candidates, const Quorum& quorum) const {
  assert(quorum.is_met_by(candidates));
  ReplicaSet chosen = 0;
  while (!quorum.is_met_by(chosen))
    chosen |= 1u << best_of(quorum.missed_by(chosen).members & candidates & ~chosen);
  return chosen;
}

Link& Links::to(NodeId member) {
  const auto [at, is_new] = links_.try_emplace(member.value);
  Link& link = at->second;
  if (is_new) {
    link.member = member;
    link.number = static_cast<uint32_t>(writes_.size());
    writes_.push_back(0);
  }
  judge(link);
  return link;
}

const std::shared_ptr<Owners>& Links::owners_of(uint32_t partition, bool is_joint) {
  const ClusterView& view = cluster_.newest_view();
  if (const std::pair now(&view, view.epoch()); std::exchange(view_, now) != now) owners_.clear();
  const std::span<const NodeId> from = view.owners(partition);
  const std::span<const NodeId> next =
      is_joint && !view.is_settled(partition) ? view.next_owners(partition) : from;
  std::shared_ptr<Owners>& owners = owners_[{from.data(), next.data()}];
  if (owners != nullptr) return owners;
  owners = std::make_shared<Owners>();
  const auto add = [&](std::span<const NodeId> members) {
    Quorum::Group group{.needed = static_cast<uint32_t>(membership::majority_of(members.size()))};
    for (const NodeId member : members) {
      auto at = std::ranges::find(owners->links, member, &Link::member);
      if (at == owners->links.end()) at = owners->links.insert(at, &to(member));
      group.members |= 1u << (at - owners->links.begin());
    }
    return group;
  };
  const Quorum::Group old_ones = add(from);
  const Quorum::Group new_ones = add(next);
  owners->from = old_ones.members;
  owners->to = new_ones.members;
  owners->majority = {old_ones, new_ones};
  return owners;
}

void Links::judge_anew(Owners& owners) {
  owners.judged_in = judgments_;
  owners.live = 0;
  for (uint32_t owner = 0; owner < owners.links.size(); ++owner) {
    judge(*owners.links[owner]);
    owners.live |= ReplicaSet{owners.links[owner]->is_live} << owner;
  }
  const bool are_enough = owners.majority.is_met_by(owners.live);
  owners.fastest = are_enough ? owners.fastest_of(owners.live, owners.majority) : 0;
}

void Links::judge(Link& link) {
  if (link.judged_at == runtime_.now.at) return;
  const Instant now = link.judged_at = runtime_.now.at;
  const NodeId member = link.member;
  link.is_live = cluster_.is_live(member);
  link.rank = link.read_limit = reads_.limit(member, now);
  link.store_limit = stores_.limit(member, now);
  if (!link.tells_room) link.room = room_by_gossip(health_, member);
  if (std::exchange(link.rack_epoch, cluster_.view->epoch()) != cluster_.view->epoch())
    link.is_in_own_rack = share_rack(cluster_, member);
  // An owner in this daemon's rack is asked first, unless it usually takes longer than the others
  // do at their slowest.
  if (link.is_in_own_rack) link.rank = reads_.mean(member, now) - microseconds(1);
  if (member == cluster_.self) {
    // This daemon needs no network to reach itself, so it is asked first unless its disk is slow.
    if (link.read_limit < milliseconds(10)) link.rank = Duration::min();
  } else if (runtime_.has_just_lost(member) || health_.stalling.contains(member) ||
             health_.doubtful_members.contains(member) ||
             health_.without_streams.contains(member)) {
    link.rank = Duration::max();
  }
}

void Links::send(Link& link, uint64_t epoch, RequestHead head, std::string_view key,
                 std::string_view record) {
  const size_t bytes = key.size() + record.size();
  const Channel stream = runtime_.stream_for(bytes);
  Link::Batch& open = link.batches[std::to_underlying(stream)];
  if (open.epoch != epoch || open.count == kBatchEntriesMax ||
      open.entries.size() >= kBatchBytesMax)
    flush(link, stream);
  head.key_bytes = static_cast<uint32_t>(key.size());
  if (carries_record(head.verb)) head.record_bytes = static_cast<uint32_t>(record.size());
  if (open.count++ == 0) {
    open.entries.reserve(std::max(sizeof head + bytes, open.last_bytes));
    open.epoch = epoch;
    if (unsent_.empty()) runtime_.deadlines.set(runtime_.now.at, *this, 0);
    unsent_.emplace_back(&link, stream);
  }
  append_entry(open.entries, head, key, record);
  if (runtime_.is_large(bytes)) flush(link, stream, head.round);
}

void Links::flush(Link& link, Channel stream, RoundId large_round) {
  Link::Batch& open = link.batches[std::to_underlying(stream)];
  if (std::exchange(open.count, 0) == 0) return;
  pb::Envelope message;
  pb::Batch& batch = *message.mutable_batch();
  batch.set_epoch(open.epoch);
  open.last_bytes =
      std::clamp(std::max(open.entries.size(), open.last_bytes / 2), size_t{1000}, kBatchBytesMax);
  batch.set_entries(std::exchange(open.entries, {}));
  batch.set_large_round(large_round);
  if (large_round == 0) batch.set_sent_us(runtime_.now.at.time_since_epoch() / microseconds(1));
  runtime_.send_to(link.member, cluster_.address_of(link.member), stream, message);
}

void Links::on_deadline(uint64_t /*cookie*/) {
  for (const auto& [link, stream] : unsent_) flush(*link, stream);
  unsent_.clear();
}

void Links::on_reply(NodeId from, const pb::BatchReply& reply) {
  const auto link = links_.find(from.value);
  if (link == links_.end()) return;
  const Instant now = link->second.heard_at = runtime_.now.at;
  link->second.tells_room = reply.has_disk_free();
  if (reply.has_disk_free())
    link->second.room = {reply.disk_free(), reply.disk_reserve(), reply.is_disk_low()};
  if (reply.has_records()) writes_[link->second.number] = reply.writes();
  if (reply.sent_us() == 0 || (!reply.has_records() && !reply.has_stored())) return;
  // The sample is clamped, since the reply may be meant for an earlier process, whose clock had
  // another origin.
  constexpr int64_t kLongestUs = 5'000'000;
  const int64_t now_us = now.time_since_epoch() / microseconds(1);
  const int64_t us = now_us - std::clamp(reply.sent_us(), now_us - kLongestUs, now_us);
  (reply.has_stored() ? stores_ : reads_).note(from, microseconds(us), now);
  if (from != cluster_.self) runtime_.metrics.replica_round_trips.add(static_cast<uint64_t>(us), 1);
}

void Links::on_silence(Link& link, Instant since) {
  const Instant now = runtime_.now.at;
  if (link.heard_at > since) return;
  link.heard_at = now;  // One silence counts once, however many rounds wait for the member.
  reads_.note(link.member, now - since, now);
}

void Links::on_peer_lost(const Address& peer) {
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (cluster_.address_of(id) == peer) runtime_.streams_lost_at[id] = runtime_.now.at;
  }
  on_liveness_changed();
}

void Links::on_liveness_changed() {
  ++judgments_;
  if (cluster_.view == nullptr) return;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    if (const auto link = links_.find(member.id()); link != links_.end())
      link->second.judged_at = {};
  }
}

}  // namespace torc::node
