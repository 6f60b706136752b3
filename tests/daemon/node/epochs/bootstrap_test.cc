#include "daemon/node/epochs/bootstrap.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::bootstrap_test {
namespace {

TEST_CASE("bootstrap: epoch 1 has this daemon alone, and nothing is said before it is stored") {
  Bench bench;
  TopologyKeeper keeper(bench.context.runtime, bench.context.cluster);
  bootstrap(bench.context.runtime, bench.context.cluster, keeper);
  CHECK(bench.context.cluster.view == nullptr);
  bench.write();
  REQUIRE(keeper.take_view_change());
  CHECK(bench.context.cluster.view->epoch() == 1);
  CHECK(bench.context.cluster.view->topology().cluster_id() != 0);
  CHECK(membership::voters(bench.context.cluster.view->topology()) ==
        std::vector{bench.context.cluster.self});
  CHECK(bench.env.sent.empty());
}

TEST_CASE("bootstrap: parameters that make no cluster stop the daemon in words") {
  Bench bench;
  TopologyKeeper keeper(bench.context.runtime, bench.context.cluster);
  SUBCASE("policy") {
    bench.config.policy = "alphabetical";
  }
  SUBCASE("partitions") {
    bench.config.partitions = 1000;
  }
  SUBCASE("weight") {
    bench.config.weight = 0;
  }
  bootstrap(bench.context.runtime, bench.context.cluster, keeper);
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == ExitCode::kRefused);
  CHECK(bench.env.submitted.empty());
}

}  // namespace
}  // namespace torc::node::bootstrap_test
