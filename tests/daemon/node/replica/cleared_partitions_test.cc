#include "daemon/node/replica/cleared_partitions.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::cleared_partitions_test {
namespace {

struct ClearedBench : Bench {
  // n4 joins n1, n2 and n3.
  ClearedBench() {
    context.cluster.self = id_of(4);
    context.cluster.view = joining(*joined(*founded(), {2, 3}), {4});
  }
  ClearedPartitions cleared{context.runtime, context.cluster};
};

TEST_CASE("cleared partitions: a new owner drops old data once, and serves no reads until then") {
  ClearedBench bench;
  bench.cleared.on_view_changed();
  CHECK_FALSE(bench.cleared.may_read());
  bench.cleared.on_view_changed();  // another epoch of the same transition
  REQUIRE(bench.env.submitted.size() == 2);
  const auto drop = bench.take_request();
  CHECK_FALSE(std::get<storage::DropPartitions>(drop.op).partitions.empty());
  bench.complete({drop.tag, Status(), storage::DropPartitionsResult{}});
  CHECK(bench.cleared.may_read());
  bench.write();
}

TEST_CASE("cleared partitions: after a restart in the same transition nothing is dropped") {
  ClearedBench bench;
  bench.cleared.start(bench.context.cluster.view->transition_id());
  bench.cleared.on_view_changed();
  CHECK(bench.env.submitted.empty());
}

TEST_CASE("cleared partitions: a present owner keeps its data") {
  ClearedBench bench;
  bench.context.cluster.self = id_of(1);
  bench.cleared.on_view_changed();
  CHECK(bench.env.submitted.empty());
}

}  // namespace
}  // namespace torc::node::cleared_partitions_test
