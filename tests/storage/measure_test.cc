#include "storage/partitions/measure.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <numeric>
#include <string>
#include <vector>

#include "storage/engine/memory_engine.h"
#include "storage/keys/key_codec.h"

namespace torc::storage::measure_test {
namespace {

struct MeasuredEngine : MemoryEngine {
  void hold(uint32_t partition, size_t bytes) {
    const std::string key = data_key(partition, "k");
    const Mutation mutation{.key = key, .value = std::string(bytes - key.size(), 'v')};
    REQUIRE(write({&mutation, 1}, true).ok());
  }
  uint64_t approximate_bytes(std::string_view begin, std::string_view end) override {
    ++estimates;
    return MemoryEngine::approximate_bytes(begin, end);
  }

  uint64_t estimates = 0;
};

TEST_CASE("measure: large partitions are named, and do not count for the mean of the others") {
  MeasuredEngine engine;
  std::vector<uint32_t> partitions(4096);
  std::ranges::iota(partitions, 0);
  for (const uint32_t partition : partitions) engine.hold(partition, 2000);
  CHECK(measure_partitions(engine, partitions).large.empty());
  CHECK(engine.estimates <= 4 * kLargePartitionsMax);
  engine.hold(77, 9'000'000);
  engine.hold(4095, 500'000);
  const PartitionSizes sizes = measure_partitions(engine, partitions);
  CHECK(sizes.large == LargePartitions{{77, 9'000'000}, {4095, 500'000}});
  CHECK(sizes.of(77) == 9'000'000);
  CHECK(sizes.of(78) == 2000);
  CHECK(measure_partitions(engine, std::vector<uint32_t>{77}).of(77) == 9'000'000);
  CHECK(measure_partitions(engine, {}).of(77) == 0);
}

}  // namespace
}  // namespace torc::storage::measure_test
