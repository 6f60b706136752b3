#include "daemon/node/epochs/gossip_link.h"

#include <algorithm>

#include "daemon/node/health/availability.h"
#include "daemon/node/time/interval_clock.h"

namespace torc::node {

using membership::Liveness;
using membership::MemberInfo;

namespace {

// The address of a sender can be forged.
constexpr Duration kGreetInterval = std::chrono::milliseconds(200);

bool is_named(const ClusterView* view, NodeId id) {
  return view != nullptr && view->topology().find(id) != nullptr;
}

}  // namespace

void GossipLink::start(uint64_t restarts) {
  MemberInfo self;
  self.id = cluster_.self;
  self.name = runtime_.config.name;
  self.peer = runtime_.config.peer;
  self.client = runtime_.config.client;
  self.client_host = runtime_.config.client_host;
  self.cluster_port = runtime_.config.cluster_port;
  self.sentinel_port = runtime_.config.sentinel_port;
  self.incarnation = restarts << 32;
  self.liveness = Liveness::kAlive;
  self.since = runtime_.now.at;
  self.version = runtime_.config.version;
  self.start = runtime_.disk_mark.start;
  self.is_unready = true;
  gossip_ = std::make_unique<membership::Gossip>(runtime_.config.gossip, std::move(self), *this);
  cluster_.gossip = gossip_.get();
  gossip_->start(runtime_.now.at);
}

void GossipLink::on_view_changed(const ClusterView* before, uint64_t restarts) {
  const ClusterView* view = cluster_.view.get();
  if (gossip_ == nullptr) start(restarts);
  gossip_->set_topology(view->epoch(), view->digest());
  for (const pb::TopologyMember& named : view->topology().body().members()) {
    const NodeId id{named.id()};
    if (id == cluster_.self || is_named(before, id)) continue;
    MemberInfo member;
    member.id = id;
    member.name = named.name();
    member.peer = cluster_.last_address_of(id);
    member.client = Address::from_bytes(named.client());
    member.since = runtime_.now.at;
    member.is_unready = true;  // until it says otherwise
    gossip_->add_member(member, runtime_.now.at);
    on_member_changed(*gossip_->find(id));  // gossip may have known it before
  }
  if (before == nullptr) return;
  for (const pb::TopologyMember& named : before->topology().body().members()) {
    if (is_named(view, {named.id()})) continue;
    gossip_->remove_member({named.id()});
    told_.erase({named.id()});
    epochs_.erase({named.id()});
  }
}

void GossipLink::on_packet(const pb::Envelope& message) {
  const Address sender = Address::from_bytes(message.sender());
  const pb::GossipPacket& packet = message.gossip();
  gossip_->on_packet({message.from()}, sender, packet, runtime_.now.at);
  keeper_.on_epoch_heard(sender, packet.topology_epoch(), packet.topology_digest());
  const NodeId from{message.from()};
  if (!is_named(cluster_.view.get(), from)) return;
  epochs_[from] = packet.topology_epoch();
  greet_if_moved(message);
}

void GossipLink::greet_if_moved(const pb::Envelope& message) {
  const Address sender = Address::from_bytes(message.sender());
  const MemberInfo* const known = gossip_->find({message.from()});
  if (known != nullptr && known->incarnation == 0 && known->peer != sender &&
      runtime_.now.at >= greet_at_) {
    greet_at_ = runtime_.now.at + kGreetInterval;
    gossip_->greet(sender);
  }
}

void GossipLink::on_push_pull(const pb::Envelope& message) {
  const Address sender = Address::from_bytes(message.sender());
  const pb::PushPull& state = message.push_pull();
  gossip_->on_push_pull({message.from()}, sender, state, runtime_.now.at);
  keeper_.on_epoch_heard(sender, state.topology_epoch(), state.topology_digest());
}

void GossipLink::answer_removed(const pb::Envelope& message) {
  const Address sender = Address::from_bytes(message.sender());
  const pb::GossipPacket& packet = message.gossip();
  keeper_.on_epoch_of_removed(sender, *cluster_.view->topology().find_removed({message.from()}),
                              packet.topology_epoch(), packet.topology_digest());
  if (packet.has_ping()) tell_epoch(sender);
  if (message.has_push_pull() || message.has_topology_pull() || message.has_agreement() ||
      message.has_topology()) {
    keeper_.tell_with_addresses(sender);
  }
}

void GossipLink::answer_outdated(const pb::Envelope& message) {
  const Address sender = Address::from_bytes(message.sender());
  if (message.gossip().has_ping()) tell_epoch(sender);
  if (message.has_push_pull() || message.has_topology_pull()) keeper_.tell(sender);
}

void GossipLink::tell_epoch(const Address& to) {
  pb::GossipPacket word;
  word.set_topology_epoch(cluster_.view->epoch());
  word.set_topology_digest(cluster_.view->digest());
  send_packet(to, word);
}

void GossipLink::on_stream_lost(const Address& peer, membership::StreamLoss loss) {
  if (gossip_ != nullptr) gossip_->on_stream_lost(peer, loss, runtime_.now.at);
}

void GossipLink::on_time() {
  if (gossip_ != nullptr && gossip_->next_deadline() <= runtime_.now.at) {
    gossip_->set_wall_clock(runtime_.now);
    gossip_->on_time(runtime_.now.at);
  }
}

void GossipLink::leave() {
  if (gossip_ != nullptr) gossip_->leave(runtime_.now.at);
}

Instant GossipLink::next_deadline() const {
  return gossip_ != nullptr ? gossip_->next_deadline() : kNever;
}

void GossipLink::count_members(NodeMetrics& metrics) const {
  if (gossip_ != nullptr) {
    metrics.local_health = gossip_->local_health();
    metrics.probes_failed = gossip_->counters().suspicions;
    metrics.refutations = gossip_->counters().refutations;
  }
  if (cluster_.view == nullptr) return;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    const Liveness liveness = cluster_.liveness_of(id);
    metrics.members_out += membership::is_out(member);
    if (!cluster_.view->counts(id) && !membership::is_live(liveness)) continue;
    const auto heard = epochs_.find(id);
    const uint64_t epoch = id == cluster_.self      ? cluster_.view->epoch()
                           : heard == epochs_.end() ? 0
                                                    : heard->second;
    uint64_t round_trip_us = 0;
    if (gossip_ != nullptr && id != cluster_.self) {
      const Duration trip = gossip_->hearing(id).round_trip.value_or(Duration());
      round_trip_us = static_cast<uint64_t>(
          std::chrono::duration_cast<std::chrono::microseconds>(trip).count());
    }
    metrics.members.push_back(
        {member.name(), liveness, epoch, round_trip_us, cluster_.tags_of(id)});
    switch (liveness) {
      case Liveness::kAlive:
        ++metrics.members_alive;
        break;
      case Liveness::kSuspect:
        ++metrics.members_suspect;
        break;
      case Liveness::kDead:
      case Liveness::kLeft:
        ++metrics.members_dead;
        break;
    }
  }
}

