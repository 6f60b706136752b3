// Stories of what programs see of the members: events, tags, and members without data.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "daemon/node/epochs/autopilot_rules.h"
#include "tests/scenarios/move_story.h"

namespace torc::sim::members_test {
namespace {

using nlohmann::json;
using std::chrono::seconds;

struct MembersStory : MoveStory {
  using MoveStory::MoveStory;

  void listen(size_t i) {
    on_message = [this](size_t, uint32_t, const node::MessageReply& message) {
      events.push_back(json::parse(message.publication->payload()));
    };
    call(i,
         node::SubscribeRequest{node::SubscribeRequest::Verb::kAdd,
                                node::TopicKind::kChannel,
                                node::Protocol::kResp2,
                                {std::string(node::kMembersChannel)}},
         7);
  }
  // Since the last call, but for epochs: "joined n4, move_begun".
  std::string told() {
    std::string text;
    for (const json& event : std::exchange(events, {})) {
      CHECK(event.at("epoch") >= epoch_told);
      CHECK((event.at("event") == "epoch") == (event.at("epoch") > epoch_told));
      epoch_told = event.at("epoch");
      if (event.at("event") == "epoch") continue;
      text += (text.empty() ? "" : ", ") + event.at("event").get<std::string>();
      if (event.contains("name")) text += " " + event.at("name").get<std::string>();
    }
    return text;
  }
  std::string tag(size_t i, const std::string& name, const std::string& changes) {
    return heard(call(i, node::TagRequest{name, changes}));
  }
  std::string tags(size_t i, const std::string& name) { return member(i, name).at("tags").dump(); }
  void restart(size_t i) {
    crash(i);
    start(i);
    settle();
  }
  void check_healthy(size_t i) {
    const json now = status(i);
    CHECK(now.at("health") == "healthy");
    CHECK(now.at("settled") == true);
    CHECK(now.at("alarms") == json::array());
  }

