// One Gossip alone, and what it makes of accusations: who is suspect, for how long, and who is
// dead.
#include <doctest/doctest.h>

#include <utility>

#include "tests/membership/lone_gossip.h"

namespace torc::membership::gossip_verdict_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE(
    "gossip: a suspect is dead after the timeout, unless it comes with a higher incarnation") {
  for (const bool refutes : {false, true}) {
    CAPTURE(refutes);
    LoneGossip lone;
    lone.befriend(2);
    lone.befriend(3);
    lone.hear(3, info(2, 5, Liveness::kSuspect), NodeId{3});
    CHECK(lone.gossip.find(NodeId{2})->liveness == Liveness::kSuspect);
    lone.advance(milliseconds(3990));
    CHECK(lone.gossip.find(NodeId{2})->liveness == Liveness::kSuspect);
    if (refutes) lone.hear(3, info(2, 6));
    lone.advance(milliseconds(20));
    CHECK(lone.gossip.find(NodeId{2})->liveness == (refutes ? Liveness::kAlive : Liveness::kDead));
  }
}

TEST_CASE("gossip: who has slept judges nobody before it has listened") {
  LoneGossip lone;
  lone.befriend(2);
  lone.befriend(3);
  lone.hear(2, info(3, 5, Liveness::kSuspect), NodeId{2});
  while (lone.packets.empty() || !lone.packets.back().second.has_ping()) {
    lone.advance(milliseconds(10));
  }
  const NodeId probed{lone.packets.back().second.ping().target()};
  const Liveness before = lone.gossip.find(probed)->liveness;
  lone.now += seconds(20);
  lone.gossip.on_time(lone.now);
  CHECK(lone.gossip.find(probed)->liveness == before);
  CHECK(lone.gossip.find(NodeId{3})->liveness == Liveness::kSuspect);
  CHECK(lone.gossip.counters().suspicions == 0);
  // Then the suspect has the rest of its time.
  lone.advance(seconds(5));
  CHECK(lone.gossip.find(NodeId{3})->liveness == Liveness::kDead);
}

TEST_CASE("gossip: a whole state casts suspicion, but kills nobody") {
  LoneGossip lone;
  lone.befriend(2);
  lone.befriend(3);
  pb::PushPull state;
  encode({info(2, 5, Liveness::kDead), NodeId{3}}, state.add_members());
  encode({info(4, 1), {}}, state.add_members());
  lone.gossip.on_push_pull(NodeId{3}, info(3).peer, state, lone.now);
  CHECK(lone.gossip.find(NodeId{2})->liveness == Liveness::kSuspect);
  CHECK(lone.gossip.find(NodeId{4})->liveness == Liveness::kAlive);
  REQUIRE(lone.push_pulls.size() == 1);
  CHECK(lone.push_pulls[0].first == info(3).peer);
  CHECK(lone.push_pulls[0].second.reply());
  CHECK(lone.push_pulls[0].second.topology_digest() == 0xd1);
  CHECK(lone.push_pulls[0].second.members_size() == 4);
  // An answer is not answered.
  state.set_reply(true);
  lone.gossip.on_push_pull(NodeId{3}, info(3).peer, state, lone.now);
  CHECK(lone.push_pulls.size() == 1);
}

TEST_CASE("gossip: a suspicion waits for others to confirm it, by suspicions or by verdicts") {
  for (const Liveness word : {Liveness::kSuspect, Liveness::kDead}) {
    for (const uint64_t accusers : {1, 2, 3}) {
      CAPTURE(word);
      CAPTURE(accusers);
      LoneGossip lone;
      for (uint64_t id = 2; id <= 9; ++id) lone.befriend(id);
      for (uint64_t accuser = 3; accuser < 3 + accusers; ++accuser) {
        lone.hear(3, info(2, 5, word), NodeId{accuser});
        lone.hear(3, info(2, 5, word), NodeId{accuser});
      }
      lone.hear(3, info(2, 4, word), NodeId{8});  // of an earlier life
      lone.hear(3, info(2, 5, word), NodeId{2});  // a member does not accuse itself
      lone.forget_sent();
      CHECK(lone.gossip.find(NodeId{2})->liveness == Liveness::kSuspect);
      // This daemon's pings are not answered: keep it from finding out by itself.
      const Instant end = lone.now + seconds(5);
      while (lone.now < end) {
        lone.advance(milliseconds(10));
        for (const auto& [to, packet] : std::exchange(lone.packets, {})) {
          if (!packet.has_ping()) continue;
          pb::GossipPacket ack;
          ack.mutable_ack()->set_sequence(packet.ping().sequence());
          lone.receive(packet.ping().target(), ack, to);
        }
      }
      CHECK(lone.gossip.find(NodeId{2})->liveness ==
            (accusers == 3 ? Liveness::kDead : Liveness::kSuspect));
    }
  }
}

TEST_CASE("gossip: a verdict is believed once the accused had time to answer") {
  LoneGossip lone;
  lone.befriend(2);
  lone.befriend(3);
  const auto liveness = [&lone] { return lone.gossip.find(NodeId{2})->liveness; };
  const auto verdict = [&lone](uint64_t incarnation) {
    lone.hear(3, info(2, incarnation, Liveness::kDead), NodeId{3});
  };
  verdict(5);  // whose accusation was never heard
  lone.advance(milliseconds(1900));
  verdict(5);
  CHECK(liveness() == Liveness::kSuspect);
  lone.hear(2, info(2, 6));
  lone.advance(seconds(1));
  verdict(6);  // time since an older accusation does not count
  CHECK(liveness() == Liveness::kSuspect);
  lone.advance(seconds(2));
  CHECK(liveness() == Liveness::kSuspect);
  verdict(6);
  CHECK(liveness() == Liveness::kDead);
}

TEST_CASE("gossip: a hasty verdict is passed on as a suspicion") {
  for (const bool refutes : {false, true}) {
    CAPTURE(refutes);
    LoneGossip lone;
    lone.befriend(2);
    lone.befriend(3);
    lone.hear(3, info(2, 5, Liveness::kDead), NodeId{3});
    CHECK(lone.gossip.find(NodeId{2})->liveness == Liveness::kSuspect);
    lone.advance(milliseconds(300));
    CHECK(lone.told(info(3).peer, 2)->liveness == Liveness::kSuspect);
    lone.hear(3, info(2, 5, Liveness::kDead), NodeId{3});
    CHECK(lone.gossip.find(NodeId{2})->liveness == Liveness::kSuspect);
    if (refutes) lone.hear(2, info(2, 6));
    CHECK((lone.gossip.find(NodeId{2})->liveness == Liveness::kAlive) == refutes);
    lone.advance(milliseconds(3700));
    CHECK((lone.gossip.find(NodeId{2})->liveness == Liveness::kDead) != refutes);
  }
}

TEST_CASE("gossip: a member that hears no refutation asks the suspect before its verdict") {
  LoneGossip lone;
  for (uint64_t id = 2; id <= 10; ++id) lone.befriend(id);
  lone.advance(milliseconds(130));  // away from the times of probes
  lone.hear(3, info(2, 5, Liveness::kSuspect), NodeId{3});
  lone.advance(milliseconds(1999));
  lone.forget_sent();
  lone.advance(milliseconds(1));
  const auto told = lone.told(info(2).peer, 2);
  REQUIRE(told);
  CHECK(told->liveness == Liveness::kSuspect);
  lone.forget_sent();
  lone.advance(milliseconds(10));
  CHECK(!lone.told(info(2).peer, 2));
}

}  // namespace torc::membership::gossip_verdict_test
