#include <doctest/doctest.h>

#include "storage/rocks_engine.h"
#include "tests/heap.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage {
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
  CHECK(heap_bytes() < before + (10 << 20));
}

}  // namespace
}  // namespace torc::storage
