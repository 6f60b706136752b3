// Checkpoints: the backups of a store, each a directory below its data directory. A new one shares
// the store's files by hard links, so it is made in moments and takes space only as the store
// rewrites its own. It is there whole or not at all. One thread at a time. Used by RocksEngine
// only.
#pragma once

#include <rocksdb/db.h>

#include <filesystem>

#include "storage/backup.h"
#include "storage/status.h"

namespace torc::storage {

class Checkpoints {
 public:
  static constexpr const char* kFolder = "backups";
  static constexpr const char* kAboutFile = "ABOUT";  // BackupStep::about
  static constexpr const char* kAboutSumFile =
      "ABOUT.sum";                                    // its checksum_of(); older versions have none
  static constexpr const char* kSizesFile = "SIZES";  // a line "NAME BYTES" for each of RocksDB's

  // Deletes what a step left that was cut short.
  Checkpoints(rocksdb::DB& db, const std::filesystem::path& data_dir)
      : db_(db), path_(data_dir / kFolder) {
    (void)clear();
  }

  // kInvalidArgument: the name cannot be one, exists already, or does not exist. kDiskFull: there
  // is no room for what the copy takes when the store has rewritten all of its files.
  Result<BackupList> run(const BackupStep& step);

 private:
  Status create(const BackupStep& step);
  Status remove(const std::string& name);
  Status check_room() const;
  // A name that no backup has.
  std::filesystem::path draft() const { return path_ / ".unfinished"; }
  // Deletes what lies there.
  Status clear() const;

  rocksdb::DB& db_;
  const std::filesystem::path path_;
};

}  // namespace torc::storage
