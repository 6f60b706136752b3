// The verdict on a closed store. A store is the tables that its manifest lists, and the unbroken
// run of log records that follows them; it is sound if that reaches its synced mark. The
// examination only reads, so a store that is refused stays as it was.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "storage/common/status.h"
#include "storage/engine/remedy.h"

namespace rocksdb {
struct Options;
}

namespace torc::storage {

struct Examination {
  Verdict verdict = Verdict::kSound;
  std::string words;  // the reason, unless it is sound

  // What RocksDB has reported; empty: nothing. Damage to a log beyond the mark is a torn tail.
  std::string table_error;
  std::string log_error;
  uint64_t tables_end = 0;  // the number of the last write in the listed tables
  uint64_t end = 0;         // likewise, with the logs
  // Not listed, so RocksDB would delete them, though it is in doubt that the rest has their writes.
  std::vector<std::filesystem::path> doubtful_tables;
};

// Errors say nothing about the store. kInUse: a process has it open; kIoError: a file cannot be
// read, which may pass; kInvalidArgument: a log is of another store.
Result<Examination> examine_store(const std::filesystem::path& dir,
                                  const rocksdb::Options& options);

// The words for logs that end at the number `last`, before `synced`.
std::string short_log_words(const std::string& dir, uint64_t last, uint64_t synced);

}  // namespace torc::storage
