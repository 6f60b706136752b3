// Causal keys in a whole cluster: values stay until a write that has seen them, and do not mix with
// plain ones.
#include <doctest/doctest.h>

#include <optional>
#include <string>

#include "tests/scenarios/causal_story.h"

namespace torc::sim::causal_test {
namespace {

using std::chrono::microseconds;
using std::chrono::seconds;

TEST_CASE("causal: two writers that saw the same both stay, and who has read both replaces them") {
  CausalStory story;
  CHECK(story.getv(0, "cart").values.empty());
  CHECK(story.setv(0, "cart", "milk") == "OK");
  const std::string context = story.getv(1, "cart").context;
  CHECK(story.setv(0, "cart", "milk, bread", context) == "OK");
  CHECK(story.setv(2, "cart", "milk, eggs", context) == "OK");
  const node::CausalReply both = story.getv(1, "cart");
  CHECK(both.values == Values{"milk, bread", "milk, eggs"});
  CHECK(story.setv(1, "cart", "milk, bread, eggs", both.context) == "OK");
  CHECK(story.getv(2, "cart").values == Values{"milk, bread, eggs"});
}

TEST_CASE("causal: several values are written together, and replace what their writer has seen") {
  CausalStory story;
  CHECK(story.setv(0, "cart", "milk") == "OK");
  const std::string context = story.getv(1, "cart").context;
  CHECK(story.setv(2, "cart", "eggs") == "OK");
  CHECK(heard(story.call(1, node::CausalPutRequest{"cart", {"a", "b", "c"}, context})) == "OK");
  const node::CausalReply all = story.getv(0, "cart");
  CHECK(all.values == Values{"eggs", "a", "b", "c"});
  CHECK(story.setv(1, "cart", "one", all.context) == "OK");
  CHECK(story.getv(0, "cart").values == Values{"one"});
}

TEST_CASE("causal: writes that run at once at one daemon all stay") {
  CausalStory story;
  size_t answered = 0;
  for (const char* value : {"a", "b", "c"}) {
    story.submit(0, CausalStory::putv("k", value, ""), [&](const node::Reply* reply) {
      answered += reply != nullptr && std::holds_alternative<node::PutReply>(*reply);
    });
  }
  CHECK(story.run_until([&] { return answered == 3; }, seconds(5)));
  CHECK(story.getv(1, "k").values.size() == 3);
}

TEST_CASE("causal: a replica that missed a deletion does not bring the value back") {
  CausalStory story;
  CHECK(story.setv(0, "k", "v") == "OK");
  story.crash(2);
  CHECK(story.delv(0, "k", story.getv(0, "k").context) == "OK");
  story.start(2);
  story.settle();
  story.crash(0);
  story.run_for(seconds(10));
  CHECK(story.getv(2, "k").values.empty());
}

TEST_CASE("causal: a writer that stood still does not bring back what was deleted and purged") {
  for (uint64_t seed = 0; seed < 8; ++seed) {
    const size_t i = seed % 4;  // one of them does not own the key
    CausalStory story(
        ClusterOptions{.seed = seed,
                       .nodes = 4,
                       .repair = {.pass_interval = seconds(5), .purge_age = seconds(6)}});
    const size_t other = (i + 1) % 4;
    CHECK(story.setv(other, "k", "old") == "OK");
    story.submit(i, CausalStory::putv("k", "new", ""), [](const node::Reply*) {});
    story.run_for(microseconds(200));  // it has asked, and has no answer
    story.node(i).pause();
    CHECK(story.delv(other, "k", story.getv(other, "k").context) == "OK");
    story.run_for(seconds(60));
    story.node(i).resume();
    story.settle();
    for (const std::string& value : story.getv(other, "k").values) CHECK(value == "new");
  }
}

TEST_CASE(
    "causal: plain commands and causal ones refuse each other's keys until they are deleted") {
  CausalStory story;
  CHECK(story.set(0, "plain", "v") == "OK");
  CHECK(is_wrong_type(story.call(0, CausalStory::putv("plain", "w", ""))));
  CHECK(is_wrong_type(story.call(1, node::RecordRequest{"plain", {}, node::ValueKind::kCausal})));
  CHECK(heard(story.del(0, "plain")) == "OK");
  CHECK(story.setv(0, "plain", "now causal") == "OK");

  CHECK(story.setv(0, "k", "v") == "OK");
  CHECK(is_wrong_type(story.put(1, "k", "w")));
  CHECK(is_wrong_type(story.get(1, "k")));
  CHECK(story.getv(1, "k").values == Values{"v"});
  CHECK(story.delv(1, "k", story.getv(1, "k").context) == "OK");
  CHECK(story.read(2, "k") == "(nothing)");
  CHECK(story.set(2, "k", "plain again") == "OK");
  CHECK(story.read(0, "k") == "plain again");
}

TEST_CASE(
    "causal: a plain write that meets a deletion under way is stored or refused, as it is told") {
  CausalStory story;
  CHECK(story.setv(0, "k", "v") == "OK");
  story.run_for(seconds(1));
  const std::string context = story.getv(2, "k").context;
  // The deletion reaches n3 first, and n3 answers last.
  for (const size_t i : {0, 1}) story.network().clog(2, i, microseconds(100'000));
  const uint64_t merges = story.node(2).metrics().replica_merges;
  story.submit(2, CausalStory::putv("k", std::nullopt, context), [](const node::Reply*) {});
  REQUIRE(
      story.run_until([&] { return story.node(2).metrics().replica_merges > merges; }, seconds(2)));
  story.run_for(microseconds(10'000));
  const auto reply = story.put(0, "k", "plain");
  REQUIRE((heard(reply) == "OK" || is_wrong_type(reply)));
  story.run_for(seconds(10));
  CHECK(heard(story.call(0, node::RecordRequest{"k", {node::Level::kAll}})) ==
        (is_wrong_type(reply) ? "(nothing)" : "plain"));
}

TEST_CASE("causal: a deletion that finds nothing leaves a plain value that is written meanwhile") {
  CausalStory story;
  story.run_for(seconds(10));
  std::string context;
  SUBCASE("the key was never written") {}
  SUBCASE("its values are deleted") {
    CHECK(story.setv(0, "k", "v") == "OK");
    context = story.getv(0, "k").context;
    CHECK(story.delv(0, "k", context) == "OK");
    story.run_for(seconds(1));
  }
  // The owners answer its read at once, and n3 hears that late.
  for (const size_t i : {0, 1}) story.network().clog(i, 2, microseconds(100'000));
  std::optional<node::Reply> deleted;
  story.submit(2, CausalStory::putv("k", std::nullopt, context),
               [&](const node::Reply* reply) { deleted = *reply; });
  story.run_for(microseconds(20'000));
  CHECK(story.set(0, "k", "plain") == "OK");
  REQUIRE(story.run_until([&] { return deleted.has_value(); }, seconds(5)));
  CHECK_FALSE(std::get<node::PutReply>(*deleted).existed);
  CHECK(story.read(1, "k") == "plain");
}

TEST_CASE("causal: after a restart of all daemons a plain write still does not overwrite the key") {
  CausalStory story;
  CHECK(story.setv(0, "k", "v") == "OK");
  for (size_t i = 0; i < story.size(); ++i) story.crash(i);
  story.start_all();
  story.settle();
  CHECK(is_wrong_type(story.put(0, "k", "w")));
  CHECK(story.getv(0, "k").values == Values{"v"});
  story.run_for(seconds(10));
  CHECK(is_wrong_type(story.put(0, "k", "w")));
  CHECK(story.getv(0, "k").values == Values{"v"});
}

TEST_CASE("causal: a damaged context, or one of another key, is refused") {
  CausalStory story;
  CHECK(story.setv(0, "k", "v") == "OK");
  CHECK(story.setv(0, "other", "v") == "OK");
  std::string context = story.getv(0, "k").context;
  const std::string refusal = "ERR the context is not one that TORC.GETV gave for this key";
  CHECK(story.setv(0, "other", "w", context) == refusal);
  context[5] = context[5] == '0' ? '1' : '0';
  CHECK(story.setv(0, "k", "w", context) == refusal);
  CHECK(story.setv(0, "k", "w", "nonsense") == refusal);
  CHECK(story.getv(0, "k").values == Values{"v"});
}

TEST_CASE("causal: writers that never read are refused when there are too many values") {
  CausalStory story;
  for (int i = 0; i < 100; ++i) CHECK(story.setv(0, "k", std::to_string(i)) == "OK");
  CHECK(story.setv(1, "k", "one more").starts_with("ERR the key already has 100 values"));
  CHECK(story.setv(1, "k", "all", story.getv(1, "k").context) == "OK");
  CHECK(story.getv(0, "k").values == Values{"all"});
}

TEST_CASE("causal: the values of a key have a limit together") {
  CausalStory story;
  const std::string half(600'000, 'x');
  CHECK(story.setv(0, "k", half) == "OK");
  CHECK(story.setv(1, "k", half).contains("at most 1048576 bytes together"));
  CHECK(story.setv(1, "k", half, story.getv(1, "k").context) == "OK");
}

TEST_CASE("causal: a restore may go beyond the limits, but only so far") {
  CausalStory story;
  const auto restore = [&](const char* key, size_t count, size_t bytes) {
    return heard(
        story.call(0, node::CausalPutRequest{key, {count, std::string(bytes, 'x')}, "", true}));
  };
  CHECK(restore("many", 400, 10) == "OK");
  CHECK(story.getv(1, "many").values.size() == 400);
  CHECK(restore("many", 1, 10).starts_with("ERR the key already has 400 values"));
  CHECK(restore("larger", 5, 1 << 20).contains("at most 4194304 bytes together"));
  // The most that is allowed, through all daemons at once: one of them has room.
  size_t answers = 0;
  for (size_t i = 0; i < 3; ++i) {
    story.submit(i,
                 node::CausalPutRequest{
                     "large", {node::kOversizeFactor, std::string(1 << 20, 'x')}, "", true},
                 [&](const node::Reply*) { ++answers; });
  }
  REQUIRE(story.run_until([&] { return answers == 3; }, std::chrono::seconds(10)));
  CHECK(story.getv(1, "large").values.size() == node::kOversizeFactor);
  CHECK(story.setv(1, "large", "all", story.getv(1, "large").context) == "OK");
}

TEST_CASE("causal: SCAN lists the key while it has values, and tells the types apart") {
  CausalStory story;
  CHECK(story.setv(0, "k", "v") == "OK");
  CHECK(story.set(0, "plain", "v") == "OK");
  const auto keys = [&](node::ValueKind wanted) {
    node::ScanRequest request;
    request.count = 100;
    request.wanted = wanted;
    return std::get<node::ScanReply>(*story.call(1, std::move(request))).keys;
  };
  CHECK(keys(node::ValueKind::kAny).size() == 2);
  CHECK(keys(node::ValueKind::kCausal) == Values{"k"});
  CHECK(keys(node::ValueKind::kPlain) == Values{"plain"});
  CHECK(story.delv(0, "k", story.getv(0, "k").context) == "OK");
  CHECK(keys(node::ValueKind::kCausal).empty());
}

}  // namespace
}  // namespace torc::sim::causal_test
