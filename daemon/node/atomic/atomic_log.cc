#include "daemon/node/atomic/atomic_log.h"

#include <algorithm>

#include "storage/hlc.h"

namespace torc::node {

using google::protobuf::RepeatedPtrField;

AtomicLog::AtomicLog(const storage::RecordView& record, uint64_t purged, bool has_removed) {
  const std::string_view encoded = record.log;
  if (encoded.empty()) {
    log_.set_forgotten(purged);
    log_.set_plain_hlc(record.version.hlc);
    log_.set_plain_has_removed(has_removed);
    log_.set_plain_node(record.version.node.value);
    if (record.expiry.of == record.version) log_.set_plain_expiry_hlc(record.expiry.version.hlc);
  } else if (!log_.ParseFromArray(encoded.data(), static_cast<int>(encoded.size()))) {
    log_.set_forgotten(UINT64_MAX);  // a later version's
  }
}

AtomicLog::Found AtomicLog::find(NodeId node, uint64_t id,
                                 RepeatedPtrField<pb::AtomicOutcome>& outcomes) const {
  for (const pb::AtomicLog::Entry& entry : log_.entries()) {
    if (entry.node() != node.value || entry.id() < id) continue;
    // Its sender has gone on to a newer one, or did not keep the answer.
    if (entry.id() > id || entry.is_cut()) return Found::kUnknown;
    outcomes = entry.outcomes();
    return Found::kOutcomes;
  }
  return id <= log_.forgotten() ? Found::kUnknown : Found::kNothing;
}

bool AtomicLog::is_cut_from(NodeId node, uint64_t id, uint64_t attempt) const {
  return attempt != 0 &&
         std::ranges::any_of(log_.entries(), [&](const pb::AtomicLog::Entry& entry) {
           return entry.node() == node.value && entry.id() == id && entry.attempt() == attempt;
         });
}

bool AtomicLog::has_plain(NodeId node, const pb::AtomicCommand& command) const {
  return std::ranges::any_of(command.sent_as(), [&](uint64_t hlc) {
    if (command.expiry_of() == 0) return log_.plain_hlc() == hlc && log_.plain_node() == node.value;
    // A newer plain value, or a newer expiry of the same one, came after it.
    return log_.plain_hlc() > command.expiry_of() ||
           (log_.plain_hlc() == command.expiry_of() && log_.plain_expiry_hlc() >= hlc);
  });
}

AtomicLog::LastWrite AtomicLog::last_write(const storage::Version& record) const {
  const pb::AtomicLog::LastWrite& noted = log_.last_write();
  if (noted.record_hlc() != record.hlc) return {record, record};
  return {{noted.stored_hlc(), NodeId{noted.stored_node()}},
          {noted.made_hlc(), NodeId{noted.made_node()}}};
}

void AtomicLog::set_last_write(const storage::Version& record, const LastWrite& write) {
  if (write.stored == record && write.made == record) return log_.clear_last_write();
  pb::AtomicLog::LastWrite& noted = *log_.mutable_last_write();
  noted.set_record_hlc(record.hlc);
  noted.set_stored_hlc(write.stored.hlc);
  noted.set_stored_node(write.stored.node.value);
  noted.set_made_hlc(write.made.hlc);
  noted.set_made_node(write.made.node.value);
}

void AtomicLog::add(NodeId node, uint64_t id, const RepeatedPtrField<pb::AtomicOutcome>& outcomes,
                    uint64_t attempt) {
  auto& entries = *log_.mutable_entries();
  const int64_t oldest_ms = storage::Hlc::to_ms(id) - kKeptMs;
  for (int i = 0; i < entries.size();) {
    const pb::AtomicLog::Entry& entry = entries[i];
    const bool is_replaced = entry.node() == node.value;
    if (!is_replaced && storage::Hlc::to_ms(entry.id()) >= oldest_ms &&
        entries.size() - i < kEntriesMax) {
      ++i;
      continue;
    }
    if (!is_replaced) log_.set_forgotten(std::max(log_.forgotten(), entry.id()));
    entries.DeleteSubrange(i, 1);
  }
  pb::AtomicLog::Entry& added = *entries.Add();
  added.set_id(id);
  added.set_node(node.value);
  *added.mutable_outcomes() = outcomes;
  if (added.ByteSizeLong() > kOutcomeBytesMax || log_.ByteSizeLong() > kOutcomesBytesMax) {
    added.clear_outcomes();
    added.set_is_cut(true);
    added.set_attempt(attempt);
  }
}

}  // namespace torc::node
