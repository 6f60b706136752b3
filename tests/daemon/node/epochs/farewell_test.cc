#include "daemon/node/epochs/farewell.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::farewell_test {
namespace {

TEST_CASE("farewell: a voter that has moved away from this daemon's address counts if it answers") {
  for (const uint32_t second : {3, 4}) {
    Bench bench(2);
    bench.config.peer = peer_of(3);
    bench.context.cluster.view = joined(*founded(), {2});
    const auto without = left(*joined(*bench.context.cluster.view, {3, 4}), 2);
    Farewell farewell(bench.context.runtime, bench.context.cluster);
    farewell.begin(std::make_shared<const membership::Topology>(without->topology()));
    farewell.on_held(id_of(1), without->epoch());
    CHECK_FALSE(farewell.take_done());
    farewell.on_held(id_of(second), without->epoch());
    CHECK(farewell.take_done());
  }
}

}  // namespace
}  // namespace torc::node::farewell_test
