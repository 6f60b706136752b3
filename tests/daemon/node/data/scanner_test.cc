#include "daemon/node/data/scanner.h"

#include <doctest/doctest.h>

#include <set>
#include <string>
#include <utility>

#include "tests/daemon/node/data/data_env.h"
#include "tests/storage/same_position.h"

namespace torc::node::scanner_test {
namespace {

constexpr RequestId kManyCalls = 32;

// A daemon that has all keys, and the usual number of partitions.
struct ScannerStory : DataEnv {
  explicit ScannerStory(uint32_t partitions = 4096) : DataEnv(1, 1, partitions) {}

  void add_keys(size_t count, size_t bytes) {
    for (size_t i = 0; i < count; ++i) {
      std::string key = "key" + std::to_string(i);
      key.resize(std::max(key.size(), bytes), '.');
      store(key, storage::encode({.version = {1, id_of(1)}, .value = {}, .expiry = {}}));
    }
    context.runtime.metrics.keys = count;
  }
  // Until all calls have their answers; returns how often the disk was waited for.
  size_t run() {
    size_t rounds = 0;
    for (; scanner.running() > 0; ++rounds) {
      pages_max = std::max(pages_max, submitted.size());
      pages += submitted.size();
      run_storage();
      scanner.follow_up();
      if (submitted.empty() && scanner.running() > 0) wait_ms(1);
    }
    return rounds;
  }

