#include "storage/recovery/new_logs.h"

#include <rocksdb/transaction_log.h>

#include <memory>
#include <utility>

#include "storage/rocks/data_dir.h"

namespace torc::storage {

void NewLogs::watch(rocksdb::DB& db) {
  db_ = &db;
  note_current();
}

std::map<std::string, uint64_t> NewLogs::take() {
  const std::lock_guard lock(mutex_);
  return std::exchange(inodes_, {});
}

void NewLogs::note_current() {
  rocksdb::DB* const db = db_;
  std::unique_ptr<rocksdb::LogFile> current;
  if (db == nullptr || !db->GetCurrentWalFile(&current).ok()) return;
  const std::string path = db->GetName() + current->PathName();
  const auto inode = inode_of(path);
  const std::lock_guard lock(mutex_);
  if (inode && inodes_.size() < kLogsMax) inodes_.try_emplace(path, *inode);
}

}  // namespace torc::storage
