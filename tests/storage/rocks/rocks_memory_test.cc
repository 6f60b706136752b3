#include <doctest/doctest.h>

#include <chrono>
#include <fstream>
#include <thread>

#include "storage/keys/key_codec.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/heap.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::rocks_memory_test {
namespace {

TEST_CASE("rocks: memtables that hold one large value each are limited in bytes, too") {
  const TempDir dir;
  constexpr size_t kMemtableBytes = 24 << 20;
  const auto engine = *RocksEngine::open(dir.data(), {.memtable_bytes = kMemtableBytes});
  for (int i = 0; i < 15; ++i) {
    const Mutation mutation{"key" + std::to_string(i), std::string(2 << 20, 'v')};
    REQUIRE(engine->write(std::span(&mutation, 1), false).ok());
  }
  CHECK(engine->figures().flushes >= 1);
}

TEST_CASE("rocks: long keys do not stay in memory with the index of their table") {
  const TempDir dir;
  auto engine = *RocksEngine::open(dir.data());
  for (int i = 0; i < 500; ++i) {
    const Mutation mutation{std::to_string(1000 + i) + std::string(60'000, 'k'), "v"};
    REQUIRE(engine->write(std::span(&mutation, 1), false).ok());
  }
  engine.reset();
  const size_t before = heap_bytes();
  engine = *RocksEngine::open(dir.data(), {.cache_bytes = 2 << 20});  // makes a table of the log
  const size_t limit = before + (10 << 20);
  // A compaction may run just now, and gives its memory back.
  size_t held = heap_bytes();
  for (int i = 0; i < 100 && held >= limit; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    held = heap_bytes();
  }
  CHECK(held < limit);
}

// One of the counters of I/O that proc(5) lists.
uint64_t io_of_this_thread(std::string_view counter) {
  std::ifstream io("/proc/thread-self/io");
  std::string name;
  uint64_t count = 0;
  while (io >> name >> count && name != counter) continue;
  REQUIRE(name == counter);
  return count;
}

uint64_t reads_of_this_thread() {
  return io_of_this_thread("syscr:");
}

TEST_CASE("rocks: the empty partitions between long keys are not paid for with their values") {
  const TempDir dir;
  auto engine = *RocksEngine::open(dir.data());
  constexpr uint32_t kKeys = 40;
  constexpr uint32_t kApart = 100;
  for (uint32_t i = 0; i < kKeys; ++i) {
    const Mutation mutation{data_key(i * kApart, std::string(4000, 'k')),
                            std::string(100'000, 'v')};
    REQUIRE(engine->write(std::span(&mutation, 1), false).ok());
  }
  engine.reset();
  engine = *RocksEngine::open(dir.data());  // makes a table of the log
  const uint64_t first = reads_of_this_thread();
  const uint64_t before = reads_of_this_thread();
  const uint64_t of_counting = before - first;
  uint32_t found = 0;
  for (uint32_t partition = 0; partition < kKeys * kApart; ++partition) {
    const KeyRange range = partition_range(partition);
    const auto count = [&](std::string_view, std::string_view) { return ++found > 0; };
    REQUIRE(engine->scan(range.begin, range.end, count).ok());
  }
  CHECK(found == kKeys);
  // A partition with a key reads its own block and the next one, and an empty one reads nothing.
  CHECK(reads_of_this_thread() - before == 2 * kKeys - 1 + of_counting);
}

std::string key_of(uint32_t number) {
  return data_key(number % 4096, std::to_string(number) + std::string(50, 'k'));
}

// Each record has a block of its own, so the index is large although the table is small.
void make_table_with_large_index(const TempDir& dir, uint32_t keys) {
  std::vector<Mutation> mutations;
  for (uint32_t i = 0; i < keys; ++i) mutations.push_back({key_of(i), std::string(4100, 'v')});
  REQUIRE((*RocksEngine::open(dir.data()))->write(mutations, false).ok());
  REQUIRE(RocksEngine::open(dir.data()));  // makes a table of the log
}

TEST_CASE("rocks: an index that is larger than the cache costs neither memory nor large reads") {
  const TempDir dir;
  static constexpr StoreMemory kMemory{.cache_bytes = 700'000};
  constexpr uint32_t kKeys = 15'000;  // their index has about 1 MB
  make_table_with_large_index(dir, kKeys);
  const auto heap_with = [](const TempDir& store) {
    const size_t before = heap_bytes();
    const auto engine = *RocksEngine::open(store.data(), kMemory);
    REQUIRE(engine->get(key_of(0)).value());
    return heap_bytes() - before;
  };
  const TempDir small;
  make_table_with_large_index(small, 1);
  CHECK(heap_with(dir) <= heap_with(small) + kMemory.cache_bytes);

  const auto engine = *RocksEngine::open(dir.data(), kMemory);
  const uint64_t before = io_of_this_thread("rchar:");
  for (uint32_t i = 0; i < kKeys; ++i) REQUIRE(engine->get(key_of(i * 7919 % kKeys)).value());
  CHECK((io_of_this_thread("rchar:") - before) / kKeys < 16 << 10);
}

TEST_CASE("rocks: a damaged block of an index is an error, never a missing key") {
  const TempDir dir;
  constexpr uint32_t kKeys = 1000;
  make_table_with_large_index(dir, kKeys);
  const auto table = files_of(dir.data(), ".sst").at(0);
  int with_errors = 0;
  // Indexes and filters lie at the end of a table.
  for (uintmax_t back = 2000; back < 20'000; back += 1500) {
    CAPTURE(back);
    const auto flip = [&] {
      std::fstream file(table, std::ios::in | std::ios::out | std::ios::binary);
      const auto at = static_cast<std::streamoff>(std::filesystem::file_size(table) - back);
      const int byte = file.seekg(at).get();
      file.seekp(at).put(static_cast<char>(byte ^ 1));
    };
    // The cache is too small to keep a block, so the open table reads the damage each time.
    const auto engine = *RocksEngine::open(dir.data(), {.cache_bytes = 1000});
    REQUIRE(engine->get(key_of(0)).value());
    flip();
    uint32_t errors = 0;
    for (uint32_t i = 0; i < kKeys; ++i) {
      const auto value = engine->get(key_of(i));
      CHECK((!value || value->has_value()));
      errors += !value;
    }
    uint32_t found = 0;
    const KeyRange all = data_range();
    const Status scanned =
        engine->scan(all.begin, all.end, [&](auto, auto) { return ++found > 0; });
    CHECK(scanned.ok() == (found == kKeys));
    with_errors += errors > 0;
    flip();
  }
  CHECK(with_errors > 0);
}

}  // namespace
}  // namespace torc::storage::rocks_memory_test
