// Stories of writes at level sloppy: other members keep them while a key's owners are away.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/scenarios/move_story.h"
#include "tests/scenarios/step_requests.h"

namespace torc::sim::handoff_test {
namespace {

using std::chrono::seconds;

// Five daemons, and a key with three owners, of which the last two go away.
struct HandoffStory : Story {
  explicit HandoffStory(Duration purge_hold = node::RepairConfig().purge_hold)
      : Story(ClusterOptions{.nodes = 5,
                             .repair = {.pass_interval = seconds(5),
                                        .pass_delay = seconds(1),
                                        .purge_age = seconds(1),
                                        .purge_hold = purge_hold}}) {
    form();
    const auto reply = call(0, node::OwnersRequest{"k"});
    for (const auto& owner : std::get<node::OwnersReply>(*reply).owners) {
      owners.push_back(static_cast<size_t>(std::stoi(owner.name.substr(1))) - 1);
    }
    for (size_t i = 0; i < size(); ++i) {
      if (std::ranges::find(owners, i) == owners.end()) others.push_back(i);
    }
    REQUIRE(owners.size() == 3);
  }

  void crash_two() {
    crash(owners[1]);
    crash(owners[2]);
  }
  void start_two() {
    start(owners[1]);
    start(owners[2]);
  }
  // The names of the members that keep it.
  std::string put_sloppy(size_t i, const std::string& value) {
    node::PutRequest request;
    request.key = "k";
    request.value = value;
    request.level.kind = node::Level::kSloppy;
    const auto reply = call(i, std::move(request));
    REQUIRE(heard(reply) == "OK");
    return std::get<node::PutReply>(*reply).kept_by;
  }
  // One owner that answers would leave it to one keeper.
  void leave_with_both(const std::string& value) {
    for (const size_t owner : owners) {
      if (node(owner).running()) crash(owner);
    }
    CHECK(put_sloppy(others[0], value).contains(' '));
  }
  void start_owners() {
    for (const size_t owner : owners) start(owner);
  }
  bool becomes(const std::string& value) {
    return run_until([&] { return read(owners[0], "k") == value; }, seconds(30));
  }
  // A keeper is cut off; the owners are well again, and the key is deleted after the write.
  void delete_behind_keeper() {
    crash(others[1]);
    isolate(others[0]);
    start_owners();
    CHECK(run_until([&] { return set(owners[0], "k", "deleted") == "OK"; }, seconds(30)));
    CHECK(heard(del(owners[0], "k")) == "OK");
  }
  bool owners_purge() {
    const auto has_purged = [&](size_t i) { return node(i).metrics().purged_records > 0; };
    return run_until([&] { return std::ranges::all_of(owners, has_purged); }, seconds(60));
  }
  void purge_behind_keeper() {
    delete_behind_keeper();
    CHECK(owners_purge());
    CHECK(read(owners[0], "k") == "(nothing)");
  }
  uint64_t kept() { return node(others[0]).metrics().hints + node(others[1]).metrics().hints; }

