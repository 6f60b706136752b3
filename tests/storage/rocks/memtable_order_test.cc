#include "storage/rocks/memtable_order.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <new>
#include <random>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "storage/common/varint.h"
#include "tests/storage/rocks/memtable_keys.h"

namespace torc::storage::memtable_order_test {
namespace {

struct Memtable {
  explicit Memtable(size_t buckets) : index(buckets, 1) {}

  // As RocksDB does it.
  MemtableEntry& make(const std::string& key, uint64_t sequence) {
    std::string internal = key;
    for (int shift = 0; shift < 64; shift += 8)
      internal.push_back(static_cast<char>((sequence << 8 | 1) >> shift));
    std::string& memory = arena.emplace_back(sizeof(MemtableEntry), 0);
    append_piece(memory, internal);
    append_piece(memory, "value");
    return *new (memory.data()) MemtableEntry;
  }
  EntryKey put(const std::string& key) {
    MemtableEntry& entry = make(key, arena.size() + 1);
    REQUIRE(index.insert(entry));
    return entry.key();
  }

  std::deque<std::string> arena;
  MemtableIndex index;
  MemtableOrder order{index};
};

using Model = std::set<EntryKey>;

bool is_at(const MemtableEntry* entry, const Model& model, Model::const_iterator at) {
  return at == model.end() ? entry == nullptr : entry != nullptr && entry->key() == *at;
}

TEST_CASE("memtable order: look-ups, seeks and steps agree with a sorted set") {
  for (uint64_t seed = 0; seed < 2 * kKeyShapes; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    Memtable table(seed < kKeyShapes ? 4096 : 16);
    Model model;
    MemtableCursor cursor(table.order);
    for (int round = 0; round < 60; ++round) {
      const uint64_t writes = round % 20 == 10 ? 1000 : random() % 20;
      for (uint64_t i = 0; i < writes; ++i) model.insert(table.put(key_of_shape(seed, random)));
      for (int probe = 0; probe < 5; ++probe) {
        const std::string key = key_of_shape(seed + probe / 4, random);
        const auto newest = model.lower_bound({key, UINT64_MAX});
        const bool is_there = newest != model.end() && newest->key == key;
        REQUIRE(is_at(table.index.find(key), model, is_there ? newest : model.end()));

        const EntryKey target{key, random() % (model.size() + 2)};
        auto at = model.lower_bound(target);
        if (random() % 2 == 0) {
          cursor.seek(target);
        } else {
          cursor.seek_before(target);
          at = at == model.begin() ? model.end() : std::prev(at);
        }
        for (int step = 0; step < 40 && at != model.end(); ++step, ++at, cursor.next())
          REQUIRE(is_at(cursor.entry(), model, at));
        REQUIRE(is_at(cursor.entry(), model, at));
      }
    }
    cursor.seek({"", UINT64_MAX});
    for (auto at = model.begin(); at != model.end(); ++at, cursor.next())
      REQUIRE(is_at(cursor.entry(), model, at));
    CHECK(cursor.entry() == nullptr);
    cursor.seek_before(std::nullopt);
    CHECK(is_at(cursor.entry(), model, std::prev(model.end())));
  }
}

TEST_CASE("memtable order: an entry that is not the newest of its key is refused") {
  Memtable table(16);
  REQUIRE(table.index.insert(table.make("key", 5)));
  CHECK_FALSE(table.index.insert(table.make("key", 5)));
  CHECK_FALSE(table.index.insert(table.make("key", 4)));
  CHECK(table.index.find("key")->older == nullptr);
}

TEST_CASE("memtable order: scans between writes sort only what is new, into a few runs") {
  Memtable table(4096);
  MemtableOrder::Runs known;
  for (int i = 0; i < 10'000; ++i) table.put(std::to_string(i));
  table.order.update(known);
  const auto first = known.runs.front();
  for (int i = 0; i < 1000; ++i) {
    table.put(std::to_string(i));
    table.put("new" + std::to_string(i));
    table.order.update(known);
    REQUIRE(known.runs.front() == first);
    REQUIRE(known.runs.size() <= 5);
  }
  CHECK(known.chain_count == 11'000);
}

// Whether a reader finds exactly the first `count` writes among those that are no newer.
bool sees_writes(Memtable& table, const std::vector<EntryKey>& writes, size_t count) {
  for (size_t i = count - std::min<size_t>(count, 50); i < count; ++i) {
    const MemtableEntry* entry = table.index.find(writes[i].key);
    while (entry != nullptr && entry->key() != writes[i]) entry = entry->older;
    if (entry == nullptr) return false;
  }
  MemtableCursor cursor(table.order);
  if (count > 0) {
    cursor.seek(writes[count - 1]);
    if (cursor.entry() == nullptr || cursor.entry()->key() != writes[count - 1]) return false;
  }
  size_t seen = 0;
  std::optional<EntryKey> last;
  for (cursor.seek({"", UINT64_MAX}); cursor.entry() != nullptr; cursor.next()) {
    const EntryKey key = cursor.entry()->key();
    if (last && *last >= key) return false;
    last = key;
    if (key.sequence <= count) ++seen;
  }
  return seen == count;
}

TEST_CASE("memtable order: readers beside the writer find all that was written before they began") {
  constexpr size_t kWrites = 3000;
  for (uint64_t seed = 0; seed < kKeyShapes; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    Memtable table(64);
    std::vector<EntryKey> writes(kWrites);
    std::atomic<size_t> written = 0;
    std::atomic<size_t> passes = 0;
    std::atomic<size_t> failures = 0;
    const auto read = [&](const std::stop_token& stop) {
      for (; !stop.stop_requested(); passes.fetch_add(1, std::memory_order_relaxed)) {
        if (!sees_writes(table, writes, written)) ++failures;
      }
    };
    {
      const std::jthread readers[] = {std::jthread(read), std::jthread(read)};
      for (EntryKey& write : writes) {
        write = table.put(key_of_shape(seed, random));
        if (++written % 300 != 0) continue;
        const size_t before = passes.load(std::memory_order_relaxed);
        while (passes.load(std::memory_order_relaxed) == before) std::this_thread::yield();
      }
    }
    CHECK(failures == 0);
  }
}

}  // namespace
}  // namespace torc::storage::memtable_order_test
