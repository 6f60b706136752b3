#include "daemon/node/moves/cleanup.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/owners.h"

namespace torc::node {

void Cleanup::on_view_changed() {
  due_.clear();
  runtime_.deadlines.cancel(timer_);
  timer_ = runtime_.deadlines.set(runtime_.now.at + runtime_.config.cleanup_grace, *this, 0);
}

void Cleanup::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  if (due_.empty()) {
    const ClusterView& view = *cluster_.view;
    for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
      if (view.is_settled(partition) && !contains(view.owners(partition), cluster_.self))
        due_.push_back(partition);
    }
  }
  drop_next();
}

bool Cleanup::is_served(uint32_t partition) const {
  return std::ranges::any_of(cluster_.view->owners(partition), [&](NodeId owner) {
    const auto told = health_.refusals.find(owner);
    const bool is_unsound = told != health_.refusals.end() &&
                            (told->second.is_damaged || told->second.reads.contains(partition));
    return !is_unsound && cluster_.liveness_of(owner) == membership::Liveness::kAlive;
  });
}

void Cleanup::drop_next() {
  if (dropping_ || due_.empty()) return;
  std::vector<uint32_t> partitions;
  for (const uint32_t partition : std::exchange(due_, {})) {
    (partitions.size() < kStep && is_served(partition) ? partitions : due_).push_back(partition);
  }
  if (partitions.empty()) {
    timer_ = runtime_.deadlines.set(runtime_.now.at + kRetry, *this, 0);
    return;
  }
  dropping_ = true;
  runtime_.submit(*this, 0, storage::DropPartitions{std::move(partitions)});
}

void Cleanup::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  dropping_ = false;
  if (timer_ != 0) return;  // a new epoch: the grace time runs
  if (result.status.ok()) return drop_next();
  due_.clear();
  runtime_.env.log(LogLevel::kError, "data of partitions that moved away cannot be deleted: " +
                                         result.status.message());
  timer_ = runtime_.deadlines.set(runtime_.now.at + kRetry, *this, 0);
}

}  // namespace torc::node
