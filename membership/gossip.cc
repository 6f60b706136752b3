#include "membership/gossip.h"

#include <xxhash.h>

#include <algorithm>
#include <cassert>
#include <utility>

#include "membership/gossip_impl.h"

namespace torc::membership {
namespace {

// Dead members still get gossip for this long, so that a live one can refute (memberlist's
// GossipToTheDeadTime).
constexpr Duration kGossipToTheDead = std::chrono::seconds(30);
// Helpers send a nack shortly before the probe's timeout.
constexpr int kNackPercentOfTimeout = 80;
// Beyond the round trips, for a member to answer a ping if it is not busy.
constexpr Duration kPromptAnswer = std::chrono::milliseconds(100);
constexpr Duration kDistanceMax = std::chrono::milliseconds(50);
// Among so few, a rumor is repeated so seldom that it misses a member now and then.
constexpr size_t kSmallCluster = 16;
// About as many as fit into a datagram.
constexpr size_t kLivingPerPacket = 16;

}  // namespace

Gossip::Impl::Impl(GossipConfig config, MemberInfo self, GossipEnv& env)
    : config_(config),
      env_(env),
      self_{std::move(self), NodeId{}},
      detector_(config.probe_interval, config.probe_timeout, config.indirect_probes, *this),
      ports_(config.indirect_probes, *this),
      relays_(config.probe_timeout * kNackPercentOfTimeout / 100, config.probe_interval),
      dials_(config.redial_interval) {
  assert(self_.member.id);
  self_.member.liveness = Liveness::kAlive;
  self_.member.incarnation = std::max<uint64_t>(self_.member.incarnation, 1);
}

void Gossip::Impl::start(Instant now) {
  assert(!started_);
  started_ = true;
  self_.member.since = now;
  sequence_ = static_cast<uint32_t>(env_.random());
  detector_.start(now);
  push_pulls_.start(config_.push_pull_interval, env_.random(), now);
  spread(self_, now);
}

void Gossip::Impl::add_member(const MemberInfo& member, Instant now) {
  if (!member.id || member.id == self_.member.id) return;
  if (!table_.add_named(member, now)) return;
  dials_.add_new(member.id, env_.random(), now);
  push_pulls_.want(member.id, env_.random(), now);
  env_.on_member_changed(*table_.find(member.id));
}

void Gossip::Impl::remove_member(NodeId id) {
  forget(id);
  table_.ban(id);
}

void Gossip::Impl::call(NodeId id, Instant now) {
  if (table_.find(id) == nullptr || table_.is_live(id)) return;
  dials_.hurry(id, now);
  push_pulls_.want(id, env_.random(), now);
}

void Gossip::Impl::forget(NodeId id) {
  table_.forget(id);
  queue_.remove(id);
  detector_.remove(id);
  ports_.remove(id);
  dials_.remove(id);
  push_pulls_.drop(id);
  suspects_.erase(id);
  hearings_.erase(id);
  moves_.erase(id);
}

void Gossip::Impl::set_tags(Tags tags, Instant now) {
  if (left_ || tags == self_.member.tags) return;
  self_.member.tags = std::move(tags);
  ++self_.member.incarnation;
  spread(self_, now);
  announce(self_);
  env_.on_member_changed(self_.member);
}

void Gossip::Impl::set_ready(bool is_ready, Instant now) {
  if (left_ || is_ready != self_.member.is_unready) return;
  self_.member.is_unready = !is_ready;
  ++self_.member.incarnation;
  spread(self_, now);
  // All members of a large cluster can change at once.
  if (live_members() <= kSmallCluster) announce(self_);
}

void Gossip::Impl::leave(Instant now) {
  if (left_ || !started_) return;
  self_.member.liveness = Liveness::kLeft;
  self_.member.since = now;
  left_ = true;
  announce(self_);
}

void Gossip::Impl::announce(const Rumor& rumor) {
  for (const MemberInfo& member : table_.list()) {
    if (table_.is_live(member.id)) tell(member.peer, rumor);
  }
}

void Gossip::Impl::tell(const Address& to, const Rumor& rumor) {
  pb::GossipPacket packet = new_packet();
  encode(rumor, packet.add_rumors());
  env_.send_packet(to, packet);
}

void Gossip::Impl::on_time(Instant now) {
  if (now < next_deadline()) return;
  // After a pause, timers are overdue and answers unread. The daemon must read them before it
  // judges others.
  const Duration late = now - detector_.next_deadline();
  if (late > config_.probe_timeout) {
    detector_.overslept(now);
    for (auto& [id, suspicion] : suspects_) suspicion.postpone(late);
  }
  detector_.on_time(now);
  for (const RelayedPing& relay : relays_.on_time(now)) {
    pb::GossipPacket packet = new_packet();
    packet.mutable_nack()->set_sequence(relay.requester_sequence);
    env_.send_packet(relay.requester, packet);
  }
  check_ports(now);
  ask_suspects(now);
  declare_overdue_dead(now);
  believe_moves(now);
  dials_.set_members(table_.has_live_below(self_.member.id, kEagerDialers) ? table_.size() + 1 : 1);
  for (const NodeId id : dials_.on_time(now)) dial(id);
  exchange_states(now);
  if (gossip_at_ <= now) gossip_round(now);
}

Instant Gossip::Impl::next_deadline() const {
  if (!started_ || left_) return kNever;
  Instant next =
      std::min({detector_.next_deadline(), ports_.next_deadline(), relays_.next_deadline(),
                dials_.next_deadline(), push_pulls_.next_deadline(), gossip_at_});
  for (const auto& [id, suspicion] : suspects_)
    next = std::min({next, suspicion.ask_at(), suspicion.dead_at()});
  for (const auto& [id, move] : moves_) next = std::min(next, move.believed_at);
  return next;
}

// One that has refuted already answers with its refutation.
void Gossip::Impl::ask_suspects(Instant now) {
  for (auto& [id, suspicion] : suspects_) {
    if (suspicion.ask_at() > now) continue;
    suspicion.note_asked();
    const Rumor& accusation = *table_.find_rumor(id);
    if (config_.lifeguard) tell(accusation.member.peer, accusation);
  }
}

void Gossip::Impl::declare_overdue_dead(Instant now) {
  std::vector<NodeId> overdue;
  for (const auto& [id, suspicion] : suspects_) {
    if (suspicion.dead_at() <= now) overdue.push_back(id);
  }
  for (const NodeId id : overdue) {
    if (!table_.find(id)) continue;  // removed in answer to an earlier verdict
    hear(accusation_of(id, Liveness::kDead), Source::kOwnVerdict, now);
  }
}

Rumor Gossip::Impl::accusation_of(NodeId id, Liveness liveness) const {
  Rumor accusation{*table_.find(id), self_.member.id};
  accusation.member.liveness = liveness;
  return accusation;
}

void Gossip::Impl::check_ports(Instant now) {
  const auto accuse = [&](NodeId id, Liveness liveness) {
    if (!table_.is_live(id)) return;
    Rumor accusation = accusation_of(id, liveness);
    accusation.port_is_closed = true;
    // Also if the member is suspect already: the others wait for a witness.
    spread(accusation, now);
    hurry_gossip(now);
    hear(accusation, Source::kOwnVerdict, now);
    if (liveness == Liveness::kDead && live_members() <= kSmallCluster) announce(accusation);
  };
  const PortChecks::Findings findings = ports_.on_time(table_.live_count(), now);
  for (const NodeId id : findings.proven) accuse(id, Liveness::kDead);
  for (const NodeId id : findings.closed) accuse(id, Liveness::kSuspect);
}

// The ping carries the sender's address and what it believes of the member, so that one considered
// dead can refute.
void Gossip::Impl::dial(NodeId id) {
  const Rumor& accusation = *table_.find_rumor(id);
  pb::GossipPacket packet = new_packet();
  packet.mutable_ping()->set_sequence(++sequence_);
  packet.mutable_ping()->set_target(id.value);
  packet.mutable_ping()->set_is_unheard(accusation.member.incarnation == 0);
  encode(self_, packet.add_rumors());
  if (accusation.member.incarnation > 0) encode(accusation, packet.add_rumors());
  drop_tags_to_fit(packet);
  env_.send_packet(accusation.member.peer, packet);
}

void Gossip::Impl::exchange_states(Instant now) {
  if (const std::optional<NodeId> wanted = push_pulls_.pop_wanted(now)) {
    env_.send_push_pull(table_.find(*wanted)->peer, whole_state(false));
  }
  if (!push_pulls_.is_periodic_due(now)) return;
  push_pulls_.schedule_periodic(push_pull_interval(config_.push_pull_interval, live_members()),
                                env_.random(), now);
  const auto lives = [](const MemberInfo& member) { return is_live(member.liveness); };
  // Usually nothing has changed, and comparing digests takes a thousandth of the bytes.
  for (const NodeId id : random_members(1, lives)) {
    env_.send_push_pull(table_.find(id)->peer, comparison());
  }
}

void Gossip::Impl::gossip_round(Instant now) {
  const auto listens = [now](const MemberInfo& member) {
    switch (member.liveness) {
      case Liveness::kAlive:
      case Liveness::kSuspect:
        return true;
      case Liveness::kDead:
        return now - member.since < kGossipToTheDead;
      case Liveness::kLeft:
        break;
    }
    return false;
  };
  gossiped_at_ = now;
  const std::vector<NodeId> listeners = random_members(config_.gossip_nodes, listens);
  for (const NodeId id : listeners) {
    pb::GossipPacket packet = new_packet();
    send_packed(table_.find(id)->peer, packet);
  }
  // Without a receiver, the next rumor or member starts the timer again.
  gossip_at_ = queue_.empty() || listeners.empty() ? kNever : now + config_.gossip_interval;
}

pb::GossipPacket Gossip::Impl::new_packet() const {
  pb::GossipPacket packet;
  packet.set_topology_epoch(topology_epoch_);
  packet.set_topology_digest(topology_digest_);
  packet.set_local_health(health_.score());
  return packet;
}

pb::PushPull Gossip::Impl::whole_state(bool reply) const {
  pb::PushPull state;
  state.set_reply(reply);
  state.set_topology_epoch(topology_epoch_);
  state.set_topology_digest(topology_digest_);
  encode(self_, state.add_members());
  for (const MemberInfo& member : table_.list()) {
    // A member that was never heard from has no state to send.
    if (member.incarnation > 0) encode(*table_.find_rumor(member.id), state.add_members());
  }
  return state;
}

pb::PushPull Gossip::Impl::comparison() const {
  pb::PushPull question;
  question.set_topology_epoch(topology_epoch_);
  question.set_topology_digest(topology_digest_);
  question.set_state_digest(state_digest());
  return question;
}

uint64_t Gossip::Impl::state_digest() const {
  uint64_t sum = 0;
  const auto add = [&sum](const MemberInfo& member) {
    const uint64_t parts[] = {member.id.value, member.incarnation,
                              static_cast<uint64_t>(member.liveness), member.start};
    sum += XXH3_64bits(parts, sizeof parts);
    if (const std::string tags = encode_tags(member.tags); !tags.empty())
      sum += XXH3_64bits_withSeed(tags.data(), tags.size(), member.id.value);
  };
  add(self_.member);
  for (const MemberInfo& member : table_.list()) {
    if (member.incarnation > 0) add(member);
  }
  return std::max<uint64_t>(sum, 1);
}

void Gossip::Impl::drop_tags_to_fit(pb::GossipPacket& packet) const {
  for (int i = packet.rumors_size() - 1; i >= 0; --i) {
    if (packet.ByteSizeLong() > config_.packet_bytes_max) packet.mutable_rumors(i)->clear_tags();
  }
}

void Gossip::Impl::pack(pb::GossipPacket& packet) {
  queue_.fill(packet, config_.packet_bytes_max,
              transmits_max(config_.retransmit_multiplier, live_members()));
}

void Gossip::Impl::pack_living(pb::GossipPacket& packet) {
  const auto is_alive = [](const MemberInfo& m) { return m.liveness == Liveness::kAlive; };
  BroadcastQueue living;
  for (const NodeId id : random_members(kLivingPerPacket, is_alive))
    living.push(*table_.find_rumor(id));
  living.push(self_);
  living.fill(packet, config_.packet_bytes_max, 1);
}

void Gossip::Impl::send_packed(const Address& to, pb::GossipPacket& packet) {
  pack(packet);
  if (packet.probe_case() == pb::GossipPacket::PROBE_NOT_SET && packet.rumors().empty()) return;
  env_.send_packet(to, packet);
}

NodeId Gossip::Impl::successor(uint64_t places) const {
  return table_.live_after(self_.member.id, places);
}

std::vector<NodeId> Gossip::Impl::helpers(NodeId target, size_t count) {
  return random_members(count, [target](const MemberInfo& member) {
    return member.id != target && member.liveness == Liveness::kAlive;
  });
}

uint32_t Gossip::Impl::ping(NodeId target) {
  const Rumor& rumor = *table_.find_rumor(target);
  pb::GossipPacket packet = new_packet();
  packet.mutable_ping()->set_sequence(++sequence_);
  packet.mutable_ping()->set_target(target.value);
  packet.mutable_ping()->set_starts_digest(starts_digest());
  // Tell the suspect, so that it can refute at once.
  if (config_.lifeguard && rumor.member.liveness != Liveness::kAlive)
    encode(rumor, packet.add_rumors());
  send_packed(rumor.member.peer, packet);
  return sequence_;
}

void Gossip::Impl::ask_to_ping(NodeId helper, NodeId target, uint32_t sequence) {
  pb::GossipPacket packet = new_packet();
  pb::PingRequest& request = *packet.mutable_ping_request();
  request.set_sequence(sequence);
  request.set_target(target.value);
  send_packed(table_.find(helper)->peer, packet);
}

void Gossip::Impl::ping_by_stream(NodeId target, uint32_t sequence) {
  pb::GossipPacket packet = new_packet();
  pb::Ping& ping = *packet.mutable_ping();
  ping.set_sequence(sequence);
  ping.set_target(target.value);
  ping.set_by_stream(true);
  env_.send_packet_by_stream(table_.find(target)->peer, packet);
}

void Gossip::Impl::connect(NodeId target) {
  env_.send_packet_by_stream(table_.find(target)->peer, new_packet());
}

Duration Gossip::Impl::prompt_answer_time(NodeId target) const {
  const auto heard = hearings_.find(target);
  const Hearing hearing = heard == hearings_.end() ? Hearing{} : heard->second;
  // One slow answer, as from a member that is starting, keeps the smoothed value high for minutes.
  const Duration distance = std::min(2 * hearing.round_trip.value_or(Duration()), kDistanceMax);
  return kPromptAnswer + distance;
}

Gossip::Gossip(GossipConfig config, MemberInfo self, GossipEnv& env)
    : impl_(std::make_unique<Impl>(config, std::move(self), env)) {}
Gossip::~Gossip() = default;

void Gossip::start(Instant now) {
  impl_->start(now);
}
void Gossip::add_member(const MemberInfo& member, Instant now) {
  impl_->add_member(member, now);
}
void Gossip::remove_member(NodeId id) {
  impl_->remove_member(id);
}
void Gossip::call(NodeId id, Instant now) {
  impl_->call(id, now);
}
void Gossip::outbid(Instant now) {
  impl_->outbid(now);
}
void Gossip::set_tags(Tags tags, Instant now) {
  impl_->set_tags(std::move(tags), now);
}
void Gossip::set_ready(bool is_ready, Instant now) {
  impl_->set_ready(is_ready, now);
}
void Gossip::greet(const Address& peer) {
  impl_->env_.send_push_pull(peer, impl_->whole_state(false));
}
void Gossip::set_topology(uint64_t epoch, uint64_t digest) {
  impl_->topology_epoch_ = epoch;
  impl_->topology_digest_ = digest;
}
void Gossip::set_wall_clock(Now now) {
  impl_->set_wall_clock(now);
}
void Gossip::on_packet(NodeId from, const Address& sender, const pb::GossipPacket& packet,
                       Instant now) {
  impl_->on_packet(from, sender, packet, now);
}
void Gossip::on_push_pull(NodeId from, const Address& sender, const pb::PushPull& state,
                          Instant now) {
  impl_->on_push_pull(from, sender, state, now);
}
void Gossip::on_stream_lost(const Address& peer, StreamLoss loss, Instant now) {
  impl_->on_stream_lost(peer, loss, now);
}
void Gossip::on_time(Instant now) {
  impl_->on_time(now);
}
Instant Gossip::next_deadline() const {
  return impl_->next_deadline();
}
void Gossip::leave(Instant now) {
  impl_->leave(now);
}
const MemberInfo* Gossip::find(NodeId id) const {
  return impl_->table_.find(id);
}
Hearing Gossip::hearing(NodeId id) const {
  const auto found = impl_->hearings_.find(id);
  return found == impl_->hearings_.end() ? Hearing{} : found->second;
}
uint32_t Gossip::local_health() const {
  return impl_->health_.score();
}
std::vector<MemberInfo> Gossip::members() const {
  return impl_->table_.list();
}
const MemberInfo& Gossip::self() const {
  return impl_->self_.member;
}
const GossipCounters& Gossip::counters() const {
  return impl_->counters_;
}

}  // namespace torc::membership
