#include "daemon/node/base/shared/purge_fence.h"

#include <doctest/doctest.h>

#include "daemon/node/base/util/durable_counter.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::purge_fence_test {
namespace {

TEST_CASE("purge fence: it refuses at once, and is closed when that is durable") {
  Bench bench;
  PurgeFence fence(bench.context.runtime);
  fence.start(100);
  CHECK(fence.close(100));
  CHECK_FALSE(fence.close(200));
  CHECK(fence.refused() == 200);
  CHECK(fence.closed() == 100);
  CHECK_FALSE(fence.close(300));  // one write at a time
  CHECK(bench.env.submitted.size() == 1);
  bench.write();
  CHECK(fence.closed() == 200);
  CHECK(fence.close(150));
  CHECK_FALSE(fence.close(300));
  bench.write();
  CHECK(fence.close(300));
}

TEST_CASE("purge fence: a member that names an implausible time closes nothing") {
  Bench bench;
  PurgeFence fence(bench.context.runtime);
  fence.start(100);
  const uint64_t before = bench.context.runtime.clock();
  CHECK_FALSE(fence.close(UINT64_MAX));
  CHECK(fence.refused() == 100);
  CHECK(bench.env.submitted.empty());
  CHECK(bench.context.runtime.clock() == before);
}

TEST_CASE("purge fence: after an error the next call tries again") {
  Bench bench;
  PurgeFence fence(bench.context.runtime);
  fence.start(0);
  CHECK_FALSE(fence.close(10));
  bench.refuse();
  CHECK(fence.closed() == 0);
  CHECK(fence.refused() == 10);
  CHECK_FALSE(fence.close(10));
  bench.write();
  CHECK(fence.close(10));
}

TEST_CASE("purge fence: the clock follows, so new versions are above it") {
  Bench bench;
  PurgeFence fence(bench.context.runtime);
  const uint64_t ahead =
      bench.context.runtime.hlc.read(bench.context.runtime.now.wall_ms) + (uint64_t{9} << 30);
  fence.start(ahead);
  CHECK(bench.context.runtime.hlc.tick(bench.context.runtime.now.wall_ms) > ahead);
  fence.close(2 * ahead);
  CHECK(bench.context.runtime.hlc.tick(bench.context.runtime.now.wall_ms) > 2 * ahead);
}

// Else a new owner takes a kept write under its old version, though a newer one was purged.
TEST_CASE("purge fence: it closes up to what the source of a copy has purged") {
  Bench bench;
  PurgeFence fence(bench.context.runtime);
  fence.start(100);
  fence.refuse(200);
  CHECK(fence.refuse(300).second == encode_counter(300));
  while (!bench.env.submitted.empty()) bench.write();
  CHECK(fence.closed() == 300);
}

}  // namespace
}  // namespace torc::node::purge_fence_test
