#include "daemon/node/identity/twin.h"

#include <doctest/doctest.h>

#include "daemon/node/epochs/gossip_link.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::twin_test {
namespace {

using std::chrono::seconds;

// n1, which has run for 10 s; its twin runs at n9's address.
struct TwinBench : Bench {
  TwinBench() : Bench(1) {
    context.cluster.view = joined(*founded(), {2});
    link.on_view_changed(nullptr, 3);
    context.disk.is_doubtful = true;
    twin.start();
    env.take_sent();
    context.runtime.now.at += seconds(10);
  }
  uint64_t own() const { return context.cluster.gossip->self().start; }
  // In answer to what this daemon said `ago`.
  void hear(uint64_t start, uint64_t to, Duration age, uint64_t stops = 0,
            Duration ago = std::chrono::milliseconds(1)) {
    pb::Envelope message = Bench::message(1);
    message.set_sender(peer_of(9).to_bytes());
    pb::DuplicateIdentity& word = *message.mutable_duplicate_identity();
    word.set_start(start);
    word.set_to(to);
    word.set_age_us(static_cast<uint64_t>(age.count()));
    word.set_heard_us(static_cast<uint64_t>((seconds(10) - ago).count()) + 1);
    word.set_stops(stops);
    word.set_is_confirmed(is_other_confirmed);
    word.set_epoch(context.cluster.view->epoch() + epochs_ahead);
    word.set_lone_epoch(lone_epoch);
    word.set_is_search(is_search);
    twin.on_message(message);
  }
  // What the twin was told last.
  pb::DuplicateIdentity told() {
    const auto sent = env.take_sent();
    REQUIRE(!sent.empty());
    CHECK(sent.back().to == peer_of(9));
    return sent.back().message.duplicate_identity();
  }

