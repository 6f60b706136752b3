// What RocksEngine does around opening a store, so that a damaged one loses nothing more by it.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/options.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "storage/status.h"

namespace torc::storage {

class BackgroundJobs;
class LogHoles;
class TableDamage;

// `format` is what its file FORMAT says. kUnsupported: another format; kDiskFull: no room to open
// it; kCorruption: it holds only a part of a store.
Status check_before_opening(const std::string& dir, std::optional<uint32_t> format);

// With `damage` taking down what it finds. Opens with damaged tables, never with a log that is
// damaged before the synced mark.
// kInUse: another process has it open. kCorruption says what is damaged, and what can be done.
Result<std::unique_ptr<rocksdb::DB>> open_db(rocksdb::Options options, const std::string& dir,
                                             LogHoles& holes,
                                             const std::shared_ptr<TableDamage>& damage,
                                             const std::shared_ptr<BackgroundJobs>& jobs);

// Opening puts what the logs hold into tables. If that is nothing, RocksDB keeps them, and the next
// start would fail at damage that this one has accepted.
// REQUIRES: nothing was written since.
void delete_replayed_logs(rocksdb::DB& db);

// RocksDB takes a manifest that has lost its end for one whose last entry was torn by a crash. It
// would open without the newest tables, and delete them. Nor does it miss the oldest log, or
// records from the middle of a manifest. This says so, before a store is opened, which would retire
// its logs: a whole one that is put back later would be deleted. Nullopt when the logs begin where
// the listed tables end, and reach the mark; also at damage that opening will name or cut off. An
// error: it cannot tell, so the store must not be opened. Tells `holes` where the tables end.
struct LostWrites {
  enum Kind {
    kGone,
    kInTables,    // that the manifest does not list: opening would delete them
    kForeignLog,  // opening would replay the writes of another store
  };
  std::string words;
  Kind kind = kGone;
};
inline constexpr const char* kRepairAdvice =
    ". Or try `ldb repair` on a copy and, if that fails, `torc salvage`: see docs/OPERATIONS.md";
Result<std::optional<LostWrites>> find_lost_writes(const std::string& dir,
                                                   const rocksdb::Options& options,
                                                   LogHoles& holes);
// The words for logs that end at the number `last`, before `synced`.
std::string short_log_words(const std::string& dir, uint64_t last, uint64_t synced);

}  // namespace torc::storage
