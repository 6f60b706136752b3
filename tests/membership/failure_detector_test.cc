#include "membership/failure_detector.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>

namespace torc::membership::failure_detector_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Instant kStart{seconds(100)};

struct FakeHost final : ProbeHost {
  NodeId successor(uint64_t places) const override {
    return members.empty() ? NodeId{} : members[places % members.size()];
  }
  std::vector<NodeId> helpers(NodeId target, size_t count) override {
    std::vector<NodeId> ids;
    for (const NodeId id : members) {
      if (id != target && ids.size() < count) ids.push_back(id);
    }
    return ids;
  }
  uint32_t ping(NodeId target) override {
    pinged.push_back(target);
    return ++sequence;
  }
  void ask_to_ping(NodeId helper, NodeId target, uint32_t asked_sequence) override {
    REQUIRE(!pinged.empty());
    CHECK(target == pinged.back());
    CHECK(asked_sequence == sequence);
    asked.push_back(helper);
  }
  void ping_by_stream(NodeId target, uint32_t) override { pinged_by_stream.push_back(target); }
  void connect(NodeId) override { FAIL("only for the checks of ports"); }
  Duration prompt_answer_time(NodeId) const override { return {}; }
  void on_answer(NodeId, std::optional<Duration> round_trip) override {
    round_trips.push_back(round_trip);
  }
  void on_silence(const Silence& silence, Instant) override { silent.push_back(silence); }
  uint32_t patience() const override { return patience_now; }
  uint64_t random() override { return engine(); }

  std::mt19937_64 engine{1};
  std::vector<NodeId> members;
  uint32_t sequence = 0;
  std::vector<NodeId> pinged;
  std::vector<NodeId> asked;
  std::vector<NodeId> pinged_by_stream;
  std::vector<std::optional<Duration>> round_trips;
  uint32_t patience_now = 1;
  std::vector<Silence> silent;
};

struct Probing {
  explicit Probing(uint64_t members) {
    for (uint64_t id = 1; id <= members; ++id) host.members.push_back(NodeId{id});
    detector.start(kStart);
    now = detector.next_deadline();
    CHECK(now <= kStart + seconds(1));
    detector.on_time(now);
  }
  void advance(Duration duration) {
    const Instant end = now + duration;
    while (detector.next_deadline() <= end) {
      now = detector.next_deadline();
      detector.on_time(now);
    }
    now = end;
  }
  void answer() { detector.on_ack(host.pinged.back(), host.sequence, now); }

  FakeHost host;
  FailureDetector detector{seconds(1), milliseconds(500), 3, host};
  Instant now;
};

}  // namespace

TEST_CASE("failure detector: a member that answers the direct ping is left in peace") {
  Probing probing(5);
  REQUIRE(probing.host.pinged.size() == 1);
  probing.advance(milliseconds(499));
  probing.answer();
  probing.advance(milliseconds(501));
  CHECK(probing.host.asked.empty());
  CHECK(probing.host.silent.empty());
  CHECK(probing.host.pinged.size() == 2);
}

TEST_CASE(
    "failure detector: helpers are asked after the timeout, and the verdict ends the interval") {
  Probing probing(5);
  probing.advance(milliseconds(499));
  CHECK(probing.host.asked.empty());
  probing.advance(milliseconds(1));
  CHECK(probing.host.asked.size() == 3);
  probing.advance(milliseconds(499));
  CHECK(probing.host.silent.empty());
  probing.advance(milliseconds(1));
  REQUIRE(probing.host.silent.size() == 1);
  CHECK(probing.host.silent[0].target == probing.host.pinged[0]);
  CHECK(probing.host.silent[0].helpers == 3);
  CHECK(probing.host.silent[0].nacks == 0);
}

TEST_CASE("failure detector: an ack that comes through a helper, or late, is good enough") {
  Probing probing(5);
  probing.advance(milliseconds(600));
  probing.detector.on_ack(probing.host.asked[1], probing.host.sequence, probing.now);
  probing.advance(milliseconds(400));
  CHECK(probing.host.silent.empty());
  probing.advance(milliseconds(999));
  probing.answer();
  probing.advance(milliseconds(1));
  CHECK(probing.host.silent.empty());
}

