// One Gossip alone, packet by packet: what it answers, to whom, and what it passes on.
#include <doctest/doctest.h>

#include <algorithm>
#include <utility>

#include "membership/member_table.h"
#include "tests/membership/lone_gossip.h"

namespace torc::membership::gossip_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("gossip: a ping is answered where it came from, with the topology's epoch and digest") {
  LoneGossip lone;
  lone.befriend(2);
  lone.receive(2, ping(1), info(2).peer);
  REQUIRE(lone.packets.size() == 1);
  CHECK(lone.packets[0].first == info(2).peer);
  CHECK(lone.packets[0].second.ack().sequence() == 77);
  CHECK(lone.packets[0].second.topology_epoch() == 4);
  CHECK(lone.packets[0].second.topology_digest() == 0xd1);
  lone.gossip.set_topology(5, 0xd2);
  lone.receive(2, ping(1), info(2).peer);
  CHECK(lone.packets.back().second.topology_epoch() == 5);
}

TEST_CASE("gossip: an ack carries the living members only if the ping's digest of starts differs") {
  LoneGossip lone;
  for (const uint64_t id : {2U, 3U, 4U}) lone.befriend(id);
  lone.hear(2, info(4, 5, Liveness::kLeft));
  const auto ack_to = [&](uint32_t digest, const Address& sender) {
    pb::GossipPacket packet = ping(1);
    packet.mutable_ping()->set_starts_digest(digest);
    lone.forget_sent();
    lone.receive(2, packet, sender);
    return lone.packets.at(0).second;
  };
  while (!ack_to(0, info(2).peer).rumors().empty()) {  // until the rumors are spent
  }
  const uint32_t same = start_hash(info(1)) + start_hash(info(2)) + start_hash(info(3));
  CHECK(ack_to(same, info(2).peer).rumors().empty());
  CHECK(ack_to(same + 1, kNowhere).rumors().empty());  // its address may be forged
  CHECK(ack_to(same + 1, info(2).peer).rumors_size() == 3);
  CHECK(lone.told(info(2).peer, 3));
  CHECK_FALSE(lone.told(info(2).peer, 4));
}

TEST_CASE("gossip: a ping for somebody else is not answered") {
  LoneGossip lone;
  lone.befriend(2);
  lone.receive(2, ping(3), info(2).peer);
  lone.receive(2, ping(0), info(2).peer);
  CHECK(lone.packets.empty());
}

TEST_CASE("gossip: a new member of the topology is dialled, and told who calls") {
  LoneGossip lone;
  lone.advance(milliseconds(10));
  lone.gossip.add_member(info(2), lone.now);
  REQUIRE(lone.changes.size() == 1);
  CHECK(lone.changes[0].liveness == Liveness::kDead);
  lone.advance(milliseconds(1));
  REQUIRE_FALSE(lone.packets.empty());
  CHECK(lone.packets[0].second.ping().target() == 2);
  CHECK(lone.told(info(2).peer, 1)->incarnation == 10);
  REQUIRE(lone.push_pulls.size() == 1);
  CHECK(lone.push_pulls[0].first == info(2).peer);
  CHECK_FALSE(lone.push_pulls[0].second.reply());
}

TEST_CASE("gossip: in a large cluster, too, the lowest member calls a dead one every second") {
  LoneGossip lone;
  for (uint64_t id = 2; id <= 100; ++id) lone.gossip.add_member(info(id), lone.now);
  for (int tenth = 0; tenth < 600; ++tenth) {
    if (tenth == 570) lone.forget_sent();
    lone.advance(milliseconds(100));
  }
  CHECK(std::ranges::count_if(
            lone.packets, [](const auto& sent) { return sent.second.ping().target() == 50; }) == 3);
}

TEST_CASE("gossip: self and nobody cannot be added") {
  LoneGossip lone;
  lone.gossip.add_member(info(1), lone.now);
  lone.gossip.add_member(info(0), lone.now);
  CHECK(lone.gossip.members().empty());
  CHECK(lone.gossip.self().id == NodeId{1});
  CHECK(lone.gossip.self().liveness == Liveness::kAlive);
}

