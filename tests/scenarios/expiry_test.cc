// How long keys live: as long as they were told, whatever restarts and whoever is an hour off.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <string>
#include <variant>
#include <vector>

#include "tests/scenarios/expiry_story.h"

namespace torc::sim::expiry_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("expiry: eighteen quick restarts neither shorten a key's life nor lengthen it") {
  ExpiryStory story;
  story.set_for(0, "k", 60'000);
  for (int restart = 0; restart < 18; ++restart) {
    const size_t i = static_cast<size_t>(restart) % story.size();
    story.crash(i);
    story.start(i);
    story.run_for(seconds(1));
  }
  story.set_for(1, "short", 1000);
  story.run_for(seconds(2));
  story.check_all("short", "(nothing)");
  story.run_for(seconds(30));
  story.check_all("k", "v");  // after 50 s and a little
  story.run_for(seconds(11));
  story.check_all("k", "(nothing)");
}

TEST_CASE("expiry: a daemon that is an hour off ends no key, keeps none, and counts right itself") {
  for (const int64_t off_ms : {kHourMs, -kHourMs}) {
    for (const bool restarts : {false, true}) {
      ExpiryStory story;
      story.set_for(0, "long", 1'800'000);
      story.node(2).wall().jump(off_ms);
      if (restarts) {
        story.crash(2);
        story.start(2);
      }
      story.run_for(seconds(3));
      story.check_all("long", "v");
      // While it is ahead it coordinates no writes.
      story.set_for(off_ms > 0 ? 1 : 2, "short", 10'000);
      story.run_for(seconds(8));
      story.check_all("short", "v");
      story.run_for(seconds(3));
      story.check_all("short", "(nothing)");
      story.node(2).wall().correct();
      story.run_for(seconds(3));
      story.check_all("long", "v");
    }
  }
}

TEST_CASE("expiry: with one member down, one that restarts with a slow clock counts right") {
  for (const int64_t off_ms : {-kHourMs, -30'000L}) {
    ExpiryStory story;
    story.crash(2);
    story.crash(0);
    story.node(0).wall().jump(off_ms);
    story.start(0);
    story.run_for(seconds(1));
    story.set_for(0, "k", 10'000);
    story.run_for(seconds(8));
    for (const size_t i : {0, 1}) CHECK(story.read(i, "k") == "v");
    story.run_for(seconds(3));
    for (const size_t i : {0, 1}) CHECK(story.read(i, "k") == "(nothing)");
  }
}

TEST_CASE("expiry: with one member down and one clock wrong, the others restart in turns") {
  for (const int64_t off_ms : {-kHourMs, kHourMs}) {
    ExpiryStory story;
    story.crash(2);
    story.node(1).wall().jump(off_ms);
    for (const size_t i : {0, 1, 0, 1}) {
      story.crash(i);
      story.start(i);
      story.run_for(seconds(3));
      story.set_for(0, "k", 2000);
      story.run_for(milliseconds(1800));
      CHECK(story.read(1, "k") == "v");
      story.run_for(milliseconds(400));
      CHECK(story.read(1, "k") == "(nothing)");
    }
  }
}

TEST_CASE("expiry: after a blackout, a clock a day ahead and a slow one end no key") {
  for (const int64_t slow_ms : {0, -2000, -7000, -600'000}) {
    ExpiryStory story;
    story.node(0).wall().jump(24 * kHourMs);
    story.node(1).wall().jump(slow_ms);
    story.run_for(seconds(5));
    story.set_for(2, "hour", kHourMs);
    story.set_for(2, "short", 1000);
    story.run_for(seconds(2));
    story.check_all("short", "(nothing)");
    for (size_t i = 0; i < 3; ++i) story.crash(i);
    story.run_for(seconds(3));
    story.start(0);
    story.start(1);
    story.run_for(seconds(10));
    for (const size_t i : {0, 1}) CHECK(story.read(i, "hour") == "v");
    story.start(2);
    story.run_for(seconds(5));
    story.check_all("hour", "v");
  }
}

TEST_CASE("expiry: a founder a day ahead leaves nothing of it to those who join") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Story story(3, seed);
    story.node(0).wall().jump(24 * kHourMs);
    story.start_all();
    const auto has_joined = [&](size_t i) {
      const node::NodeMetrics metrics = story.node(i).metrics();
      return metrics.ready && metrics.members_alive == 3 && metrics.partitions_moving == 0;
    };
    REQUIRE(story.run_until([&] { return has_joined(1) && has_joined(2); }, seconds(60)));
    for (size_t i = 0; i < 10; ++i) {  // not through the founder, whose clock is too far ahead
      const std::string key = std::to_string(i);
      CHECK(heard(story.call(1 + i % 2, put_request("short" + key, "v", 200))) == "OK");
      CHECK(heard(story.call(1 + i % 2, put_request(key, "v", 30'000))) == "OK");
      story.run_for(milliseconds(300));
      story.read(i % 3, "short" + key);
    }
    story.crash(1);
    story.run_for(seconds(5));
    for (size_t i = 0; i < 10; ++i) {
      for (const size_t daemon : {0, 2}) CHECK(story.read(daemon, std::to_string(i)) == "v");
    }
    story.run_for(seconds(40));
    for (size_t i = 0; i < 10; ++i) CHECK(story.read(2, std::to_string(i)) == "(nothing)");
  }
}

TEST_CASE("expiry: the first daemon up after a blackout, an hour ahead, ends no key") {
  for (const size_t second : {0, 1}) {
    ExpiryStory story;
    story.set_for(0, "k", 1'800'000);
    for (size_t i = 0; i < story.size(); ++i) story.crash(i);
    story.node(2).wall().jump(kHourMs);
    story.start(2);
    story.run_for(seconds(20));
    story.start(second);
    for (int ms = 0; ms < 10'000; ms += 250) {
      const std::string word = story.read(second, "k");
      CHECK_MESSAGE((word == "v" || (ms < 5000 && refused(word))), word);
      story.run_for(milliseconds(250));
    }
    // Nothing of the wrong hour is left when the clock is right again.
    story.node(2).wall().correct();
    story.run_for(seconds(5));
    CHECK(story.read(2, "k") == "v");
    story.set_for(2, "short", 1000);
    story.run_for(seconds(2));
    CHECK(story.read(2, "short") == "(nothing)");
  }
}

// Keys of which exactly one owner is among these two daemons.
std::vector<std::string> keys_of_one(Cluster& cluster, const std::array<size_t, 2>& pair) {
  std::vector<std::string> keys;
  for (int k = 0; k < 100; ++k) {
    const std::string key = "k" + std::to_string(k);
    const auto reply = cluster.call(0, node::OwnersRequest{key});
    const auto& owners = std::get<node::OwnersReply>(*reply).owners;
    const auto is_of_pair = [&](const auto& owner) {
      return owner.name == "n" + std::to_string(pair[0] + 1) ||
             owner.name == "n" + std::to_string(pair[1] + 1);
    };
    if (std::ranges::count_if(owners, is_of_pair) == 1) keys.push_back(key);
  }
  return keys;
}

TEST_CASE(
    "expiry: two daemons that are an hour ahead and hear only one other end no key for the rest") {
  ExpiryStory story(5);
  std::array<size_t, 2> wrong{2, 4};
  std::vector<std::string> keys = keys_of_one(story, wrong);
  if (keys.size() < 20) keys = keys_of_one(story, wrong = {3, 4});
  REQUIRE(keys.size() >= 20);
  for (const std::string& key : keys) story.set_for(0, key, 1'800'000);
  story.partition({0, 1});
  for (const size_t i : wrong) {
    story.crash(i);
    story.node(i).wall().jump(kHourMs);
    story.start(i);
  }
  story.run_for(seconds(10));
  // Their owners there take them for expired.
  for (const std::string& key : keys) {
    story.call(wrong[0], node::RecordRequest{.key = key, .level = {node::Level::kOne}});
  }
  for (const size_t i : wrong) story.node(i).wall().correct();
  story.heal_network();
  story.run_for(seconds(300));  // every partition is compared, by each of its owners
  for (const std::string& key : keys) story.check_all(key, "v");
}

TEST_CASE(
    "expiry: what was told to have expired stays so when all restart with their clocks behind") {
  ExpiryStory story;
  story.set_for(0, "k", 1000);
  story.run_for(milliseconds(1100));
  CHECK(story.read(1, "k") == "(nothing)");
  for (size_t i = 0; i < story.size(); ++i) story.crash(i);
  for (size_t i = 0; i < story.size(); ++i) {
    story.node(i).wall().jump(-30'000);
    story.start(i);
  }
  story.settle();
  story.check_all("k", "(nothing)");
}

TEST_CASE("expiry: after all clocks were an hour ahead, keys still end") {
  ExpiryStory story;
  for (size_t i = 0; i < story.size(); ++i) story.node(i).wall().jump(kHourMs);
  story.run_for(seconds(3));
  story.set_for(0, "old", 100);
  story.run_for(seconds(1));
  story.check_all("old", "(nothing)");  // so it is an hour later for ever
  for (size_t i = 0; i < story.size(); ++i) story.node(i).wall().correct();
  story.run_for(seconds(3));
  for (size_t i = 0; i < story.size(); ++i) {
    story.set_for(i, "lock", 10'000);
    story.run_for(seconds(9));
    story.check_all("lock", "v");
    story.run_for(seconds(5));
    story.check_all("lock", "(nothing)");
    story.crash(i);
    story.start(i);
    story.run_for(seconds(3));
  }
}

TEST_CASE(
    "expiry: after most clocks were an hour ahead, all members go by one time, whoever restarts") {
  ExpiryStory story(5);
  story.crash(4);
  for (size_t i = 0; i < 4; ++i) story.node(i).wall().jump(kHourMs);
  story.run_for(seconds(3));
  story.set_for(0, "old", 100);
  story.run_for(seconds(1));
  CHECK(story.read(1, "old") == "(nothing)");  // so it is an hour later for ever, for its owners
  for (size_t i = 0; i < 4; ++i) story.node(i).wall().correct();
  story.run_for(seconds(50));
  // The one that knows nothing of that hour, one that may have forgotten, and all at once.
  const auto check_lock = [&](size_t i, const std::string& key) {
    // The first daemon up waits for others.
    for (int tries = 0; heard(story.call(i, put_request(key, "v", 10'000))) != "OK"; ++tries) {
      REQUIRE(tries < 100);
      story.run_for(milliseconds(100));
    }
    story.run_for(seconds(8));
    story.check_all(key, "v");
    story.run_for(seconds(6));
    story.check_all(key, "(nothing)");
  };
  story.start(4);
  for (int k = 0; k < 10; ++k) check_lock(4, "new" + std::to_string(k));
  story.crash(0);
  story.start(0);
  for (int k = 0; k < 10; ++k) check_lock(0, "restarted" + std::to_string(k));
  for (size_t i = 0; i < story.size(); ++i) story.crash(i);
  for (size_t i = 0; i < story.size(); ++i) story.start(i);
  for (size_t i = 0; i < story.size(); ++i) check_lock(i, "all" + std::to_string(i));
}

TEST_CASE("expiry: with one owner down, a read at the very end is answered soon") {
  ExpiryStory story;
  story.crash(2);
  story.node(1).wall().jump(-200);
  story.run_for(seconds(5));
  for (int64_t end = 1; end < 20; ++end) {
    const std::string key = "k" + std::to_string(end);
    story.set_for(0, key, 100);
    story.run_for(milliseconds(90 + end));
    const Instant asked = story.now();
    const std::string word = story.read(0, key);
    CHECK((word == "v" || word == "(nothing)"));
    CHECK(story.now() - asked < seconds(1));
  }
}

}  // namespace
}  // namespace torc::sim::expiry_test
