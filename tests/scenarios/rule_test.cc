// Stories of what goes wrong without one of the rules of moving data (daemon/node/moves/README.md),
// and does not with it.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "tests/scenarios/move_story.h"
#include "tests/sim/entries.h"

namespace torc::sim::rule_test {
namespace {

using node::Rule;
using node::RuleSet;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kOld = 0;  // n1 has the only copy of all data, until
constexpr size_t kNew = 1;  // n2 gets it
constexpr size_t kClient = 2;
constexpr size_t kOther = 3;

struct RuleStory : MoveStory {
  struct Options {
    uint64_t seed = 1;
    size_t block_bytes = 1;  // one record at a time
    uint64_t rate = 1000;    // bytes/s, so that the move takes some seconds
  };

  RuleStory(RuleSet rules, Options options)
      : MoveStory(ClusterOptions{.seed = options.seed,
                                 .nodes = 5,
                                 .replication = 1,
                                 .copy_block_bytes = options.block_bytes,
                                 .rules = rules}) {
    begin(5);
    change(kOld, {.weights = {{"n2", 0}, {"n3", 0}, {"n4", 0}, {"n5", 0}}});
    REQUIRE(run_until([this] { return settled(); }, seconds(60)));
    steer(kOld, {.rate = options.rate, .paused = {}});
    REQUIRE(run_until([this] { return settled(); }, seconds(60)));
  }

