#include "placement/copyset_layout.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "placement/replica_grid.h"

namespace torc::placement {
namespace {

// How well a list of owners suits a run. Kept copies count the most, then kept places.
uint32_t likeness(const Owners& before, const Owners& after) {
  uint32_t copies = 0;
  bool same_places = true;
  for (size_t place = 0; place < before.size(); ++place) {
    if (before[place] == kNobody) continue;
    copies += std::ranges::contains(after, before[place]);
    same_places &= before[place] == after[place];
  }
  return 2 * copies + same_places;
}

class Layout {
 public:
  Layout(const CopysetPlan& plan, std::vector<PartitionRun> before)
      : plan_(plan),
        runs_(std::move(before)),
        sets_of_(plan.input().members.size()),
        table_(plan.input().partitions, plan.input().replication) {
    for (size_t s = 0; s < plan.sets().size(); ++s) {
      room_.push_back(plan.sets()[s].size);
      for (const MemberIndex owner : plan.sets()[s].owners) sets_of_[owner].push_back(s);
    }
  }

  OwnerTable run() {
    std::ranges::stable_sort(runs_, std::greater{},
                             [](const PartitionRun& run) { return run.set.size; });
    for (uint32_t least = 2 * plan_.width() + 1; least >= 2; --least) {
      for (PartitionRun& run : runs_) give_to_alike(run, least);
    }
    // What is left keeps none of its owners, and goes in the order of the table.
    std::ranges::stable_sort(runs_, {}, &PartitionRun::first);
    size_t set = 0;
    for (PartitionRun& run : runs_) {
      while (run.set.size > 0) {
        while (room_[set] == 0) ++set;
        give(run, set);
      }
    }
    return std::move(table_);
  }

 private:
  void give_to_alike(PartitionRun& run, uint32_t likeness_min) {
    // A set that keeps k of the w owners has one of any w - k + 1 of them.
    size_t owners_left = plan_.width() - likeness_min / 2 + 1;
    for (const MemberIndex owner : run.set.owners) {
      if (run.set.size == 0 || owners_left-- == 0) return;
      if (owner == kNobody) continue;
      for (const size_t s : sets_of_[owner]) {
        if (room_[s] == 0 || run.set.size == 0) continue;
        if (likeness(run.set.owners, plan_.sets()[s].owners) >= likeness_min) give(run, s);
      }
    }
  }

  // Gives the set as much of the run's beginning as it has room for.
  void give(PartitionRun& run, size_t set) {
    for (; run.set.size > 0 && room_[set] > 0; --run.set.size, --room_[set], ++run.first) {
      for (const MemberIndex owner : plan_.sets()[set].owners) table_.append(run.first, owner);
    }
  }

  const CopysetPlan& plan_;
  std::vector<PartitionRun> runs_;            // what is left of each
  std::vector<int32_t> room_;                 // by set
  std::vector<std::vector<size_t>> sets_of_;  // by member
  OwnerTable table_;
};

}  // namespace

std::vector<PartitionRun> runs_of(const PreviousOwners& table, const PolicyInput& input) {
  const ReplicaGrid grid(table, input);
  std::vector<PartitionRun> runs;
  for (uint32_t p = 0; p < grid.partitions(); ++p) {
    const auto row = grid.row(p);
    if (runs.empty() || !std::ranges::equal(row, runs.back().set.owners)) {
      runs.push_back({p, {Owners(row.begin(), row.end()), 0}});
    }
    ++runs.back().set.size;
  }
  return runs;
}

CopysetPlan plan_of(std::span<const PartitionRun> runs, const PolicyInput& input) {
  CopysetPlan plan(input);
  for (const PartitionRun& run : runs) plan.add(run.set);
  plan.tidy();
  return plan;
}

OwnerTable lay_out(const CopysetPlan& plan, std::vector<PartitionRun> before) {
  return Layout(plan, std::move(before)).run();
}

}  // namespace torc::placement
