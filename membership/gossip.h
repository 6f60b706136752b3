// Gossip: detects which members are alive, by SWIM over datagrams with push-pull over streams. It
// learns of members from the topology (add_member) and from rumors, decides about liveness only,
// and never changes an epoch. Driven by one Node; it calls out only through GossipEnv.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "membership/address.h"
#include "membership/gossip.pb.h"
#include "membership/instant.h"
#include "membership/node_id.h"
#include "membership/stream_loss.h"
#include "membership/tags.h"

namespace torc::membership {

enum class Liveness { kAlive, kSuspect, kDead, kLeft };
// A suspect counts as live.
constexpr bool is_live(Liveness liveness) {
  return liveness == Liveness::kAlive || liveness == Liveness::kSuspect;
}

const char* to_string(Liveness liveness);
// "n2 is dead", "n2 has stopped".
std::string to_sentence(const std::string& name, Liveness liveness);

// One member as this daemon knows it.
struct MemberInfo {
  NodeId id;
  std::string name;
  Address peer;
  Address client;
  uint64_t incarnation = 0;
  Liveness liveness = Liveness::kDead;
  Instant since;              // when liveness last changed
  std::string version{};      // of torc, as the member reports it; empty when unknown
  uint64_t start = 0;         // a random number of the member's process; 0 when unknown
  std::string client_host{};  // the host name by which clients call `client`; empty: it has none
  Tags tags{};
  bool is_unready = false;  // it runs, and cannot serve clients
  // Further ports at the host of `client`; 0: it has none.
  uint16_t cluster_port = 0;
  uint16_t sentinel_port = 0;
};

// memberlist's LAN defaults (hashicorp/memberlist, config.go, DefaultLANConfig).
struct GossipConfig {
  Duration probe_interval = std::chrono::seconds(1);
  Duration probe_timeout = std::chrono::milliseconds(500);
  uint32_t indirect_probes = 3;
  uint32_t suspicion_multiplier = 4;
  uint32_t suspicion_longest_factor = 6;
  Duration gossip_interval = std::chrono::milliseconds(200);
  uint32_t gossip_nodes = 3;
  uint32_t retransmit_multiplier = 4;
  Duration push_pull_interval = std::chrono::seconds(30);
  Duration redial_interval = std::chrono::seconds(30);  // shorter in a small cluster
  // Of the GossipPacket; leaves room for envelope and frame in 1400.
  size_t packet_bytes_max = 1224;
  // The Lifeguard extensions: local health, suspicions that others confirm, suspects that are told
  // at once, and no early verdicts. Without them this is plain SWIM, for comparison.
  bool lifeguard = true;
};

// Since the start.
struct GossipCounters {
  uint64_t malformed = 0;     // invalid packets, states and rumors
  uint64_t refutations = 0;   // of suspicions about this daemon
  uint64_t suspicions = 0;    // probes without an answer
  uint64_t nacks_missed = 0;  // helpers of such probes that did not answer
};

// The quality of the connection to a member.
struct Hearing {
  std::optional<Duration> round_trip;  // of direct pings, smoothed; none before the first
  uint32_t local_health = 0;           // as last reported: 0 healthy, 8 very slow
};

class GossipEnv {
 public:
  virtual ~GossipEnv() = default;
  virtual void send_packet(const Address& to, const pb::GossipPacket& packet) = 0;
  // The same over a stream, which repeats lost data.
  virtual void send_packet_by_stream(const Address& to, const pb::GossipPacket& packet) = 0;
  virtual void send_push_pull(const Address& to, const pb::PushPull& state) = 0;
  virtual uint64_t random() = 0;
  // A member is new, or its liveness, address, tags or readiness have changed. This daemon:
  // set_tags().
  virtual void on_member_changed(const MemberInfo& member) = 0;
  // Others believe that this daemon's id lives at another address, under another start: a second
  // process runs under it, or an earlier one has. They go on believing it until outbid() is called.
  virtual void on_twin(const MemberInfo& other) = 0;
};

class Gossip {
 public:
  // `self.incarnation` comes from the restart counter, so that it is above all earlier ones.
  Gossip(GossipConfig config, MemberInfo self, GossipEnv& env);
  ~Gossip();

  void start(Instant now);
  // A member named by the topology. An unknown one starts as dead and is contacted at once.
  void add_member(const MemberInfo& member, Instant now);
  // Forgets a member the topology removed; rumors about it are ignored from then on.
  void remove_member(NodeId id);
  // Contacts a member at once if it is considered dead, by datagram and by stream (a stream to a
  // stopped process is refused); at most once per second.
  void call(NodeId id, Instant now);
  // This process is the one that stays, whatever was said of others under its id: it takes a higher
  // incarnation than theirs.
  void outbid(Instant now);
  // Replaces the tags of this daemon, and tells the others. REQUIRES: change_tags() has made them.
  void set_tags(Tags tags, Instant now);
  // Tells the others whether this daemon can serve clients, if that has changed.
  void set_ready(bool is_ready, Instant now);
  // Exchanges what is known with whichever member runs at this address.
  void greet(const Address& peer);
  // The topology's version, sent in every packet.
  void set_topology(uint64_t epoch, uint64_t digest);
  // Optional: members whose wall clocks agree share out their probes, so that each is probed once
  // per interval. No timeout depends on it.
  void set_wall_clock(Now now);

  // `from` and `sender` are the envelope's. Malformed contents are ignored and counted.
  void on_packet(NodeId from, const Address& sender, const pb::GossipPacket& packet, Instant now);
  void on_push_pull(NodeId from, const Address& sender, const pb::PushPull& state, Instant now);
  // Any stream of this daemon, not only those of gossip. Optional: without it a killed process is
  // found as late as a silent machine.
  void on_stream_lost(const Address& peer, StreamLoss loss, Instant now);
  void on_time(Instant now);
  Instant next_deadline() const;

  // Tells all members that this daemon is leaving; the packets are sent before it returns.
  void leave(Instant now);

  // Nullptr when unknown. Valid until the next non-const call.
  const MemberInfo* find(NodeId id) const;
  // Empty for an unknown member, or one that has not answered yet.
  Hearing hearing(NodeId id) const;
  // Of this daemon, 0 to 8.
  uint32_t local_health() const;
  // Every known member but self, ordered by id.
  std::vector<MemberInfo> members() const;
  const MemberInfo& self() const;
  const GossipCounters& counters() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace torc::membership
