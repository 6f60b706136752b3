#include "daemon/ctl/backup/stored_keys.h"

#include <algorithm>
#include <utility>

#include "storage/causal.h"
#include "storage/collection.h"
#include "storage/decision_slots.h"

namespace torc::ctl {

StoredKeys::Outcome StoredKeys::add(std::string_view key, const storage::RecordView& record) {
  if (storage::is_reserved(key)) {
    if (storage::is_slot_key(key)) note_decision(record.value);
    if (storage::is_staged_key(key)) staged_.emplace(key, record.value);
    return {};
  }
  if (!record.lock.empty()) {
    Locked& locked = locked_[std::string(key)] = {std::string(record.lock), {}};
    if (!record.tombstone) locked.before.set_value(std::string(record.value));
    locked.before.set_type(std::to_underlying(record.type));
    locked.before.set_expires_at_ms(record.expiry_ms);
    return {};
  }
  if (!record.is_live(0)) return {};
  if (!record.has_siblings()) return visit(key, record.value, record.type, record.expires_at());
  auto causal = storage::CausalValue::parse(record.causal);
  if (!causal) return std::unexpected(causal.error().message());
  BackupKey found{.key = key, .is_causal = true};
  for (auto& sibling : causal->siblings) found.values.push_back(std::move(sibling.value));
  return visitor_(found);
}

void StoredKeys::note_decision(std::string_view value) {
  pb::Decision decision;
  if (!decision.ParseFromArray(value.data(), static_cast<int>(value.size())) ||
      decision.state() != pb::Decision::COMMITTED) {
    return;
  }
  for (const pb::Decision::Key& key : decision.keys()) {
    if (key.has_written()) committed_[{decision.lock(), key.name()}] = key;
  }
}

StoredKeys::Outcome StoredKeys::finish() {
  for (const auto& [key, locked] : locked_) {
    const auto committed = committed_.find({locked.lock, key});
    pb::Written state = committed != committed_.end() ? committed->second.written() : locked.before;
    if (committed != committed_.end() && !committed->second.staged_at().empty()) {
      auto staged = staged_.extract(committed->second.staged_at());
      if (staged.empty()) return std::unexpected("a value of a committed transaction is missing");
      state.set_value(std::move(staged.mapped()));
    }
    if (!state.has_value()) continue;
    const auto type = static_cast<storage::ValueType>(state.type());
    if (Outcome visited = visit(key, state.value(), type, state.expires_at_ms()); !visited)
      return visited;
  }
  return {};
}

StoredKeys::Outcome StoredKeys::visit(std::string_view key, std::string_view value,
                                      storage::ValueType type, uint64_t expires_at_ms) {
  if (!storage::is_well_formed(type, value))
    return std::unexpected("a stored collection is malformed");
  if (expires_at_ms != 0) expires_at_ms -= std::min(expires_at_ms - 1, lead_ms_);
  return visitor_(
      {.key = key, .values = {std::string(value)}, .expires_at_ms = expires_at_ms, .type = type});
}

}  // namespace torc::ctl