  Scanner scanner{context.runtime, context.cluster, *coordinator};
  size_t pages_max = 0;  // read at once
  size_t pages = 0;      // ever read
};

VisibleKeys visible(size_t patterns, std::string_view each) {
  return std::make_shared<const std::vector<Glob>>(patterns, Glob(each));
}

}  // namespace

TEST_CASE("scanner: a few keys in many partitions are found in a few rounds") {
  ScannerStory story;
  story.add_keys(100, 0);
  story.scanner.on_keys(1, {"*", {}});
  CHECK(story.run() == 16);
  CHECK(story.reply<ScanReply>(1)->keys.size() == 100);
  story.scanner.on_scan(2, {.count = 10, .level = {}});
  CHECK(story.run() <= 3);
  CHECK(story.reply<ScanReply>(2)->keys.size() >= 10);
}

TEST_CASE("scanner: few pages are read in vain where a partition needs several") {
  ScannerStory story(64);
  const std::string value(600'000, 'v');  // two end a page
  const std::string record =
      storage::encode({.version = {1, id_of(1)}, .value = value, .expiry = {}});
  for (size_t i = 0; i < 300; ++i) story.store("key" + std::to_string(i), record);
  size_t keys = 0;
  ScanRequest request{.count = 1000, .level = {}};
  for (RequestId id = 1; id == 1 || request.cursor != 0; ++id) {
    story.scanner.on_scan(id, request);
    story.pages += story.submitted.size();
    story.run_storage();
    story.wait_ms(300);  // the call ends with its first batch
    story.scanner.follow_up();
    keys += story.reply<ScanReply>(id)->keys.size();
    request.cursor = story.reply<ScanReply>(id)->cursor;
  }
  CHECK(keys == 300);
  CHECK(story.pages < 600);
}

TEST_CASE("scanner: a slow batch does not keep a call beyond the time of a request") {
  ScannerStory story;
  story.scanner.on_keys(1, {"*", {}});
  story.wait_ms(3900);
  story.run_storage();
  story.scanner.follow_up();  // begins the next batch
  story.wait_ms(1000);
  CHECK_FALSE(story.answered(1));
  story.wait_ms(200);
  CHECK(story.error(1, ErrorReply::kError).message.contains("replicas do not answer"));
  CHECK(story.run() == 1);
}

TEST_CASE("scanner: a call beyond the limit is refused at once") {
  ScannerStory story;
  story.add_keys(10'000, 0);
  for (RequestId id = 1; id <= Scanner::kCallsMax + 1; ++id)
    story.scanner.on_scan(id, {.count = 1, .level = {}});
  story.error(Scanner::kCallsMax + 1, ErrorReply::kBusy);
  story.run();
  CHECK(story.reply<ScanReply>(Scanner::kCallsMax) != nullptr);
}

TEST_CASE("scanner: a scan reads little more than it answers") {
  ScannerStory story;
  story.add_keys(16'384, 0);
  uint64_t cursor = 0;
  for (RequestId id = 1; id == 1 || cursor != 0; ++id) {
    story.scanner.on_scan(id, {.cursor = cursor, .count = 1000, .level = {}});
    story.run();
    cursor = story.reply<ScanReply>(id)->cursor;
  }
  CHECK(story.pages < 4096 * 5 / 4);
}

TEST_CASE("scanner: many calls share what is read at once") {
  ScannerStory story;
  story.add_keys(100, 0);
  for (RequestId id = 1; id <= kManyCalls; ++id) story.scanner.on_keys(id, {"*", {}});
  story.run();
  CHECK(story.pages_max <= Scanner::kPagesAtOnce + kManyCalls);
  for (RequestId id = 1; id <= kManyCalls; ++id) {
    CHECK(story.reply<ScanReply>(id)->keys.size() == 100);
  }
}

TEST_CASE("scanner: of more KEYS than fit into their time, the oldest succeed") {
  ScannerStory story;
  for (RequestId id = 1; id <= 30; ++id) story.scanner.on_keys(id, {"*", {}});
  while (story.scanner.running() > 0) {  // the time is enough for the pages of 5
    story.wait_ms(100);
    story.run_storage();
    story.scanner.follow_up();
  }
  CHECK(story.reply<ScanReply>(1) != nullptr);
  CHECK(story.reply<ScanReply>(2) != nullptr);
  story.error(30, ErrorReply::kError);
}

TEST_CASE("scanner: KEYS ends in time beside clients that keep scanning") {
  ScannerStory story;
  story.scanner.on_keys(1, {"*", {}});
  for (RequestId id = 2; !story.answered(1);) {
    while (story.scanner.running() <= 20)
      story.scanner.on_scan(id++, {.cursor = 0, .count = 10, .level = {}});
    story.wait_ms(100);
    story.run_storage();
    story.scanner.follow_up();
  }
  CHECK(story.reply<ScanReply>(1) != nullptr);
}

TEST_CASE("scanner: the keys that all calls have found take a limited memory") {
  constexpr size_t kKeyBytes = 60'000;
  constexpr size_t kKeys = Scanner::kFoundBytesMax / kKeyBytes + 10;
  ScannerStory story;
  story.add_keys(kKeys, kKeyBytes);
  story.scanner.on_keys(1, {"*", {}});
  story.run();
  CHECK(story.error(1, ErrorReply::kError).message ==
        "the keys that KEYS finds here have more than 48 MiB: use SCAN");
  // A scan goes on behind those that it has found.
  size_t found = 0;
  RequestId id = 1;
  for (uint64_t cursor = 0; id == 1 || cursor != 0;) {
    story.scanner.on_scan(++id, {.cursor = cursor, .count = Scanner::kCountMax, .level = {}});
    story.run();
    found += story.reply<ScanReply>(id)->keys.size();
    cursor = story.reply<ScanReply>(id)->cursor;
  }
  CHECK(id > 2);
  CHECK(found == kKeys);
  // Keys that do not match take none.
  story.scanner.on_keys(++id, {"key7.*", {}});
  story.run();
  CHECK(story.reply<ScanReply>(id)->keys.size() == 1);
}

TEST_CASE("scanner: an exhaustive scan lists all keys of one hash") {
  ScannerStory story;
  std::set<std::string> all;
  for (uint32_t k = 0; k < 60; ++k) {
    story.store(*all.insert(storage::key_of_one_position(k)).first,
                storage::encode({.version = {1, id_of(1)}, .value = {}, .expiry = {}}));
  }
  RequestId id = 0;
  const auto scan = [&](ScanRequest request) {
    std::set<std::string> named;
    do {
      story.scanner.on_scan(++id, request);
      story.run();
      const ScanReply& reply = *story.reply<ScanReply>(id);
      named.insert(reply.keys.begin(), reply.keys.end());
      if (reply.after) named.insert(*reply.after);
      request.cursor = reply.cursor;
      request.after = reply.after;
    } while (request.cursor != 0 || request.after);
    return named;
  };
  CHECK(scan({.level = {}}).size() == 18);  // 1 MiB
  CHECK((scan({.level = {}, .is_exhaustive = true}) == all));

  story.scanner.on_scan(++id, {.level = {}, .is_exhaustive = true, .after = "of another hash"});
  CHECK(story.error(id, ErrorReply::kError).message == "invalid cursor");
}

TEST_CASE("scanner: no limit tells a user whether its pattern matches the keys of others") {
  constexpr size_t kKeyBytes = 60'000;
  ScannerStory story;
  story.add_keys(Scanner::kFoundBytesMax / kKeyBytes + 10, kKeyBytes);
  story.scanner.on_keys(1, {"*", {}, visible(1, "key7.*")});
  story.scanner.on_scan(2, {.count = 10'000, .level = {}, .visible = visible(1, "other*")});
  story.run();
  CHECK(story.reply<ScanReply>(1)->keys.size() == 1);
  CHECK(story.reply<ScanReply>(2)->keys.empty());
}

TEST_CASE("scanner: a user's patterns that read whole keys take only so many bytes at once") {
  ScannerStory story;
  story.add_keys(2, 60'000);
  story.scanner.on_keys(1, {"*", {}, visible(1200, "key*")});
  story.scanner.on_keys(2, {"none", {}, visible(1200, "*:u")});
  story.run();
  CHECK(story.reply<ScanReply>(1)->keys.size() == 2);
  story.error(2, ErrorReply::kTooBig);
  // They count for the rate as the pattern of the call does.
  const Instant began = story.context.runtime.now.at;
  for (const RequestId id : {3, 4}) story.scanner.on_keys(id, {"none", {}, visible(500, "*:u")});
  story.run();
  CHECK(story.context.runtime.now.at - began >= std::chrono::milliseconds(500));
}

TEST_CASE("scanner: long keys and a long pattern are matched at a limited rate, in turns") {
  constexpr size_t kKeys = 100;
  constexpr size_t kKeyBytes = 60'000;
  ScannerStory story;
  story.add_keys(kKeys, kKeyBytes);
  const std::string pattern = "*" + std::string(1000, 'a');
  const Instant began = story.context.runtime.now.at;
  story.scanner.on_keys(1, {pattern, {}});
  story.scanner.on_keys(2, {"key7.*", {}});
  story.run();
  CHECK(story.reply<ScanReply>(1)->keys.empty());
  CHECK(story.reply<ScanReply>(2)->keys.size() == 1);
  const uint64_t steps = kKeys * Glob(pattern).steps_for(kKeyBytes);
  CHECK(story.context.runtime.now.at - began + 2 * TokenBucket::kBurst >=
        std::chrono::milliseconds(steps * 1000 / Scanner::kStepsPerSecond));
}

}  // namespace torc::node::scanner_test
