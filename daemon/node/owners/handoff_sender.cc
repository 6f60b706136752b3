#include "daemon/node/owners/handoff_sender.h"

#include <algorithm>
#include <utility>

namespace torc::node {
namespace {

// A joining member that is cut off for a minute is dropped from the cluster, with all the writes
// that it keeps.
bool may_be_dropped(const ClusterView& view, NodeId member) {
  return view.topology().find(member)->role() == pb::JOINING;
}

}  // namespace

std::vector<NodeId> HandoffSender::members_of(const pb::TopologyBody& topology,
                                              uint32_t partition) const {
  std::vector<NodeId> members;
  // A member that is out is no fallback, since purges do not wait for the writes that it keeps.
  for (const pb::TopologyMember& member : topology.members()) {
    if (membership::takes_data(member)) members.push_back({member.id()});
  }
  if (members.empty()) return members;
  std::ranges::rotate(members, members.begin() + partition % members.size());
  std::ranges::stable_partition(members, [this](NodeId id) { return health_.reaches(id); });
  return members;
}

std::vector<NodeId> HandoffSender::fallbacks_for(uint32_t partition) const {
  const ClusterView& view = *cluster_.view;
  std::vector<NodeId> members = members_of(view.topology().body(), partition);
  std::erase_if(members, [&](NodeId id) {
    return !cluster_.is_live(id) || may_be_dropped(view, id) ||
           contains(view.owners(partition), id) || contains(view.next_owners(partition), id);
  });
  return members;
}

void HandoffSender::relay(RequestId id, pb::KeptWrite write) {
  const ClusterView& view = *cluster_.view;
  // The view of a daemon that has left is out of date, so its dismissal tells the members.
  const pb::TopologyBody& newest =
      (cluster_.dismissal != nullptr ? *cluster_.dismissal : view.topology()).body();
  std::vector<NodeId> members = members_of(newest, view.partition_of(write.key()));
  std::erase(members, cluster_.self);
  if (members.empty())
    return runtime_.reply(id, ErrorReply{ErrorReply::kUnavailable, "there is no other member"});
  const size_t owners = std::min<size_t>(newest.parameters().replication(), members.size());
  keep({id, runtime_.now.at + request_timeout(view), std::move(write), std::move(members),
        membership::majority_of(owners)});
}

void HandoffSender::await_majority(RoundId id, const Round& round, pb::KeptWrite write) {
  const Quorum majority = round.majority();
  if (!majority.is_met_by(round.possible()) || runtime_.is_large(write.record().size()) ||
      awaited_.size() == kAwaitedMax) {
    return keep_once(std::move(write));
  }
  std::vector<NodeId> owners(std::bit_width(round.all()));
  for_each_of(round.all(), [&](uint32_t owner) { owners[owner] = round.link(owner).member; });
  awaited_[id] = {std::move(write), majority, std::move(owners), round.answered,
                  runtime_.deadlines.set(runtime_.now.at + kMajorityWait, *this, kAwaitedBit | id)};
}

void HandoffSender::on_stored(RoundId id, NodeId owner) {
  const auto at = awaited_.find(id);
  if (at == awaited_.end()) return;
  Awaited& awaited = at->second;
  for (size_t bit = 0; bit < awaited.owners.size(); ++bit) {
    if (awaited.owners[bit] == owner) awaited.stored |= 1u << bit;
  }
  if (!awaited.majority.is_met_by(awaited.stored)) return;
  runtime_.deadlines.cancel(awaited.timer);
  awaited_.erase(at);
}

void HandoffSender::keep_once(pb::KeptWrite write) {
  const ClusterView& view = *cluster_.view;
  std::vector<NodeId> members = members_of(view.topology().body(), write.partition());
  if (!membership::is_dataless(*cluster_.named_in_topology(cluster_.self))) {
    std::erase(members, cluster_.self);
    members.insert(members.begin(), cluster_.self);
  }
  std::erase_if(members, [&](NodeId id) { return may_be_dropped(view, id); });
  if (members.empty()) return;
  keep({std::nullopt, runtime_.now.at + request_timeout(view), std::move(write), std::move(members),
        1});
}

void HandoffSender::keep(Order order) {
  order.write.set_operation(++last_id_);
  Running& running = running_[last_id_] = {std::move(order)};
  running.timer = runtime_.deadlines.set(runtime_.now.at + kResendAfter, *this, last_id_);
  ask(running, running.order.needed);
}

void HandoffSender::ask(Running& running, size_t more) {
  const std::vector<NodeId>& members = running.order.members;
  for (size_t left = members.size(); more > 0 && left > 0; --left) {
    const NodeId member = members[running.asked++ % members.size()];
    if (running.kept_by.contains(member) || running.full.contains(member)) continue;
    pb::Envelope message;
    *message.mutable_handoff() = running.order.write;
    runtime_.send_to(member, cluster_.address_of(member), Channel::kStream, message);
    --more;
  }
}

void HandoffSender::on_reply(const pb::Envelope& message) {
  const pb::KeptReply& reply = message.handoff_reply();
  const auto at = running_.find(reply.operation());
  const NodeId from{message.from()};
  if (at == running_.end() || !contains(at->second.order.members, from)) return;
  Running& running = at->second;
  Order& order = running.order;
  if (reply.status() == pb::OK) running.kept_by.insert(from);
  if (reply.status() == pb::DISK_FULL) running.full.insert(from);
  if (running.kept_by.size() >= order.needed) {
    for (const NodeId member : order.members) {
      if (!running.kept_by.contains(member)) continue;
      order.reply.kept_by += (order.reply.kept_by.empty() ? "" : " ") + cluster_.name_of(member);
    }
    end(at->first, std::move(order.reply));
  } else if (order.members.size() - running.full.size() < order.needed) {
    end(at->first, ErrorReply{ErrorReply::kDiskFull, "too few members have room on their disks"});
  } else if (reply.status() != pb::OK && running.asked < order.members.size()) {
    ask(running, 1);
  }
}

void HandoffSender::on_deadline(uint64_t cookie) {
  if ((cookie & kAwaitedBit) != 0)
    return keep_once(std::move(awaited_.extract(cookie & ~kAwaitedBit).mapped().write));
  Running& running = running_.at(cookie);
  if (runtime_.now.at >= running.order.deadline) {
    return end(cookie,
               ErrorReply{ErrorReply::kTimeout, "outcome unknown: too few members keep the write"});
  }
  // A member keeps every copy that it is sent, so the request is repeated to the same member only
  // after a longer delay.
  const Duration delay = kResendAfter * (running.asked < running.order.members.size() ? 1 : 4);
  running.timer = runtime_.deadlines.set(std::min(runtime_.now.at + delay, running.order.deadline),
                                         *this, cookie);
  ask(running, running.order.needed - running.kept_by.size());
}

void HandoffSender::end(uint64_t operation, Reply reply) {
  const Running ended = std::move(running_.extract(operation).mapped());
  runtime_.deadlines.cancel(ended.timer);
  if (ended.order.id) runtime_.answer(*ended.order.id, std::move(reply), ended.order.deadline);
}

}  // namespace torc::node
