#include "daemon/node/limits/size_sample.h"

#include <doctest/doctest.h>

#include <string>

namespace torc::node::size_sample_test {
namespace {

struct Sample : SizeSample {
  void write(size_t first, size_t end, uint64_t key_bytes, uint64_t version) {
    for (size_t key = first; key < end; ++key)
      note({std::to_string(key), 0, {key_bytes, version}}, true, {});
  }
  void tick() {
    recount(0, [](uint32_t, Instant) { return Fate::kCounts; });
  }
  bool is_near(double wanted) const {
    return static_cast<double>(bytes()) == doctest::Approx(wanted).epsilon(0.1);
  }
};

TEST_CASE("size sample: a few keys count exactly, and an older version changes nothing") {
  Sample sample;
  sample.write(0, 100, 10, 2);
  sample.write(0, 10, 30, 3);
  sample.write(10, 20, 0, 3);
  sample.write(20, 100, 99, 1);
  CHECK(sample.bytes() == 10 * 30 + 80 * 10);
}

TEST_CASE("size sample: it follows overwrites and deletions of many keys in bounded memory") {
  Sample sample;
  sample.write(0, 100'000, 100, 1);
  CHECK(sample.is_near(10e6));
  sample.write(0, 50'000, 300, 2);
  CHECK(sample.is_near(20e6));
  sample.write(50'000, 100'000, 0, 2);
  CHECK(sample.is_near(15e6));
  CHECK(sample.keys() <= SizeSample::kKeysMax);
  const uint64_t before = sample.bytes();
  sample.write(200'000, 200'001, 1'000'000'000, 1);
  CHECK(sample.bytes() == before + 1'000'000'000);
}

TEST_CASE("size sample: it asks for the keys again when nearly all have gone") {
  Sample sample;
  sample.write(0, 100'000, 100, 1);
  CHECK(!sample.is_coarser_than(0));
  sample.write(500, 100'000, 0, 2);
  for (int tick = 0; tick < 20; ++tick) sample.tick();
  CHECK(sample.is_coarser_than(100));
  sample.write(0, 500, 100, 1);
  CHECK(!sample.is_coarser_than(0));
  CHECK(sample.bytes() == 50'000);
}

}  // namespace
}  // namespace torc::node::size_sample_test
