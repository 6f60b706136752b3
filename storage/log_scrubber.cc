#include "storage/log_scrubber.h"

#include <algorithm>
#include <fstream>
#include <utility>

#include "storage/log_format.h"
#include "storage/store_files.h"

namespace torc::storage {

bool LogScrubber::finds_damage(rocksdb::DB& db) {
  const std::lock_guard lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  if (now < read_at_) return false;
  read_at_ = now + std::chrono::milliseconds(900);  // a call each second is never too early
  return read_on(db, kBytesPerSecond);
}

bool LogScrubber::finds_damage_anywhere(rocksdb::DB& db) {
  return LogScrubber().read_on(db, UINT64_MAX);
}

bool LogScrubber::read_on(rocksdb::DB& db, uint64_t bytes) {
  uint64_t oldest_needed = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep, &oldest_needed);
  auto logs = files_of(db.GetName(), ".log");
  std::ranges::sort(logs, {}, number_of_file);
  for (const std::filesystem::path& path : logs) {
    const uint64_t number = number_of_file(path);
    std::error_code error;
    const uint64_t size = std::filesystem::file_size(path, error);
    if (error || number < std::max({log_, oldest_needed, damaged_ + 1})) continue;
    if (std::exchange(log_, number) != number) offset_ = 0;
    std::ifstream file(path, std::ios::binary);
    for (file.seekg(static_cast<std::streamoff>(offset_)); file && offset_ < size;) {
      if (bytes == 0) return false;
      if (!next_fragment(file)) {
        damaged_ = number;
        return true;
      }
      const uint64_t before = std::exchange(offset_, static_cast<uint64_t>(file.tellg()));
      bytes -= std::min(bytes, offset_ - before);
    }
  }
  log_ = 0;
  return false;
}

}  // namespace torc::storage