void GossipLink::wrap(const pb::GossipPacket& packet, pb::Envelope& message) const {
  *message.mutable_gossip() = packet;
  tell_refusals(time_, disk_, message);
  message.set_kept_hlc(disk_.kept_hlc);
}

void GossipLink::send_packet(const Address& to, const pb::GossipPacket& packet) {
  wrap(packet, packet_);
  tell_time(time_, runtime_.now, packet_);
  runtime_.send(to, Channel::kDatagram, packet_);
}

void GossipLink::send_packet_by_stream(const Address& to, const pb::GossipPacket& packet) {
  pb::Envelope message;
  wrap(packet, message);
  runtime_.send(to, Channel::kStream, message);
}

void GossipLink::send_push_pull(const Address& to, const pb::PushPull& state) {
  pb::Envelope message;
  *message.mutable_push_pull() = state;
  runtime_.send(to, Channel::kStream, message);
}

void GossipLink::on_member_changed(const MemberInfo& member) {
  // Ignore members that the topology does not name: rumors about them can be forged in any number.
  if (!is_named(cluster_.view.get(), member.id)) return;
  changed_.push_back(member.id);
  if (member.id == cluster_.self) return;  // its tags
  const Told before = std::exchange(told_[member.id], {member.liveness, member.peer});
  if (before.peer && before.peer != member.peer) moved_.push_back(member.id);
  if (before.liveness == member.liveness) return;
  liveness_changed_ = true;
  const bool is_bad = member.liveness == Liveness::kDead &&
                      !membership::is_dataless(*cluster_.named_in_topology(member.id));
  runtime_.env.log(is_bad ? LogLevel::kWarning : LogLevel::kInfo,
                   membership::to_sentence(cluster_.name_of(member.id), member.liveness));
}

}  // namespace torc::node
