#include "storage/logged_keys.h"

#include <cassert>
#include <utility>

namespace torc::storage {

void LoggedKeys::start(std::vector<std::string> keys) {
  keys_ = std::move(keys);
  is_due_ = true;
}

bool LoggedKeys::add_if_due(Engine& engine, rocksdb::WriteBatch& batch) {
  assert(batch.Count() == 0);
  if (!is_due_ || !is_due_.exchange(false)) return false;
  const auto values = engine.multi_get(keys_);
  for (size_t i = 0; i < keys_.size(); ++i) {
    if (!values[i]) continue;
    // Without the deletion, a read of an absent key would look into every table.
    *values[i] ? batch.Put(keys_[i], **values[i]) : batch.Delete(keys_[i]);
  }
  return batch.Count() > 0;
}

void LoggedKeys::note_write(const Status& written) {
  if (!written.ok()) is_due_ = true;
}

}  // namespace torc::storage
