// GossipLink: connects membership's gossip to the Node: puts its messages into envelopes, tells it
// the members of the topology, and logs changes of liveness. Gossip runs only while this daemon is
// a member. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/time_state.h"
#include "daemon/node/epochs/topology_keeper.h"
#include "daemon/node/identity/twin.h"
#include "membership/gossip.h"

namespace torc::node {

class GossipLink final : public membership::GossipEnv {
 public:
  GossipLink(Runtime& runtime, ClusterState& cluster, const TimeState& time, const DiskState& disk,
             TopologyKeeper& keeper, Twin& twin)
      : runtime_(runtime),
        cluster_(cluster),
        time_(time),
        disk_(disk),
        keeper_(keeper),
        twin_(twin) {}

  // `restarts` is the durable restart counter; incarnations start from it.
  void on_view_changed(const ClusterView* before, uint64_t restarts);
  void on_packet(const pb::Envelope& message);
  void on_push_pull(const pb::Envelope& message);
  // For a sender that has moved while this daemon was down. Its pings and questions are answered,
  // so it would not say so again.
  void greet_if_moved(const pb::Envelope& message);
  // Tells a former member that it was removed. A ping is answered with a smaller datagram, which
  // names the epoch and makes the member ask for it; other datagrams are not answered, since they
  // may be answers themselves. REQUIRES: the view is set.
  void answer_removed(const pb::Envelope& message);
  // Likewise tells a member that was out of the epoch, in frames that only this release can read.
  void answer_outdated(const pb::Envelope& message);
  void on_stream_lost(const Address& peer, membership::StreamLoss loss);
  void on_time();
  void leave();
  Instant next_deadline() const;
  // Whether a member was found alive or dead since the last call.
  bool take_liveness_changed() { return std::exchange(liveness_changed_, false); }
  // The members of which gossip has told any change since the last call.
  std::vector<NodeId> take_changed() { return std::exchange(changed_, {}); }
  bool has_moved() const { return !moved_.empty(); }
  // The members that gossip has placed at another address since the last call.
  std::vector<NodeId> take_moved() { return std::exchange(moved_, {}); }
  // Fills in the metrics about members.
  void count_members(NodeMetrics& metrics) const;

  void send_packet(const Address& to, const pb::GossipPacket& packet) override;
  void send_packet_by_stream(const Address& to, const pb::GossipPacket& packet) override;
  void send_push_pull(const Address& to, const pb::PushPull& state) override;
  uint64_t random() override { return runtime_.env.random(); }
  void on_member_changed(const membership::MemberInfo& member) override;
  void on_twin(const membership::MemberInfo& other) override { twin_.heard_of(other); }

 private:
  struct Told {
    membership::Liveness liveness = membership::Liveness::kDead;
    Address peer{};
  };

  // With all that this daemon tells of itself, by datagram and by stream alike.
  void wrap(const pb::GossipPacket& packet, pb::Envelope& message) const;

  void start(uint64_t restarts);
  // Sends the current epoch and digest in a datagram, without rumors.
  void tell_epoch(const Address& to);

  Runtime& runtime_;
  ClusterState& cluster_;
  const TimeState& time_;
  const DiskState& disk_;
  TopologyKeeper& keeper_;
  Twin& twin_;
  std::unique_ptr<membership::Gossip> gossip_;  // null until this daemon is a member
  std::map<NodeId, Told> told_;                 // as last reported
  std::map<NodeId, uint64_t> epochs_;           // of the members, as last heard
  std::vector<NodeId> changed_;
  std::vector<NodeId> moved_;
  bool liveness_changed_ = false;
  Instant greet_at_{};   // not before
  pb::Envelope packet_;  // reused
};

}  // namespace torc::node
