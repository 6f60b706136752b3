// LogScrubber: verifies the logs of an open store. RocksDB reads them only at the next start; until
// then their writes are in memory as well, and a flush saves them. Call it between two writes: one
// that is under way looks like damage. Used by RocksEngine only.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "storage/recovery/new_logs.h"
#include "storage/recovery/torn_log.h"

namespace torc::storage {

class LogScrubber {
 public:
  static constexpr uint64_t kBytesPerSecond = 256 << 10;

  LogScrubber(rocksdb::DB& db, const TornLog& torn, NewLogs& new_logs)
      : db_(db), torn_(torn), new_logs_(new_logs) {
    new_logs.watch(db);
  }

  // Begins a flush if a log that the store needs is lost since the last call, or has a wrong
  // checksum in the next part. Reads a part at most about once a second.
  void look();
  // Whether such a log has writes that are in no table yet. For any thread.
  bool has_unsaved_writes() const;
  // Reads all logs, and flushes if one is damaged. False: that has failed.
  bool save_writes();
  // How often look() has found new damage. For any thread.
  uint64_t found() const { return found_; }

 private:
  struct SeenLog {
    uint64_t bytes = 0;
    std::string ends;
    uint64_t inode = 0;
  };

  // Deleted, replaced, or cut within what it held at the last call.
  bool has_lost_log();
  // About so many bytes; no further than the end of the newest log. True: damage.
  bool read_on(uint64_t bytes);
  void note_damage(uint64_t log);

  rocksdb::DB& db_;
  const TornLog& torn_;
  NewLogs& new_logs_;
  std::atomic<uint64_t> found_ = 0;
  std::atomic<uint64_t> sound_from_ = 0;  // above the numbers of all lost or damaged logs
  std::mutex mutex_;
  std::map<std::string, SeenLog> logs_;            // by path
  std::chrono::steady_clock::time_point read_at_;  // not before
  uint64_t log_ = 0;                               // the number of the log to go on with
  uint64_t offset_ = 0;                            // and where
};

}  // namespace torc::storage
