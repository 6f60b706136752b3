#include "daemon/node/coordinator/copies.h"

#include <algorithm>
#include <cassert>

#include "daemon/node/base/shared/key_log.h"
#include "storage/records/reconcile.h"

namespace torc::node {

bool Copies::add(uint32_t owner, std::string_view record, size_t bytes) {
  if (record.size() > bytes) return false;
  // Equal heads mean equal records, since a version has only one value.
  Copy* same = std::ranges::find_if(copies_, [&](const Copy& copy) {
    return copy.bytes == bytes &&
           (record.starts_with(copy.record) || copy.record.starts_with(record));
  });
  if (same == copies_.end()) {
    if (!storage::RecordView::parse(record)) return false;
    same = &copies_.emplace_back(std::string(record), bytes);
  } else if (record.size() > same->record.size()) {
    if (!storage::RecordView::parse(record)) return false;
    same->record = record;
  }
  same->sources = same->stored_by |= 1u << owner;
  return true;
}

ReplicaSet Copies::absent() const {
  ReplicaSet owners = 0;
  for (const Copy& copy : copies_) {
    if (copy.bytes == 0 || (!storage::is_bare_value(copy.record) && copy.view().is_only_log()))
      owners |= copy.stored_by;
  }
  return owners;
}

Copy* Copies::locked_under_weak(const Quorum& majority) {
  Copy* found = nullptr;
  ReplicaSet weak = 0;
  for (Copy& copy : copies_) {
    if (copy.view().log == kWeakLog) {
      weak |= copy.stored_by;
    } else if (found == nullptr || storage::precedes(found->view(), copy.view())) {
      found = &copy;
    }
  }
  const bool is_locked = found != nullptr && !found->view().lock.empty();
  return is_locked && !majority.is_met_by(weak) ? found : nullptr;
}

Copy* Copies::stored_by_quorum(const Quorum& quorum) {
  const auto held = std::ranges::find_if(
      copies_, [&](const Copy& copy) { return quorum.is_met_by(copy.stored_by); });
  return held != copies_.end() ? &*held : nullptr;
}

Copy& Copies::newest(ReplicaSet owners, bool prefers_bytes) {
  if (copies_.size() == 1) return copies_.front();
  Copy* winner = nullptr;
  storage::RecordView joined;
  std::string siblings;
  for (Copy& copy : copies_) {
    if ((copy.stored_by & owners) == 0) continue;
    const storage::RecordView record = copy.view();
    if (!prefers_bytes && record.is_shed && record.version >= joined.version) return copy;
    if (winner == nullptr || storage::precedes(winner->view(), record)) winner = &copy;
    joined = storage::join(joined, record, siblings);
  }
  assert(winner != nullptr);
  for (Copy& copy : copies_) {
    if (copy.view() == joined) return copy;
  }
  joined_ = std::make_unique<Copy>(Copy{storage::encode(joined), 0, 0, winner->stored_by});
  joined_->bytes = joined_->record.size() + winner->bytes - winner->record.size();
  return *joined_;
}

}  // namespace torc::node
