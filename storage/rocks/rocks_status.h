// What RocksDB reports, in the terms of status.h. Used by the files that include rocksdb only.
#pragma once

#include <rocksdb/status.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "storage/common/status.h"

namespace torc::storage {

inline Status from_rocks(const rocksdb::Status& status) {
  if (status.ok()) return {};
  // A file of the store that is gone is damage, too.
  if (status.IsCorruption() || status.IsPathNotFound()) {
    // RocksDB looks for a missing table under LevelDB's name last, and reports that one.
    std::string text = status.ToString();
    if (const size_t at = text.find(".ldb: "); at != std::string::npos) text.replace(at, 4, ".sst");
    // "file is too short (N bytes) to be an sstablePATH": N can be the size that it should have.
    // Later versions say "... mismatch between expected N and file system M sstable: PATH".
    constexpr std::string_view kLostEnd = "Corruption: a table has lost its end: ";
    constexpr std::string_view kEnd = " sstable";
    if (const size_t at = text.find(kEnd); at != std::string::npos) {
      text.erase(0, text.find_first_not_of(": ", at + kEnd.size()));
      text.insert(0, kLostEnd);
    }
    // Version 9.10 says "Sst file size mismatch: PATH. Expected N, actual size M" for the same.
    constexpr std::string_view kMismatch = "Corruption: Sst file size mismatch: ";
    if (text.starts_with(kMismatch) && text.contains(". Expected ")) {
      text.erase(text.rfind(". Expected "));
      text.replace(0, kMismatch.size(), kLostEnd);
    }
    // Each table of a wrong size has a line.
    if (text.ends_with('\n')) text.pop_back();
    std::ranges::replace(text, '\n', ' ');
    return {StatusCode::kCorruption, std::move(text)};
  }
  if (status.IsNoSpace()) return {StatusCode::kDiskFull, status.ToString()};
  return {StatusCode::kIoError, status.ToString()};
}

// RocksDB has no error code for a LOCK held by another process, only this text (env/fs_posix.cc).
inline bool is_lock_refused(const rocksdb::Status& status) {
  const std::string text = status.ToString();
  return status.IsIOError() && (text.find("lock hold by current process") != std::string::npos ||
                                text.find("While lock file") != std::string::npos);
}

inline Status in_use(const std::string& dir, const rocksdb::Status& refusal) {
  return {StatusCode::kInUse, "data directory " + dir + " is in use (" + refusal.ToString() + ")"};
}

}  // namespace torc::storage