  std::vector<size_t> owners;
  std::vector<size_t> others;
};

TEST_CASE(
    "handoff: a sloppy write needs no quorum of owners, and reaches them when they are back") {
  HandoffStory story;
  CHECK(story.put_sloppy(story.others[0], "first").empty());  // the owners are there
  story.crash_two();
  // At first they only do not answer; later they count as dead.
  CHECK_FALSE(story.put_sloppy(story.others[0], "second").empty());
  story.run_for(seconds(20));
  CHECK_FALSE(story.put_sloppy(story.owners[0], "third").empty());
  CHECK(story.read(story.owners[0], "k") == "UNAVAILABLE");
  CHECK(story.kept() > 0);
  story.start_two();
  CHECK(story.becomes("third"));
  CHECK(story.run_until([&] { return story.kept() == 0; }, seconds(30)));
}

TEST_CASE("handoff: what was kept outlives its keepers, and does not replace a newer value") {
  HandoffStory story;
  story.crash_two();
  CHECK_FALSE(story.put_sloppy(story.others[0], "kept").empty());
  for (const size_t keeper : story.others) story.crash(keeper);
  story.start_two();
  CHECK(story.run_until([&] { return story.set(story.owners[0], "k", "newer") == "OK"; },
                        seconds(30)));
  for (const size_t keeper : story.others) story.start(keeper);
  story.run_for(seconds(10));
  CHECK(story.kept() == 0);
  CHECK(story.read(story.owners[0], "k") == "newer");
}

TEST_CASE("handoff: purges wait for a write that is kept, so a later deletion stays") {
  HandoffStory story;
  story.leave_with_both("kept");
  story.delete_behind_keeper();
  CHECK_FALSE(story.owners_purge());
  story.heal_network();
  story.start(story.others[1]);
  CHECK(story.owners_purge());
  CHECK(story.kept() == 0);
  CHECK(story.read(story.owners[0], "k") == "(nothing)");
}

TEST_CASE("handoff: a write that comes after the owners have purged is not lost") {
  HandoffStory story(seconds(5));
  story.leave_with_both("kept");
  story.purge_behind_keeper();
  story.heal_network();
  // Nobody knows that it was deleted since.
  CHECK(story.becomes("kept"));
}

TEST_CASE("handoff: a keeper that was out brings no deleted key back") {
  HandoffStory story;
  story.leave_with_both("kept");
  story.isolate(story.others[0]);
  story.start_owners();
  REQUIRE(story.becomes("kept"));  // by the other keeper
  CHECK(heard(story.del(story.owners[0], "k")) == "OK");
  REQUIRE(story.call(story.owners[0], node::AutopilotRequest{.out_after = seconds(20)}));
  story.run_for(seconds(60));
  const auto has_purged = [&](size_t i) { return story.node(i).metrics().purged_records > 0; };
  REQUIRE(std::ranges::any_of(story.owners, has_purged));
  SUBCASE("it was cut off") {}
  SUBCASE("it starts again") {
    story.crash(story.others[0]);
    story.start(story.others[0]);
  }
  story.heal_network();
  story.run_for(seconds(60));
  CHECK(story.kept() == 0);
  CHECK(story.read(story.owners[0], "k") == "(nothing)");
}

TEST_CASE("handoff: a second keeper does not undo what the owners have counted since") {
  HandoffStory story;
  story.leave_with_both("5");
  story.crash(story.others[1]);
  story.start_owners();
  CHECK(story.becomes("5"));
  CHECK(story.run_until([&] { return story.node(story.others[0]).metrics().hints == 0; },
                        seconds(30)));
  for (int i = 0; i < 3; ++i) CHECK(story.call(story.owners[0], incr_request("k")));
  CHECK(story.read(story.owners[0], "k") == "8");
  story.start(story.others[1]);
  story.run_for(seconds(20));
  CHECK(story.kept() == 0);
  CHECK(story.read(story.owners[0], "k") == "8");
}

TEST_CASE("handoff: of two writes that were kept the later one stays, though the owners purged") {
  HandoffStory story(seconds(5));
  story.leave_with_both("first");
  story.leave_with_both("second");
  story.purge_behind_keeper();
  story.heal_network();
  CHECK(story.becomes("second"));
  const auto has_given = [&] { return story.node(story.others[0]).metrics().hints == 0; };
  CHECK(story.run_until(has_given, seconds(30)));
  CHECK(story.read(story.owners[0], "k") == "second");
}

// Four daemons, and each key has one owner. Others keep writes for n2, which is down. If n4
// owns no keys, the first epoch of its leave releases it.
struct LeavingStory : MoveStory {
  LeavingStory(uint64_t seed, bool n4_owns_keys) : MoveStory(5, seed, 1) {
    begin(4, 0);
    if (!n4_owns_keys) change(0, {.weights = {{"n4", 0}}});
    REQUIRE(run_until([&] { return is_at_rest(0, 4); }, seconds(60)));
    may_be_removed(3);
    crash(1);
    run_for(seconds(20));
    for (int k = 0; k < 60; ++k) {
      node::PutRequest request;
      request.key = "k" + std::to_string(k);
      request.value = "kept";
      request.level.kind = node::Level::kSloppy;
      const auto reply = call(0, request);
      REQUIRE(heard(reply) == "OK");
      const std::string keeper = std::get<node::PutReply>(*reply).kept_by;
      if (!keeper.empty()) written[request.key] = "kept";
      kept_by_n4 += keeper == "n4";
    }
    REQUIRE(kept_by_n4 > 0);
  }
  void remove_n4_unheard() {
    isolate(3);
    start(1);
    const auto is = [&](const char* name, const char* liveness) {
      return member(0, name)["liveness"] == liveness;
    };
    CHECK(run_until([&] { return is("n2", "alive") && is("n4", "dead"); }, seconds(60)));
    change(0, {.removes = {"n4"}});
    CHECK(run_until([&] { return is_at_rest(0, 3); }, seconds(60)));
  }
  void check_all_arrive() {
    CHECK(run_until([&] { return is_gone(3); }, seconds(60)));
    run_for(seconds(10));
    check_all(0);
  }

  int kept_by_n4 = 0;
};

TEST_CASE("handoff: a member that leaves gives the writes that it keeps to the others") {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    LeavingStory story(seed, seed % 2 == 0);
    story.change(0, {.leaves = {"n4"}});
    story.start(1);
    story.check_all_arrive();
  }
}

TEST_CASE("handoff: a member that was removed while it was cut off gives them away, too") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    LeavingStory story(seed, false);
    story.remove_n4_unheard();
    story.heal_network();
    story.check_all_arrive();
  }
}

TEST_CASE("handoff: a removed member gives them to members that have restarted since") {
  LeavingStory story(1, false);
  story.remove_n4_unheard();
  for (size_t i = 0; i < 3; ++i) {
    story.crash(i);
    story.start(i);
    story.run_for(seconds(5));
  }
  story.heal_network();
  story.check_all_arrive();
}

TEST_CASE("handoff: a removed member gives them to members that have joined since") {
  LeavingStory story(1, false);
  story.remove_n4_unheard();
  story.start(4);
  REQUIRE(story.run_until([&] { return story.is_at_rest(0, 4); }, seconds(60)));
  // The members that n4 knows have no room for them.
  for (size_t i = 0; i < 3; ++i) story.node(i).tell_disk_space({0, 100ull << 30});
  story.heal_network();
  CHECK(story.run_until([&] { return story.is_gone(3); }, seconds(60)));
  for (size_t i = 0; i < 3; ++i) story.node(i).tell_disk_space({50ull << 30, 100ull << 30});
  story.check_all_arrive();
}

}  // namespace
}  // namespace torc::sim::handoff_test