TEST_CASE("failure detector: a stream is tried beside the helpers, and its ack is as good") {
  Probing probing(5);
  probing.advance(milliseconds(500));
  CHECK(probing.host.pinged_by_stream == probing.host.pinged);
  probing.advance(milliseconds(20));
  probing.answer();
  probing.advance(milliseconds(480));
  CHECK(probing.host.silent.empty());
}

TEST_CASE("failure detector: only a direct ping measures the round trip") {
  Probing probing(5);
  probing.advance(milliseconds(3));
  probing.answer();
  probing.answer();  // a double
  probing.advance(seconds(1) + milliseconds(600));
  probing.answer();
  REQUIRE(probing.host.round_trips.size() == 2);
  CHECK(probing.host.round_trips[0] == milliseconds(3));
  CHECK_FALSE(probing.host.round_trips[1].has_value());
}

TEST_CASE("failure detector: who distrusts its own hearing waits longer for everything") {
  Probing probing(5);
  probing.answer();
  probing.host.patience_now = 3;
  probing.advance(seconds(1));
  probing.host.asked.clear();
  probing.advance(milliseconds(1499));
  CHECK(probing.host.asked.empty());
  probing.advance(milliseconds(1));
  CHECK(probing.host.asked.size() == 3);
  probing.advance(milliseconds(1499));
  CHECK(probing.host.silent.empty());
  probing.advance(milliseconds(1));
  CHECK(probing.host.silent.size() == 1);
}

TEST_CASE("failure detector: nacks are counted once per helper and save nobody") {
  Probing probing(5);
  probing.advance(milliseconds(600));
  for (int i = 0; i < 2; ++i) {
    probing.detector.on_nack(probing.host.asked[0], probing.host.sequence);
  }
  probing.detector.on_nack(probing.host.asked[2], probing.host.sequence);
  probing.advance(milliseconds(400));
  REQUIRE(probing.host.silent.size() == 1);
  CHECK(probing.host.silent[0].nacks == 2);
}

TEST_CASE("failure detector: acks of other probes and from other members count for nothing") {
  Probing probing(5);
  const NodeId target = probing.host.pinged.back();
  probing.detector.on_ack(target, probing.host.sequence + 1, probing.now);
  probing.detector.on_ack(target, probing.host.sequence - 1, probing.now);
  probing.detector.on_ack(NodeId{99}, probing.host.sequence, probing.now);
  probing.detector.on_nack(NodeId{99}, probing.host.sequence);
  probing.advance(seconds(1));
  CHECK(probing.host.silent.size() == 1);
  // The answer comes after the verdict, when the next probe runs.
  probing.detector.on_ack(target, 1, probing.now);
  probing.advance(seconds(1));
  CHECK(probing.host.silent.size() == 2);
}

TEST_CASE("failure detector: the wall clock tells whose turn it is") {
  Probing probing(10);
  probing.detector.set_wall_clock({probing.now, 1'700'000'003'500});
  probing.advance(seconds(1));  // the clock has jumped
  for (const uint64_t id : {6U, 7U, 8U}) {
    probing.advance(seconds(1));
    CHECK(probing.host.pinged.back() == NodeId{id});
  }
}

TEST_CASE("failure detector: all are probed in turn, also in long intervals or by a bad clock") {
  for (const int64_t step_ms : {0, 2000, 5000, -1000}) {
    Probing probing(10);
    for (int i = 0; i < 10; ++i) {
      probing.detector.set_wall_clock({probing.now, i * step_ms});
      probing.advance(seconds(1));
    }
    CHECK(std::set<NodeId>(probing.host.pinged.begin() + 1, probing.host.pinged.end()).size() ==
          10);
  }
}

TEST_CASE("failure detector: a removed member gets no verdict, and nobody is left to probe") {
  Probing probing(1);
  probing.host.members.clear();
  probing.detector.remove(NodeId{1});
  probing.advance(seconds(5));
  CHECK(probing.host.silent.empty());
  CHECK(probing.host.pinged.size() == 1);
}

TEST_CASE("failure detector: who has overslept judges nobody and probes afresh") {
  Probing probing(3);
  probing.now += seconds(20);
  probing.detector.overslept(probing.now);
  probing.detector.on_time(probing.now);
  CHECK(probing.host.silent.empty());
  CHECK(probing.host.asked.empty());
  CHECK(probing.host.pinged.size() == 2);
}

}  // namespace torc::membership::failure_detector_test
