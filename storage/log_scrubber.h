// LogScrubber: verifies the checksums in the logs of an open store. RocksDB reads them only at the
// next start; until then their writes are in memory as well, and a flush saves them. A write that
// is under way can look like damage. Called from any thread. Used by RocksEngine only.
#pragma once

#include <rocksdb/db.h>

#include <chrono>
#include <cstdint>
#include <mutex>

namespace torc::storage {

class LogScrubber {
 public:
  static constexpr uint64_t kBytesPerSecond = 256 << 10;

  // Reads the next part, at most about once a second. Tells of each damaged log once.
  bool finds_damage(rocksdb::DB& db);
  // Reads all logs that the store needs.
  static bool finds_damage_anywhere(rocksdb::DB& db);

 private:
  // About so many bytes; no further than the end of the newest log. True: damage.
  bool read_on(rocksdb::DB& db, uint64_t bytes);

  std::mutex mutex_;
  std::chrono::steady_clock::time_point read_at_;  // not before
  uint64_t log_ = 0;                               // the number of the log to go on with
  uint64_t offset_ = 0;                            // and where
  uint64_t damaged_ = 0;                           // the last such log
};

}  // namespace torc::storage
