#include "storage/partitions/read_range.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "storage/engine/memory_engine.h"
#include "storage/keys/key_codec.h"
#include "storage/keys/placed_keys.h"
#include "storage/records/record.h"
#include "tests/storage/same_position.h"

namespace torc::storage::read_range_test {
namespace {

constexpr Version kVersion{5, NodeId{1}};

void store(MemoryEngine& engine, uint32_t partition, const std::string& key, std::string value) {
  const RecordView record{.version = kVersion, .value = value};
  CHECK(engine.write(std::vector<Mutation>{{data_key(partition, key), encode(record)}}, true).ok());
}

ReadRangeResult range(MemoryEngine& engine, const ReadRange& request) {
  auto result = read_range(engine, request);
  REQUIRE(result.has_value());
  return *std::move(result);
}

size_t count(const ReadRangeResult& range) {
  size_t keys = 0;
  for (auto key = range.keys.begin(); key != RangeKeys::end(); ++key) ++keys;
  return keys;
}

TEST_CASE("range: range after range every key of the partition comes once, and no other") {
  MemoryEngine engine;
  std::set<std::string> expected;
  for (int i = 0; i < 100; ++i) {
    const std::string key = "key" + std::to_string(i);
    store(engine, 7, key, "v");
    store(engine, 8, key, "v");
    expected.insert(key);
  }
  std::multiset<std::string> seen;
  uint64_t next = 0;
  size_t ranges = 0;
  while (next != kPositionsEnd) {
    REQUIRE(++ranges < 100);
    const auto found = range(engine, {7, static_cast<uint32_t>(next), 10, 1 << 20});
    CHECK(count(found) <= 10);
    CHECK(found.next > next);
    for (const auto& [key, record] : found.keys) {
      seen.emplace(key);
      const auto parsed = RecordView::parse(record);
      REQUIRE(parsed.has_value());
      CHECK(parsed->version == kVersion);
      CHECK(parsed->value.empty());
    }
    next = found.next;
  }
  CHECK(std::ranges::equal(seen, expected));
  CHECK(ranges == 10);
}

TEST_CASE("range: it ends when it is large, or has read large values, but holds one key at least") {
  MemoryEngine engine;
  for (int i = 0; i < 10; ++i) store(engine, 7, std::to_string(i) + std::string(1000, 'k'), "v");
  CHECK(count(range(engine, {7, 0, 100, 3000})) == 3);
  for (int i = 0; i < 10; ++i) store(engine, 8, std::to_string(i), std::string(300'000, 'x'));
  CHECK(count(range(engine, {8, 0, 100, 1 << 20})) == 4);
  CHECK(count(range(engine, {7, 0, 0, 0})) == 1);
  CHECK(range(engine, {6, 0, 0, 0}).next == kPositionsEnd);
}

TEST_CASE("range: keys that were chosen for their position fill no more than a message") {
  MemoryEngine engine;
  for (uint32_t i = 0; i < 300; ++i) store(engine, 7, key_of_one_position(i), "v");
  const uint32_t position = position_of(key_of_one_position(0));
  REQUIRE(position_of(key_of_one_position(299)) == position);
  const auto found = range(engine, {7, 0, 10, 1000});
  CHECK(count(found) > 12);
  CHECK(count(found) < 20);
  CHECK(found.next == uint64_t{position} + 1);
}

TEST_CASE(
    "range: a scan for living keys passes the pages of a collection, and a comparison does not") {
  MemoryEngine engine;
  for (uint64_t number = 0; number < 640; ++number)
    store(engine, 7, page_key({7, 1, "large"}, number), std::string(12'000, 'p'));
  for (int i = 0; i < 100; ++i) store(engine, 7, "key" + std::to_string(i), "v");
  const auto living = range(engine, {7, 0, 1000, 1 << 20, std::nullopt, 1});
  CHECK(count(living) == 100);
  CHECK(living.next == kPositionsEnd);
  const auto all = range(engine, {7, 0, 1000, 1 << 20});
  size_t pages = 0;
  for (const auto& [key, record] : all.keys) pages += is_page_key(key);
  CHECK(pages > 0);
}

TEST_CASE("range: a comparison gets the log of writes, and a scan for living keys does not") {
  MemoryEngine engine;
  RecordView record{.version = kVersion, .tombstone = true, .log = "log"};
  CHECK(engine.write(std::vector<Mutation>{{data_key(7, "k"), encode(record)}}, true).ok());
  CHECK(range(engine, {7, 0, 10, 1000}).keys.begin()->record == encode(record));
  record.log = {};
  CHECK(range(engine, {7, 0, 10, 1000, std::nullopt, 1}).keys.begin()->record == encode(record));
}

TEST_CASE("range: keys that are cut off end with the last whole one") {
  RangeKeys keys;
  keys.add("a", "1");
  keys.add("b", "22");
  CHECK(keys.last_key() == "b");
  const std::string bytes = keys.take_bytes();
  CHECK(RangeKeys(bytes.substr(0, bytes.size() - 1)).last_key() == "a");
  CHECK(RangeKeys(bytes.substr(0, 3)).empty());
}

TEST_CASE("range: a damaged record is an error, not a missing key") {
  MemoryEngine engine;
  CHECK(engine.write(std::vector<Mutation>{{data_key(7, "k"), "\x7f"}}, true).ok());
  CHECK(read_range(engine, {7, 0, 10, 1000}).error().code() == StatusCode::kCorruption);
}

}  // namespace
}  // namespace torc::storage::read_range_test
