// SCAN over a whole cluster: every key that lives through it comes at least once, whichever daemons
// are asked and whichever fail.
#include <doctest/doctest.h>

#include <set>
#include <string>

#include "daemon/node/scans/scanner.h"
#include "tests/scenarios/story.h"

namespace torc::sim::scan_test {
namespace {

using std::chrono::seconds;

struct ScanStory : Story {
  ScanStory() { form(); }

  // One call; nullopt when it failed, and is to be made again.
  std::optional<node::ScanReply> scan_once(size_t i, uint64_t cursor, std::string pattern = "*") {
    node::ScanRequest request;
    request.cursor = cursor;
    request.count = 5;
    request.pattern = std::move(pattern);
    const auto reply = call(i, std::move(request));
    if (!reply || std::holds_alternative<node::ErrorReply>(*reply)) return std::nullopt;
    return std::get<node::ScanReply>(*reply);
  }
  // A whole scan, each call at another daemon that runs; `between` happens after each call.
  template <typename Between>
  std::multiset<std::string> scan(Between between, const std::string& pattern = "*") {
    std::multiset<std::string> seen;
    uint64_t cursor = 0;
    for (size_t calls = 0; calls < 2000; ++calls) {
      const size_t i = calls % size();
      if (node(i).running()) {
        if (const auto reply = scan_once(i, cursor, pattern)) {
          for (const std::string& key : reply->keys) seen.insert(key);
          cursor = reply->cursor;
          if (cursor == 0) return seen;
        }
      }
      between(calls);
    }
    FAIL("the scan does not end");
    return seen;
  }
  std::multiset<std::string> scan() {
    return scan([](size_t) {});
  }
  std::string keys(size_t i, const std::string& pattern) {
    const auto reply = call(i, node::KeysRequest{pattern, {}});
    REQUIRE(reply);
    if (const auto* error = std::get_if<node::ErrorReply>(&*reply)) return error->message;
    std::string text;
    for (const std::string& key : std::get<node::ScanReply>(*reply).keys) text += key + " ";
    return text;
  }
};

TEST_CASE("scan: each key of a quiet cluster comes once, and deleted and expired ones do not") {
  ScanStory story;
  std::multiset<std::string> expected;
  for (int i = 0; i < 100; ++i) {
    const std::string key = "key" + std::to_string(i);
    CHECK(story.set(0, key, "v") == "OK");
    expected.insert(key);
  }
  CHECK(heard(story.del(1, "key7")) == "OK");
  CHECK(heard(story.call(1, put_request("key8", "v", 1000))) == "OK");
  expected.erase("key7");
  expected.erase("key8");
  story.run_for(seconds(2));
  CHECK(story.scan() == expected);
  CHECK(story.scan([](size_t) {}, "*ey9").size() == 1);
  CHECK(story.keys(2, "key3") == "key3 ");
  CHECK(story.keys(2, "nothing*").empty());
}

TEST_CASE("scan: a key that a replica missed is found, and one whose deletion it missed is not") {
  ScanStory story;
  CHECK(story.set(0, "old", "v") == "OK");
  story.crash(2);
  CHECK(story.set(0, "new", "v") == "OK");
  CHECK(heard(story.del(0, "old")) == "OK");
  story.start(2);
  story.settle();
  story.crash(1);  // one that knows better is left
  CHECK(story.scan([&](size_t) { story.run_for(seconds(1)); }) ==
        std::multiset<std::string>{"new"});
}

TEST_CASE("scan: what lives through it comes, while daemons fail and other keys come and go") {
  ScanStory story;
  std::set<std::string> expected;
  for (int i = 0; i < 150; ++i) {
    const std::string key = "key" + std::to_string(i);
    CHECK(story.set(0, key, "v") == "OK");
    expected.insert(key);
  }
  size_t victim = 0;
  const auto seen = story.scan([&](size_t calls) {
    if (calls % 6 == 2) story.crash(victim = (victim + 1) % story.size());
    if (calls % 6 == 5) {
      story.start(victim);
      story.settle();
    }
    const size_t i = (victim + 1) % story.size();
    const std::string passing = "passing" + std::to_string(calls % 10);
    if (story.node(i).running())
      calls % 2 == 0 ? story.put(i, passing, "v") : story.del(i, passing);
  });
  for (const std::string& key : expected) CHECK_MESSAGE(seen.contains(key), key);
}

TEST_CASE("scan: a call reads no more partitions than it needs, and only from a majority") {
  ScanStory story;
  for (int i = 0; i < 320; ++i) CHECK(story.set(0, "key" + std::to_string(i), "v") == "OK");
  story.run_for(seconds(1));
  const auto ranges_read = [&] {
    uint64_t ranges = 0;
    for (size_t i = 0; i < story.size(); ++i) ranges += story.node(i).metrics().replica_reads;
    return ranges;
  };
  const uint64_t before = ranges_read();
  uint64_t calls = 1;
  CHECK(story.scan([&](size_t) { ++calls; }).size() == 320);
  // A quarter of the calls go on into the next partition.
  CHECK(ranges_read() - before < 3 * calls);
}

TEST_CASE("scan: only the first ranges wait for an owner that is silent") {
  for (const size_t silent : {1u, 2u}) {
    ScanStory story;
    for (int i = 0; i < 100; ++i) CHECK(story.set(0, "key" + std::to_string(i), "v") == "OK");
    const auto time_calls = [&] {
      const Instant began = story.now();
      for (int i = 0; i < 20; ++i) CHECK(story.scan_once(0, 0));
      return story.now() - began;
    };
    const Duration usual = time_calls();
    story.node(silent).set_sieve([](const pb::Envelope& message) { return message.has_range(); });
    CHECK(time_calls() < 2 * usual);
  }
}

TEST_CASE("scan: without a majority of a partition's owners it says so") {
  ScanStory story;
  CHECK(story.set(0, "k", "v") == "OK");
  story.crash(1);
  story.crash(2);
  story.run_for(seconds(30));
  CHECK(refused(heard(story.call(0, node::ScanRequest{}))));
  CHECK(refused(heard(story.call(0, node::KeysRequest{"*", {}}))));
}

TEST_CASE("scan: KEYS goes on for as long as its ranges come") {
  Story story(ClusterOptions{.nodes = 3, .partitions = 4096});
  story.form();
  CHECK(story.set(0, "one", "v") == "OK");
  story.network().config().stream_delay = std::chrono::milliseconds(200);
  const Instant began = story.now();
  const auto reply = story.call(0, node::KeysRequest{"o*", {}});
  CHECK(story.now() - began > seconds(5));
  CHECK(std::get<node::ScanReply>(*reply).keys == std::vector<std::string>{"one"});
}

TEST_CASE("scan: RANDOMKEY names each key that may be seen, and no other") {
  ScanStory story;
  const auto names = [&](const std::string& pattern, int calls) {
    const auto visible = std::make_shared<std::vector<node::Glob>>(1, node::Glob(pattern));
    std::set<std::string> seen;
    for (int i = 0; i < calls; ++i) {
      const auto reply = story.call(0, node::RandomKeyRequest{{}, visible});
      seen.insert_range(std::get<node::ScanReply>(*reply).keys);
    }
    return seen;
  };
  CHECK(names("*", 3).empty());
  for (int i = 0; i < 100; ++i) story.set(0, "key" + std::to_string(i), "v");
  CHECK(names("*", 100).size() > 40);
  CHECK(names("key7[0-2]", 30) == std::set<std::string>{"key70", "key71", "key72"});
  CHECK(names("none", 3).empty());
  story.crash(1);
  CHECK(names("key7", 3) == std::set<std::string>{"key7"});
  story.crash(2);
  CHECK(refused(heard(story.call(0, node::RandomKeyRequest{}))));
}

TEST_CASE("scan: RANDOMKEY is soon through an empty database beside a full one") {
  ScanStory story;
  for (int i = 0; i < 2000; ++i) story.set(0, "key" + std::to_string(i), "v");
  story.network().config().stream_delay = std::chrono::milliseconds(10);
  const Instant began = story.now();
  const auto reply = story.call(0, node::RandomKeyRequest{.level = {}, .database = 1});
  REQUIRE(std::holds_alternative<node::ScanReply>(*reply));
  CHECK(std::get<node::ScanReply>(*reply).keys.empty());
  // Only its first scan passes the other keys in small ranges, until its time is over.
  CHECK(story.now() - began < 3 * node::Scanner::kScanTimeMax);
}

TEST_CASE("scan: a cursor that no scan gave ends at once") {
  ScanStory story;
  const auto reply = story.scan_once(0, UINT64_MAX);
  REQUIRE(reply);
  CHECK(reply->cursor == 0);
  CHECK(reply->keys.empty());
}

}  // namespace
}  // namespace torc::sim::scan_test
