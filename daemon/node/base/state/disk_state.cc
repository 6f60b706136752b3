#include "daemon/node/base/state/disk_state.h"

namespace torc::node {

void DiskState::note_read(uint32_t partition, const Status& status, bool is_whole) {
  if (status.ok()) {
    if (is_whole) unreadable.erase(partition);
    return;
  }
  const bool is_lost =
      status.code() == StatusCode::kCorruption || status.code() == StatusCode::kIoError;
  if (!is_lost || cluster_.view == nullptr || partition >= cluster_.view->partitions()) return;
  if (unreadable.bytes().empty()) unreadable = PartitionSet(cluster_.view->partitions());
  unreadable.insert(partition);
}

}  // namespace torc::node
