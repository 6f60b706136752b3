// The checks of ports, through a whole Gossip. Member 2 is the one whose port is in question.
#include "membership/port_checks.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <utility>

#include "tests/membership/lone_gossip.h"

namespace torc::membership::port_checks_test {
namespace {

using std::chrono::milliseconds;

constexpr Duration kCheck = milliseconds(200);

struct Watcher {
  explicit Watcher(uint64_t members = 5) {
    for (uint64_t id = 2; id <= members; ++id) lone.befriend(id);
  }

  void lose(StreamLoss loss, uint64_t id = 2) {
    lone.gossip.on_stream_lost(info(id).peer, loss, lone.now);
  }
  // The rumor comes from member 3.
  void hear_of_closed_port(uint64_t accuser, Liveness liveness = Liveness::kSuspect,
                           uint64_t incarnation = 5) {
    pb::GossipPacket packet;
    encode({info(2, incarnation, liveness), NodeId{accuser}, true}, packet.add_rumors());
    lone.receive(3, packet, info(3).peer);
    lone.advance({});
  }
  // Answers each ping to member 2, or each request to ping it.
  void answer(bool as_helper) {
    for (const auto& [to, sent] : std::exchange(lone.packets, {})) {
      const uint64_t target = as_helper ? sent.ping_request().target() : sent.ping().target();
      if (target != 2) continue;
      pb::GossipPacket ack;
      ack.mutable_ack()->set_sequence(as_helper ? sent.ping_request().sequence()
                                                : sent.ping().sequence());
      lone.receive(to.port - 7100U, ack, to);
    }
  }
  Liveness opinion(uint64_t id = 2) const { return lone.gossip.find(NodeId{id})->liveness; }

  LoneGossip lone;
};

}  // namespace

TEST_CASE("port checks: a broken stream is tried again, a few times a second, and accuses nobody") {
  Watcher watcher;
  for (int i = 0; i < 100; ++i) watcher.lose(StreamLoss::kBroken);
  CHECK(watcher.lone.stream_packets.size() == kConnectsPerSecondMax);
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion() == Liveness::kAlive);
}

TEST_CASE("port checks: a closed port makes a suspect, and a second witness makes it dead") {
  Watcher watcher;
  watcher.lose(StreamLoss::kRefused);
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion() == Liveness::kSuspect);
  watcher.hear_of_closed_port(1);  // its own word, come back
  watcher.hear_of_closed_port(4, Liveness::kSuspect, 4);
  watcher.lone.hear(3, info(2, 5, Liveness::kSuspect), NodeId{3});
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion() == Liveness::kSuspect);
  watcher.hear_of_closed_port(4);
  CHECK(watcher.opinion() == Liveness::kDead);
  for (const uint64_t other : {3U, 4U, 5U})
    CHECK(watcher.lone.told(info(other).peer, 2)->liveness == Liveness::kDead);
}

TEST_CASE("port checks: witnesses convince only a daemon that is refused itself") {
  Watcher watcher;
  watcher.hear_of_closed_port(3, Liveness::kDead);
  watcher.hear_of_closed_port(4, Liveness::kDead);
  CHECK(watcher.lone.stream_packets.size() == 1);
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion() == Liveness::kSuspect);
  watcher.lose(StreamLoss::kRefused);
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion() == Liveness::kDead);
}

TEST_CASE("port checks: a daemon that has the verdict is the witness of one that waits for it") {
  Watcher watcher(30);
  watcher.hear_of_closed_port(4);
  watcher.lose(StreamLoss::kRefused);
  watcher.lone.advance(kCheck);
  REQUIRE(watcher.opinion() == Liveness::kDead);
  watcher.lone.forget_sent();
  watcher.hear_of_closed_port(3, Liveness::kDead);
  CHECK_FALSE(watcher.lone.told(info(3).peer, 2));
  watcher.hear_of_closed_port(3);
  REQUIRE(watcher.lone.told(info(3).peer, 2));
  CHECK(watcher.lone.told(info(3).peer, 2)->liveness == Liveness::kDead);
}

TEST_CASE("port checks: a slow daemon waits longer, but not once it has a witness") {
  Watcher watcher;
  for (uint64_t incarnation = 10; incarnation < 18; ++incarnation)
    watcher.lone.hear(3, info(1, incarnation, Liveness::kSuspect), NodeId{3});
  watcher.lose(StreamLoss::kRefused);
  watcher.lone.advance(2 * kCheck);
  CHECK(watcher.opinion() == Liveness::kAlive);
  watcher.hear_of_closed_port(4);
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion() == Liveness::kDead);
}

TEST_CASE("port checks: after an answer, refusals say nothing until a stream breaks") {
  Watcher watcher(2);
  watcher.lose(StreamLoss::kRefused);
  watcher.answer(false);
  watcher.lose(StreamLoss::kRefused);
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion() == Liveness::kAlive);
  watcher.lose(StreamLoss::kBroken);
  watcher.lose(StreamLoss::kRefused);
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion() == Liveness::kDead);
}

TEST_CASE("port checks: an answer through a helper counts") {
  Watcher watcher;
  watcher.lose(StreamLoss::kRefused);
  watcher.lone.advance(kCheck / 2);
  watcher.answer(true);
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion() == Liveness::kAlive);
}

TEST_CASE("port checks: the refusal by an earlier process says nothing of the next") {
  Watcher watcher(2);
  watcher.lose(StreamLoss::kRefused);
  watcher.lone.advance(kCheck / 2);
  watcher.lone.hear(2, info(2, 6));
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion() == Liveness::kAlive);
}

TEST_CASE("port checks: no witness is awaited when all ports are closed") {
  Watcher watcher(3);
  watcher.lose(StreamLoss::kRefused);
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion() == Liveness::kSuspect);
  watcher.lose(StreamLoss::kRefused, 3);
  watcher.lone.advance(kCheck);
  CHECK(watcher.opinion(2) == Liveness::kDead);
  CHECK(watcher.opinion(3) == Liveness::kDead);
}

TEST_CASE("port checks: a slow answer in the past delays the verdict only a little") {
  Watcher watcher(2);
  const auto is_ping = [](const auto& sent) { return sent.second.has_ping(); };
  while (std::ranges::none_of(watcher.lone.packets, is_ping))
    watcher.lone.advance(milliseconds(10));
  watcher.lone.advance(milliseconds(400));
  watcher.answer(false);
  REQUIRE(watcher.lone.gossip.hearing(NodeId{2}).round_trip > milliseconds(50));
  watcher.lose(StreamLoss::kRefused);
  watcher.lone.advance(milliseconds(300));
  CHECK(watcher.opinion() == Liveness::kDead);
}

TEST_CASE("port checks: after a pause the answers are read first") {
  Watcher watcher(2);
  watcher.lose(StreamLoss::kRefused);
  watcher.lone.advance(kCheck / 2);
  watcher.lone.now += std::chrono::seconds(3);
  watcher.lone.gossip.on_time(watcher.lone.now);
  CHECK(watcher.opinion() == Liveness::kAlive);
}

}  // namespace torc::membership::port_checks_test
