#include "daemon/node/base/shared/throttle.h"

#include "tests/daemon/node/moves/receiver_bench.h"

namespace torc::node::throttle_test {
namespace {

using std::chrono::milliseconds;

constexpr uint64_t kMiB = 1 << 20;

// One stream that moves a quarter of its rate at a time, beside clients that wait for the disk.
struct ThrottleBench : MovesBench {
  explicit ThrottleBench(uint64_t rate) : MovesBench(throttled(*founded(), rate, false), 1) {}

  // The rate after a second in which each request waits so long; nullopt: there are none.
  uint64_t rate_after_second(std::optional<Duration> wait) {
    uint64_t rate = 0;
    for (int i = 0; i < 10; ++i) {
      if (wait) {
        context.disk.storage_wait = *wait;
        ++context.disk.storage_waits;
      }
      TokenBucket bucket;
      throttle.take(bucket, moved_);
      const Duration cost = bucket.free_at() - (context.runtime.now.at - TokenBucket::kBurst);
      rate = moved_ * 1'000'000 / static_cast<uint64_t>(cost.count());
      advance(Throttle::kInterval);
    }
    return rate;
  }

 private:
  uint64_t moved_ = 4 * kMiB;  // 40 MiB/s
};

TEST_CASE("throttle: a stream that makes clients wait slows down, though the rate allows more") {
  ThrottleBench bench(100'000 * kMiB);
  CHECK(bench.rate_after_second(milliseconds(1)) > 10'000 * kMiB);
  CHECK(bench.rate_after_second(milliseconds(20)) < 10 * kMiB);
  const uint64_t slow = bench.rate_after_second(milliseconds(20));
  CHECK(slow >= Throttle::kRateMin);
  SUBCASE("and goes faster again step by step") {
    const uint64_t faster = bench.rate_after_second(milliseconds(1));
    CHECK(faster > slow + 8 * Throttle::kIncrease);
    CHECK(faster < slow + 12 * Throttle::kIncrease);
  }
  SUBCASE("or at once, when the clients have gone") {
    CHECK(bench.rate_after_second(std::nullopt) > 10'000 * kMiB);
  }
}

TEST_CASE("throttle: no stream is faster than the cluster's rate") {
  ThrottleBench bench(kMiB);
  for (const auto wait : {1, 20, 1}) {
    CHECK(bench.rate_after_second(milliseconds(wait)) <= kMiB);
  }
}

}  // namespace
}  // namespace torc::node::throttle_test
