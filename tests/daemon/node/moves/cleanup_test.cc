#include "daemon/node/moves/cleanup.h"

#include "tests/daemon/node/moves/moves_bench.h"

namespace torc::node::cleanup_test {
namespace {

using std::chrono::seconds;
using storage::DropPartitions;
using storage::DropPartitionsResult;

// n1, which has founded a cluster of one copy and given half of it to n2.
struct CleanupBench : MovesBench {
  CleanupBench() : MovesBench(halved(), 1) { cleanup.on_view_changed(); }
  static std::shared_ptr<const ClusterView> halved() {
    NewCluster cluster;
    cluster.cluster_id = 77;
    cluster.founders = {member(1)};
    cluster.replication = 1;
    cluster.partitions = 512;
    cluster.policy = "token-ring";
    return joined(*view_of(first_epoch(first_body(cluster))), {2});
  }
  void adopt(std::shared_ptr<const ClusterView> view) {
    context.cluster.view = std::move(view);
    cleanup.on_view_changed();
  }
  // The disk deletes what it is told to, until there is nothing more.
  std::vector<uint32_t> drop_all() {
    std::vector<uint32_t> dropped;
    while (!env.submitted.empty()) {
      const storage::StorageRequest request = take_request();
      const auto& partitions = std::get<DropPartitions>(request.op).partitions;
      CHECK(partitions.size() <= Cleanup::kStep);
      dropped.insert(dropped.end(), partitions.begin(), partitions.end());
      complete({request.tag, Status(), DropPartitionsResult{}});
    }
    return dropped;
  }
  std::vector<uint32_t> owned_by(uint32_t i) {
    std::vector<uint32_t> partitions;
    for (uint32_t partition = 0; partition < context.cluster.view->partitions(); ++partition) {
      if (context.cluster.view->owners(partition).front() == id_of(i))
        partitions.push_back(partition);
    }
    return partitions;
  }

  Cleanup cleanup{context.runtime, context.cluster, context.health};
};

TEST_CASE("cleanup: what is settled elsewhere is deleted after the grace time, and only that") {
  CleanupBench bench;
  bench.advance(bench.config.cleanup_grace - seconds(1));
  CHECK(bench.env.submitted.empty());
  bench.advance(seconds(1));
  const auto others = bench.owned_by(2);
  REQUIRE(others.size() > Cleanup::kStep);  // it takes several steps
  CHECK(bench.drop_all() == others);
  bench.advance(seconds(600));
  CHECK(bench.env.submitted.empty());
}

TEST_CASE("cleanup: what no owner can serve is kept until one can") {
  CleanupBench bench;
  bench.set_liveness(id_of(2), pb::SUSPECT);
  bench.advance(seconds(600));
  CHECK(bench.env.submitted.empty());

  std::vector<uint32_t> others = bench.owned_by(2);
  const uint32_t lost = others.back();
  others.pop_back();
  (bench.context.health.refusals[id_of(2)].reads = PartitionSet(512)).insert(lost);
  bench.set_liveness(id_of(2), pb::ALIVE);
  bench.advance(Cleanup::kRetry);
  CHECK(bench.drop_all() == others);

  bench.context.health.refusals[id_of(2)] = {.is_damaged = true};
  bench.advance(Cleanup::kRetry);
  CHECK(bench.env.submitted.empty());

  bench.context.health.refusals.clear();
  bench.advance(Cleanup::kRetry);
  CHECK(bench.drop_all() == std::vector{lost});
}

TEST_CASE("cleanup: what moves back is left alone") {
  CleanupBench bench;
  EpochChange change;
  change.steps.leaves = {"n2"};
  SUBCASE("when it is known before the first step") {
    bench.adopt(view_of(next_epoch(*bench.context.cluster.view, change)));
    bench.advance(seconds(600));
    CHECK(bench.env.submitted.empty());
  }
  SUBCASE("or between two") {
    bench.advance(bench.config.cleanup_grace);
    CHECK(bench.env.submitted.size() == 1);
    bench.adopt(view_of(next_epoch(*bench.context.cluster.view, change)));
    CHECK(bench.drop_all().size() == Cleanup::kStep);
    bench.advance(seconds(600));
    CHECK(bench.env.submitted.empty());
  }
}

TEST_CASE("cleanup: a disk that refuses is asked again") {
  CleanupBench bench;
  bench.advance(bench.config.cleanup_grace);
  bench.refuse();
  CHECK(bench.env.submitted.empty());
  CHECK(bench.env.logged_at(LogLevel::kError) == 1);
  bench.advance(Cleanup::kRetry);
  CHECK(bench.drop_all() == bench.owned_by(2));
}

}  // namespace
}  // namespace torc::node::cleanup_test