  void hand_over() { change(kOther, {.weights = {{"n1", 0}, {"n2", 1}}}); }
  void hand_over_and_see_it_begin() {
    hand_over();
    REQUIRE(run_until([this] { return node(kNew).metrics().copied_bytes > 0; }, seconds(10)));
  }
  // The new owner promises keys to the client, and gets none of its stores.
  void lose_stores() {
    node(kNew).set_sieve([this](const pb::Envelope& message) {
      return message.sender() == node(kClient).peer().to_bytes() &&
             std::ranges::any_of(entries_of(message), [](const Entry& entry) {
               return carries_record(entry.head.verb);
             });
    });
  }
  // Through node i; a key whose write has no known outcome counts no more.
  void write_all(size_t i) {
    for (const auto& [key, answer] :
         ask_all(i, [](const std::string& key) { return put_request(key, "late"); })) {
      if (answer == "OK") {
        written[key] = "late";
      } else {
        written.erase(key);
      }
    }
  }
  // Keys whose newest value is not there once the data has moved.
  size_t lost() {
    for (size_t i = 0; i < size(); ++i) {
      node(i).set_deaf(false);
      node(i).set_sieve({});
      start(i);
    }
    heal_network();
    REQUIRE(run_until([this] { return settled(); }, seconds(90)));
    size_t lost = 0;
    for (const auto& [key, answer] : ask_all(kClient, get_request)) lost += answer != written[key];
    return lost;
  }
};

// What the stories count are wrong answers.
void check_needed(Rule rule, size_t (*story)(RuleSet)) {
  CHECK(story({}) == 0);
  CHECK(story(RuleSet::all_but(rule)) > 0);
}

TEST_CASE("rules: a write by an old epoch would miss the new owner") {
  check_needed(Rule::kStamp, [](RuleSet rules) {
    RuleStory story(rules, {});
    story.node(kClient).set_deaf(true);
    story.hand_over_and_see_it_begin();
    story.write_all(kClient);
    return story.lost();
  });
}

TEST_CASE("rules: a write to the old owner alone would miss the new one") {
  check_needed(Rule::kJointWrites, [](RuleSet rules) {
    RuleStory story(rules, {});
    story.hand_over_and_see_it_begin();
    story.write_all(kClient);
    return story.lost();
  });
}

// The old owner and the client do not hear that the data has moved, if they do not know it already.
TEST_CASE("rules: a read from the old owner alone would miss what the new one was told") {
  check_needed(Rule::kJointReads, [](RuleSet rules) {
    size_t stale = 0;
    for (uint64_t seed = 1; seed <= 5; ++seed) {
      RuleStory story(rules, {.seed = seed});
      story.hand_over_and_see_it_begin();
      REQUIRE(
          story.run_until([&] { return story.epoch(kOld) == story.epoch(kClient); }, seconds(5)));
      for (const size_t i : {kOld, kClient}) story.node(i).set_deaf(true);
      REQUIRE(story.run_until([&] { return !story.is_moving(kNew); }, seconds(30)));
      story.write_all(kNew);
      for (const auto& [key, answer] : story.ask_all(kClient, get_request)) {
        stale += answer == "first";
      }
    }
    return stale;
  });
}

// A write reaches only the old owner, and its client dies. Another one reads it, and dies as well.
TEST_CASE("rules: what was read would be gone if only the old owner had it") {
  check_needed(Rule::kJointReads, [](RuleSet rules) {
    RuleStory story(rules, {.rate = 300});
    story.hand_over_and_see_it_begin();
    story.lose_stores();
    for (const auto& [key, value] : story.written) {
      story.submit(kClient, put_request(key, "late"), [](const node::Reply*) {});
    }
    story.run_for(milliseconds(50));
    story.crash(kClient);
    story.network().clog(kOther, kNew, milliseconds(50));
    story.written = story.ask_all(kOther, get_request);
    story.network().cut(kOther, kNew);
    story.crash(kOther);
    story.run_for(milliseconds(200));
    return story.lost();
  });
}

// Only the old owner has acknowledged the stores when the data has moved.
TEST_CASE("rules: a reply of the old owner would count as the new one's") {
  check_needed(Rule::kFreshTally, [](RuleSet rules) {
    RuleStory story(rules, {.rate = 3000});
    story.hand_over_and_see_it_begin();
    story.lose_stores();
    story.write_all(kClient);
    story.crash(kClient);  // with its hints
    return story.lost();
  });
}

TEST_CASE("rules: a source that knows nothing of the move would go on taking writes") {
  check_needed(Rule::kSourceAdopts, [](RuleSet rules) {
    RuleStory story(rules, {});
    story.node(kOld).set_deaf(true);
    story.hand_over();
    story.run_for(seconds(1));
    story.write_all(kOld);
    return story.lost();
  });
}

// The old owner's disk is slow: while it stores the epoch, writes stamped with the one before queue
// up, and they are still in the queue when the data is read.
TEST_CASE("rules: a copy would miss the writes that the source has not yet stored") {
  check_needed(Rule::kSnapshotInOrder, [](RuleSet rules) {
    size_t lost = 0;
    for (uint64_t seed = 1; seed <= 4; ++seed) {
      RuleStory story(rules, {.seed = seed, .block_bytes = 1 << 20});
      DiskConfig& disk = story.node(kOld).disk().config();
      bool is_storing = false;
      story.node(kClient).set_deaf(true);
      story.node(kOld).set_trap([&] {
        disk.sync_slowdown = 1000;
        is_storing = true;
      });
      story.hand_over();
      REQUIRE(story.run_until([&] { return is_storing; }, seconds(10)));
      story.write_all(kClient);
      disk.sync_slowdown = 1;
      lost += story.lost();
    }
    return lost;
  });
}

// n2 sleeps through a write, and n3 loses its disk. n1 is down while n3 copies.
TEST_CASE("rules: a copy of one owner would miss what the others were told") {
  check_needed(Rule::kMergeSources, [](RuleSet rules) {
    MoveStory story(ClusterOptions{.seed = 5, .nodes = 5, .rules = rules});
    story.begin(5);
    story.change(0, {.weights = {{"n4", 0}, {"n5", 0}}});
    story.settle();
    story.isolate(1);
    for (const auto& [key, answer] :
         story.ask_all(0, [](const std::string& key) { return put_request(key, "late"); })) {
      CHECK(answer == "OK");
    }
    story.run_for(seconds(10));  // until what stands before the cut is lost
    story.heal_network();
    story.isolate(0);  // if it were known dead at once, n3 would not be let in
    story.crash(0);
    story.crash(2);
    story.set_up_anew(2, true);
    story.start(2);
    story.run_for(seconds(60));
    size_t stale = 0;
    for (const auto& [key, answer] : story.ask_all(1, get_request)) stale += answer == "first";
    story.heal_network();
    story.start(0);
    story.settle();
    for (const auto& [key, answer] : story.ask_all(1, get_request)) stale += answer != "late";
    return stale;
  });
}

TEST_CASE("rules: a block that comes twice would end a partition that is not whole") {
  check_needed(Rule::kSessionFence, [](RuleSet rules) {
    RuleStory story(rules, {});
    story.network().config().stream_duplicate = 1'000'000;
    story.hand_over_and_see_it_begin();
    REQUIRE(story.run_until([&] { return !story.is_moving(kNew); }, seconds(60)));
    story.network().config().stream_duplicate = 0;
    return story.lost();
  });
}

// The old owner speaks of the move, loses power and knows nothing of it any more.
TEST_CASE("rules: an epoch that is not durable would be forgotten") {
  check_needed(Rule::kSyncedAdoption, [](RuleSet rules) {
    RuleStory story(rules, {});
    story.node(kOld).disk().config().sync_slowdown = 100'000;
    story.hand_over();
    story.run_for(seconds(2));
    story.crash(kOld);
    story.node(kOld).disk().config().sync_slowdown = 1;
    story.node(kOld).set_deaf(true);
    story.start(kOld);
    story.run_for(seconds(2));
    return size_t{!story.verdict().clean()};
  });
}

}  // namespace
}  // namespace torc::sim::rule_test
