// Writes that count as made earlier, as `torc restore` sends them: whatever is newer stays.
#include <doctest/doctest.h>

#include <set>
#include <string>

#include "storage/common/hlc.h"
#include "tests/scenarios/step_requests.h"

namespace torc::sim::backdated_test {
namespace {

using std::chrono::seconds;

int64_t wall_ms(Story& story) {
  return std::get<node::IntegerReply>(story.call(1, node::TimeRequest{}).value()).value;
}

TEST_CASE("backdated: a value that is older than the stored one changes nothing, and is no error") {
  Story story;
  story.form();
  CHECK(story.set(0, "k", "client's") == "OK");
  story.run_for(seconds(2));
  node::PutRequest put;
  put.key = "k";
  put.value = "restored";
  put.written_at_ms = wall_ms(story) - 10'000;
  CHECK(heard(story.call(1, put)) == "OK");
  CHECK(story.read(2, "k") == "client's");

  put.key = "absent";
  CHECK(heard(story.call(1, put)) == "OK");
  CHECK(story.read(2, "absent") == "restored");

  // A time to come counts as now.
  put.written_at_ms = wall_ms(story) + 3'600'000;
  CHECK(heard(story.call(1, put)) == "OK");
  CHECK(story.set(0, "absent", "later") == "OK");
  CHECK(story.read(2, "absent") == "later");
}

TEST_CASE("backdated: with NX it tells what is in its way, which its own first try is not") {
  Story story;
  story.form();
  CHECK(story.set(0, "old", "client's") == "OK");
  story.run_for(seconds(20));
  CHECK(story.set(0, "new", "client's") == "OK");
  CHECK(story.set(0, "deleted", "client's") == "OK");
  CHECK(heard_of(story.call(0, call_request({"DEL", "deleted"}))) == "1");
  const int64_t at_ms = wall_ms(story) - 10'000;
  const auto restore = [&](const std::string& key, int64_t later_ms = 0) {
    node::PutRequest put;
    put.key = key;
    put.value = "restored";
    put.written_at_ms = at_ms + later_ms;
    put.is_nx = true;
    const char* const obstacle = std::get<node::PutReply>(story.call(1, put).value()).obstacle;
    return std::string(obstacle != nullptr ? obstacle : "OK");
  };
  CHECK(restore("old") == "EXISTS");
  CHECK(restore("new") == "EXISTS");
  CHECK(restore("deleted") == "DELETED");
  CHECK(story.read(2, "old") == "client's");
  CHECK(story.read(2, "deleted") == story.read(2, "never written"));
  CHECK(restore("absent") == "OK");
  CHECK(restore("absent") == "OK");
  CHECK(restore("absent", 1) == "EXISTS");
  CHECK(story.read(2, "absent") == "restored");
}

TEST_CASE("backdated: a write just after a pause of all members is newer than the pause") {
  Story story;
  story.form();
  story.run_for(seconds(5));
  const int64_t paused_ms = wall_ms(story);
  for (size_t i = 0; i < 3; ++i) story.node(i).pause();
  story.run_for(seconds(20));
  SUBCASE("all clocks are right") {}
  SUBCASE("the clock of the writer's daemon has stood still") {
    story.node(0).wall().jump(-20'000);
  }
  for (size_t i = 0; i < 3; ++i) story.node(i).resume();
  CHECK(story.set(0, "k", "client's") == "OK");
  story.run_for(seconds(4));
  node::PutRequest put;
  put.key = "k";
  put.value = "restored";
  put.written_at_ms = paused_ms + 15'000;
  CHECK(heard(story.call(1, put)) == "OK");
  CHECK(story.read(2, "k") == "client's");
}

// What was written and deleted at first has been purged, or is about to be.
struct PurgedStory : Story {
  PurgedStory()
      : Story(ClusterOptions{
            .seed = 1,
            .nodes = 3,
            .repair = {
                .pass_interval = seconds(5), .pass_delay = seconds(1), .purge_age = seconds(1)}}) {
    form();
  }
  void purge(const std::string& key) {
    CHECK(set(0, key, "old") == "OK");
    CHECK(heard(del(0, key)) == "OK");
    const auto has_purged = [&](size_t i) { return node(i).metrics().purged_records > 0; };
    CHECK(run_until([&] { return has_purged(0) && has_purged(1) && has_purged(2); }, seconds(60)));
  }
  std::string set_at(const std::string& key, const std::string& value, int64_t at_ms,
                     node::Level level = {}) {
    node::PutRequest put;
    put.level = level;
    put.key = key;
    put.value = value;
    put.written_at_ms = at_ms;
    return heard(call(1, put));
  }
};

TEST_CASE(
    "backdated: a value from before a purge is older than what is there, and newer than none") {
  PurgedStory story;
  CHECK(story.set_at("former", "older", wall_ms(story) - 7'200'000) == "OK");
  CHECK(story.set(0, "kept", "client's") == "OK");
  story.purge("deleted");
  const int64_t at_ms = wall_ms(story) - 3'600'000;
  for (const std::string key : {"deleted", "former", "kept"}) {
    CHECK(story.set_at(key, "restored", at_ms) == "OK");
  }
  CHECK(story.read(2, "deleted") == "restored");
  CHECK(story.read(2, "former") == "restored");
  CHECK(story.read(2, "kept") == "client's");
  CHECK(story.set(0, "deleted", "later") == "OK");
  CHECK(story.read(2, "deleted") == "later");
}

TEST_CASE("backdated: a value from before a purge is stored at any level") {
  PurgedStory story;
  story.purge("k");
  CHECK(story.set_at("k", "restored", wall_ms(story) - 3'600'000, {node::Level::kAll}) == "OK");
  CHECK(story.read(2, "k") == "restored");
}

TEST_CASE(
    "backdated: it replaces nothing, and needs no purge, after the clocks were a year ahead") {
  PurgedStory story;
  constexpr int64_t kYearMs = int64_t{365} * 24 * 3'600'000;
  for (size_t i = 0; i < 3; ++i) story.node(i).wall().jump(kYearMs);
  story.run_for(seconds(5));
  for (size_t i = 0; i < 3; ++i) story.node(i).wall().correct();
  story.run_for(seconds(5));
  CHECK(story.set(0, "k", "client's") == "OK");
  story.run_for(seconds(20));
  CHECK(story.set_at("k", "older", wall_ms(story) - 60'000) == "OK");
  CHECK(story.read(2, "k") == "client's");
  CHECK(story.set_at("absent", "restored", wall_ms(story) - 1000) == "OK");
  CHECK(story.read(2, "absent") == "restored");
}

TEST_CASE(
    "backdated: a newcomer whose clock was ahead does not move the versions when it restarts") {
  Story story(4);
  for (size_t i = 0; i < 3; ++i) story.start(i);
  story.run_for(seconds(30));
  story.node(3).wall().jump(86'400'000);
  story.start(3);
  REQUIRE(story.run_until([&] { return story.node(3).metrics().has_its_data; }, seconds(90)));
  story.node(3).wall().correct();
  story.crash(3);
  story.start(3);
  story.settle();
  REQUIRE(story.set(0, "k", "v") == "OK");
  const storage::Version version = std::get<node::RecordReply>(*story.get(0, "k")).version;
  CHECK(storage::Hlc::to_ms(version.hlc) < wall_ms(story) + 60'000);
}

TEST_CASE("backdated: on a counter, too, the newer one stays") {
  PurgedStory story;
  story.run_for(seconds(10));
  story.call(0, incr_request("k"));
  REQUIRE(story.read(2, "k") == "1");
  story.run_for(seconds(10));
  CHECK(story.set_at("k", "older", wall_ms(story) - 60'000) == "OK");
  CHECK(story.read(2, "k") == "1");
  CHECK(story.set_at("k", "newer", wall_ms(story) - 500) == "OK");
  CHECK(story.read(2, "k") == "newer");
  CHECK(heard(story.del(0, "k")) == "OK");
  CHECK(story.set_at("k", "restored", wall_ms(story) - 300) == "OK");
  CHECK(story.read(2, "k") == "(nothing)");
}

TEST_CASE("backdated: two writes with one time have different versions") {
  Story story;
  story.form();
  node::PutRequest put;
  put.key = "k";
  put.written_at_ms = wall_ms(story) - 10'000;
  std::set<storage::Version> versions;
  for (int i = 0; i < 10; ++i) {
    story.run_for(seconds(1));
    versions.insert(std::get<node::PutReply>(*story.call(1, put)).version);
  }
  CHECK(versions.size() == 10);
}

}  // namespace
}  // namespace torc::sim::backdated_test