  std::vector<json> events;
  uint64_t epoch_told = 0;
};

TEST_CASE("events: the life of a member, each change once and with its epoch") {
  MembersStory story(ClusterOptions{.nodes = 4, .out_after = seconds(60)});
  story.begin(3);
  story.listen(0);
  story.epoch_told = story.epoch(0);

  story.node(3).set_tags({{"role", "db"}});
  story.start(3);
  story.settle();
  const auto joined = std::ranges::find(story.events, json("joined"),
                                        [](const json& event) { return event.at("event"); });
  REQUIRE(joined != story.events.end());
  CHECK(joined->at("liveness") == "alive");
  CHECK(joined->at("tags") == json{{"role", "db"}});
  CHECK(joined->at("client") == "10.0.0.4:7001");
  CHECK(story.told() == "move_begun, joined n4, move_ended");

  CHECK(story.tag(1, "n4", "role=web") == "OK");
  CHECK(story.tag(1, "n1", "role=web") == "OK");
  story.run_for(seconds(1));
  CHECK(story.told() == "tags n4, tags n1");

  story.crash(3);
  story.run_for(seconds(40));
  CHECK(story.told() == "suspect n4, dead n4");
  story.run_for(seconds(60));
  CHECK(story.told() == "out n4, move_begun, move_ended");
  story.start(3);
  story.run_for(seconds(60));
  CHECK(story.told() == "alive n4, in n4, move_begun, move_ended");

  story.node(3).stop();
  story.run_for(seconds(2));
  CHECK(story.told() == "left n4");
  story.change(0, {.removes = {"n4"}});
  story.run_for(seconds(30));
  CHECK(story.told() == "move_begun, removed n4, move_ended");
  CHECK(story.epoch_told == story.epoch(0));
}

TEST_CASE("tags: a change reaches all, and lasts until the settings give other tags") {
  MembersStory story;
  story.node(1).set_tags({{"role", "db"}, {"zone", "a"}});
  story.form();
  CHECK(story.tags(0, "n2") == R"({"role":"db","zone":"a"})");
  CHECK(story.tag(0, "n2", "role=web\nzone=\nnote=\"<b>\" \xc3\xa4") == "OK");
  story.run_for(seconds(1));
  const std::string changed = json{{"role", "web"}, {"note", "\"<b>\" \xc3\xa4"}}.dump();
  for (size_t i = 0; i < 3; ++i) CHECK(story.tags(i, "n2") == changed);
  story.restart(1);
  story.restart(2);
  CHECK(story.tags(2, "n2") == changed);

  story.node(1).set_tags({{"role", "cache"}});
  story.restart(1);
  CHECK(story.tags(0, "n2") == R"({"role":"cache"})");
  story.node(1).set_tags({{"role", "db"}, {"zone", "a"}});
  story.restart(1);
  CHECK(story.tags(0, "n2") == R"({"role":"db","zone":"a"})");
}

TEST_CASE("tags: what is refused changes nothing") {
  MembersStory story;
  story.form();
  CHECK(story.tag(0, "n2", "a=" + std::string(510, 'x')) == "OK");
  CHECK(story.tag(0, "n2", "b=1").contains("at most 512 bytes together, and these would have 516"));
  CHECK(story.tag(0, "n1", "ok=1\nno key").contains("a tag is KEY=VALUE"));
  CHECK(story.tag(0, "n9", "a=1") == "ERR no member is called 'n9'");
  CHECK(story.tags(0, "n1") == "{}");
  CHECK(story.member(0, "n2").at("tags").size() == 1);
  story.crash(2);
  CHECK(story.tag(0, "n3", "a=1") == "TIMEOUT");
  story.run_for(seconds(30));
  CHECK(story.tag(0, "n3", "a=1") == "UNAVAILABLE");
}

TEST_CASE("tags: members with the longest names and tags find each other after a partition") {
  MembersStory story;
  const auto name = [](size_t i) { return std::string(127, 'n') + std::to_string(i); };
  const std::string value(510, 'x');
  for (size_t i = 0; i < 3; ++i) {
    story.node(i).rename(name(i));
    story.node(i).set_tags({{"a", value}});
  }
  story.form();
  story.isolate(0);
  story.run_for(seconds(120));
  story.heal_network();
  story.settle();
  for (size_t i = 0; i < 9; ++i)
    CHECK(story.member(i / 3, name(i % 3)).at("tags").at("a") == value);
}

TEST_CASE("dataless: they serve clients, own nothing, and are no part of any majority") {
  MembersStory story(ClusterOptions{.nodes = 7, .dataless = 4});
  story.begin(3);
  const uint64_t table = story.newest_view()->ring().placement_digest();
  story.form();
  CHECK(story.members(0) == "n1 n2 n3 n4:dataless n5:dataless n6:dataless n7:dataless");
  CHECK(story.newest_view()->ring().placement_digest() == table);
  CHECK(membership::voters(story.newest_view()->topology()).size() == 3);
  CHECK(story.set(3, "new", "value") == "OK");
  story.check_all(4);
  story.check_healthy(5);

  for (size_t i = 3; i < 7; ++i) story.switch_off(i);
  for (int i = 0; i < 45; ++i) {
    story.run_for(seconds(1));
    story.check_healthy(0);
  }
  story.crash(2);
  story.run_for(2 * node::kDropAfter);
  CHECK(story.members(0) == "n1 n2 n3");
  CHECK(story.read(1, "new") == "value");

  // With the directory of a member that was dropped.
  story.start(2);
  story.switch_on(3);
  const auto awaits_copy = [&] {
    return story.node(3).running() && story.node(3).metrics().conditions.test(
                                          std::to_underlying(node::Condition::kAwaitingCopy));
  };
  CHECK(!story.run_until(awaits_copy, seconds(60)));
  story.settle();
  CHECK(story.members(0) == "n1 n2 n3 n4:dataless");
  story.check_healthy(0);
}

TEST_CASE("dataless: one returns with an empty disk under its name, as often as it likes") {
  MembersStory story(ClusterOptions{.nodes = 4, .dataless = 1});
  story.form();
  for (int i = 0; i < 8; ++i) {
    i % 2 == 0 ? story.crash(3) : story.node(3).stop();
    if (i < 3) story.wipe(3);
    story.start(3);
    story.settle();
  }
  CHECK(story.members(0) == "n1 n2 n3 n4:dataless");
  story.run_for(seconds(5));
  story.check_healthy(0);
}

TEST_CASE("dataless: one does not take the place of a dead member with data") {
  MembersStory story(ClusterOptions{.nodes = 4, .dataless = 1});
  story.begin(3);
  const std::string id = story.member(0, "n3").at("id");
  story.crash(2);
  story.node(3).rename("n3");
  story.start(3);
  story.run_for(seconds(60));
  CHECK(story.node(3).metrics().epoch == 0);
  CHECK(story.member(0, "n3").at("id") == id);
}

TEST_CASE("dataless: they come and go while a move runs on, and stay through its abort") {
  MembersStory story(ClusterOptions{.nodes = 6, .dataless = 2});
  story.begin(3);
  story.pause_moves(0, true);
  story.start(3);
  REQUIRE(story.run_until([&] { return story.is_moving(0); }, seconds(30)));
  const uint64_t transition = story.newest_view()->transition_id();
  story.start(4);
  story.start(5);
  story.run_for(seconds(10));
  story.switch_off(5);
  const Instant dropped = story.now() + 2 * node::kDropAfter;
  while (story.now() < dropped) {
    CHECK(story.set(4, "meanwhile", "value") == "OK");
    story.run_for(seconds(1));
  }
  CHECK(story.members(0) == "n1 n2 n3 n4:joining n5:dataless");
  CHECK(story.newest_view()->transition_id() == transition);

  story.may_be_removed(3);
  story.call(0, node::AbortRequest{});
  story.settle();
  CHECK(story.members(0) == "n1 n2 n3 n5:dataless");
  story.check_all(4);
  CHECK(heard(story.call(0, node::PlanRequest{{.weights = {{"n5", 1}}}}))
            .contains("is a member without data"));
  story.may_be_removed(4);
  story.change(0, {.leaves = {"n5"}});
  story.run_for(seconds(10));
  CHECK(story.is_gone(4));
  CHECK(story.members(0) == "n1 n2 n3");
  story.check_healthy(0);
}

}  // namespace
}  // namespace torc::sim::members_test
