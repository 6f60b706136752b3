#include "daemon/node/moves/cutover.h"

#include "tests/daemon/node/moves/moves_bench.h"

namespace torc::node::cutover_test {
namespace {

using std::chrono::seconds;

// One of n1, n2 and n3, which own everything, while n4 joins.
struct CutoverBench : MovesBench {
  explicit CutoverBench(uint32_t self = 1, std::shared_ptr<const ClusterView> view =
                                               joining(*joined(*founded(), {2, 3}), {4}))
      : MovesBench(std::move(view), self) {
    cutover.on_view_changed();
  }

  // Member `i` says that it holds these.
  void hold(uint32_t i, const std::vector<uint32_t>& partitions) {
    PartitionSet copied(64);
    for (const uint32_t partition : partitions) copied.insert(partition);
    pb::Envelope message = Bench::message(i);
    message.mutable_copy_progress()->set_transition(transition);
    message.mutable_copy_progress()->set_copied(copied.bytes());
    cutover.on_progress(message);
  }
  void adopt(std::shared_ptr<const ClusterView> view) {
    context.cluster.view = std::move(view);
    cutover.on_view_changed();
  }

  uint64_t transition = context.cluster.view->transition_id();
  std::vector<uint32_t> moving = moving_to(*context.cluster.view, id_of(4));
  std::vector<EpochChange> proposed;
  Cutover cutover{context.runtime, context.cluster,
                  [this](Proposal proposal) { proposed.push_back(std::move(proposal.change)); }};
};

TEST_CASE("cutover: what its receivers hold is settled, the rest at once and a fair share too") {
  CutoverBench bench;
  const size_t share = bench.moving.size() / Cutover::kShare;
  REQUIRE(share > 1);
  const auto middle = bench.moving.begin() + static_cast<ptrdiff_t>(share);
  const std::vector<uint32_t> first(bench.moving.begin(), middle);
  bench.hold(4, {first.begin(), first.end() - 1});
  CHECK(bench.proposed.empty());
  bench.hold(4, first);
  REQUIRE(bench.proposed.size() == 1);
  CHECK(bench.proposed[0].transition == bench.transition);
  CHECK(bench.proposed[0].copied.partitions() == first);
  bench.adopt(view_of(next_epoch(*bench.context.cluster.view, bench.proposed[0])));

  // Progress only grows, whatever order its messages come in.
  bench.hold(4, bench.moving);
  bench.hold(4, first);
  REQUIRE(bench.proposed.size() == 2);
  CHECK(bench.proposed[1].copied.partitions() == std::vector<uint32_t>(middle, bench.moving.end()));
  bench.adopt(view_of(next_epoch(*bench.context.cluster.view, bench.proposed[1])));
  CHECK(bench.context.cluster.view->transition_id() == 0);
  bench.advance(seconds(60));
  CHECK(bench.proposed.size() == 2);
}

TEST_CASE("cutover: few partitions wait for more, but not for long") {
  CutoverBench bench;
  bench.hold(4, {bench.moving[0]});
  bench.advance(Cutover::kWait - seconds(1));
  CHECK(bench.proposed.empty());
  bench.advance(seconds(2));
  CHECK(bench.proposed.size() == 1);
}

TEST_CASE("cutover: bits of strangers and of other transitions count for nothing") {
  CutoverBench bench;
  bench.hold(9, bench.moving);
  bench.hold(3, bench.moving);  // it has nothing to copy
  bench.transition -= 1;
  bench.hold(4, bench.moving);
  bench.advance(seconds(60));
  CHECK(bench.proposed.empty());
}

TEST_CASE("cutover: with fewer copies everybody who keeps one has to hold it whole") {
  EpochChange change;
  change.steps.replication = 2;
  CutoverBench bench(1, view_of(next_epoch(*joined(*founded(), {2, 3}), change)));
  const auto next = bench.context.cluster.view->next_owners(17);
  REQUIRE(next.size() == 2);
  const auto number_of = [](NodeId id) { return static_cast<uint32_t>(id.value - id_of(0).value); };
  bench.hold(number_of(next[0]), {17});
  bench.advance(seconds(60));
  CHECK(bench.proposed.empty());
  bench.hold(number_of(next[1]), {17});
  bench.advance(seconds(60));
  REQUIRE(!bench.proposed.empty());
  CHECK(bench.proposed[0].copied.partitions() == std::vector<uint32_t>{17});
}

TEST_CASE("cutover: the first living voter proposes, and others when it does not") {
  CutoverBench second(2);
  second.hold(4, second.moving);
  CHECK(second.proposed.empty());
  second.advance(Cutover::kStep + Cutover::kLookInterval);
  CHECK(second.proposed.size() == 1);

  CutoverBench alone(2);
  alone.set_liveness(id_of(1), pb::DEAD);
  alone.hold(4, alone.moving);
  CHECK(alone.proposed.size() == 1);

  CutoverBench newcomer(4);  // it has no vote
  newcomer.hold(4, newcomer.moving);
  newcomer.advance(seconds(60));
  CHECK(newcomer.proposed.empty());
}

TEST_CASE("cutover: a proposal that comes to nothing is made again") {
  CutoverBench bench;
  bench.hold(4, bench.moving);
  bench.advance(Cutover::kPatience / 2);
  CHECK(bench.proposed.size() == 1);
  bench.advance(Cutover::kPatience);
  CHECK(bench.proposed.size() == 2);
}

}  // namespace
}  // namespace torc::node::cutover_test
