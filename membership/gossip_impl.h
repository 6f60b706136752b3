// Gossip::Impl: combines the parts of SWIM. Rumors go into the member table, new ones go on to the
// broadcast queue, and on_time() serves the timers of all parts. Included only by gossip*.cc.
#pragma once

#include <map>
#include <vector>

#include "membership/broadcast_queue.h"
#include "membership/dial_schedule.h"
#include "membership/failure_detector.h"
#include "membership/gossip.h"
#include "membership/local_health.h"
#include "membership/member_table.h"
#include "membership/port_checks.h"
#include "membership/push_pull_schedule.h"
#include "membership/relayed_pings.h"
#include "membership/rumor.h"
#include "membership/suspicion.h"

namespace torc::membership {

class Gossip::Impl : public ProbeHost {
 public:
  Impl(GossipConfig config, MemberInfo self, GossipEnv& env);

  // gossip.cc: start, stop and timers.
  void start(Instant now);
  void add_member(const MemberInfo& member, Instant now);
  void remove_member(NodeId id);
  void call(NodeId id, Instant now);
  void dial(NodeId id);
  // Forgets the member; it may be learnt again.
  void forget(NodeId id);
  void set_tags(Tags tags, Instant now);
  void set_ready(bool is_ready, Instant now);
  void set_wall_clock(Now now) { detector_.set_wall_clock(now); }
  void leave(Instant now);
  void on_time(Instant now);
  Instant next_deadline() const;

  // gossip_receive.cc: received messages.
  void on_packet(NodeId from, const Address& sender, const pb::GossipPacket& packet, Instant now);
  void on_push_pull(NodeId from, const Address& sender, const pb::PushPull& state, Instant now);
  void on_stream_lost(const Address& peer, StreamLoss loss, Instant now);
  void outbid(Instant now);

  pb::PushPull whole_state(bool reply) const;

  // ProbeHost.
  NodeId successor(uint64_t places) const override;
  std::vector<NodeId> helpers(NodeId target, size_t count) override;
  uint32_t ping(NodeId target) override;
  void ask_to_ping(NodeId helper, NodeId target, uint32_t sequence) override;
  void ping_by_stream(NodeId target, uint32_t sequence) override;
  void connect(NodeId target) override;
  Duration prompt_answer_time(NodeId target) const override;
  void on_answer(NodeId target, std::optional<Duration> round_trip) override;
  void on_silence(const Silence& silence, Instant now) override;
  uint32_t patience() const override { return config_.lifeguard ? health_.patience() : 1; }
  uint64_t random() override { return env_.random(); }

  const GossipConfig config_;
  GossipEnv& env_;
  Rumor self_;
  uint64_t topology_epoch_ = 0;
  uint64_t topology_digest_ = 0;
  MemberTable table_;
  LocalHealth health_;
  std::map<NodeId, Hearing> hearings_;  // of members in the table
  GossipCounters counters_;

 private:
  enum class Source { kPacket, kPushPull, kOwnVerdict };

  // A living member is said to run elsewhere, under another start.
  struct Move {
    Rumor rumor;
    Instant believed_at;
  };

  // Handles one rumor. True if it accuses this daemon, so that the sender must get the refutation.
  bool hear(Rumor rumor, Source source, Instant now);
  bool is_hasty(NodeId accused, Source source, Instant now) const;
  void hear_stale(const MemberInfo& heard, const Rumor& known, Instant now);
  bool hear_of_self(const MemberInfo& rumor, Instant now);
  // Whether `from` is known to be elsewhere than at `sender`: what it says is not counted then, but
  // for what it says of itself.
  bool is_elsewhere(NodeId from, const Address& sender) const;
  bool is_doubtful_move(const MemberInfo& rumor, const MemberInfo* known) const;
  void tell(const Address& to, const Rumor& rumor);
  void doubt_move(const Rumor& rumor, const MemberInfo& known, Instant now);
  void believe_moves(Instant now);
  // The table has changed the state of `id`; `before` was its liveness.
  void follow_change(NodeId id, Liveness before, bool is_new, Instant now);
  // With a member that may have missed rumors. Only a few of all who notice that do.
  void want_push_pull(NodeId id, Instant now);
  void spread(const Rumor& rumor, Instant now);
  // The next round of gossip does not wait for its interval.
  void hurry_gossip(Instant now);
  // Sends the rumor to each living member: gossip would take too long.
  void announce(const Rumor& rumor);
  bool handle_probe(const pb::GossipPacket& packet, NodeId from, const Address& sender, Instant now,
                    pb::GossipPacket& answer);
  bool may_hear(NodeId from, const Address& sender);

  // What is known of the member, as this daemon's own accusation.
  Rumor accusation_of(NodeId id, Liveness liveness) const;
  void suspect(const Rumor& rumor, Instant now);
  // A further accuser of a suspect; passed on if it shortens the suspicion.
  void confirm(const Rumor& rumor, Instant now);
  void ask_suspects(Instant now);
  void declare_overdue_dead(Instant now);
  // Tells the checks of ports of a rumor that the table has just been given.
  void note_for_port(const Rumor& rumor, uint64_t incarnation_before, Instant now);
  void bear_witness(const Rumor& accusation, pb::GossipPacket& answer) const;
  void check_ports(Instant now);
  void exchange_states(Instant now);
  void gossip_round(Instant now);

  size_t live_members() const { return table_.live_count() + 1; }
  template <typename Wanted>
  std::vector<NodeId> random_members(size_t count, Wanted wanted) {
    return table_.pick(count, wanted, [this] { return env_.random(); });
  }
  pb::GossipPacket new_packet() const;
  // Asks whether the other member has the same state, by digest.
  pb::PushPull comparison() const;
  // The digest of all members' incarnation and liveness, independent of their order.
  uint64_t state_digest() const;
  // Pings carry it, so two members that know different processes under one id find that out also
  // when the rumors of both are spent, and without streams.
  uint32_t starts_digest() const { return table_.starts_digest() + start_hash(self_.member); }
  // Two rumors with all their tags can exceed a datagram. Exchanges of the state bring the tags.
  void drop_tags_to_fit(pb::GossipPacket& packet) const;
  // Fills the rest of the packet with queued rumors.
  void pack(pb::GossipPacket& packet);
  // Fills the rest of the packet with this daemon and random members that are alive.
  void pack_living(pb::GossipPacket& packet);
  // Packs it, and sends it unless it is empty.
  void send_packed(const Address& to, pb::GossipPacket& packet);

  BroadcastQueue queue_;
  FailureDetector detector_;
  PortChecks ports_;
  RelayedPings relays_;
  DialSchedule dials_;
  PushPullSchedule push_pulls_;
  std::map<NodeId, Suspicion> suspects_;
  std::map<NodeId, Move> moves_;
  uint64_t rival_incarnation_ = 0;  // the highest of another start under this daemon's id
  uint32_t sequence_ = 0;
  Instant gossip_at_ = kNever;
  Instant gossiped_at_;
  bool started_ = false;
  bool left_ = false;
};

}  // namespace torc::membership
