// FLUSHDB over a whole cluster, with more keys than it deletes at once.
#include <doctest/doctest.h>

#include <string>

#include "tests/scenarios/story.h"

namespace torc::sim::flush_test {
namespace {

using std::chrono::seconds;

struct FlushStory : Story {
  FlushStory() {
    form();
    for (int i = 0; i < 4000; ++i) REQUIRE(set(0, "key" + std::to_string(i), "v") == "OK");
  }
  size_t count_keys() {
    return std::get<node::ScanReply>(*call(0, node::KeysRequest{"*", {}})).keys.size();
  }
};

TEST_CASE_FIXTURE(FlushStory,
                  "flush: all keys are gone at the answer, also for who has missed it") {
  crash(2);
  CHECK(heard(call(0, node::FlushRequest{})) == "OK");
  crash(1);
  start(2);
  run_for(seconds(3));
  CHECK(count_keys() == 0);
}

TEST_CASE_FIXTURE(FlushStory, "flush: one that loses its majority says so, and can be repeated") {
  const uint64_t merges = node(1).metrics().replica_merges;
  std::string answer;
  submit(0, node::FlushRequest{}, [&](const node::Reply* reply) { answer = heard(*reply); });
  REQUIRE(run_until([&] { return node(1).metrics().replica_merges > merges; }, seconds(5)));
  crash(1);
  crash(2);
  REQUIRE(run_until([&] { return !answer.empty(); }, seconds(20)));
  CHECK(answer == "TIMEOUT");
  start(1);
  start(2);
  settle();
  CHECK(heard(call(0, node::FlushRequest{})) == "OK");
  CHECK(count_keys() == 0);
}

}  // namespace
}  // namespace torc::sim::flush_test
