#include "daemon/node/epochs/bootstrap.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::bootstrap_test {
namespace {

TEST_CASE("bootstrap: epoch 1 has this daemon alone, and nothing is said before it is stored") {
  Bench bench;
  TopologyKeeper keeper(bench.context);
  bootstrap(bench.context, keeper);
  CHECK(bench.context.view == nullptr);
  bench.write();
  REQUIRE(keeper.take_view_change());
  CHECK(bench.context.view->epoch() == 1);
  CHECK(bench.context.view->topology().cluster_id() != 0);
  CHECK(membership::voters(bench.context.view->topology()) == std::vector{bench.context.self});
  CHECK(bench.env.sent.empty());
}

TEST_CASE("bootstrap: parameters that make no cluster stop the daemon in words") {
  Bench bench;
  TopologyKeeper keeper(bench.context);
  SUBCASE("policy") {
    bench.config.policy = "alphabetical";
  }
  SUBCASE("partitions") {
    bench.config.partitions = 1000;
  }
  SUBCASE("weight") {
    bench.config.weight = 0;
  }
  bootstrap(bench.context, keeper);
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == ExitCode::kRefused);
  CHECK(bench.env.submitted.empty());
}

}  // namespace
}  // namespace torc::node::bootstrap_test
