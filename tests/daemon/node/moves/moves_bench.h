// MovesBench: the surroundings of a part that moves data: one member of a cluster, to which the
// others live unless the test says otherwise, but for one that it has not heard of. For the tests
// of those parts.
#pragma once

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "daemon/node/base/proto/peer.pb.h"
#include "daemon/node/base/shared/throttle.h"
#include "daemon/node/time/expiry_clock.h"
#include "membership/gossip.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node {

struct MovesBench : Bench, membership::GossipEnv {
  MovesBench(std::shared_ptr<const ClusterView> view, uint32_t self, NodeId unheard = {})
      : Bench(self) {
    context.cluster.view = std::move(view);
    gossip_.start(context.runtime.now.at);
    context.cluster.gossip = &gossip_;
    for (const pb::TopologyMember& member : context.cluster.view->topology().body().members()) {
      const NodeId id{member.id()};
      if (id != context.cluster.self && id != unheard) set_liveness(id, pb::ALIVE);
    }
  }

  void set_liveness(NodeId member, pb::Liveness liveness) {
    pb::GossipPacket packet;
    pb::MemberState& state = *packet.add_rumors();
    state.set_id(member.value);
    state.set_peer(loopback(static_cast<uint16_t>(7000 + member.value)).to_bytes());
    state.set_incarnation(++incarnation_);
    state.set_liveness(liveness);
    const NodeId teller{999};
    if (liveness != pb::ALIVE) state.set_accuser(teller.value);
    gossip_.on_packet(teller, loopback(7999), packet, context.runtime.now.at);
  }

  // The messages of this kind to the member since the last call.
  template <typename Kind>
  std::vector<Kind> take(uint32_t to, bool (pb::Envelope::*is)() const,
                         const Kind& (pb::Envelope::*of)() const) {
    std::vector<Kind> taken;
    std::erase_if(env.sent, [&](const FakeEnv::Sent& one) {
      if (one.to != peer_of(to) || !(one.message.*is)()) return false;
      taken.push_back((one.message.*of)());
      return true;
    });
    return taken;
  }
  std::vector<pb::CopyRequest> requests_to(uint32_t i) {
    return take(i, &pb::Envelope::has_copy_request, &pb::Envelope::copy_request);
  }
  std::vector<pb::CopyReply> replies_to(uint32_t i) {
    return take(i, &pb::Envelope::has_copy_reply, &pb::Envelope::copy_reply);
  }

  // The oldest request to the disk, which must be of this kind.
  template <typename Op>
  std::pair<uint64_t, Op> take_op() {
    storage::StorageRequest request = take_request();
    REQUIRE(std::holds_alternative<Op>(request.op));
    return {request.tag, std::get<Op>(std::move(request.op))};
  }

  ExpiryClock expiry{context.runtime, context.cluster, context.time};
  Throttle throttle{context.runtime, context.cluster, context.disk};

  // GossipEnv: its packets lead nowhere.
  void send_packet(const Address&, const pb::GossipPacket&) override {}
  void send_packet_by_stream(const Address&, const pb::GossipPacket&) override {}
  void send_push_pull(const Address&, const pb::PushPull&) override {}
  uint64_t random() override { return env.random(); }
  void on_member_changed(const membership::MemberInfo&) override {}
  void on_twin(const membership::MemberInfo&) override {}

 private:
  uint64_t incarnation_ = 1;
  membership::Gossip gossip_{
      membership::GossipConfig{.lifeguard = false},  // believes what set_liveness tells
      membership::MemberInfo{.id = context.cluster.self,
                             .name = config.name,
                             .peer = config.peer,
                             .client = config.client,
                             .since = context.runtime.now.at},
      *this};
};

// Partitions that this member has to copy in the running transition of `view`.
inline std::vector<uint32_t> moving_to(const ClusterView& view, NodeId member) {
  std::vector<uint32_t> partitions;
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    const auto from = view.owners(partition);
    const auto to = view.next_owners(partition);
    if (std::ranges::find(to, member) == to.end()) continue;
    if (std::ranges::find(from, member) == from.end()) partitions.push_back(partition);
  }
  return partitions;
}

}  // namespace torc::node
