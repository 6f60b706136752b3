// How a GetOperation writes its result back to owners that lack it.
#include <utility>
#include <vector>

#include "daemon/node/data/get_operation.h"

namespace torc::node {

void GetOperation::repair(uint32_t index) {
  ++context().metrics.read_repairs;
  write_back(index);
}

void GetOperation::write_back(uint32_t index) {
  if (!write_back_.has_merge()) write_back_ = repair_of(ask_.read().key(), read_, closed_);
  const pb::ReplicaStatus status = send_repair(index, write_back_);
  if (status == pb::PROMISED || status == pb::DISK_FULL) note_failed_write(index, status);
}

void GetOperation::note_failed_write(uint32_t index, pb::ReplicaStatus status) {
  if (status == pb::PROMISED && storage::RecordView::parse(read_)->has_siblings()) {
    // A claim at a minority of the owners can be one that has lost to these causal values. Its
    // owner takes them when that round is over.
    claimed_ |= 1u << index;
    if (majority().is_met_by(~claimed_ | placed_.agreed_set())) return;
  }
  placed_.fail(index);
  if (status == pb::DISK_FULL) note_full_disks(1u << index);
  if (status == pb::PROMISED) note_promise();
}

bool GetOperation::read_from_full_owners() {
  const bool are_enough = majority().is_met_by(full()) && quorum_of(level_)->is_met_by(full());
  if (!are_enough || std::exchange(reads_full_owners_, true)) return false;
  std::vector<NodeId> others;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((full() >> i & 1) == 0) others.push_back(owner(i));
  }
  leave_out(std::move(others));
  restart();
  return true;
}

}  // namespace torc::node
