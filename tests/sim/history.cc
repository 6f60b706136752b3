#include "tests/sim/history.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace torc::sim {

namespace {

std::string to_string(storage::Version version) {
  if (!version) return "never written";
  return std::to_string(version.hlc >> 16) + "." + std::to_string(version.hlc & 0xffff) + "@" +
         version.node.to_string();
}

}  // namespace

History::OperationId History::begin(Kind kind, std::string_view key, bool ends) {
  Key& state = keys_.try_emplace(std::string(key), Key{std::string(key)}).first->second;
  state.open_ends += ends;
  operations_.push_back({kind, &state, state.seen, ends});
  return operations_.size() - 1;
}

History::OperationId History::begin_put(std::string_view key, std::string_view value,
                                        bool expires) {
  const OperationId id = begin(Kind::kPut, key, expires);
  [[maybe_unused]] const bool fresh = writers_.emplace(std::string(value), id).second;
  assert(fresh);
  return id;
}

History::OperationId History::begin_delete(std::string_view key) {
  return begin(Kind::kDelete, key, true);
}

History::OperationId History::begin_get(std::string_view key) {
  return begin(Kind::kGet, key, false);
}

History::OperationId History::begin_expire(std::string_view key) {
  return begin(Kind::kExpire, key, true);
}

void History::acknowledge(OperationId id, storage::Version version) {
  const Operation& operation = operations_[id];
  assert(operation.kind == Kind::kPut || operation.kind == Kind::kDelete);
  if (version <= operation.floor.version) {
    return fail(describe(id) + " was acknowledged as " + to_string(version) + ", but " +
                to_string(operation.floor.version) + " was known before it began");
  }
  Key& key = *operation.key;
  key.seen.version = std::max(key.seen.version, version);
  key.seen.fresh_from = std::max(key.seen.fresh_from, version.hlc);
  if (operation.kind == Kind::kPut) key.seen.value = std::max(key.seen.value, version.hlc);
  if (!operation.ends) return;
  --key.open_ends;
  key.last_end = std::max(key.last_end, version.hlc);
}

void History::refuse(OperationId id) {
  Operation& operation = operations_[id];
  assert(operation.kind != Kind::kGet);
  operation.refused = true;
  operation.key->open_ends -= operation.ends;
  if (operation.was_read) fail(describe(id) + " was refused after its value had been read");
}

void History::read(OperationId id, storage::Version version, uint64_t changed,
                   std::optional<std::string_view> value) {
  assert(is_get(id));
  Key& key = *operations_[id].key;
  const Progress& floor = operations_[id].floor;
  // Without a version it may have been purged.
  if ((version || value) && version < floor.version) {
    return fail(describe(id) + " ended with " + to_string(version) + ", but " +
                to_string(floor.version) + " was known before it began");
  }
  if (value) {
    if (changed < floor.fresh_from)
      return fail(describe(id) + " found a value that was gone before it began");
    check_value(id, version, *value);
    if (!violation_.empty()) return;
    if (!operations_[writers_.at(std::string(*value))].is_weak)
      key.seen.value = std::max(key.seen.value, changed);
  } else if (key.open_ends == 0 && key.last_end < floor.value) {
    return fail(describe(id) + " found nothing where a value had been put to stay");
  }
  key.seen.version = std::max(key.seen.version, version);
  key.seen.fresh_from =
      std::max(key.seen.fresh_from, value ? changed : std::max(changed, floor.value) + 1);
}

void History::check_value(OperationId get, storage::Version version, std::string_view value) {
  Key& key = *operations_[get].key;
  const auto writer = writers_.find(std::string(value));
  if (writer == writers_.end() || operations_[writer->second].key != &key) {
    return fail(describe(get) + " found a value that was never put there: '" +
                std::string(value.substr(0, 40)) + "'");
  }
  Operation& put = operations_[writer->second];
  put.was_read = true;
  if (put.refused) return fail(describe(get) + " found a value whose put was refused");
  if (key.writers.emplace(version, writer->second).first->second != writer->second)
    fail(describe(get) + " shows " + to_string(version) + " as another value than before");
}

std::string History::describe(OperationId id) const {
  static constexpr const char* kNames[] = {"put", "delete", "get", "expire"};
  const Operation& operation = operations_[id];
  return std::string(kNames[static_cast<size_t>(operation.kind)]) + " #" + std::to_string(id) +
         " of '" + operation.key->name + "'";
}

void History::fail(std::string violation) {
  if (violation_.empty()) violation_ = std::move(violation);
}

std::vector<std::string> History::keys() const {
  std::vector<std::string> result;
  for (const auto& [name, key] : keys_) result.push_back(name);
  return result;
}

}  // namespace torc::sim