TEST_CASE("gossip: who hears itself accused refutes above the accusation, at once") {
  LoneGossip lone;
  lone.befriend(2);
  lone.hear(2, info(1, 10, Liveness::kSuspect), NodeId{3});
  CHECK(lone.gossip.self().incarnation == 11);
  CHECK(lone.told(info(2).peer, 1)->incarnation == 11);
  lone.hear(2, info(1, 500, Liveness::kDead), NodeId{3});
  CHECK(lone.gossip.self().incarnation == 501);
  lone.hear(2, info(1, 900, Liveness::kLeft));
  CHECK(lone.gossip.self().incarnation == 901);
  CHECK(lone.gossip.counters().refutations == 3);
  lone.forget_sent();
  lone.advance(milliseconds(20));
  CHECK(lone.told(info(2).peer, 1)->incarnation == 901);
}

TEST_CASE("gossip: an old accusation is answered, but costs no new incarnation") {
  LoneGossip lone;
  lone.befriend(2);
  lone.hear(2, info(1, 9, Liveness::kDead), NodeId{3});
  CHECK(lone.gossip.self().incarnation == 10);
  CHECK(lone.told(info(2).peer, 1)->liveness == Liveness::kAlive);
}

TEST_CASE("gossip: a member held dead is told so when it speaks, and is alive once it refutes") {
  LoneGossip lone;
  lone.befriend(2);
  lone.befriend(3);
  lone.bury(2);
  CHECK(lone.gossip.find(NodeId{2})->liveness == Liveness::kDead);
  lone.receive(2, ping(1), info(2).peer);
  REQUIRE(lone.told(info(2).peer, 2).has_value());
  CHECK(lone.told(info(2).peer, 2)->liveness == Liveness::kDead);
  lone.forget_sent();
  lone.hear(2, info(2, 5));  // stale
  CHECK(lone.told(info(2).peer, 2)->liveness == Liveness::kDead);
  lone.hear(2, info(2, 6));
  CHECK(lone.gossip.find(NodeId{2})->liveness == Liveness::kAlive);
}

TEST_CASE("gossip: if somebody says alive of the dead, the dead is called at once") {
  LoneGossip lone;
  lone.befriend(2);
  lone.befriend(3);
  lone.bury(2);
  lone.hear(3, info(2, 5));
  lone.advance(milliseconds(1));
  CHECK(lone.told(info(2).peer, 2)->liveness == Liveness::kDead);
  CHECK(lone.told(info(2).peer, 1)->liveness == Liveness::kAlive);
}

TEST_CASE("gossip: states that are equal are compared, and only others are exchanged") {
  LoneGossip lone;
  lone.befriend(2);
  lone.befriend(3);
  lone.advance(seconds(1));
  lone.forget_sent();
  for (int tenths = 0; tenths < 400; ++tenths) {  // in which both friends answer
    lone.advance(milliseconds(100));
    for (const auto& [to, packet] : std::exchange(lone.packets, {})) {
      if (!packet.has_ping()) continue;
      pb::GossipPacket ack;
      ack.mutable_ack()->set_sequence(packet.ping().sequence());
      lone.receive(packet.ping().target(), ack, to);
    }
  }
  REQUIRE(!lone.push_pulls.empty());
  pb::PushPull question = lone.push_pulls[0].second;
  CHECK(question.members().empty());
  CHECK(question.state_digest() != 0);
  CHECK(question.topology_digest() == 0xd1);

  // A friend who knows the same asks the same.
  lone.forget_sent();
  lone.gossip.on_push_pull(NodeId{3}, info(3).peer, question, lone.now);
  CHECK(lone.push_pulls.empty());

  question.set_state_digest(question.state_digest() + 1);
  lone.gossip.on_push_pull(NodeId{3}, info(3).peer, question, lone.now);
  REQUIRE(lone.push_pulls.size() == 1);
  CHECK(lone.push_pulls[0].first == info(3).peer);
  CHECK_FALSE(lone.push_pulls[0].second.reply());
  CHECK(lone.push_pulls[0].second.members_size() == 3);
}

