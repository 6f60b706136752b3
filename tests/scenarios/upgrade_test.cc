// Clusters with daemons of the previous release, and the rules by which an upgrade is finalized.
#include <doctest/doctest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "daemon/ctl/upgrade_step.h"
#include "storage/keys/key_codec.h"
#include "tests/scenarios/story.h"
#include "tests/sim/simulation.h"

namespace torc::sim::upgrade_test {
namespace {

using node::Rule;
using std::chrono::milliseconds;
using std::chrono::seconds;

// All daemons begin with the previous release.
struct UpgradeStory : Story {
  explicit UpgradeStory(ClusterOptions options = {}) : Story(std::move(options)) {
    for (size_t i = 0; i < size(); ++i) install(i, true);
    form();
    REQUIRE(set(0, "k", "v") == "OK");
  }

  void install(size_t i, bool is_previous) {
    node(i).install_previous_release(is_previous);
    node(i).install(is_previous ? "0.9.0" : "0.10.0");
  }
  // False: the store has kept the previous release out.
  bool restart_with(size_t i, bool is_previous) {
    node(i).crash();
    install(i, is_previous);
    start(i);
    run_for(seconds(8));
    return node(i).runs_previous_release() == is_previous;
  }
  void upgrade(std::initializer_list<size_t> members) {
    for (const size_t i : members) REQUIRE(restart_with(i, false));
  }
  std::string finalize(size_t i = 0) {
    const auto reply = call(i, node::FinalizeRequest{});
    const auto* const error = std::get_if<node::ErrorReply>(&*reply);
    return error != nullptr ? error->message : "OK";
  }
  nlohmann::json status(size_t i = 0) {
    return nlohmann::json::parse(std::get<node::TextReply>(*call(i, node::StatusRequest{})).text);
  }
  ctl::UpgradeStep step() { return ctl::next_upgrade_step(status(), "0.10.0"); }
  uint32_t version(size_t i = 0) { return node(i).metrics().version; }
};

node::RuleSet rules_for(bool has_rule, Rule rule) {
  return has_rule ? node::RuleSet() : node::RuleSet::all_but(rule);
}

TEST_CASE("upgrade: the tool leads from member to member, and then to finalizing") {
  using enum ctl::UpgradeStep::Kind;
  UpgradeStory story;
  const auto await_step = [&] {
    REQUIRE(story.run_until([&] { return story.step().obstacle.empty(); }, seconds(60)));
    return story.step();
  };
  for (size_t i = 0; i < 3; ++i) {
    CHECK(await_step().kind == kUpgrade);
    CHECK(story.step().outdated.size() == 3 - i);
    story.upgrade({i});
  }
  story.crash(2);
  CHECK(story.step().kind == kWait);
  CHECK(story.step().obstacle == "n3 does not answer");
  story.start(2);
  CHECK(await_step().kind == kFinalize);
  CHECK(story.step().can_go_back);
  CHECK(story.status()["health"] == "healthy");
  CHECK(story.status()["conditions"].back()["id"] == "upgrade_open");

  REQUIRE(story.finalize() == "OK");
  CHECK(await_step().kind == kDone);
  CHECK_FALSE(story.step().can_go_back);
  CHECK(story.status()["conditions"].empty());
  CHECK(story.finalize(1) == "OK");
  CHECK(story.read(2, "k") == "v");
}

// These two belong with tests/daemon/golden, but need a cluster.
TEST_CASE("upgrade: the size of a database is unknown until all members can count it") {
  UpgradeStory story;
  story.upgrade({0});
  CHECK(story.status().at("databases").at(0).at("bytes").is_null());
  story.upgrade({1, 2});
  CHECK(story.status().at("databases").at(0).at("bytes") == 2);
}

TEST_CASE("golden results: the hybrid clock is even in a ballot, and odd in a weak write") {
  UpgradeStory story;
  for (int turn = 0; turn < 10; ++turn) {
    for (const bool is_weak : {false, true}) {
      node::Request request = put_request("k", "v");
      if (is_weak) std::get<node::PutRequest>(request).level = {node::Level::kOne};
      CHECK(std::get<node::PutReply>(*story.call(0, request)).version.hlc % 2 == (is_weak ? 1 : 0));
    }
  }
}

TEST_CASE("golden results: a cursor has the partition in its upper half, and a position below") {
  UpgradeStory story;
  const uint64_t cursor =
      uint64_t{story.newest_view()->partition_of("k")} << 32 | storage::position_of("k");
  const auto keys_from = [&](uint64_t from) {
    return std::get<node::ScanReply>(*story.call(0, node::ScanRequest{.cursor = from, .level = {}}))
        .keys;
  };
  CHECK(keys_from(cursor) == std::vector<std::string>{"k"});
  CHECK(keys_from(cursor + 1).empty());
}

TEST_CASE("upgrade: the tool does not wait for a spare copy that no key has") {
  UpgradeStory story({.nodes = 2});
  CHECK(story.run_until([&] { return story.step().lacks_spare_copies; }, seconds(60)));
}

TEST_CASE("upgrade rules: until it is finalized, the releases serve together, and can go back") {
  for (const bool has_rule : {true, false}) {
    CAPTURE(has_rule);
    UpgradeStory story({.rules = rules_for(has_rule, Rule::kHoldBackNew)});
    story.upgrade({0});
    CHECK((story.set(0, "k", "new") == "OK") == has_rule);
    CHECK(story.restart_with(0, true) == has_rule);
  }
}

TEST_CASE("upgrade rules: no member of a finalized cluster can run the previous release") {
  for (const bool has_rule : {true, false}) {
    CAPTURE(has_rule);
    UpgradeStory story(
        {.nodes = 4, .dataless = 1, .rules = rules_for(has_rule, Rule::kMarkAllFirst)});
    story.upgrade({0, 1, 2});
    CHECK(story.finalize() == (has_rule ? "nothing has changed: upgrade n4 first" : "OK"));
    CHECK(story.restart_with(0, true) == has_rule);
    CHECK((story.read(3, "k") == "v") == has_rule);
  }
}

TEST_CASE("upgrade: a member that goes back before it is told to mark stops the finalizing") {
  UpgradeStory story;
  story.upgrade({0, 1, 2});
  story.node(2).set_sieve([](const pb::Envelope& message) { return message.has_mark_order(); });
  CHECK(story.finalize().starts_with("the store of n3 is not marked yet"));
  CHECK(story.version() == node::kOldestVersion);
  CHECK(story.restart_with(2, true));
  CHECK_FALSE(story.restart_with(1, true));
  CHECK(story.read(2, "k") == "v");
  CHECK(story.finalize() ==
        "it is not finalized, and n1, n2 can no longer go back: upgrade n3 first");

  story.node(2).set_sieve({});
  story.upgrade({2});
  CHECK(story.finalize() == "OK");
}

TEST_CASE("upgrade: a member that is down stops the finalizing before anything is marked") {
  UpgradeStory story;
  story.upgrade({0, 1, 2});
  story.crash(2);
  CHECK(story.finalize().contains("there is no answer from n3"));
  CHECK(story.restart_with(0, true));
}

TEST_CASE("upgrade rules: a member that was out counts as down until it is upgraded, and marks") {
  for (const bool has_rule : {true, false}) {
    CAPTURE(has_rule);
    UpgradeStory story(
        {.nodes = 4, .out_after = seconds(20), .rules = rules_for(has_rule, Rule::kMarkBeforeUse)});
    story.upgrade({0, 1, 2});
    story.crash(3);
    const auto is_out = [&] { return story.status()["settled"] == true; };
    story.run_for(seconds(30));
    REQUIRE(story.run_until(is_out, seconds(120)));
    REQUIRE(story.finalize() == "OK");

    story.start(3);
    const uint64_t epoch = story.node(0).metrics().epoch;
    CHECK_FALSE(
        story.run_until([&] { return story.node(0).metrics().members_alive > 3; }, seconds(60)));
    CHECK(story.node(0).metrics().epoch == epoch);

    story.upgrade({3});
    CHECK(story.run_until([&] { return story.version(3) == node::kNewestVersion; }, seconds(60)));
    CHECK((story.node(3).disk().format() == storage::kFormat) == has_rule);
    if (!has_rule) continue;
    story.settle();
    CHECK(story.read(3, "k") == "v");
  }
}

TEST_CASE("upgrade: a finalized cluster tells a joiner of the previous release why it is refused") {
  UpgradeStory story({.spares = 1});
  story.upgrade({0, 1, 2});
  REQUIRE(story.finalize() == "OK");
  story.start(3);
  story.run_for(seconds(3));
  CHECK(story.verdict().message().contains("the cluster's upgrade is finalized: install torc"));
  CHECK(story.node(3).disk().format() == storage::kPreviousFormat);
}

TEST_CASE("upgrade: a joiner of the previous release that waits is not admitted behind it") {
  UpgradeStory story({.spares = 1});
  story.upgrade({0, 1, 2});
  story.start(3);
  story.run_for(milliseconds(100));  // its request waits for others to share its epoch
  REQUIRE(story.finalize() == "OK");
  story.run_for(seconds(3));
  CHECK(story.newest_view()->topology().find("n4") == nullptr);
}

TEST_CASE("upgrade: a new cluster has the newest version that all its founders speak") {
  for (const bool has_previous : {false, true}) {
    Story story(ClusterOptions{.bootstrap_expect = 3});
    story.node(1).install_previous_release(has_previous);
    story.form();
    CHECK(story.node(0).metrics().version ==
          (has_previous ? node::kOldestVersion : node::kNewestVersion));
    CHECK(story.node(0).disk().format() ==
          (has_previous ? storage::kPreviousFormat : storage::kFormat));
  }
}

TEST_CASE(
    "upgrade: all releases take an even clock for a ballot, and an odd one for a weak write") {
  Story story;
  story.form();
  story.run_for(seconds(10));
  for (const auto level : {node::Level::kQuorum, node::Level::kOne, node::Level::kQuorum}) {
    auto put = std::get<node::PutRequest>(put_request("k", "v"));
    put.level = {level};
    CHECK(std::get<node::PutReply>(*story.call(0, put)).version.hlc % 2 ==
          (level == node::Level::kOne ? 1 : 0));
  }
}

TEST_CASE("upgrade: a message of an unknown kind is counted") {
  Story story;
  story.form();
  story.node(0).set_sieve([&](const pb::Envelope& message) {
    pb::Envelope unknown = message;
    unknown.clear_message();
    story.queue().after({}, [&story, unknown] { story.node(0).hand_over(unknown); });
    return false;
  });
  CHECK(story.node(0).metrics().unknown_inputs == 0);
  story.run_for(seconds(2));
  CHECK(story.node(0).metrics().unknown_inputs > 0);
}

TEST_CASE("upgrade rules: random runs notice each of them when it is switched off") {
  for (const Rule rule : {Rule::kHoldBackNew, Rule::kMarkAllFirst, Rule::kMarkBeforeUse}) {
    const SimulationOptions options{.time = seconds(15),
                                    .rules = node::RuleSet::all_but(rule),
                                    .upgrade = rule != Rule::kMarkBeforeUse};
    bool is_noticed = false;
    for (uint64_t seed = 1; seed <= 20 && !is_noticed; ++seed)
      is_noticed = simulate(seed, options).outcome != Outcome::kClean;
    CHECK_MESSAGE(is_noticed, std::to_underlying(rule));
  }
}

}  // namespace
}  // namespace torc::sim::upgrade_test