  bool is_other_confirmed = false;
  bool is_search = false;
  uint64_t lone_epoch = 0;  // of the other
  int epochs_ahead = 0;
  TopologyKeeper keeper{context.runtime, context.cluster};
  Twin twin{context.runtime, context.cluster, context.disk};
  GossipLink link{context.runtime, context.cluster, context.time, context.disk, keeper, twin};
};

TEST_CASE("twin: the start with the greater number compares, and the younger one stops") {
  TwinBench bench;
  const uint64_t own = bench.own();
  SUBCASE("this one compares, and is the elder") {
    bench.hear(own - 1, own, seconds(9));
    CHECK(bench.told().stops() == own - 1);
    CHECK(!bench.env.stopped);
  }
  SUBCASE("this one compares, and is the younger") {
    bench.hear(own - 1, own, seconds(11));
    CHECK(bench.told().stops() == own);
    CHECK(bench.env.stopped);
  }
  SUBCASE("the other one compares") {
    bench.hear(own + 1, own, seconds(11));
    const pb::DuplicateIdentity answer = bench.told();
    CHECK(answer.stops() == 0);
    CHECK(answer.to() == own + 1);
    CHECK(answer.age_us() == 10'000'001);
    CHECK(answer.heard_us() == 11'000'000);
    CHECK(!bench.env.stopped);
    bench.hear(own + 1, own, seconds(11), own);
    CHECK(bench.env.stopped);
  }
}

TEST_CASE("twin: a late answer decides nothing, since either may have been paused meanwhile") {
  TwinBench bench;
  const uint64_t own = bench.own();
  bench.hear(own - 1, own, seconds(8), 0, seconds(2));
  const pb::DuplicateIdentity answer = bench.told();
  CHECK(answer.stops() == 0);
  CHECK(answer.to() == own - 1);
  bench.hear(own - 1, own, seconds(11));
  CHECK(bench.env.stopped);
}

TEST_CASE("twin: what was meant for an earlier process at this address stops nobody") {
  TwinBench bench;
  const uint64_t own = bench.own();
  bench.hear(own - 1, own + 5, seconds(11));
  bench.hear(own - 1, own + 5, seconds(11), own + 5);
  const pb::DuplicateIdentity call = bench.told();
  CHECK(call.to() == own - 1);
  CHECK(call.stops() == 0);
  // One that does not know whom it speaks to is asked to say it again.
  bench.hear(own - 1, 0, seconds(11));
  CHECK(bench.told().stops() == 0);
  CHECK(!bench.env.stopped);
}

TEST_CASE("twin: one that is heard of is called, and outbid when it does not answer") {
  TwinBench bench;
  membership::MemberInfo other = bench.context.cluster.gossip->self();
  other.peer = peer_of(9);
  other.start = bench.own() + 1;
  other.incarnation += 100;
  pb::Envelope rumor = Bench::message(2);
  pb::MemberState& state = *rumor.mutable_push_pull()->add_members();
  rumor.mutable_push_pull()->set_reply(true);
  state.set_id(other.id.value);
  state.set_name(other.name);
  state.set_peer(other.peer.to_bytes());
  state.set_client(other.client.to_bytes());
  state.set_incarnation(other.incarnation);
  state.set_start(other.start);
  for (int i = 0; i < 100; ++i) bench.link.on_push_pull(rumor);
  CHECK(bench.env.sent.size() == 1);
  CHECK(bench.told().to() == other.start);
  CHECK(bench.context.cluster.gossip->self().incarnation < other.incarnation);
  bench.advance(Twin::kSilence);
  CHECK(bench.context.cluster.gossip->self().incarnation > other.incarnation);
}

TEST_CASE("twin: a late rumor of the one that has stopped begins no new contest") {
  TwinBench bench;
  membership::MemberInfo other = bench.context.cluster.gossip->self();
  other.peer = peer_of(9);
  other.start = bench.own() - 1;
  bench.hear(other.start, bench.own(), seconds(9));
  bench.twin.heard_of(other);
  CHECK_FALSE(bench.twin.is_contested());
  bench.context.runtime.now.at += Twin::kSilence;  // then it has missed the verdict
  bench.twin.heard_of(other);
  CHECK(bench.twin.is_contested());
}

TEST_CASE("twin relay: a member delivers only where it has heard the receiver, and only once") {
  TwinBench bench;
  pb::Envelope message = Bench::message(2);
  message.mutable_relayed_identity()->set_member(id_of(2).value);
  message.mutable_relayed_identity()->set_to(peer_of(9).to_bytes());
  message.mutable_relayed_identity()->mutable_word()->set_sequence(1);
  bench.twin.on_relayed(message);
  CHECK(bench.env.sent.empty());
  pb::Envelope gossip = Bench::message(2);
  gossip.set_sender(peer_of(9).to_bytes());
  bench.twin.on_gossip(gossip);
  message.mutable_relayed_identity()->mutable_word()->set_sequence(2);
  bench.twin.on_relayed(message);
  const auto sent = bench.env.take_sent();
  REQUIRE(sent.size() == 1);
  CHECK(sent[0].to == peer_of(9));
  bench.twin.on_relayed(sent[0].message);
  CHECK(bench.env.sent.empty());
}

TEST_CASE("twin relay: a message that comes several ways gets one answer") {
  TwinBench bench;
  pb::Envelope message = Bench::message(2);
  pb::RelayedIdentity& relayed = *message.mutable_relayed_identity();
  relayed.set_member(id_of(1).value);
  relayed.set_origin(peer_of(9).to_bytes());
  relayed.mutable_word()->set_start(bench.own() + 1);
  relayed.mutable_word()->set_sequence(1);
  for (int way = 0; way < 3; ++way) bench.twin.on_relayed(message);
  REQUIRE(bench.env.sent.size() == 2);
  CHECK(bench.env.sent[0].to == peer_of(9));
  CHECK(bench.env.sent[1].to == peer_of(2));
}

TEST_CASE("twin: a confirmed elder gives way only if it was away, and the other is confirmed") {
  for (const bool is_other_confirmed : {false, true}) {
    for (const bool was_away : {false, true}) {
      TwinBench bench;
      bench.context.disk.is_doubtful = false;
      bench.is_other_confirmed = is_other_confirmed;
      bench.context.runtime.now.at -= seconds(10);
      for (int second = 1; second <= 10; ++second) {
        bench.context.runtime.now.at += seconds(1);
        if (!was_away || second == 10) bench.twin.on_peer_heard();
      }
      bench.hear(bench.own() - 1, bench.own(), seconds(1));
      CHECK(bench.told().stops() == bench.own() - (is_other_confirmed && was_away ? 0 : 1));
    }
  }
}

TEST_CASE("twin: a cluster of one opens no stream to an address that may be another cluster's") {
  TwinBench bench;
  bench.context.cluster.view = founded();
  bench.config.peer = peer_of(9);
  bench.twin.search_at({peer_of(1)});
  bench.twin.start();
  REQUIRE(bench.env.sent.size() == 1);
  CHECK(bench.env.sent[0].channel == Channel::kDatagram);
}

TEST_CASE("twin: one that waits for the verdict is contested, so that it does not begin to serve") {
  TwinBench bench;
  const uint64_t own = bench.own();
  bench.hear(own + 1, own, seconds(9));
  CHECK(bench.twin.is_contested());
  bench.hear(own + 1, own, seconds(9), own + 1);
  CHECK_FALSE(bench.twin.is_contested());
}

TEST_CASE("twin: an elder from before the cluster grew stops, also if this daemon has called it") {
  TwinBench bench;
  bench.lone_epoch = 1;
  bench.hear(bench.own() - 1, bench.own(), seconds(11));
  CHECK(bench.told().stops() == bench.own() - 1);
  CHECK(!bench.env.stopped);
}

TEST_CASE("twin: a flood of searches, or of gossip in its name, gets one call in an interval") {
  TwinBench bench;
  bench.is_search = true;
  for (int i = 0; i < 10; ++i) bench.hear(bench.own() - 1, 0, seconds(1));
  CHECK(bench.env.take_sent().size() == 1);
  pb::Envelope gossip = Bench::message(1);
  for (const int sender : {1, 9}) {  // a seed can be another address of this very process
    gossip.set_sender(peer_of(sender).to_bytes());
    for (int i = 0; i < 10; ++i) bench.twin.on_message(gossip);
    CHECK(bench.env.take_sent().size() == (sender == 1 ? 0 : 1));
  }
}

TEST_CASE("twin: of two that nobody has confirmed, the newer epoch stays, whatever its age") {
  for (const int ahead : {-1, 1}) {
    TwinBench bench;
    bench.epochs_ahead = ahead;
    bench.hear(bench.own() - 1, bench.own(), seconds(10 - ahead));
    CHECK(bench.told().stops() == (ahead > 0 ? bench.own() : bench.own() - 1));
  }
}

TEST_CASE("twin: the only voter does not count as confirmed, since its copy would, too") {
  TwinBench bench;
  bench.context.cluster.view = founded();
  bench.context.disk.is_doubtful = false;
  bench.hear(bench.own() + 1, bench.own(), seconds(1));
  CHECK_FALSE(bench.told().is_confirmed());
}

}  // namespace
}  // namespace torc::node::twin_test
