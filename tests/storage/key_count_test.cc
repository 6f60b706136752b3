#include "storage/partitions/key_count.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <functional>
#include <numeric>
#include <string>
#include <vector>

#include "storage/engine/memory_engine.h"
#include "storage/keys/key_codec.h"
#include "storage/records/causal.h"
#include "storage/records/record.h"

namespace torc::storage::key_count_test {
namespace {

constexpr Version kVersion{.hlc = 5, .node = NodeId{1}};

std::string value(uint64_t expires_at = 0) {
  return encode({.version = kVersion, .value = "v", .expiry_ms = expires_at});
}

struct WatchedEngine : MemoryEngine {
  using Engine::scan;
  Status scan(std::string_view begin, std::string_view end, const Visitor& visit,
              const Snapshot* at) override {
    bool has_failed = false;
    const auto watch = [&](std::string_view key, std::string_view encoded) {
      ++visits;
      has_failed = key == unreadable;
      return !has_failed && visit(key, encoded);
    };
    const Status status = MemoryEngine::scan(begin, end, watch, at);
    return has_failed ? Status(StatusCode::kCorruption, "a bad block") : status;
  }

  uint64_t visits = 0;
  std::string unreadable;
};

struct Store {
  explicit Store(uint32_t count) : partitions(count) {
    std::iota(partitions.begin(), partitions.end(), 0);
  }
  void put(uint32_t partition, const std::string& key, const std::string& record) {
    const Mutation mutation{.key = data_key(partition, key), .value = record};
    static_cast<void>(engine.write({&mutation, 1}, true));
    keys.note_write(mutation.key);
  }
  void fill(const std::string& prefix, uint32_t count, const std::string& record) {
    for (uint32_t i = 0; i < count; ++i) {
      const std::string key = prefix + std::to_string(i);
      put(partitions[position_of(key) % partitions.size()], key, record);
    }
  }
  CountKeysResult count(uint64_t now_ms = 0) {
    engine.visits = 0;
    CountKeys request{.partitions = partitions,
                      .now_ms = now_ms,
                      .exact_keys_max = exact_keys_max,
                      .is_uneven = is_uneven};
    for (;; request.goes_on = true) {
      CountKeysResult result = keys.count(engine, request);
      if (result.is_final) return result;
      between_steps();
    }
  }
  // The result has no bytes, which have a test of their own.
  KeyTally tally(uint64_t now_ms = 0) {
    KeyTally all = count(now_ms).all.value_or(KeyTally{});
    all.bytes = 0;
    return all;
  }