TEST_CASE("gossip: a ping for another is passed on, and so is its ack; silence becomes a nack") {
  for (const bool answers : {true, false}) {
    CAPTURE(answers);
    LoneGossip lone;
    lone.befriend(2);
    lone.befriend(3);
    pb::GossipPacket request;
    request.mutable_ping_request()->set_sequence(88);
    request.mutable_ping_request()->set_target(3);
    lone.receive(2, request, info(2).peer);
    REQUIRE(lone.packets.size() == 1);
    CHECK(lone.packets[0].first == info(3).peer);
    CHECK(lone.packets[0].second.ping().target() == 3);
    pb::GossipPacket ack;
    ack.mutable_ack()->set_sequence(lone.packets[0].second.ping().sequence());
    lone.forget_sent();
    if (answers) lone.receive(3, ack, info(3).peer);
    lone.advance(milliseconds(400));
    size_t acks = 0;
    size_t nacks = 0;
    for (const auto& [to, packet] : lone.packets) {
      if (to != info(2).peer) continue;
      acks += packet.ack().sequence() == 88;
      nacks += packet.nack().sequence() == 88;
    }
    CHECK(acks == (answers ? 1 : 0));
    CHECK(nacks == (answers ? 0 : 1));
  }
}

TEST_CASE("gossip: a change of address is reported, a mere new incarnation is not") {
  LoneGossip lone;
  lone.befriend(2);
  lone.hear(2, info(2, 6));
  CHECK(lone.changes.empty());
  MemberInfo moved = info(2, 7);
  moved.peer = kNowhere;
  lone.hear(2, moved);
  REQUIRE(lone.changes.size() == 1);
  CHECK(lone.changes[0].peer == kNowhere);
  CHECK(lone.changes[0].liveness == Liveness::kAlive);
}

TEST_CASE("gossip: another start of its own id is reported, and outbid only on demand") {
  LoneGossip lone;
  lone.befriend(2);
  MemberInfo elsewhere = info(1, 9);
  elsewhere.peer = kNowhere;
  elsewhere.start = 5;
  lone.hear(2, elsewhere);  // an earlier life
  CHECK(lone.twins.empty());
  elsewhere.incarnation = 20;
  lone.hear(2, elsewhere);
  CHECK(lone.twins == std::vector<Address>{kNowhere});
  CHECK(lone.gossip.self().incarnation == 10);
  lone.gossip.outbid(lone.now);
  CHECK(lone.gossip.self().incarnation == 21);

  elsewhere.incarnation = 30;
  elsewhere.liveness = Liveness::kDead;
  lone.hear(2, elsewhere);
  CHECK(lone.twins.size() == 1);
  CHECK(lone.gossip.self().incarnation == 31);
}

TEST_CASE("gossip: a living member has moved once nobody at its old address objects") {
  LoneGossip lone;
  lone.befriend(2);
  MemberInfo moved = info(2, 9);
  moved.peer = kNowhere;
  moved.start = 7;
  pb::GossipPacket packet;
  encode({moved, {}}, packet.add_rumors());
  encode({info(3, 9), {}}, packet.add_rumors());
  lone.receive(2, packet, kNowhere);
  CHECK(lone.gossip.find(NodeId{2})->peer == info(2).peer);
  CHECK(lone.told(info(2).peer, 2)->peer == kNowhere);
  CHECK(lone.gossip.find(NodeId{3}) == nullptr);  // nothing else it says is counted
  SUBCASE("silence") {
    lone.advance(milliseconds(500));
    CHECK(lone.gossip.find(NodeId{2})->peer == kNowhere);
    CHECK(lone.gossip.find(NodeId{2})->liveness == Liveness::kAlive);
  }
  SUBCASE("an objection") {
    lone.advance(milliseconds(100));
    lone.hear(2, info(2, 10));
    lone.advance(milliseconds(600));
    CHECK(lone.gossip.find(NodeId{2})->peer == info(2).peer);
  }
}

TEST_CASE("gossip: who leaves says so to everybody and then keeps silent") {
  LoneGossip lone;
  lone.befriend(2);
  lone.befriend(3);
  lone.gossip.leave(lone.now);
  REQUIRE(lone.packets.size() == 2);
  CHECK(lone.told(info(2).peer, 1)->liveness == Liveness::kLeft);
  CHECK(lone.told(info(3).peer, 1)->liveness == Liveness::kLeft);
  lone.forget_sent();
  lone.hear(2, info(1, 10, Liveness::kLeft));
  lone.receive(2, ping(1), info(2).peer);
  lone.gossip.leave(lone.now);
  lone.gossip.on_time(lone.now + seconds(10));
  CHECK(lone.packets.empty());
  CHECK(lone.gossip.next_deadline() == kNever);
}

