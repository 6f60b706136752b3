// Stories of a cluster whose members get a program with a higher feature level.
#include <nlohmann/json.hpp>
#include <string>

#include "tests/scenarios/story.h"

namespace torc::sim::upgrade_test {
namespace {

using node::FeatureLevel;
using std::chrono::seconds;

constexpr FeatureLevel kOld = FeatureLevel::kFirst;
constexpr FeatureLevel kNew = FeatureLevel::kSetRange;

// Three members and a spare machine, all with the old program.
struct UpgradeStory : Story {
  explicit UpgradeStory(uint64_t seed = 1) : Story(ClusterOptions{.seed = seed, .spares = 1}) {
    for (size_t i = 0; i < size(); ++i) node(i).install(kOld);
    form();
  }

  void restart_with(size_t i, FeatureLevel level) {
    crash(i);
    node(i).install(level);
    start(i);
  }
  bool has_level(size_t i, FeatureLevel level) {
    return node(i).running() && node(i).metrics().feature_level == std::to_underlying(level);
  }
  bool all_rise() {
    return run_until(
        [this] { return has_level(0, kNew) && has_level(1, kNew) && has_level(2, kNew); },
        seconds(30));
  }
  // "done", or the error.
  std::string set_range(size_t i, const std::string& key) {
    node::AtomicRequest request{.key = key, .command = {}};
    pb::AtomicStep& step = *request.command.add_steps();
    step.set_kind(pb::AtomicStep::SET_RANGE);
    step.set_value("x");
    const auto reply = call(i, std::move(request));
    return reply && std::holds_alternative<node::AtomicReply>(*reply) ? "done" : heard(reply);
  }
  std::string alarms(size_t i) {
    const auto status = std::get<node::TextReply>(*call(i, node::StatusRequest{}));
    return nlohmann::json::parse(status.text)["alarms"].dump();
  }
};

TEST_CASE("upgrade: a new command names the members to upgrade, and works after the last one") {
  UpgradeStory story;
  story.restart_with(0, kNew);
  story.settle();
  story.run_for(seconds(10));
  CHECK(story.set_range(0, story.key_of("n2")).ends_with("upgrade or start n2, n3"));
  story.restart_with(1, kNew);
  story.settle();
  story.run_for(seconds(10));
  CHECK(story.set_range(0, story.key_of("n3")).ends_with("upgrade or start n3"));
  CHECK(story.has_level(0, kOld));

  const uint64_t epoch = story.newest_epoch();
  story.restart_with(2, kNew);
  CHECK(story.all_rise());
  story.settle();
  CHECK(story.set_range(0, story.key_of("n3")) == "done");
  story.run_for(seconds(20));
  CHECK(story.newest_epoch() == epoch + 1);
  CHECK(story.alarms(1) == "[]");
}

TEST_CASE("upgrade: until the level rises a member can go back, and one that is down holds it") {
  UpgradeStory story;
  story.restart_with(0, kNew);
  story.restart_with(1, kNew);
  story.settle();
  story.crash(1);
  story.run_for(seconds(20));
  story.restart_with(2, kNew);
  story.run_for(seconds(30));
  CHECK(story.set_range(0, "k").ends_with("upgrade or start n2"));
  story.restart_with(1, kOld);
  story.settle();
  story.run_for(seconds(30));
  CHECK(story.has_level(0, kOld));
  CHECK(story.set(1, "k", "v") == "OK");
}

TEST_CASE("upgrade: after the level has risen the old program neither starts nor joins") {
  UpgradeStory story;
  for (size_t i = 0; i < 3; ++i) story.restart_with(i, kNew);
  REQUIRE(story.all_rise());
  story.settle();

  story.may_be_removed(3);
  story.set_up_anew(3, false);
  story.start(3);
  CHECK(story.run_until([&] { return story.is_gone(3); }, seconds(5)));

  story.may_be_removed(2);
  story.restart_with(2, kOld);
  story.isolate(2);  // its own disk tells it
  CHECK(story.run_until([&] { return story.is_gone(2); }, seconds(1)));
  CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
}

TEST_CASE("upgrade: a member that goes back before it has heard of the level does not count") {
  UpgradeStory story;
  story.node(2).set_deaf(true);
  story.restart_with(2, kNew);
  story.restart_with(0, kNew);
  story.restart_with(1, kNew);
  // It would learn the epoch by proposing it.
  REQUIRE(story.run_until([&] { return story.has_level(0, kNew); }, seconds(30)));
  REQUIRE(story.has_level(2, kOld));

  story.restart_with(2, kOld);
  story.run_for(seconds(30));
  CHECK_FALSE(story.node(2).metrics().ready);
  CHECK(story.alarms(0).contains("not counted until it is upgraded: n3"));
  CHECK(story.set_range(0, story.key_of("n3")) == "done");

  story.may_be_removed(2);
  story.node(2).set_deaf(false);
  CHECK(story.run_until([&] { return story.is_gone(2); }, seconds(30)));
  CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
}

TEST_CASE("upgrade: an old newcomer that races the level is either a member or refused") {
  size_t refused = 0;
  size_t admitted = 0;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    UpgradeStory story(seed);
    for (size_t i = 0; i < 3; ++i) story.restart_with(i, kNew);
    story.run_for(std::chrono::milliseconds(70 * seed));
    story.may_be_removed(3);
    story.set_up_anew(3, false);
    story.start(3);
    story.run_for(seconds(30));
    const bool is_refused = story.is_gone(3);
    ++(is_refused ? refused : admitted);
    CHECK(story.has_level(0, is_refused ? kNew : kOld));
    CHECK(story.node(0).metrics().members.size() == (is_refused ? 3 : 4));
    CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
  }
  CHECK(refused > 0);
  CHECK(admitted > 0);
}

}  // namespace
}  // namespace torc::sim::upgrade_test
