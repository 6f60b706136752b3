#include "storage/upgrade/old_lock.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/keys/key_codec.h"
#include "storage/records/reconcile.h"
#include "storage/upgrade/old_record.pb.h"

namespace torc::storage {

constexpr std::string_view kOldDecisionWord = "slot";

std::string old_decision_key_of(const RecordView& locked) {
  pb::OldLock lock;
  std::ignore = lock.ParseFromArray(locked.lock.data(), static_cast<int>(locked.lock.size()));
  return std::string(kReservedPrefix).append(kOldDecisionWord) + std::to_string(lock.slot());
}

RecordView resolved_old(std::string_view key, RecordView record, std::string_view decision,
                        std::string& bytes) {
  const std::string_view lock = std::exchange(record.lock, {});
  pb::OldDecision held;
  if (!held.ParseFromArray(decision.data(), static_cast<int>(decision.size())) ||
      held.lock() != lock || held.state() != pb::OldDecision::COMMITTED) {
    return record;
  }
  const auto found = std::ranges::find(held.keys(), key, &pb::OldDecision::Key::name);
  if (found == held.keys().end() || !found->has_written()) return record;
  const pb::OldDecision::Written& written = found->written();
  // The register keeps the time of the key's last change.
  const OldForm form{.expiry = {{newest_hlc(record), {}}, record.version, written.expires_at_ms()},
                     .ballot = record.old.value_or(OldForm()).ballot};
  if (!written.has_value()) return {.version = record.version, .tombstone = true, .old = form};
  return {.version = record.version,
          .value = bytes = written.value(),
          .expiry_ms = written.expires_at_ms(),
          .type = static_cast<ValueType>(written.type()),
          .old = form};
}

bool is_old_decision_key(std::string_view key) {
  return is_reserved(key) && key.substr(kReservedPrefix.size()).starts_with(kOldDecisionWord);
}

}  // namespace torc::storage
