// What commands on shared keys notice of flushes and joins, and what a pipeline notices of keys
// that cannot be reached.
#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "daemon/node/owners/request_rules.h"
#include "tests/scenarios/write_story.h"
#include "tests/sim/sim_session.h"

namespace torc::sim::planned_change_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// At each of three daemons, a client runs one transaction after the other on the same two keys.
struct BusyStory : MoveStory {
  BusyStory() : MoveStory(ClusterOptions{.nodes = 4}) {
    begin(3);
    run_for(seconds(5));  // the clocks are compared
    for (size_t i = 0; i < 3; ++i) send(i);
  }
  void send(size_t i) {
    submit(i, calls_on({"a", "b"}, {{"INCR", "a"}, {"INCR", "b"}}),
           [this, i, began = now()](const node::Reply* reply) {
             if (reply == nullptr) return;
             longest = std::max(longest, now() - began);
             ++(std::holds_alternative<node::StepsReply>(*reply) ? served : refused);
             queue().after({}, [this, i] { send(i); });
           });
  }
  void check() const {
    CHECK(served > 100);
    CHECK(refused == 0);
    CHECK(longest < node::kLeaseMax / 2);  // no lock was left to lapse
  }

  Duration longest{};
  size_t served = 0;
  size_t refused = 0;
};

TEST_CASE_FIXTURE(BusyStory, "planned changes: flushes hold up no transaction") {
  for (size_t i = 0; i < 40; ++i) {
    REQUIRE(heard(call(i % 3, node::FlushRequest{})) == "OK");
    run_for(milliseconds(50 + i));
  }
  check();
}

TEST_CASE_FIXTURE(BusyStory, "planned changes: a join and a leave hold up no transaction") {
  start(3);
  REQUIRE(run_until([&] { return is_at_rest(0, 4) && members(0) == "n1 n2 n3 n4"; }, seconds(60)));
  change(0, {.weights = {{"n4", 0}}});
  REQUIRE(run_until([&] { return !is_moving(0); }, seconds(60)));
  run_for(seconds(2));
  check();
}

TEST_CASE("unreachable keys: all commands of a pipeline get their errors within one deadline") {
  for (const bool are_owners_dead : {false, true}) {
    CAPTURE(are_owners_dead);
    WriteStory story;
    if (are_owners_dead) {
      story.isolate(WriteStory::kA);
      story.isolate(WriteStory::kB);
      story.run_for(seconds(20));
    } else {
      story.delay_all(WriteStory::kX, {WriteStory::kA, WriteStory::kB});
    }
    // The first is served, so the others cannot be turned away together.
    SimSession::Client client{
        .bytes = "TORC.CONSISTENCY\r\n", .on_reply = {}, .on_end = [](bool) {}};
    constexpr int kRounds = 1000;
    for (int i = 0; i < kRounds; ++i) {
      const std::string key = "k" + std::to_string(i);
      client.bytes += "SET " + key + " v\r\nMSET " + key + " v other v\r\nGET " + key + "\r\n";
    }
    int errors = 0;
    client.on_reply = [&](std::string_view reply) {
      errors += reply.starts_with("-UNAVAILABLE") ? 1 : 0;
    };
    SessionFigures figures;
    std::make_shared<SimSession>(SimSession::World{story, figures}, WriteStory::kX, 1,
                                 SessionShape(), std::move(client))
        ->start();
    story.run_for(Cluster::kRequestTimeout + milliseconds(100));
    CHECK(errors == 3 * kRounds);
  }
}

TEST_CASE("unreachable keys: a deadline that was handed on does not outlast the fault") {
  WriteStory story;
  node::Request put = put_request("k", "v");
  story.delay_all(WriteStory::kX, {WriteStory::kA, WriteStory::kB});
  node::chain_of(put)->deadline =
      std::get<node::ErrorReply>(*story.call(WriteStory::kX, put)).deadline;
  story.let_pass(WriteStory::kX);
  CHECK(story.run(WriteStory::kX, put) == "UNAVAILABLE");
  story.run_for(seconds(1));
  CHECK(story.run(WriteStory::kX, put) == "OK");
}

TEST_CASE("slow keys: those of a pipeline that are all slow go through together") {
  WriteStory story;
  story.delay_all(WriteStory::kX, {WriteStory::kA, WriteStory::kB, WriteStory::kC});
  const auto sent = story.begin_all(WriteStory::kX, {put_request("a", "1"), put_request("b", "1")});
  story.run_for(milliseconds(600));
  CHECK(story.finish(WriteStory::kX, sent[0]) == "OK");
  CHECK(story.await(sent[1]) == "OK");
}

}  // namespace
}  // namespace torc::sim::planned_change_test
