// Causal keys that meet the commands on strings.
#include <doctest/doctest.h>

#include <optional>
#include <string>

#include "tests/scenarios/causal_story.h"
#include "tests/scenarios/step_requests.h"

namespace torc::sim::causal_type_test {
namespace {

using std::chrono::microseconds;
using std::chrono::seconds;

TEST_CASE("causal: a command that changes nothing and meets a deletion leaves the key causal") {
  CausalStory story;
  story.run_for(seconds(10));
  for (int k = 0; k < 60; ++k) {
    CAPTURE(k);
    const std::string key = "k" + std::to_string(k);
    REQUIRE(story.setv(0, key, "a") == "OK");
    story.run_for(seconds(1));
    const std::string context = story.getv(0, key).context;
    for (const size_t i : {1, 2}) story.network().clog(0, i, microseconds(20'000));
    story.submit(0, CausalStory::putv(key, std::nullopt, context), [](const node::Reply*) {});
    story.run_for(microseconds(1000 * k));
    REQUIRE(story.call(k % 3, vain_request(key)));
    story.heal_network();
    story.run_for(seconds(1));
    CHECK(story.setv(0, key, "b") == "OK");
  }
}

TEST_CASE("causal: so does one whose owners differ while a third has just crashed") {
  CausalStory story;
  const std::string key = story.key_of("n2");
  REQUIRE(story.setv(0, key, "a") == "OK");
  story.run_for(seconds(10));
  story.isolate(2);
  REQUIRE(story.delv(0, key, story.getv(0, key).context) == "OK");
  story.crash(0);
  story.heal_network();
  CHECK(std::holds_alternative<node::StepsReply>(*story.call(1, vain_request(key))));
  CHECK(story.setv(1, key, "b") == "OK");
}

TEST_CASE("causal: a key whose values are deleted can be a counter") {
  CausalStory story;
  const node::StepsRequest count = incr_request("k");
  CHECK(story.setv(0, "k", "v") == "OK");
  CHECK(is_wrong_type(story.call(0, count)));
  CHECK(story.delv(0, "k", story.getv(0, "k").context) == "OK");
  CHECK(story.set(0, "k", "1") == "OK");
  CHECK(heard_of(story.call(0, count)) == "2");
}

TEST_CASE("causal: an INCR that was refused does not keep a key from being repaired") {
  for (size_t reader = 0; reader < 3; ++reader) {
    CausalStory story;
    story.run_for(seconds(10));
    CHECK(story.setv(0, "k", "v") == "OK");
    const node::StepsRequest count = incr_request("k");
    story.isolate(2);
    story.run_for(seconds(30));
    CHECK(story.setv(0, "k", "w") == "OK");
    story.node(2).disk().config().sync_slowdown = 100;  // the promise comes before the hint
    story.heal_network();
    CHECK(is_wrong_type(story.call(2, count)));
    story.run_for(seconds(10));
    story.crash(reader == 0 ? 1 : 0);
    CHECK(story.getv(reader, "k").values == Values{"v", "w"});
  }
}

TEST_CASE("causal: after an INCR that was refused, a SET is refused, too") {
  CausalStory story;
  story.run_for(seconds(10));
  REQUIRE(heard_of(story.call(0, vain_request("k"))) == "0");
  story.run_for(microseconds(50'000));
  REQUIRE(story.setv(0, "k", "v") == "OK");
  story.run_for(microseconds(50'000));
  REQUIRE(is_wrong_type(story.call(0, incr_request("k"))));
  story.run_for(microseconds(50'000));
  for (size_t i = 0; i < 3; ++i) CHECK(is_wrong_type(story.put(i, "k", "plain")));
}

TEST_CASE("causal: a counter takes causal values once it is deleted") {
  CausalStory story;
  story.run_for(seconds(10));
  const node::StepsRequest count = incr_request("k");
  REQUIRE(std::holds_alternative<node::StepsReply>(*story.call(0, count)));
  story.run_for(seconds(120));
  CHECK(is_wrong_type(story.call(0, CausalStory::putv("k", "v", ""))));
  REQUIRE(heard(story.del(0, "k")) == "OK");
  SUBCASE("at once") {}
  SUBCASE("and purged") {
    story.run_for(seconds(120));
  }
  CHECK(story.setv(0, "k", "v") == "OK");
  CHECK(story.getv(1, "k").values == Values{"v"});
  CHECK(is_wrong_type(story.call(0, count)));
  story.settle();
}

}  // namespace
}  // namespace torc::sim::causal_type_test
