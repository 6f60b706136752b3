#include "tests/sim/master_check.h"

#include <format>
#include <set>
#include <vector>

namespace torc::sim {

std::string compare_masters(Cluster& cluster) {
  std::vector<const node::SlotMasters*> tables;
  std::set<NodeId> running;
  for (size_t i = 0; i < cluster.size(); ++i) {
    const SimNode& daemon = cluster.node(i);
    if (cluster.is_gone(i) || !daemon.running() || daemon.paused()) continue;
    const node::SlotMasters* const table = daemon.slot_masters().get();
    if (table == nullptr || !table->is_trusted) return std::format("n{} names none", i + 1);
    tables.push_back(table);
    running.insert(table->members.front().id);
  }
  for (const node::SlotMasters* const table : tables) {
    for (size_t partition = 0; partition < table->partitions.size(); ++partition) {
      const auto master_in = [partition](const node::SlotMasters& one) {
        return one.members[one.partitions[partition].master];
      };
      if (!running.contains(master_in(*table).id))
        return std::format("that of partition {} does not run", partition);
      if (master_in(*table) != master_in(*tables.front()))
        return std::format("partition {} has two", partition);
    }
  }
  return {};
}

}  // namespace torc::sim
