// Checkpoints: the backups of a store, each a directory below its data directory. A new one shares
// the store's files by hard links, so it is made in moments and takes space only as the store
// rewrites its own. It gets its name only when all of it was read back. One thread at a time. Used
// by RocksEngine only.
#pragma once

#include <rocksdb/db.h>

#include <filesystem>
#include <memory>
#include <string>

#include "storage/common/status.h"
#include "storage/engine/backup.h"
#include "storage/engine/engine.h"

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
    (void)discard();
  }

  // kInvalidArgument: the name cannot be one, exists already, or does not exist. kDiskFull: there
  // is no room for what the copy takes when the store has rewritten all of its files.
  // kCorruption: the draft cannot be read back. A draft whose step fails is deleted.
  Result<BackupList> run(const BackupStep& step);

 private:
  Status change(const BackupStep& step);
  Status create(const BackupStep& step);
  Status prepare(const std::string& name);
  Status make_draft(const BackupStep& step);
  Status open_draft();
  Status check_piece(const std::string& name);
  Status discard();
  Status remove(const std::string& name);
  Status check_room() const;
  // Names that no backup has.
  std::filesystem::path draft() const { return path_ / ".unfinished"; }
  std::filesystem::path trash() const { return path_ / ".deleted"; }

  rocksdb::DB& db_;
  const std::filesystem::path path_;
  bool has_draft_ = false;
  std::string about_;               // of the draft
  std::unique_ptr<Engine> reader_;  // of the draft, from its first check on
  std::string unchecked_;           // the first key that it has not read
};

}  // namespace torc::storage