TEST_CASE("gossip: a dead member that somebody needs is called at once, once a second at most") {
  LoneGossip lone(99);
  // In a small cluster, or by its lowest members, it would be called every second anyway.
  for (uint64_t id = 100; id < 140; ++id) lone.gossip.add_member(info(id), lone.now);
  lone.advance(seconds(15));
  lone.befriend(2);
  lone.bury(2);
  for (const uint64_t id : {4U, 5U}) lone.befriend(id);
  lone.advance(seconds(2));
  lone.forget_sent();
  const auto pings = [&lone] {
    size_t count = 0;
    for (const auto& [to, packet] : lone.packets) count += to == info(2).peer && packet.has_ping();
    return count;
  };
  lone.gossip.call(NodeId{2}, lone.now);
  lone.advance(milliseconds(1));
  CHECK(pings() == 1);
  CHECK(lone.told(info(2).peer, 2)->liveness == Liveness::kDead);  // so that it can refute
  CHECK(lone.push_pulls.size() == 1);
  lone.gossip.call(NodeId{2}, lone.now);
  lone.advance(milliseconds(500));
  CHECK(pings() == 1);
  lone.gossip.call(NodeId{9}, lone.now);  // unknown
  lone.advance(milliseconds(1));
  CHECK(pings() <= 2);
}

TEST_CASE("gossip: a ping that came over a stream is answered there, but only to a known address") {
  LoneGossip lone;
  lone.befriend(2);
  pb::GossipPacket asked = ping(1);
  asked.mutable_ping()->set_by_stream(true);
  lone.receive(2, asked, info(2).peer);
  REQUIRE(lone.stream_packets.size() == 1);
  CHECK(lone.stream_packets[0].first == info(2).peer);
  CHECK(lone.stream_packets[0].second.ack().sequence() == 77);
  CHECK(lone.packets.empty());
  lone.receive(2, asked, kNowhere);
  CHECK(lone.stream_packets.size() == 1);
  CHECK(lone.packets.size() == 1);
}

TEST_CASE("gossip: who gets no answers distrusts itself, and says so") {
  LoneGossip lone;
  for (uint64_t id = 2; id <= 5; ++id) lone.befriend(id);
  CHECK(lone.gossip.local_health() == 0);
  lone.advance(milliseconds(2100));
  CHECK(lone.gossip.local_health() >= 4);  // a silent probe, and three silent helpers
  lone.forget_sent();
  lone.receive(2, ping(1), info(2).peer);
  REQUIRE_FALSE(lone.packets.empty());
  CHECK(lone.packets.back().second.local_health() == lone.gossip.local_health());
}

TEST_CASE("gossip: how far a member is, and what it says of its health, is remembered") {
  LoneGossip lone;
  lone.befriend(2);
  CHECK_FALSE(lone.gossip.hearing(NodeId{2}).round_trip.has_value());
  while (lone.packets.empty() || !lone.packets.back().second.has_ping()) {
    lone.advance(milliseconds(10));
  }
  pb::GossipPacket ack;
  ack.mutable_ack()->set_sequence(lone.packets.back().second.ping().sequence());
  ack.set_local_health(3);
  lone.receive(2, ack, info(2).peer);
  REQUIRE(lone.gossip.hearing(NodeId{2}).round_trip.has_value());
  CHECK(*lone.gossip.hearing(NodeId{2}).round_trip <= milliseconds(10));
  CHECK(lone.gossip.hearing(NodeId{2}).local_health == 3);
  ack.set_local_health(4'000'000'000);
  lone.receive(2, ack, info(2).peer);
  CHECK(lone.gossip.hearing(NodeId{2}).local_health == 8);
  ack.set_local_health(1);
  lone.receive(2, ack, kNowhere);  // only claims to be it
  CHECK(lone.gossip.hearing(NodeId{2}).local_health == 8);
  lone.gossip.remove_member(NodeId{2});
  CHECK(lone.gossip.hearing(NodeId{2}).local_health == 0);
}

}  // namespace torc::membership::gossip_test
