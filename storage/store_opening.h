// What RocksEngine does around opening a store, so that a damaged one loses nothing more by it.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/options.h>

#include <cstdint>
#include <optional>
#include <string>

namespace torc::storage {

// As rocksdb::DB::Open. If that fails, it deletes the tables that it has made of the logs so far:
// each attempt would leave more of them, and `ldb repair` fails on two with the same writes.
rocksdb::Status open_or_clean_up(rocksdb::Options options, const std::string& dir,
                                 rocksdb::DB*& db);

// Whether the logs of a store that does not open can be replayed whole, so that the damage must be
// in a table. Tries it in a store of its own, below `dir`.
bool are_logs_whole(const std::string& dir, rocksdb::Options options);

// RocksDB takes a manifest that has lost its end for one whose last entry was torn by a crash. It
// would open without the newest tables, and delete them. Nor does it miss the oldest log. This says
// so, before a store is opened, which would retire its logs: a whole one that is put back later
// would be deleted. Nullopt when the logs begin where the listed tables end, and reach `synced`.
struct LostWrites {
  std::string words;
  bool are_in_tables = false;  // that the manifest does not list: opening would delete them
};
inline constexpr const char* kRepairAdvice =
    ". Or repair the store with ldb, as docs/OPERATIONS.md says";
std::optional<LostWrites> find_lost_writes(const std::string& dir, rocksdb::Options options,
                                           uint64_t synced);
// The words for logs that end at the number `last`, before `synced`.
std::string short_log_words(const std::string& dir, uint64_t last, uint64_t synced);

}  // namespace torc::storage
