#include "daemon/node/operators/abort_report.h"

#include <doctest/doctest.h>

#include "daemon/node/base/state/owners.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::abort_report_test {
namespace {

bool all_run(NodeId /*member*/) {
  return true;
}

std::shared_ptr<const ClusterView> aborted(const ClusterView& view) {
  EpochChange change;
  change.transition = view.transition_id();
  change.abort = true;
  return view_of(next_epoch(view, change));
}

// The epoch after `view` in which the first partition that moves has moved.
std::shared_ptr<const ClusterView> one_moved(const ClusterView& view) {
  EpochChange change;
  change.transition = view.transition_id();
  change.copied = PartitionSet(view.partitions());
  uint32_t partition = 0;
  while (view.is_settled(partition)) ++partition;
  change.copied.insert(partition);
  return view_of(next_epoch(view, change));
}

TEST_CASE("abort report: where nothing had moved, there is nothing to move back") {
  const auto moving = joining(*joined(*founded(), {2, 3}), {4});
  const AbortReport report = report_abort(*moving, *aborted(*moving), all_run);
  CHECK(report.moved == 0);
  CHECK(report.next.empty());
}

TEST_CASE("abort report: one that has begun to join since the abort is left alone") {
  const auto moving = joining(*joined(*founded(), {2, 3}), {4});
  const auto later = joining(*aborted(*one_moved(*moving)), {5});
  CHECK(report_abort(*moving, *later, all_run).next == "leave n4");
}

TEST_CASE("abort report: a newcomer that owns something gives it back when it leaves") {
  const auto moving = joining(*joined(*founded(), {2, 3}), {4});
  const AbortReport report = report_abort(*moving, *aborted(*one_moved(*moving)), all_run);
  CHECK(report.moved == 1);
  CHECK(report.next == "leave n4");
  const auto runs = [](NodeId member) { return member != id_of(4); };
  CHECK(report_abort(*moving, *aborted(*one_moved(*moving)), runs).next == "remove n4");
}

TEST_CASE("abort report: a dead member that was being replaced is to be removed") {
  const auto cluster = joined(*founded(), {2, 3});
  EpochChange replace;
  replace.replaces = {*cluster->topology().find("n3")};
  replace.replaces[0].set_id(id_of(9).value);
  const auto moving = view_of(next_epoch(*cluster, replace));
  const auto after = aborted(*one_moved(*moving));
  const AbortReport report =
      report_abort(*moving, *after, [](NodeId member) { return member != id_of(3); });
  const std::string& former = after->topology().find(id_of(3))->name();
  CHECK(former != "n3");
  CHECK(report.next == "remove " + former);

  EpochChange remove;
  remove.steps.removes = {former};
  const auto whole = settled(view_of(next_epoch(*after, remove)));
  CHECK(whole->owned_counts().at(id_of(9)) == whole->partitions());
}

TEST_CASE("abort report: a dead member whose place is taken is gone, though others still move") {
  const auto cluster = joined(*founded(), {2, 3, 4, 5, 6});
  EpochChange reweight;
  reweight.steps.weights = {{"n4", 3}};
  EpochChange replace;
  replace.replaces = {*cluster->topology().find("n3")};
  replace.replaces[0].set_id(id_of(9).value);
  auto moving = view_of(next_epoch(*view_of(next_epoch(*cluster, reweight)), replace));
  EpochChange copy;
  copy.transition = moving->transition_id();
  copy.copied = PartitionSet(moving->partitions());
  for (uint32_t partition = 0; partition < moving->partitions(); ++partition) {
    const bool is_left = contains(moving->owners(partition), id_of(3));
    if (!moving->is_settled(partition) && is_left) copy.copied.insert(partition);
  }
  moving = view_of(next_epoch(*moving, copy));
  REQUIRE(moving->unsettled_count() > 0);
  const auto after = aborted(*moving);
  REQUIRE(after->topology().find(id_of(3)) == nullptr);
  CHECK(report_abort(*moving, *after, all_run).next == "rebalance");
}

TEST_CASE("abort report: after any other change the table is to be evened") {
  const auto cluster = joined(*founded(), {2, 3, 4});
  EpochChange leave;
  leave.steps.leaves = {"n4"};
  const auto moving = view_of(next_epoch(*cluster, leave));
  const auto after = aborted(*one_moved(*moving));
  const AbortReport report = report_abort(*moving, *after, all_run);
  CHECK(report.moved == 1);
  CHECK(report.next == "rebalance");

  EpochChange rebalance;
  rebalance.steps.rebalance = true;
  const auto back = settled(view_of(next_epoch(*after, rebalance)));
  CHECK(back->ring().placement_digest() == cluster->ring().placement_digest());
  CHECK(next_epoch(*back, rebalance).error() ==
        "nothing is to be moved: every member has its share");
}

}  // namespace
}  // namespace torc::node::abort_report_test
