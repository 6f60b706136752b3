#include "daemon/node/base/util/token_bucket.h"

#include <doctest/doctest.h>

namespace torc::node::token_bucket_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr uint64_t kRate = 1000;  // bytes/s
const Instant kStart = Instant{} + seconds(100);

TEST_CASE("token bucket: what is taken has to be waited for, at the rate of that moment") {
  TokenBucket bucket;
  CHECK(bucket.free_at() <= kStart);
  bucket.take(2100, kRate, kStart);  // 100 ms of it may pass at once
  CHECK(bucket.free_at() == kStart + seconds(2));
  bucket.take(1000, 2 * kRate, kStart + seconds(2));
  CHECK(bucket.free_at() == kStart + milliseconds(2500));
}

TEST_CASE("token bucket: over a long time the rate is kept, whatever the sizes") {
  TokenBucket bucket;
  Instant now = kStart;
  uint64_t bytes = 0;
  for (uint64_t i = 0; i < 1000; ++i) {
    const uint64_t size = 1 + i * 7919 % 3000;
    now = std::max(now, bucket.free_at());
    bucket.take(size, kRate, now);
    bytes += size;
  }
  const auto expected = milliseconds(bytes) - TokenBucket::kBurst;
  CHECK(bucket.free_at() - kStart == expected);
}

TEST_CASE("token bucket: a pause saves up no more than a short burst") {
  TokenBucket bucket;
  bucket.take(1000, kRate, kStart);
  const Instant later = kStart + seconds(1000);
  bucket.take(1000, kRate, later);
  CHECK(bucket.free_at() == later + seconds(1) - TokenBucket::kBurst);
}

}  // namespace
}  // namespace torc::node::token_bucket_test
