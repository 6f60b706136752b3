#include "storage/recovery/log_scrubber.h"

#include <rocksdb/transaction_log.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <utility>

#include "storage/recovery/log_format.h"
#include "storage/recovery/special_files.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/memtables.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {
namespace {

namespace fs = std::filesystem;

// Some bytes from each end of the first `bytes` of a file. What it lacks is zero. Nullopt: it
// exists and does not open, which tells nothing.
std::optional<std::string> ends_of(const fs::path& path, uint64_t bytes) {
  std::ifstream file = open_to_read(path);
  if (!file && errno != ENOENT) return std::nullopt;
  const auto each = static_cast<std::streamsize>(std::min<uint64_t>(bytes, 64));
  std::string ends(static_cast<size_t>(2 * each), '\0');
  file.seekg(0).read(ends.data(), each);
  file.seekg(static_cast<std::streamoff>(bytes) - each).read(ends.data() + each, each);
  return ends;
}

}  // namespace

void LogScrubber::look() {
  constexpr auto kInterval = std::chrono::milliseconds(900);  // a call each second is never early
  const std::lock_guard lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  const bool is_due = now >= read_at_;
  if (is_due) read_at_ = now + kInterval;
  const uint64_t known = sound_from_;
  const bool is_damaged = has_lost_log() || (is_due && read_on(kBytesPerSecond));
  if (sound_from_ != known) ++found_;
  // A flush does not replace a log that is still empty.
  if (is_damaged || has_unsaved_writes()) flush_memtables(db_, false);
}

bool LogScrubber::has_unsaved_writes() const {
  return oldest_needed_log(db_) < sound_from_ && !are_memtables_empty(db_);
}

bool LogScrubber::save_writes() {
  const std::lock_guard lock(mutex_);
  log_ = 0;
  // The flush after an earlier find may not have ended.
  if (has_lost_log() || read_on(UINT64_MAX) || sound_from_ != 0) flush_memtables(db_, true);
  return !has_unsaved_writes();
}

void LogScrubber::note_damage(uint64_t log) {
  sound_from_ = std::max(sound_from_.load(), log + 1);
}

bool LogScrubber::has_lost_log() {
  // A write behind the end of a file that was cut fills the gap with zeros. No log begins so.
  constexpr std::string_view kNoHeader("\0\0\0\0\0\0\0", 7);
  uint64_t newest_lost = 0;
  for (const auto& [path, inode] : new_logs_.take()) logs_[path].inode = inode;
  for (auto& [path, seen] : logs_) {
    // If a copy was renamed over it, RocksDB writes on to a file without a name.
    const bool has_changed = is_missing(path) ||
                             ends_of(path, seen.bytes).value_or(seen.ends) != seen.ends ||
                             inode_of(path).value_or(seen.inode) != seen.inode;
    std::error_code error;
    const uint64_t bytes = fs::file_size(path, error);
    if (const auto ends = error ? std::nullopt : ends_of(path, bytes))
      seen = {bytes, *ends, seen.inode};
    if (has_changed || seen.ends.starts_with(kNoHeader))
      newest_lost = std::max(newest_lost, number_of_log(path));
  }
  // Last, since RocksDB itself deletes the logs that it no longer needs.
  std::unique_ptr<rocksdb::LogFile> current;
  const uint64_t oldest = oldest_needed_log(db_);
  std::erase_if(logs_, [&](const auto& log) { return number_of_log(log.first) < oldest; });
  const bool is_lost = (newest_lost != 0 && newest_lost >= oldest) ||
                       db_.GetCurrentWalFile(&current).IsPathNotFound();
  if (is_lost) note_damage(std::max(newest_lost, oldest));
  return is_lost;
}

bool LogScrubber::read_on(uint64_t bytes) {
  const auto current = current_log(db_);
  if (!current) return false;
  auto logs = files_of(db_.GetName(), ".log");
  std::ranges::sort(logs, {}, number_of_log);
  for (const fs::path& path : logs) {
    const uint64_t number = number_of_log(path);
    if (number > *current) break;  // not of this store
    std::error_code error;
    const uint64_t size = fs::file_size(path, error);
    if (error || number < std::max({log_, oldest_needed_log(db_), sound_from_.load()})) continue;
    if (std::exchange(log_, number) != number) offset_ = 0;
    std::ifstream file = open_to_read(path);
    for (file.seekg(static_cast<std::streamoff>(offset_)); file && offset_ < size;) {
      if (bytes == 0) return false;
      const uint64_t before = offset_;
      if (!next_fragment(file, offset_)) {
        if (file.eof() && number == torn_.number()) break;
        note_damage(number);
        return true;
      }
      bytes -= std::min(bytes, offset_ - before);
    }
  }
  log_ = 0;
  return false;
}

}  // namespace torc::storage
