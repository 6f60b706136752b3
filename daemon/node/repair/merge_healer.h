// MergeHealer: heals the keys of a partition whose owners differ, before a merged copy of it is
// confirmed (Rule::kSettleMerged). The copy has the newest record of its sources. That may be a
// write that has failed, and with the copy a majority of the new owners would hold it. Driven by
// its Node.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "daemon/node/repair/healer.h"

namespace torc::node {

class MergeHealer {
 public:
  MergeHealer(Runtime& runtime, const ClusterState& cluster, const HealthState& health,
              Healer& healer)
      : runtime_(runtime), cluster_(cluster), health_(health), healer_(healer) {}

  // `then` is called later, also if no round can be had: the move is then what mends the partition.
  void heal(uint32_t partition, std::function<void()> then);

 private:
  struct Order {
    uint32_t partition;
    std::function<void()> then;
  };

  Task<> work_off();
  Task<> walk(uint32_t partition);
  // Members whose answers are not waited for.
  std::vector<NodeId> left_out(uint32_t partition) const;
  bool has_old_majority(uint32_t partition) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  Healer& healer_;
  std::deque<Order> waiting_;
  TaskGroup workers_{runtime_};
};

}  // namespace torc::node
