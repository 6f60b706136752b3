// Locks end when their time is over, whichever daemon is asked: not before, and then for good.
#include <string>
#include <vector>

#include "tests/scenarios/expiry_story.h"

namespace torc::sim::lock_expiry_test {
namespace {

using std::chrono::seconds;

constexpr int kLocks = 9;

// n1 is cut off while it renews locks. The others find them expired.
TEST_CASE("expiry: a renewal that was cut off does not bring back what a read found expired") {
  Story story;
  story.form();
  for (int k = 0; k < kLocks; ++k) REQUIRE(story.call(0, take_lock(k, 3000)));
  story.isolate(0);
  for (int k = 0; k < kLocks; ++k) {
    story.submit(0, take_lock(k, 600'000, "XX"), [](const node::Reply*) {});
  }
  story.run_for(seconds(20));
  for (int k = 0; k < kLocks; ++k) CHECK(story.read(1, "lock" + std::to_string(k)) == "(nothing)");
  story.heal_network();
  story.settle();
  story.isolate(2);  // so that every read hears n1
  story.run_for(seconds(20));
  for (int k = 0; k < kLocks; ++k) CHECK(story.read(0, "lock" + std::to_string(k)) == "(nothing)");
}

// So many of the locks could be taken through this daemon.
int locks_taken(Story& story, size_t i) {
  int taken = 0;
  for (int k = 0; k < kLocks; ++k) {
    taken += heard_of(story.call(i, take_lock(k, kHourMs / 2))) == "OK";
  }
  return taken;
}

TEST_CASE("expiry: an owner whose floor alone is ahead ends no lock while another owner is down") {
  ExpiryStory story;
  story.set_for(0, "old", 600'000);
  story.run_for(seconds(10));
  for (size_t i = 0; i < 3; ++i) story.node(i).wall().jump(kHourMs);
  story.run_for(seconds(4));
  for (const size_t i : {1, 2}) story.crash(i);
  story.call(0, node::RecordRequest{"old", {node::Level::kOne}});
  story.run_for(std::chrono::milliseconds(100));
  story.crash(0);
  for (size_t i = 0; i < 3; ++i) story.node(i).wall().correct();
  for (const size_t i : {1, 2}) story.start(i);
  story.run_for(seconds(20));
  REQUIRE(locks_taken(story, 1) == kLocks);
  story.crash(2);
  story.start(0);
  story.run_for(seconds(20));
  CHECK(locks_taken(story, 1) == 0);
  // Nor does it take another key, or the lifetime of a new value, for past.
  story.set_for(1, "plain", 600'000);
  CHECK(std::get<node::PutReply>(*story.del(0, "plain")).existed);
  for (int k = 0; k < kLocks; ++k)
    story.call(1, put_request("lock" + std::to_string(k), "mine", 600'000));
  story.start(2);
  story.run_for(seconds(30));
  for (int k = 0; k < kLocks; ++k) story.check_all("lock" + std::to_string(k), "mine");
}

TEST_CASE("expiry: a daemon that wakes with a wrong time ends no key, and passes it to nobody") {
  ExpiryStory story;
  const auto restart = [&](size_t i) {
    story.crash(i);
    story.start(i);
  };
  // So that all have floors.
  story.set_for(0, "short", 10);
  story.run_for(seconds(1));
  story.check_all("short", "(nothing)");
  restart(1);
  story.settle();
  story.run_for(seconds(12));
  story.set_for(0, "plain", kHourMs / 2);
  REQUIRE(locks_taken(story, 0) == kLocks);

  story.node(1).pause();
  story.run_for(seconds(1));
  story.node(1).resume_late(std::chrono::hours(1));
  SUBCASE("beside two others") {}
  SUBCASE("without a network at first") {
    story.isolate(1);
    story.run_for(seconds(8));
    story.heal_network();
  }
  SUBCASE("beside one that restarts, and one that is down") {
    story.crash(2);
    restart(0);
  }
  for (int i = 0; i < 80; ++i) {
    story.run_for(std::chrono::milliseconds(500));
    REQUIRE(locks_taken(story, 0) == 0);
  }
  for (const size_t i : {0, 1}) CHECK(story.read(i, "plain") == "v");
  CHECK(story.read(1, "lock0") == "mine");
}

// The machine takes a suspension of 0.1 s for one of 8 s.
void suspend_too_long(Story& story, size_t i) {
  story.node(i).pause();
  story.run_for(std::chrono::milliseconds(100));
  story.node(i).resume_late(seconds(8));
}

TEST_CASE("expiry: a short suspension that is measured too long ends no lock early") {
  for (const std::vector<size_t>& sleepers : {std::vector<size_t>{2}, {3, 4}}) {
    ExpiryStory story(sleepers.back() + 1);
    story.run_for(seconds(5));
    for (int k = 0; k < kLocks; ++k) story.call(0, take_lock(k, 7000));
    for (const size_t i : sleepers) suspend_too_long(story, i);
    int taken = 0;
    for (int k = 0; k < kLocks; ++k) {
      story.submit(0, take_lock(k, 1000),
                   [&](const node::Reply* reply) { taken += heard_of(*reply) == "OK"; });
    }
    story.run_for(seconds(8));
    CHECK(taken == 0);
    CHECK(locks_taken(story, 0) == kLocks);
  }
}

TEST_CASE("expiry: the errors of suspensions that follow each other do not add up") {
  for (const int gap_s : {1, 3, 4, 5}) {
    ExpiryStory story;
    story.run_for(seconds(5));
    for (int k = 0; k < kLocks; ++k) story.call(0, take_lock(k, 60'000));
    for (int times = 0; times < 7; ++times) {
      suspend_too_long(story, 2);
      story.run_for(seconds(gap_s));
    }
    CHECK(locks_taken(story, 0) == 0);
  }
}

TEST_CASE("expiry: a member that starts gets the time from one that has just been paused") {
  ExpiryStory story;
  story.run_for(seconds(12));
  for (const size_t i : {1, 2}) story.crash(i);
  story.node(2).wall().jump(-9000);
  story.run_for(seconds(12));
  story.node(0).pause();
  story.start(2);
  story.run_for(seconds(4));
  story.node(0).resume();
  story.run_for(seconds(1));
  story.set_for(2, "k", 10'000);
  story.run_for(seconds(5));
  CHECK(story.read(0, "k") == "v");
}

TEST_CASE("expiry: members that keep stalling together go on with locks") {
  for (const size_t members : {3, 5}) {
    ExpiryStory story(members);
    story.run_for(seconds(5));
    int answered = 0;
    for (int k = 0; k < 12; ++k) {
      for (size_t i = 0; i < members; ++i) story.node(i).pause();
      story.run_for(std::chrono::milliseconds(1200));
      for (size_t i = 0; i < members; ++i) story.node(i).resume();
      story.submit(0, take_lock(k, 1000), [&](const node::Reply* reply) {
        answered += std::get_if<node::StepsReply>(reply) != nullptr;
      });
      story.run_for(std::chrono::milliseconds(1800));
    }
    CHECK(answered == 12);
  }
}

}  // namespace
}  // namespace torc::sim::lock_expiry_test
