// How Gossip handles received messages: first the rumors, then the probe, then one answer.
#include <algorithm>
#include <utility>

#include "membership/gossip_impl.h"

namespace torc::membership {
namespace {

constexpr int kPushPullMembersMax = 65536;
// The least time between two rounds of gossip.
constexpr Duration kGossipGap = std::chrono::milliseconds(20);
// For a living member to object to a rumor that it runs elsewhere.
constexpr Duration kObjectionTime = std::chrono::milliseconds(500);

}  // namespace

// Whether messages of this sender are accepted.
bool Gossip::Impl::may_hear(NodeId from, const Address& sender) {
  if (!started_ || left_ || table_.is_banned(from)) return false;
  if (from && from != self_.member.id && sender) return true;
  ++counters_.malformed;
  return false;
}

void Gossip::Impl::on_packet(NodeId from, const Address& sender, const pb::GossipPacket& packet,
                             Instant now) {
  if (!may_hear(from, sender)) return;
  // The sender address of a datagram can be forged. A member that is not known at this address gets
  // an answer no larger than its packet.
  const MemberInfo* known = table_.find(from);
  const bool is_proven = known && known->peer == sender;

  if (is_proven) hearings_[from].local_health = std::min(packet.local_health(), kLocalHealthMax);

  pb::GossipPacket answer = new_packet();
  bool is_accused = false;
  for (const pb::MemberState& state : packet.rumors()) {
    std::optional<Rumor> rumor = decode(state);
    if (!rumor) {
      ++counters_.malformed;
      continue;
    }
    if (rumor->member.id != from && is_elsewhere(from, sender)) continue;
    if (is_proven && answer.rumors().empty() && rumor->accuser == from)
      bear_witness(*rumor, answer);
    is_accused |= hear(std::move(*rumor), Source::kPacket, now);
  }

  const bool is_unheard =
      is_proven && packet.ping().is_unheard() && packet.ping().target() == self_.member.id.value;
  if (is_accused || is_unheard) encode(self_, answer.add_rumors());
  // A sender that is considered suspect or dead is told so, so that it can refute.
  const Rumor* talker = table_.find_rumor(from);
  if (talker && talker->member.incarnation > 0 &&
      (talker->member.liveness != Liveness::kAlive || talker->member.peer != sender)) {
    encode(*talker, answer.add_rumors());
  }
  const bool is_asked = handle_probe(packet, from, is_proven ? sender : Address{}, now, answer);
  if (!is_asked && answer.rumors().empty()) return;
  drop_tags_to_fit(answer);
  if (is_proven && is_asked && packet.ping().by_stream()) {
    env_.send_packet_by_stream(sender, answer);
    return;
  }
  if (is_proven) {
    pack(answer);
    const uint32_t starts = packet.ping().starts_digest();
    if (starts != 0 && starts != starts_digest()) pack_living(answer);
    env_.send_packet(sender, answer);
    return;
  }
  const size_t bytes_max = packet.ByteSizeLong();
  while (!answer.rumors().empty() && answer.ByteSizeLong() > bytes_max) {
    answer.mutable_rumors()->RemoveLast();
  }
  // An ack alone is never longer than a ping, which names its target.
  if (answer.ByteSizeLong() > bytes_max) {
    answer.clear_topology_epoch();
    answer.clear_topology_digest();
    answer.clear_local_health();
  }
  if (is_asked || !answer.rumors().empty()) env_.send_packet(sender, answer);
}

// The accuser has found a port closed and still waits for a witness: gossip can miss a member.
void Gossip::Impl::bear_witness(const Rumor& accusation, pb::GossipPacket& answer) const {
  if (!accusation.port_is_closed || accusation.member.liveness != Liveness::kSuspect) return;
  const Rumor* known = table_.find_rumor(accusation.member.id);
  if (known && known->port_is_closed && known->member.liveness == Liveness::kDead)
    encode(*known, answer.add_rumors());
}

// True if the packet needs an answer, which is then filled in. `proven` is the sender's address, or
// empty if it is not known there.
bool Gossip::Impl::handle_probe(const pb::GossipPacket& packet, NodeId from, const Address& proven,
                                Instant now, pb::GossipPacket& answer) {
  switch (packet.probe_case()) {
    case pb::GossipPacket::kPing:
      if (packet.ping().target() != self_.member.id.value) return false;
      answer.mutable_ack()->set_sequence(packet.ping().sequence());
      return true;

    case pb::GossipPacket::kAck:
      detector_.on_ack(from, packet.ack().sequence(), now);
      ports_.on_ack(packet.ack().sequence());
      if (const auto relay = relays_.on_ack(from, packet.ack().sequence())) {
        pb::GossipPacket passed_on = new_packet();
        passed_on.mutable_ack()->set_sequence(relay->requester_sequence);
        env_.send_packet(relay->requester, passed_on);
      }
      return false;

    case pb::GossipPacket::kNack:
      detector_.on_nack(from, packet.nack().sequence());
      return false;

    case pb::GossipPacket::kPingRequest: {
      const pb::PingRequest& request = packet.ping_request();
      const NodeId target{request.target()};
      if (!target || target == self_.member.id) {
        ++counters_.malformed;
        return false;
      }
      // Only known members can have other known members pinged, so that this daemon cannot be made
      // to send packets to arbitrary addresses.
      const MemberInfo* asked = table_.find(target);
      if (!proven || !asked || relays_.full()) return false;
      relays_.open(++sequence_, {target, proven, request.sequence()}, now);
      pb::GossipPacket ping = new_packet();
      ping.mutable_ping()->set_sequence(sequence_);
      ping.mutable_ping()->set_target(target.value);
      env_.send_packet(asked->peer, ping);
      return false;
    }

    case pb::GossipPacket::PROBE_NOT_SET:
      break;
  }
  return false;
}

void Gossip::Impl::on_push_pull(NodeId from, const Address& sender, const pb::PushPull& state,
                                Instant now) {
  if (!may_hear(from, sender)) return;
  if (state.members_size() > kPushPullMembersMax) {
    ++counters_.malformed;
    return;
  }
  bool is_accused = false;
  for (const pb::MemberState& member : state.members()) {
    std::optional<Rumor> rumor = decode(member);
    if (!rumor) {
      ++counters_.malformed;
      continue;
    }
    if (rumor->member.id != from && is_elsewhere(from, sender)) continue;
    rumor->port_is_closed = false;  // it may be hours old, and about a whole side of a partition
    is_accused |= hear(std::move(*rumor), Source::kPushPull, now);
  }
  push_pulls_.drop(from);
  if (state.members().empty() && state.state_digest() != 0) {
    const bool differs = state.state_digest() != state_digest();
    if (differs && push_pulls_.may_answer(now)) env_.send_push_pull(sender, whole_state(false));
  } else if (!state.reply()) {
    if (push_pulls_.may_answer(now)) env_.send_push_pull(sender, whole_state(true));
  } else if (is_accused) {
    tell(sender, self_);
  }
}

void Gossip::Impl::on_stream_lost(const Address& peer, StreamLoss loss, Instant now) {
  if (!started_ || left_) return;
  for (const NodeId id : table_.live_at(peer))
    loss == StreamLoss::kRefused ? ports_.on_refused(id, now) : ports_.on_broken(id, now);
}

bool Gossip::Impl::hear(Rumor rumor, Source source, Instant now) {
  const NodeId id = rumor.member.id;
  if (id == self_.member.id) return hear_of_self(rumor.member, now);

  const MemberInfo* known = table_.find(id);
  const Liveness before = known ? known->liveness : Liveness::kDead;
  // Tags change only with the incarnation. Full packets leave them out.
  if (known && rumor.member.tags.empty() && rumor.member.incarnation == known->incarnation &&
      rumor.member.start == known->start) {
    rumor.member.tags = known->tags;
  }
  if (rumor.member.liveness == Liveness::kDead && is_live(before) && is_hasty(id, source, now)) {
    rumor.member.liveness = Liveness::kSuspect;
  }
  if (source != Source::kOwnVerdict && is_doubtful_move(rumor.member, known)) {
    doubt_move(rumor, *known, now);
    return false;
  }
  // The rumors that were sent to it meanwhile went to its old address.
  const bool has_moved = known && is_live(before) && known->peer != rumor.member.peer;
  if (!known && table_.is_full_of_strangers()) {
    if (const NodeId stranger = table_.longest_gone_stranger()) forget(stranger);
  }
  const uint64_t incarnation_before = known ? known->incarnation : 0;
  const MemberTable::Outcome outcome = table_.apply(rumor, now);
  note_for_port(rumor, incarnation_before, now);
  switch (outcome) {
    case MemberTable::Outcome::kOld:
      if (rumor.member.liveness == Liveness::kSuspect) confirm(rumor, now);
      break;
    case MemberTable::Outcome::kStale:
      hear_stale(rumor.member, *table_.find_rumor(id), now);
      break;
    case MemberTable::Outcome::kRenewed:
      if (before == Liveness::kSuspect) suspect(rumor, now);
      spread(*table_.find_rumor(id), now);
      break;
    case MemberTable::Outcome::kChanged:
      follow_change(id, before, false, now);
      if (has_moved) want_push_pull(id, now);
      break;
    case MemberTable::Outcome::kLearnt:
      follow_change(id, before, true, now);
      break;
  }
  return false;
}

void Gossip::Impl::note_for_port(const Rumor& rumor, uint64_t incarnation_before, Instant now) {
  const NodeId id = rumor.member.id;
  const MemberInfo* known = table_.find(id);
  if (!known || !is_live(known->liveness)) return ports_.remove(id);
  if (known->incarnation != incarnation_before) ports_.on_renewed(id);
  if (rumor.port_is_closed && rumor.accuser != self_.member.id &&
      rumor.member.incarnation == known->incarnation && known->liveness == Liveness::kSuspect) {
    ports_.on_witness(id, now);
  }
}

// Whether this daemon hears "dead" before the accused had time to refute. The verdict then counts
// as a further accusation. So a daemon with a bad connection convinces no other, and neither does
// the state of one that was cut off and considers all others dead.
bool Gossip::Impl::is_hasty(NodeId accused, Source source, Instant now) const {
  if (source == Source::kOwnVerdict) return false;
  if (!config_.lifeguard) return source == Source::kPushPull;  // as memberlist does
  const auto suspicion = suspects_.find(accused);
  return suspicion == suspects_.end() || now < suspicion->second.answerable_until();
}

// The sender has older information. If it says "alive" of a dead member, that member is contacted
// and can refute. If it missed that a member left, it is told, so that it does not report the
// member as dead. Likewise if it missed a move: a second process may run at the old address.
void Gossip::Impl::hear_stale(const MemberInfo& heard, const Rumor& known, Instant now) {
  const bool is_alive = heard.liveness == Liveness::kAlive;
  if (is_alive && known.member.liveness == Liveness::kDead) {
    dials_.hurry(known.member.id, now);
  } else if (is_alive ? heard.peer != known.member.peer
                      : known.member.liveness == Liveness::kLeft) {
    spread(known, now);
  }
}

// Refutes with a higher incarnation. Later, only outdated rumors need an answer.
bool Gossip::Impl::hear_of_self(const MemberInfo& rumor, Instant now) {
  if (!supersedes(rumor, self_.member)) return rumor.liveness != Liveness::kAlive;
  if (rumor.start != self_.member.start && rumor.peer != self_.member.peer &&
      is_live(rumor.liveness)) {
    // Which of the two stays is not for incarnations to say.
    rival_incarnation_ = std::max(rival_incarnation_, rumor.incarnation);
    env_.on_twin(rumor);
    return false;
  }
  self_.member.incarnation = rumor.incarnation + 1;
  ++counters_.refutations;
  health_.on_refutation();
  spread(self_, now);
  hurry_gossip(now);
  return true;
}

void Gossip::Impl::outbid(Instant now) {
  if (left_ || rival_incarnation_ < self_.member.incarnation) return;
  self_.member.incarnation = rival_incarnation_ + 1;
  spread(self_, now);
  announce(self_);  // within kObjectionTime
}

bool Gossip::Impl::is_elsewhere(NodeId from, const Address& sender) const {
  const MemberInfo* known = table_.find(from);
  return known && known->incarnation > 0 && known->peer != sender;
}

// A daemon that was restarted at another address says so, and so does a copy of one that runs on.
// That such a copy has ended says nothing of its original.
bool Gossip::Impl::is_doubtful_move(const MemberInfo& rumor, const MemberInfo* known) const {
  return known && is_live(known->liveness) && rumor.start != known->start &&
         rumor.peer != known->peer && supersedes(rumor, *known);
}

// Whoever still runs at the old address hears of it first, and outbids it.
void Gossip::Impl::doubt_move(const Rumor& rumor, const MemberInfo& known, Instant now) {
  Move& move = moves_.try_emplace(rumor.member.id, rumor, now + kObjectionTime).first->second;
  const bool was_outbid = !supersedes(move.rumor.member, known);
  if (was_outbid) move.believed_at = now + kObjectionTime;
  if (supersedes(rumor.member, move.rumor.member)) move.rumor = rumor;
  tell(known.peer, rumor);
}

void Gossip::Impl::believe_moves(Instant now) {
  std::vector<Rumor> believed;
  std::erase_if(moves_, [&](const auto& entry) {
    if (entry.second.believed_at > now) return false;
    believed.push_back(entry.second.rumor);
    return true;
  });
  for (Rumor& rumor : believed) {
    // A process may have started at the old address since that was told.
    const MemberInfo* known = table_.find(rumor.member.id);
    if (is_doubtful_move(rumor.member, known)) tell(known->peer, rumor);
    hear(std::move(rumor), Source::kOwnVerdict, now);
  }
}

void Gossip::Impl::follow_change(NodeId id, Liveness before, bool is_new, Instant now) {
  const Rumor rumor = *table_.find_rumor(id);
  const Liveness after = rumor.member.liveness;
  if (after != Liveness::kSuspect) {
    suspects_.erase(id);
  } else if (before != Liveness::kSuspect) {
    suspect(rumor, now);
  }
  // One that has left may come back on an old disk, which knows none of the members.
  if (is_live(after)) {
    dials_.remove(id);
  } else if (before != after) {
    dials_.add_dead(id, now);
  }
  if (is_new || !is_live(before)) want_push_pull(id, now);
  spread(rumor, now);
  env_.on_member_changed(rumor.member);
}

void Gossip::Impl::want_push_pull(NodeId id, Instant now) {
  if (table_.is_live(id) && env_.random() % live_members() < kPushPullsWantedMax) {
    push_pulls_.want(id, env_.random(), now);
  }
}

void Gossip::Impl::spread(const Rumor& rumor, Instant now) {
  queue_.push(rumor);
  gossip_at_ = std::min(gossip_at_, std::max(now, gossiped_at_ + config_.gossip_interval));
}

void Gossip::Impl::hurry_gossip(Instant now) {
  gossip_at_ = std::min(gossip_at_, std::max(now, gossiped_at_ + kGossipGap));
}

void Gossip::Impl::suspect(const Rumor& rumor, Instant now) {
  const uint32_t longest_factor = config_.lifeguard ? config_.suspicion_longest_factor : 1;
  const SuspicionTimes times = suspicion_times(config_.suspicion_multiplier, longest_factor,
                                               live_members(), config_.probe_interval);
  suspects_.insert_or_assign(rumor.member.id, Suspicion(times, rumor.accuser, now));
}

void Gossip::Impl::confirm(const Rumor& rumor, Instant now) {
  if (!config_.lifeguard || !rumor.accuser || rumor.accuser == rumor.member.id) return;
  const auto found = suspects_.find(rumor.member.id);
  if (found == suspects_.end() ||
      rumor.member.incarnation != table_.find(rumor.member.id)->incarnation) {
    return;
  }
  if (found->second.confirm(rumor.accuser)) spread(rumor, now);
}

// Smoothed as TCP does (RFC 6298: an eighth of each new one).
void Gossip::Impl::on_answer(NodeId target, std::optional<Duration> round_trip) {
  health_.on_answer();
  if (!round_trip) return;
  std::optional<Duration>& smoothed = hearings_[target].round_trip;
  smoothed = smoothed ? *smoothed + (*round_trip - *smoothed) / 8 : *round_trip;
}

void Gossip::Impl::on_silence(const Silence& silence, Instant now) {
  ++counters_.suspicions;
  counters_.nacks_missed += silence.helpers - silence.nacks;
  health_.on_silence(silence.helpers - silence.nacks);
  const Rumor verdict = accusation_of(silence.target, Liveness::kSuspect);
  hear(verdict, Source::kOwnVerdict, now);
  // Tell the accused first, so that it can refute before others believe it.
  if (config_.lifeguard) tell(verdict.member.peer, verdict);
}

}  // namespace torc::membership
