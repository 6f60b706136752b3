#include "daemon/node/moves/cleanup.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/state/owners.h"

namespace torc::node {

void Cleanup::on_view_changed() {
  task_ = run();
  task_.start();
}

Task<> Cleanup::run() {
  co_await wait_for(runtime_, runtime_.config.cleanup_grace);
  for (std::vector<uint32_t> due = moved_away(); !due.empty();) {
    storage::DropPartitions step;
    for (const uint32_t partition : std::exchange(due, {})) {
      const bool goes = step.partitions.size() < kStep && is_served(partition);
      (goes ? step.partitions : due).push_back(partition);
    }
    if (!step.partitions.empty()) {
      const Status status = (co_await result_of(runtime_, std::move(step))).status;
      if (status.ok()) continue;
      runtime_.env.log(LogLevel::kError,
                       "data of partitions that moved away cannot be deleted: " + status.message());
      due = moved_away();
    }
    co_await wait_for(runtime_, kRetry);
  }
}

std::vector<uint32_t> Cleanup::moved_away() const {
  const ClusterView& view = *cluster_.view;
  std::vector<uint32_t> partitions;
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    if (view.is_settled(partition) && !contains(view.owners(partition), cluster_.self))
      partitions.push_back(partition);
  }
  return partitions;
}

bool Cleanup::is_served(uint32_t partition) const {
  return std::ranges::any_of(cluster_.view->owners(partition), [&](NodeId owner) {
    const auto told = health_.refusals.find(owner);
    const bool is_unsound = told != health_.refusals.end() &&
                            (told->second.is_damaged || told->second.reads.contains(partition));
    return !is_unsound && cluster_.liveness_of(owner) == membership::Liveness::kAlive;
  });
}

}  // namespace torc::node
