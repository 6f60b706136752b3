#include "daemon/node/replica/cleared_partitions.h"

#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/util/durable_counter.h"

namespace torc::node {

void ClearedPartitions::on_view_changed() {
  const ClusterView& view = *cluster_.view;
  const uint64_t transition = view.transition_id();
  if (transition == 0 || transition == transition_ || !runtime_.keeps(Rule::kEmptyReceiver)) return;
  transition_ = transition;
  std::vector<uint32_t> partitions;
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    if (view.is_new_owner(partition, cluster_.self)) partitions.push_back(partition);
  }
  if (partitions.empty()) return;
  ++dropping_;
  runtime_.submit(*this, kDrop, storage::DropPartitions{std::move(partitions)});
  runtime_.submit(*this, kNote,
                  storage::WriteMeta{{{std::string(kClearedName), encode_counter(transition)}}});
}

void ClearedPartitions::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (cookie == kDrop) --dropping_;
  if (result.status.ok()) return;
  runtime_.env.stop(ExitCode::kFailed, "old data of partitions that move here cannot be deleted: " +
                                           result.status.message());
}

}  // namespace torc::node
