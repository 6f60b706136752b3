// Three members gossip, and one of them stops. The first notices it, and places a key anew.
// The libraries do no I/O: here a queue stands for the network, and a counter for the clock.
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <iostream>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "membership/gossip.h"
#include "placement/claim.h"
#include "placement/hash.h"

namespace {

using torc::Address;
using torc::membership::Gossip;
using torc::membership::MemberInfo;

struct Network {
  torc::Instant now;
  std::map<Address, Gossip*> running;
  std::deque<std::pair<Address, std::function<void(Gossip&)>>> in_flight;

  void run_for(torc::Duration time) {
    for (const torc::Instant end = now + time; now < end; now += std::chrono::milliseconds(50)) {
      for (const auto& [address, gossip] : running) gossip->on_time(now);
      for (; !in_flight.empty(); in_flight.pop_front()) {
        const auto& [to, deliver] = in_flight.front();
        if (running.contains(to)) deliver(*running.at(to));
      }
    }
  }
};

class Member final : public torc::membership::GossipEnv {
 public:
  Member(const MemberInfo& self, Network& network)
      : self_(self), network_(network), random_(self.id.value), gossip_({}, self, *this) {}

  Gossip& gossip() { return gossip_; }

  void send_packet(const Address& to, const torc::pb::GossipPacket& packet) override {
    network_.in_flight.emplace_back(to, [this, packet](Gossip& receiver) {
      receiver.on_packet(self_.id, self_.peer, packet, network_.now);
    });
  }
  void send_packet_by_stream(const Address& to, const torc::pb::GossipPacket& packet) override {
    send_packet(to, packet);
  }
  void send_push_pull(const Address& to, const torc::pb::PushPull& state) override {
    network_.in_flight.emplace_back(to, [this, state](Gossip& receiver) {
      receiver.on_push_pull(self_.id, self_.peer, state, network_.now);
    });
  }
  uint64_t random() override { return random_(); }
  void on_member_changed(const MemberInfo& /*member*/) override {}
  void on_twin(const MemberInfo& /*other*/) override {}

 private:
  MemberInfo self_;
  Network& network_;
  std::mt19937_64 random_;
  Gossip gossip_;
};

// Among the members that `gossip` takes for alive.
std::string owner_of(const std::string& key, const Gossip& gossip) {
  std::vector<torc::placement::RingMember> members = {{.name = gossip.self().name}};
  for (const MemberInfo& member : gossip.members()) {
    if (is_live(member.liveness)) members.push_back({.name = member.name});
  }
  const auto ring = torc::placement::next_table(
      nullptr, members, {.policy = "rendezvous", .partitions = 64, .replication = 1});
  if (!ring) return ring.error();
  const uint32_t partition = torc::placement::partition_of(key, ring->partitions(), 0);
  return ring->members()[ring->owners(partition).front()];
}

}  // namespace

int main() {
  Network network;
  std::deque<Member> members;
  for (uint16_t i = 1; i <= 3; ++i) {
    MemberInfo self;
    self.id = {i};
    self.name = "n" + std::to_string(i);
    self.peer = self.client =
        Address::parse("127.0.0.1:710" + std::to_string(i)).value_or(Address());
    self.incarnation = 1;
    Gossip& gossip = members.emplace_back(self, network).gossip();
    network.running[self.peer] = &gossip;
    gossip.start(network.now);
    if (i > 1) gossip.greet(members.front().gossip().self().peer);
  }
  const auto report = [&](const Gossip& gossip) {
    network.run_for(std::chrono::minutes(1));
    for (const MemberInfo& member : gossip.members())
      std::cout << to_sentence(member.name, member.liveness) << ", ";
    std::cout << "the key belongs to " << owner_of("cart:1", gossip) << "\n";
  };
  report(members.front().gossip());
  network.running.erase(members.back().gossip().self().peer);
  report(members.front().gossip());
}
