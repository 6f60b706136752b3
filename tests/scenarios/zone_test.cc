// Stories of racks that are lost as a whole, and of the votes that let a cluster bear that.
#include <algorithm>
#include <cstdlib>
#include <map>
#include <ranges>
#include <string>
#include <vector>

#include "daemon/node/epochs/durable_state.h"
#include "storage/keys/key_codec.h"
#include "tests/scenarios/move_story.h"

namespace torc::sim::zone_test {
namespace {

using nlohmann::json;
using std::chrono::milliseconds;
using std::chrono::seconds;

// Each letter of the layout is a machine in the rack of that name.
struct ZoneStory : MoveStory {
  explicit ZoneStory(const std::string& racks, const ClusterOptions& options = {})
      : MoveStory(with_layout(racks, options)), layout(racks) {
    begin(layout.size() - options.spares, 30);
    settle();
  }
  static ClusterOptions with_layout(const std::string& racks, ClusterOptions options) {
    options.nodes = racks.size() - options.spares;
    for (const char rack : racks) options.racks.emplace_back(1, rack);
    return options;
  }

  void lose(char rack) {
    for (size_t i = 0; i < size(); ++i) {
      if (layout[i] == rack) switch_off(i);
    }
  }
  void bring_back(char rack) {
    for (size_t i = 0; i < size(); ++i) {
      if (layout[i] == rack) switch_on(i);
    }
  }
  void restart(size_t i) {
    crash(i);
    start(i);
    run_for(seconds(5));
  }
  // The rack of each voter: "aabbcc".
  std::string votes() {
    std::string racks;
    const auto view = newest_view();
    for (const pb::TopologyMember& one : view->topology().body().members()) {
      if (membership::is_voter(one)) racks += one.rack();
    }
    std::ranges::sort(racks);
    return racks;
  }
  // The first machine of the rack that has a vote, or that has none.
  size_t machine_in(char rack, bool is_voter) {
    const auto view = newest_view();
    size_t i = 0;
    while (layout.at(i) != rack ||
           membership::is_voter(*view->topology().find(name(i))) != is_voter)
      ++i;
    return i;
  }
  static std::string name(size_t i) { return "n" + std::to_string(i + 1); }
  // "text | advice" of the condition; empty if it does not hold.
  std::string dependence(size_t i) {
    const json now = status(i);
    for (const json& condition : now["conditions"]) {
      if (condition["id"] == "depends_on_rack")
        return condition["text"].get<std::string>() + " | " +
               condition["advice"].get<std::string>();
    }
    return {};
  }
  json plan(size_t i, node::ChangeSteps steps) {
    return json::parse(
        std::get<node::TextReply>(*call(i, node::PlanRequest{std::move(steps)})).text);
  }
  // All machines stop, and get the topology as an earlier release stored it: without standbys.
  void forget_standbys() {
    pb::TopologyBody body = newest_view()->topology().body();
    for (pb::TopologyMember& one : *body.mutable_members()) one.clear_standby();
    const std::string record =
        membership::Topology::seal(body).value()->record().SerializeAsString();
    for (size_t i = 0; i < size(); ++i) {
      crash(i);
      Disk::Copy copy = node(i).disk().copy();
      copy.push_back({storage::meta_key(node::DurableState::kTopologyName), record});
      node(i).put_back(copy);
    }
    forget_epochs();
  }
  // Through machine i: all keys, lifetimes, and a change of the topology.
  void check_serves(size_t i) {
    check_all(i);
    CHECK(heard(call(i, put_request("lock", "held", 60'000))) == "OK");
    const uint64_t before = epoch(i);
    steer(i, {.rate = 1'000'000 + before, .paused = {}});
    CHECK(epoch(i) > before);
  }

  const std::string layout;
};

TEST_CASE("zones: without any one rack the others serve, restart and change the topology") {
  for (const std::string layout : {"aaaabbcc", "abaaac", "aaabbbc", "aaaabcd"}) {
    ZoneStory story(layout);
    CHECK(story.dependence(0).empty());
    for (const char rack : {'a', 'b', 'c'}) {
      INFO(layout, " without ", rack);
      story.lose(rack);
      const size_t survivor = layout.find_first_not_of(rack);
      story.restart(survivor);
      story.check_serves(survivor);
      story.run_for(seconds(40));
      story.restart(layout.find_last_not_of(rack));
      story.check_serves(survivor);
      story.bring_back(rack);
      story.settle();
    }
  }
}

TEST_CASE("zones: while the largest rack is lost, members join, leave and are removed") {
  ZoneStory story("aaaabbccb", {.spares = 1});
  story.lose('a');
  story.run_for(seconds(40));
  story.switch_on(8);
  REQUIRE(story.run_until([&] { return story.is_at_rest(8, 5); }, seconds(60)));
  story.may_be_removed(4);
  story.change(5, {.leaves = {"n5"}});
  REQUIRE(story.run_until([&] { return story.is_gone(4); }, seconds(60)));
  story.change(5, {.removes = {"n1", "n2", "n3", "n4"}});
  story.settle();
  CHECK(story.members(5) == "n6 n7 n8 n9");
  story.check_all(8);
}

TEST_CASE("zones: a cluster of an earlier release depends on its largest rack until votes move") {
  ZoneStory story("aaaabbcc");
  story.forget_standbys();
  for (size_t i = 4; i < 8; ++i) story.start(i);
  story.run_for(seconds(40));
  CHECK(refused(story.read(4, "k0")));
  CHECK(story.dependence(4) ==
        "the loss of rack 'a' stops restarts and changes of the topology | wait: `torc autopilot` "
        "moves the votes");

  const uint64_t table = story.newest_view()->ring().placement_digest();
  story.bring_back('a');
  story.run_for(seconds(30));
  CHECK(story.votes() == "aabbcc");
  CHECK(story.newest_view()->ring().placement_digest() == table);
  CHECK(story.status(0)["conditions"] == json::array());
  story.lose('a');
  story.restart(4);
  story.check_serves(4);
}

TEST_CASE("zones: a standby takes the vote of a dead member of its rack, and no data moves") {
  ZoneStory story("aaaabc");
  const size_t voter = story.machine_in('a', true);
  const uint64_t before = story.epoch(4);
  story.restart(voter);
  story.run_for(seconds(30));
  CHECK(story.epoch(4) == before);

  story.switch_off(voter);
  story.run_for(seconds(60));
  CHECK(story.votes() == "abc");
  CHECK(story.machine_in('a', true) != voter);
  story.switch_on(voter);
  story.run_for(seconds(60));
  CHECK(story.epoch(4) == before + 1);
}

TEST_CASE("zones: a standby proposes changes, but its answer is no vote") {
  ZoneStory story("aaaabc");
  const size_t standby = story.machine_in('a', false);
  story.check_serves(standby);
  story.lose('b');
  story.lose('c');
  CHECK(refused(heard(story.call(standby, node::MigrationRequest{.rate = 5000, .paused = {}}))));
}

TEST_CASE("zones: standbys go on by force when all voters are lost, if all of them agree") {
  ZoneStory story("aaaabc");
  const size_t voter = story.machine_in('a', true);
  const size_t standby = story.machine_in('a', false);
  const size_t other = voter == 3 ? 2 : 3;
  const node::ChangeSteps force{.removes = {ZoneStory::name(voter), "n5", "n6"}, .force = true};
  for (const size_t i : {voter, size_t{4}, size_t{5}}) story.switch_off(i);
  story.node(other).pause();
  story.run_for(seconds(60));
  CHECK(story.plan(standby, force)["refused"].get<std::string>().contains("have to agree"));
  story.node(other).resume();
  story.run_for(seconds(10));
  story.change(standby, force);
  story.settle();
  CHECK(story.votes() == "aaa");
  CHECK(story.set(standby, "k0", "again") == "OK");
}

TEST_CASE("zones: a member leaves although the new owners of its data are standbys") {
  ZoneStory story("aaaabc", {.replication = 1});
  const size_t leaver = story.machine_in('a', true);
  story.may_be_removed(leaver);
  story.change(4, {.leaves = {ZoneStory::name(leaver)}});
  CHECK(story.run_until([&] { return story.is_gone(leaver); }, seconds(30)));
  CHECK(story.votes() == "abc");
}

TEST_CASE("zones: new racks must leave a majority of the votes with members that run") {
  ZoneStory story("aaaaa");
  story.switch_off(3);
  story.switch_off(4);
  story.run_for(seconds(40));
  CHECK(
      story.plan(0, {.racks = {{"n4", "b"}, {"n5", "c"}}})["refused"] ==
      "of the 3 voters that would be left too many are dead: n4, n5; remove or replace them first");
}

TEST_CASE("zones: the status and a plan name the rack that a layout depends on, and the remedy") {
  ZoneStory story("aaabb");
  CHECK(story.dependence(0).starts_with("the loss of rack 'a' "));
  CHECK(story.dependence(0).contains("`torc rack NAME RACK`"));
  CHECK(story.status(0)["health"] == "healthy");
  CHECK(
      story.node(0).metrics().conditions.test(std::to_underlying(node::Condition::kDependsOnRack)));
  CHECK(story.plan(0, {.racks = {{"n5", "c"}}})["warning"].is_null());
  story.change(0, {.racks = {{"n5", "c"}}});
  story.settle();
  CHECK(story.dependence(0).empty());

  CHECK(story.plan(0, {.leaves = {"n5"}})["warning"].get<std::string>().starts_with(
      "afterwards the loss of rack 'a' makes keys unavailable, and stops restarts and changes of "
      "the topology (use three racks"));
  CHECK(story.plan(0, {.replication = 4})["warning"] ==
        "afterwards the loss of rack 'a' makes keys unavailable (`torc replication 3`)");
}

TEST_CASE("zones: the autopilot moves no data while a third rack is away, or back only in part") {
  ZoneStory story("aaabbbccc", {.out_after = seconds(30)});
  const uint64_t table = story.newest_view()->ring().placement_digest();
  story.lose('a');
  story.run_for(seconds(120));
  CHECK(story.status(3)["autopilot"]["next"]["held_by"] == "too_few_racks");
  story.switch_on(0);
  story.run_for(seconds(60));
  CHECK(story.status(3)["autopilot"]["next"]["held_by"] == "rack_down");
  CHECK(story.newest_view()->ring().placement_digest() == table);

  story.switch_on(1);
  story.run_for(seconds(60));
  CHECK(story.member(3, "n3")["state"] == "out");
}

TEST_CASE("zones: a read asks its own rack, unless that is slower") {
  ZoneStory story("aabc");
  const std::string key = story.key_of("n2");  // so n1, in the same rack, is no owner
  REQUIRE(story.set(0, key, "value") == "OK");
  int asked = 0;
  story.node(1).set_sieve([&asked](const pb::Envelope& message) {
    asked += message.has_batch();
    return false;
  });
  const auto asked_of_1000 = [&] {
    asked = 0;
    for (int i = 0; i < 1000; ++i) {
      REQUIRE(story.read(0, key) == "value");
      story.run_for(milliseconds(20));
    }
    return asked;
  };
  CHECK(asked_of_1000() > 950);
  story.network().clog(0, 1, milliseconds(40));
  CHECK(asked_of_1000() < 250);
}

TEST_CASE("zones: a large cluster loses a third of its members, and gets it back") {
  const char* const is_long = std::getenv("TORC_LONG");
  const size_t members = is_long != nullptr && std::string(is_long) == "1" ? 300 : 30;
  MoveStory story(ClusterOptions{.nodes = members, .racks = {"a", "b", "c"}, .partitions = 128});
  const auto wait_until = [&story](const char* what, const std::function<bool()>& done) {
    for (int waited = 0; !done(); ++waited) {
      REQUIRE_MESSAGE(story.verdict().clean(), story.verdict().message());
      REQUIRE_MESSAGE(waited < 300, std::string(what));
      story.run_for(seconds(1));
    }
  };
  const auto write_all = [&story](size_t i, const std::string& value) {
    for (int k = 0; k < 100; ++k) {
      const std::string key = "k" + std::to_string(k);
      CHECK(story.set(i, key, value) == "OK");
      story.written[key] = value;
    }
  };
  story.start_all();
  wait_until("settled", [&] { return story.settled(); });
  write_all(0, "before");

  for (size_t i = 0; i < members; i += 3) story.switch_off(i);
  story.check_all(1);
  wait_until("all know the dead", [&] {
    return std::ranges::all_of(std::views::iota(size_t{0}, members), [&](size_t i) {
      return story.is_gone(i) || story.node(i).metrics().members_dead == members / 3;
    });
  });
  story.crash(1);
  story.start(1);
  wait_until("a restarted survivor serves", [&] { return story.node(1).metrics().ready; });
  write_all(1, "meanwhile");
  story.steer(2, {.rate = 1'000'000, .paused = {}});

  for (size_t i = 0; i < members; i += 3) story.switch_on(i);
  wait_until("whole again", [&] { return story.settled(); });
  story.check_all(0);
  CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
}

}  // namespace
}  // namespace torc::sim::zone_test
