// DBSIZE and INFO keyspace, in whole clusters.
#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/scenarios/story.h"

namespace torc::sim::key_count_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// 300 keys stay, 50 of them with a lifetime; 100 more are deleted, and 100 expire.
struct CountStory : Story {
  explicit CountStory(size_t members) : Story(ClusterOptions{.nodes = members, .partitions = 64}) {
    form();
    for (int k = 0; k < 500; ++k) {
      std::optional<int64_t> lifetime_ms;
      if (k < 150) lifetime_ms = k < 100 ? 1000 : 3'600'000;
      REQUIRE(heard(call(0, put_request(std::to_string(k), "v", lifetime_ms))) == "OK");
    }
    for (int k = 400; k < 500; ++k) del(0, std::to_string(k));
    run_for(seconds(2));
  }

  int64_t dbsize(size_t i) {
    return std::get<node::IntegerReply>(ask(i, node::SizeRequest{})).value;
  }
  std::string info(size_t i, std::vector<std::string> sections) {
    return std::get<node::TextReply>(ask(i, node::InfoRequest{.sections = std::move(sections)}))
        .text;
  }
  std::string status(size_t i) {
    return std::get<node::TextReply>(ask(i, node::StatusRequest{})).text;
  }
  node::Reply ask(size_t i, node::Request request) {
    return call(i, std::move(request)).value_or(node::ErrorReply{});
  }
};

TEST_CASE("key count: every member tells the live keys of the cluster, whoever holds them") {
  for (const size_t members : {1, 3, 5}) {
    CountStory story(members);
    for (size_t i = 0; i < members; ++i) {
      CHECK(story.dbsize(i) == 300);
      CHECK(story.status(i).contains("\"keys\":300,"));
      CHECK(story.info(i, {"keyspace"}).contains("db0:keys=300,expires=50,"));
      CHECK(story.info(i, {}).contains("db0:keys=300,expires=50,"));
    }
    story.del(0, "100");
    story.run_for(milliseconds(100));
    CHECK(story.info(0, {}).contains("db0:keys=299,expires=49,"));
  }
}

TEST_CASE("key count: a member that is down is not waited for, and one that is back is outvoted") {
  CountStory story(5);
  story.isolate(4);
  const Instant asked = story.now();
  CHECK(story.dbsize(0) == 300);
  CHECK(story.now() - asked < milliseconds(200));
  story.crash(4);
  story.heal_network();
  for (int k = 300; k < 400; ++k) story.del(0, std::to_string(k));
  story.run_for(seconds(15));
  CHECK(story.dbsize(1) == 200);
  story.start(4);
  for (int look = 0; look < 50; ++look, story.run_for(milliseconds(100)))
    CHECK(story.dbsize(0) == 200);
}

TEST_CASE("key count: it stays exact while data moves") {
  CountStory story(5);
  story.crash(4);
  story.set_up_anew(4, true);
  story.run_for(seconds(15));
  story.start(4);
  for (int look = 0; look < 500; ++look, story.run_for(milliseconds(20)))
    CHECK(story.dbsize(look % 4) == 300);
  story.settle();
  CHECK(story.dbsize(4) == 300);
}

}  // namespace
}  // namespace torc::sim::key_count_test
