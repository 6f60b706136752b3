// Stories of data that moves while disks are in doubt.
#include <string>

#include "tests/scenarios/move_story.h"
#include "tests/scenarios/old_disk_story.h"

namespace torc::sim::doubtful_move_test {
namespace {

using std::chrono::seconds;

// Five members, of which n2 and n3 have gone back in time: too many to get a copy.
struct TwoOldDisks : OldDiskStory {
  TwoOldDisks() : OldDiskStory(5) {
    write_keys(0, 200, "old");
    run_for(seconds(2));
    for (const size_t i : {1, 2}) keep_copy(i);
    write_keys(0, 200, "new");
    run_for(seconds(5));
  }
  void put_back() {
    for (const size_t i : {1, 2}) go_back(i);
    run_for(seconds(8));
    REQUIRE(repairs() == 0);
  }
  std::string plan(node::ChangeSteps steps) {
    return std::get<node::TextReply>(*call(3, node::PlanRequest{std::move(steps)})).text;
  }
};

TEST_CASE("doubtful move: a member that leaves keeps its data while its receivers are in doubt") {
  TwoOldDisks story;
  story.put_back();
  CHECK(story.plan({.leaves = {"n1"}}).contains("in doubt on"));
  story.may_be_removed(0);
  plan_and_commit(story, 3, {.leaves = {"n1"}});
  story.run_for(seconds(60));
  CHECK(story.node(0).running());
  CHECK(story.node(3).metrics().partitions_moving > 0);
  const auto status = story.call(3, node::StatusRequest{});
  CHECK(std::get<node::TextReply>(*status).text.contains("(its disk is in doubt)"));
}

TEST_CASE("doubtful move: fewer copies are refused while a disk is in doubt") {
  TwoOldDisks story;
  story.put_back();
  CHECK(story.plan({.replication = 1}).contains("\"refused\":\""));
}

TEST_CASE("doubtful move: before copies are dropped, the one sound owner of three is asked") {
  TwoOldDisks story;
  story.call(3, node::MigrationRequest{.paused = true});
  plan_and_commit(story, 3, {.replication = 1});
  story.put_back();
  for (const char* name : {"n2", "n3"}) story.call(3, node::AcceptLossRequest{name});
  story.run_for(seconds(10));
  story.call(3, node::MigrationRequest{.paused = false});
  story.run_for(seconds(60));
  REQUIRE(story.node(3).metrics().partitions_moving == 0);
  story.check_all(3);
}

TEST_CASE("doubtful move: force keeps the last copy of what has just moved, and its plan says so") {
  MoveStory story(ClusterOptions{.nodes = 2, .replication = 1});
  story.begin(1);
  story.start(1);
  REQUIRE(story.run_until([&] { return story.is_at_rest(0, 2); }, seconds(60)));
  story.crash(1);
  story.run_for(seconds(120));
  const auto plain = story.call(0, node::PlanRequest{{.removes = {"n2"}}});
  CHECK(std::get<node::TextReply>(*plain).text.contains("can delete their last copy"));
  const node::ChangeSteps forced{.removes = {"n2"}, .force = true};
  const auto plan = story.call(0, node::PlanRequest{forced});
  CHECK(std::get<node::TextReply>(*plan).text.contains("keys that were deleted since"));
  story.change(0, forced);
  story.check_all(0);
}

TEST_CASE("doubtful move: one warning of a plan does not hide another") {
  MoveStory story(ClusterOptions{.nodes = 3, .replication = 1});
  story.begin(3);
  story.call(0, node::MigrationRequest{.paused = true});
  story.crash(2);
  story.run_for(seconds(60));
  const auto plan = story.call(0, node::PlanRequest{{.removes = {"n3"}}});
  CHECK(std::get<node::TextReply>(*plan).text.contains("can delete their last copy"));
  CHECK(std::get<node::TextReply>(*plan).text.contains("moving is paused"));
}

TEST_CASE("doubtful move: a copy from before a repair tells that its status is out of date") {
  OldDiskStory story(3);
  story.keep_copy(1);
  story.write_keys(0, 20, "new");
  story.go_back(1);
  REQUIRE(story.run_until([&] { return story.repairs() == 1; }, seconds(20)));
  story.settle();
  story.crash(2);
  story.go_back(1);
  story.run_for(seconds(10));
  const std::string status = std::get<node::TextReply>(*story.call(1, node::StatusRequest{})).text;
  CHECK(status.contains("\"dismissed\":true"));
  CHECK_FALSE(status.contains("accept-loss"));
}

}  // namespace
}  // namespace torc::sim::doubtful_move_test
