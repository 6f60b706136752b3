// How a GetOperation writes its result back to owners that lack it.
#include <utility>
#include <vector>

#include "daemon/node/data/get_operation.h"

namespace torc::node {

void GetOperation::repair(uint32_t index) {
  ++context().metrics.read_repairs;
  write_back(index);
}

std::optional<SharedRepairs::Repair> GetOperation::repair_to_share(uint32_t index) const {
  const size_t value_bytes = storage::RecordView::parse(read_)->value.size();
  if (is_self(index) || value_bytes <= context().config.summary_bytes_min) return std::nullopt;
  return SharedRepairs::Repair{
      .to = owner(index),
      .epoch = epoch(),
      .closed = write_back_.has_merge() ? write_back_.merge().closed() : closed_,
      .head = read_.substr(0, read_.size() - value_bytes),
      .key = ask_.read().key()};
}

void GetOperation::write_back(uint32_t index) {
  SharedRepairs& shared = services().shared_repairs;
  const Instant now = context().now.at;
  auto repair = repair_to_share(index);
  if (repair && shared.share(*repair, id(), now)) {
    await(index);
    return note_sent(index);
  }
  if (!write_back_.has_merge()) write_back_ = repair_of(ask_.read().key(), read_, closed_);
  const pb::ReplicaStatus status = send_repair(index, write_back_);
  if (repair && has_just_sent(index) && !has_changed_result_)
    shared.on_sent(*std::move(repair), id(), now + kRetryDelayFirst + carrying_time(read_.size()));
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

void GetOperation::ask_unheard(ReplicaSet owners) {
  owners &= reachable() & ~replies_.agreed_set() & ~replies_.failed_set();
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((owners >> i & 1) != 0) ask(i, false);
  }
}

}  // namespace torc::node