  WatchedEngine engine;
  KeyCount keys;
  std::vector<uint32_t> partitions;
  uint64_t exact_keys_max = UINT64_MAX;
  bool is_uneven = false;
  std::function<void()> between_steps = [] {};
};

TEST_CASE("key count: deleted, expired and reserved keys do not count, nor other partitions") {
  Store store(64);
  store.partitions.erase(store.partitions.begin() + 7);
  store.put(7, "of another member", value());
  store.put(1, std::string(kReservedPrefix) + "script", value());
  store.fill("kept", 100, value());
  store.fill("brief", 20, value(1000));
  store.fill("deleted", 50, encode({.version = kVersion, .tombstone = true}));
  CHECK(store.tally(999) == KeyTally{.keys = 120, .expiring = 20});
  CHECK(store.tally(1000) == KeyTally{.keys = 100, .expiring = 0});
  CHECK(store.count(1000).counted.size() == 63);
}

TEST_CASE("key count: each database has the bytes of the names and values that live in it") {
  Store store(1);
  store.put(0, "key", encode({.version = kVersion, .value = "value"}));
  store.put(0, stored_key(3, "k"), encode({.version = kVersion, .value = "12"}));
  store.put(0, stored_key(3, "deleted"), encode({.version = kVersion, .tombstone = true}));
  const KeyTally all = store.count().all.value_or(KeyTally{});
  CHECK(all.of(0).bytes == 8);
  CHECK(all.of(3).bytes == 3);
}

TEST_CASE("key count: old records, siblings and locked keys count as a reader sees them") {
  CausalValue siblings;
  siblings.write({}, kVersion, "sibling");
  const std::string causal = siblings.encode();
  const OldForm expiring{.expiry = {.version = kVersion, .of = kVersion, .expires_at = 1000}};
  Store store(1);
  store.put(0, "old", encode({.version = kVersion, .value = "v", .old = OldForm()}));
  store.put(0, "old and brief", encode({.version = kVersion, .value = "v", .old = expiring}));
  store.put(0, "only an expiry", encode({.old = expiring}));
  store.put(0, "causal", encode({.version = kVersion, .tombstone = true, .causal = causal}));
  store.put(0, "shed", encode({.version = kVersion, .expiry_ms = 1000, .is_shed = true}));
  store.put(0, "locked", encode({.version = kVersion, .value = "v", .expiry_ms = 1, .lock = "L"}));
  CHECK(store.tally(999) == KeyTally{.keys = 4, .expiring = 1});
  CHECK(store.tally(1000) == KeyTally{.keys = 3, .expiring = 0});
}

TEST_CASE("key count: it is exact over many steps, and reads again only what has changed") {
  for (const uint32_t partitions : {2, 64}) {
    Store store(partitions);
    store.fill("kept", 70'000, value(5000));
    CHECK(store.tally(1000).keys == 70'000);
    CHECK(store.tally(4999).keys == 70'000);
    CHECK(store.engine.visits == 0);
    store.put(1, "new", value());
    CHECK(store.tally(4999) == KeyTally{.keys = 70'001, .expiring = 70'000});
    CHECK(store.engine.visits < 80'000 / partitions);
  }
}

TEST_CASE("key count: a sample will do for a store that is large, or is being written") {
  for (const uint32_t partitions : {1, 4096}) {
    for (const bool is_large : {false, true}) {
      Store store(partitions);
      store.fill("kept", 150'000, value());
      if (is_large) {
        store.exact_keys_max = 100'000;
      } else {
        store.between_steps = [&] { store.put(0, "busy", value()); };
      }
      const CountKeysResult counts = store.count();
      CHECK(counts.is_sample);
      CHECK(static_cast<double>(counts.all.value_or(KeyTally{}).keys) ==
            doctest::Approx(150'000).epsilon(0.03));
      CHECK(store.engine.visits < 70'000);
    }
  }
}

TEST_CASE("key count: a partition with a bad block is estimated, and is tried again next time") {
  Store store(16);
  store.fill("kept", 16'000, value());
  store.put(3, "bad", value());
  store.engine.unreadable = data_key(3, "bad");
  CHECK(store.count().counted.size() >= 14);
  CHECK(static_cast<double>(store.tally().keys) == doctest::Approx(16'000).epsilon(0.03));
  store.engine.unreadable.clear();
  CHECK(store.tally().keys == 16'001);
}

TEST_CASE("key count: uneven partitions are sampled one by one, wherever the keys are") {
  for (const uint32_t huge : {0, 200}) {
    Store store(256);
    store.is_uneven = true;
    store.fill("spread", 10'000, value());
    for (int k = 0; k < 140'000; ++k) store.put(huge, "tagged" + std::to_string(k), value());
    store.exact_keys_max = 100'000;
    const CountKeysResult counts = store.count();
    CHECK(counts.is_sample);
    CHECK(static_cast<double>(counts.all.value_or(KeyTally{}).keys) ==
          doctest::Approx(150'000).epsilon(0.03));
    REQUIRE(counts.counted.size() == 256);
    CHECK(static_cast<double>(counts.counted[huge].second.keys) ==
          doctest::Approx(140'000).epsilon(0.03));
    CHECK(store.engine.visits < 50'000);
    store.exact_keys_max = UINT64_MAX;
    CHECK(store.tally().keys == 150'000);
  }
}

}  // namespace
}  // namespace torc::storage::key_count_test
