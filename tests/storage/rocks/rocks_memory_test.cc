#include <doctest/doctest.h>

#include <chrono>
#include <fstream>
#include <thread>

#include "storage/keys/key_codec.h"
#include "storage/rocks/rocks_engine.h"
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

// System calls that read, as proc(5) counts them.
uint64_t reads_of_this_thread() {
  std::ifstream io("/proc/thread-self/io");
  std::string name;
  uint64_t count = 0;
  while (io >> name >> count && name != "syscr:") continue;
  REQUIRE(name == "syscr:");
  return count;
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
  CHECK(reads_of_this_thread() - before == kKeys + of_counting);
}

}  // namespace
}  // namespace torc::storage::rocks_memory_test
