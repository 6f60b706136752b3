// Stories of a machine that starts without its disk, to take its own place, and gets the disk back.
#include <sstream>
#include <string>

#include "tests/scenarios/move_story.h"

namespace torc::sim::returned_member_test {
namespace {

using std::chrono::seconds;

struct ReturnStory : MoveStory {
  explicit ReturnStory(size_t nodes, uint64_t seed = 1)
      : MoveStory(ClusterOptions{.seed = seed, .nodes = nodes, .partitions = 64}) {
    begin(nodes);
    run_for(seconds(3));
  }

  // Of n2, as the next two.
  void lose_disk() {
    crash(1);
    disk = node(1).disk().copy();
    set_up_anew(1, true, "its disk is lost");
    start(1);
  }
  void return_disk() {
    crash(1);
    put_back(1, disk);
    start(1);
  }
  // Twice more, each time when the new daemon owns some partitions.
  void lose_unfinished_copies() {
    for (int again = 0; again < 2; ++again) {
      const std::string before = members(0);
      lose_disk();
      REQUIRE(run_until([&] { return members(0) != before; }, seconds(90)));
      const uint64_t moving = node(0).metrics().partitions_moving;
      run_until([&] { return node(0).metrics().partitions_moving < moving; }, seconds(30));
    }
  }
  // Until it owns some partitions, and not all.
  void begin_replacement() {
    for (auto& [key, value] : written) {
      value.assign(30'000, 'v');
      REQUIRE(set(0, key, value) == "OK");
    }
    steer(0, {.rate = node::kMigrationRateMin});
    lose_disk();
    REQUIRE(run_until([&] { return is_moving(0) && node(0).metrics().partitions_moving < 64; },
                      seconds(90)));
  }
  std::string alarms() { return status(0)["alarms"].dump(); }
  // The steps that it advises.
  std::string abort() {
    return nlohmann::json::parse(
        std::get<node::TextReply>(*call(0, node::AbortRequest{})).text)["back"];
  }
  std::string refusal(size_t i, node::Request request) {
    return std::get<node::ErrorReply>(*call(i, std::move(request))).message;
  }

  Disk::Copy disk;
};

TEST_CASE("returned member: its vote does not admit the daemon that was to take its place") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    ReturnStory story(2, seed);
    story.lose_disk();
    story.run_for(seconds(20));
    CHECK(story.refusal(1, get_request("k0")).contains("its disk is lost"));
    story.return_disk();
    story.run_for(seconds(10));
    REQUIRE(story.members(0) == "n1 n2");
    story.check_all(0);
  }
}

TEST_CASE("returned member: its vote does not admit a newcomer that has ended") {
  MoveStory story(3);
  story.begin(2);
  story.crash(1);
  story.start(2);
  story.run_for(seconds(5));
  story.crash(2);
  story.run_for(seconds(10));
  story.start(1);
  story.run_for(seconds(10));
  CHECK(story.members(0) == "n1 n2");
}

TEST_CASE("returned member: an alarm advises an abort, after which it keeps its name") {
  ReturnStory story(3);
  story.begin_replacement();
  story.return_disk();
  story.run_for(seconds(20));
  CHECK(story.alarms().contains("then torc abort"));
  CHECK(story.alarms().contains("the new n2 is down"));
  const std::string next = story.abort();
  REQUIRE(next.starts_with("remove n2-"));
  story.change(0, {.removes = {next.substr(next.find(' ') + 1)}});
  CHECK(story.run_until([&] { return story.is_at_rest(0, 3); }, seconds(120)));
  CHECK(story.members(0) == "n1 n2 n3");
  story.check_all(1);
}

TEST_CASE("returned member: alarm and advice hold after a second replacement has renamed it") {
  ReturnStory story(5);
  story.pause_moves(0, true);
  story.lose_disk();
  REQUIRE(story.run_until([&] { return story.is_moving(0); }, seconds(90)));
  story.crash(2);
  story.pause_moves(0, false);
  story.run_for(seconds(60));  // it copies what n3 does not own
  REQUIRE(story.is_moving(0));
  story.set_up_anew(2, true, "its disk is lost");
  story.start(2);
  story.return_disk();
  story.run_for(seconds(60));
  REQUIRE(story.members(0).contains("n2-"));
  CHECK(story.alarms().contains("then torc abort"));
  const std::string next = story.abort() + " ";
  CHECK(next.contains("remove n2 "));
  CHECK_FALSE(next.contains("n2-"));
}

TEST_CASE("returned member: its loss can be accepted, though another member has its name") {
  ReturnStory story(3);
  const Disk::Copy old = story.node(1).disk().copy();
  story.begin_replacement();
  story.crash(2);
  story.disk = old;
  story.return_disk();
  story.run_for(seconds(20));
  REQUIRE(story.alarms().contains("torc accept-loss n2"));
  REQUIRE(std::holds_alternative<node::TextReply>(*story.call(0, node::AcceptLossRequest{"n2"})));
  story.run_for(seconds(5));
  CHECK(story.abort().starts_with("remove n2-"));
}

TEST_CASE("former member: unfinished copies get no votes") {
  ReturnStory story(3);
  story.begin_replacement();
  story.lose_unfinished_copies();
  story.steer(0, {.rate = 16 << 20});
  CHECK(story.run_until([&] { return story.is_at_rest(0, 3); }, seconds(300)));
  story.check_all(1);
}

TEST_CASE("former member: a removal by force that leaves it out is told to name it") {
  ReturnStory story(3);
  story.begin_replacement();
  story.crash(2);
  story.run_for(seconds(20));
  CHECK(story.refusal(0, node::PlanRequest{{.removes = {"n3"}, .force = true}})
            .starts_with("the former 'n2' is dead"));
}

TEST_CASE("half a replacement: a daemon that is lost in turn does not cost the majority") {
  ReturnStory story(3);
  const Disk::Copy old = story.node(1).disk().copy();
  story.begin_replacement();
  SUBCASE("it is replaced") {
    story.lose_disk();
  }
  SUBCASE("an old disk is put back") {
    story.disk = old;
    story.return_disk();
  }
  story.run_for(seconds(200));
  CHECK(story.members(0) == "n1 n2 n3");
  story.crash(2);
  story.check_all(1);
  story.pause_moves(0, true);  // with the vote of n2
}

TEST_CASE("half a replacement: an abort waits until it is known who runs") {
  ReturnStory story(3);
  story.begin_replacement();
  story.return_disk();
  story.run_for(seconds(2));
  CHECK(story.refusal(0, node::AbortRequest{}).contains("try again"));
}

TEST_CASE("half a replacement: after an abort the lost store is kept until the rest has moved") {
  ReturnStory story(3);
  story.begin_replacement();
  const std::string next = story.abort();
  story.run_for(seconds(5));
  CHECK_FALSE(story.node(1).metrics().has_its_data);
  story.change(0, {.removes = {next.substr(next.find(' ') + 1)}});
  CHECK(story.run_until([&] { return story.node(1).metrics().has_its_data; }, seconds(120)));
}

TEST_CASE("half a replacement: an abort that leaves no live majority advises force") {
  ReturnStory story(3);
  story.begin_replacement();
  story.crash(1);
  story.run_for(seconds(20));
  const std::string next = story.abort();
  const std::string former = next.substr(next.find("n2-"), 11);
  REQUIRE(next == "remove n2 " + former + " --force");
  story.change(0, {.removes = {"n2", former}, .force = true});
  story.run_for(seconds(60));
  CHECK(story.members(0) == "n1 n3");
  story.check_all(0);
}

TEST_CASE("half a replacement: a member that was renamed would repair itself under its new name") {
  ReturnStory story(3);
  story.begin_replacement();
  const std::string former = story.abort().substr(std::string("remove ").size());
  story.return_disk();
  story.run_for(seconds(20));
  CHECK(story.node(1).place().name() == former);
}

TEST_CASE("old disk: it is noticed by newcomers, after all members that saw it have left") {
  MoveStory story(ClusterOptions{.seed = 1, .nodes = 5});
  const auto rest = [&] {
    story.run_for(seconds(2));
    REQUIRE(story.run_until([&] { return !story.is_moving(3); }, seconds(60)));
  };
  story.begin(3);
  story.change(0, {.weights = {{"n3", 100}}});  // it owns all, so no move waits for it
  story.run_for(seconds(2));
  const Disk::Copy old = story.node(2).disk().copy();
  for (auto& [key, value] : story.written) REQUIRE(story.set(0, key, value = "new") == "OK");
  story.run_for(seconds(2));
  story.crash(2);
  story.put_back(2, old);
  story.run_for(seconds(30));
  for (const size_t i : {3, 4}) story.start(i);
  rest();
  for (const size_t i : {0, 1}) {
    story.may_be_removed(i);
    story.change(3, {.leaves = {"n" + std::to_string(i + 1)}});
    rest();
    REQUIRE(story.run_until([&] { return story.is_gone(i); }, seconds(30)));
  }
  story.start(2);
  CHECK(story.run_until([&] { return story.repairs() == 1; }, seconds(20)));
}

}  // namespace
}  // namespace torc::sim::returned_member_test
