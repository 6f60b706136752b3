#include "tests/sim/crash_engine.h"

#include <cassert>
#include <ranges>
#include <utility>

#include "storage/engine/sweeper.h"

#include "storage/keys/key_codec.h"

namespace torc::sim {

std::vector<Result<std::optional<std::string>>> CrashEngine::multi_get(
    std::span<const std::string> keys) {
  auto values = memory_.multi_get(keys);
  for (size_t i = 0; i < keys.size(); ++i) {
    if (meets_damage(keys[i])) values[i] = std::unexpected(damage_);
  }
  return values;
}

bool CrashEngine::meets_damage(std::string_view key) {
  if (!spoiled_.contains(key)) return false;
  damage_ = Status(StatusCode::kCorruption, "a bad block");
  return true;
}

void CrashEngine::remember(const std::string& key) {
  auto before = memory_.multi_get(std::span(&key, 1));
  assert(before.size() == 1 && before[0].has_value());
  undo_.push_back({key, std::move(*before[0])});
}

Status CrashEngine::write(std::span<const storage::Mutation> mutations, bool sync) {
  if (sync) {
    undo_.clear();
  } else {
    for (const storage::Mutation& mutation : mutations) remember(mutation.key);
  }
  return memory_.write(mutations, sync);
}

Status CrashEngine::sync() {
  undo_.clear();
  return memory_.sync();
}

std::shared_ptr<const storage::Snapshot> CrashEngine::snapshot() {
  return memory_.snapshot();
}

Status CrashEngine::scan(std::string_view begin, std::string_view end, const Visitor& visit,
                         const storage::Snapshot* at) {
  bool is_damaged = false;
  const auto visit_sound = [&](std::string_view key, std::string_view value) {
    is_damaged = meets_damage(key);
    return !is_damaged && visit(key, value);
  };
  const Status scanned = memory_.scan(begin, end, visit_sound, at);
  return is_damaged ? damage_ : scanned;
}

std::vector<std::string> CrashEngine::keys_in_gap(std::string_view begin, std::string_view end,
                                                  size_t count) {
  std::vector<std::string> keys;
  (void)memory_.scan(begin, end, [&](std::string_view key, std::string_view) {
    keys.emplace_back(key);
    return keys.size() < count;
  });
  return keys;
}

Status CrashEngine::delete_range(std::string_view begin, std::string_view end, bool sync) {
  if (sync) {
    undo_.clear();
  } else {
    std::vector<std::string> keys;
    const Status status = memory_.scan(begin, end, [&](std::string_view key, std::string_view) {
      keys.emplace_back(key);
      return true;
    });
    if (!status.ok()) return status;
    for (const std::string& key : keys) remember(key);
  }
  return memory_.delete_range(begin, end, sync);
}

void CrashEngine::sweep() {
  using Fate = storage::Sweeper::Fate;
  if (sweeper_ == nullptr) return;
  std::vector<storage::Mutation> swept;
  std::string marker;
  (void)memory_.scan({}, {}, [&](std::string_view key, std::string_view value) {
    const Fate fate = spoiled_.contains(key) ? Fate::kKeep : sweeper_->judge(key, value, marker);
    if (fate == Fate::kDrop) swept.push_back({std::string(key), std::nullopt});
    if (fate == Fate::kReplace) swept.push_back({std::string(key), marker});
    return true;
  });
  (void)memory_.write(swept, true);  // at once, whatever a power failure undoes
}

void CrashEngine::lose_unsynced() {
  std::vector<storage::Mutation> undo = std::exchange(undo_, {});
  for (const storage::Mutation& mutation : undo | std::views::reverse) {
    const Status status = memory_.write(std::span(&mutation, 1), true);
    assert(status.ok());
    (void)status;
  }
}

uint32_t CrashEngine::format() {
  const std::optional<std::string> mark = *memory_.get(storage::meta_key("format"));
  return mark ? static_cast<uint32_t>(std::stoul(*mark)) : storage::kPreviousFormat;
}

Status CrashEngine::raise_format(uint32_t newer) {
  const storage::Mutation mark{storage::meta_key("format"), std::to_string(newer)};
  return write(std::span(&mark, 1), true);
}

}  // namespace torc::sim
