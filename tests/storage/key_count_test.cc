#include "storage/key_count.h"

#include <doctest/doctest.h>

#include <cmath>
#include <string>

#include "storage/record.pb.h"

namespace torc::storage::key_count_test {
namespace {

uint64_t hash_of(uint64_t i) {
  return KeyCount::hash_of("key" + std::to_string(i));
}

TEST_CASE("key count: exact while there are few") {
  KeyCount count;
  for (uint64_t i = 0; i < 10'000; ++i) count.add(hash_of(i));
  CHECK(count.estimate() == 10'000);
  for (uint64_t i = 0; i < 9'999; ++i) count.remove(hash_of(i));
  CHECK(count.estimate() == 1);
}

TEST_CASE("key count: of many a few are followed, and the estimate stays near") {
  KeyCount count;
  uint64_t followed = 0;
  for (uint64_t i = 1; i <= 2'000'000; ++i) {
    followed += count.follows(hash_of(i));
    count.add(hash_of(i));
    if (i % 100'000 != 0) continue;
    const double error = static_cast<double>(count.estimate()) / static_cast<double>(i) - 1;
    CHECK(std::abs(error) < 0.04);
  }
  CHECK(followed < 200'000);
  // Half of them go, and what is written again changes nothing.
  for (uint64_t i = 1; i <= 1'000'000; ++i) count.remove(hash_of(i));
  CHECK(std::abs(static_cast<double>(count.estimate()) / 1e6 - 1) < 0.04);
}

TEST_CASE("key count: shares that are removed unseen add up") {
  KeyCount count;
  for (uint64_t i = 0; i < 1'000'000; ++i) count.add(hash_of(i));
  const auto before = static_cast<double>(count.estimate());
  for (uint64_t i = 0; i < 3000; ++i) count.remove_unseen(250, i);
  CHECK(std::abs(static_cast<double>(count.estimate()) / before - 0.25) < 0.03);
  count.remove_unseen(1'000'000, 0);
  CHECK(count.estimate() == 0);
  count.remove_unseen(0, 0);
}

TEST_CASE("key count: is found again as it was saved") {
  for (const uint64_t keys : {0, 1, 1000, 100'000}) {
    KeyCount count;
    for (uint64_t i = 0; i < keys; ++i) count.add(hash_of(i));
    pb::StoreSummary summary;
    count.save(summary);
    CHECK(summary.ByteSizeLong() < 100);
    KeyCount loaded = KeyCount::load(summary);
    CHECK(loaded.estimate() == count.estimate());
    for (uint64_t i = 0; i < keys; ++i) loaded.remove(hash_of(i));
    CHECK(loaded.estimate() == 0);
  }
}

TEST_CASE("key count: a summary that makes no sense is survived") {
  pb::StoreSummary summary;
  summary.set_level(~0u);
  for (int i = 0; i < 100; ++i) summary.add_followed(1);
  KeyCount count = KeyCount::load(summary);
  count.add(0);
  count.remove(0);
  count.remove(0);
  count.remove(0);
  CHECK(count.estimate() == 0);
}

}  // namespace
}  // namespace torc::storage::key_count_test
