#include "storage/rocks/space_reclaimer.h"

#include <rocksdb/convenience.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "storage/rocks/data_dir.h"
#include "storage/rocks/table_partitions.h"

namespace torc::storage {
namespace {

constexpr auto kGatherTime = std::chrono::milliseconds(500);
constexpr auto kRoomInterval = std::chrono::seconds(2);
// After each table it rests this many times as long as the table took.
constexpr int kRest = 3;

}  // namespace

SpaceReclaimer::~SpaceReclaimer() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  // A rewrite can wait for a flush or compaction that has no room, and ignores `stopping_` then.
  rocksdb::CancelAllBackgroundWork(&db_);
  if (thread_.joinable()) thread_.join();
}

void SpaceReclaimer::reclaim(std::string_view begin, std::string_view end) {
  add_range(begin, end);
  wake();
}

void SpaceReclaimer::rewrite_old_tables() {
  {
    const std::lock_guard lock(mutex_);
    seeks_old_tables_ = true;
  }
  wake();
}

void SpaceReclaimer::wake() {
  if (thread_.joinable()) {
    changed_.notify_one();
  } else {
    thread_ = std::thread([this] { run(); });
  }
}

void SpaceReclaimer::add_range(std::string_view begin, std::string_view end) {
  const std::lock_guard lock(mutex_);
  begin_ = end_.empty() ? std::string(begin) : std::min(begin_, std::string(begin));
  end_ = std::max(end_, std::string(end));
}

void SpaceReclaimer::add_old_tables() {
  rocksdb::TablePropertiesCollection properties;
  if (!db_.GetPropertiesOfAllTables(&properties).ok()) return;  // the next start tries again
  std::vector<rocksdb::LiveFileMetaData> tables;
  db_.GetLiveFilesMetaData(&tables);
  for (const rocksdb::LiveFileMetaData& table : tables) {
    const auto found = properties.find(table.db_path + table.name);
    if (found != properties.end() && !lists_partitions(*found->second))
      add_range(table.smallestkey, table.largestkey);
  }
}

void SpaceReclaimer::run() {
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return stopping_ || seeks_old_tables_ || !end_.empty(); });
    if (!stopping_ && std::exchange(seeks_old_tables_, false)) {
      lock.unlock();
      add_old_tables();
      lock.lock();
      continue;
    }
    changed_.wait_for(lock, kGatherTime, [this] { return stopping_.load(); });
    if (stopping_) return;
    const std::string begin = std::exchange(begin_, {});
    const std::string end = std::exchange(end_, {});
    lock.unlock();
    std::string from = begin;
    for (const std::string& table_end : table_ends(begin, end)) {
      if (!rewrite(from, table_end)) return;
      from = table_end + '\0';
    }
    if (!rewrite(from, end)) return;
    lock.lock();
  }
}

std::vector<std::string> SpaceReclaimer::table_ends(std::string_view begin,
                                                    std::string_view end) const {
  rocksdb::ColumnFamilyMetaData store;
  db_.GetColumnFamilyMetaData(&store);
  std::vector<std::string> ends;
  for (const rocksdb::LevelMetaData& level : store.levels) {
    if (level.level == 0 || level.files.empty()) continue;
    ends.clear();
    for (const rocksdb::SstFileMetaData& table : level.files) {
      if (table.largestkey >= begin && table.largestkey < end) ends.push_back(table.largestkey);
    }
  }
  std::ranges::sort(ends);
  return ends;
}

bool SpaceReclaimer::rewrite(std::string_view begin, std::string_view end) {
  while (!has_room_to_rewrite(db_.GetName()) || !can_create_files(db_.GetName())) {
    if (!rest(kRoomInterval)) return false;
  }
  const rocksdb::Slice first(begin.data(), begin.size());
  const rocksdb::Slice last(end.data(), end.size());
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.canceled = &stopping_;
  // Garbage lies in the lowest level, too. Tables that this call has just written are left alone.
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  const auto started = std::chrono::steady_clock::now();
  // A failure costs space, and shows in the store's other compactions.
  [[maybe_unused]] const rocksdb::Status compacted = db_.CompactRange(options, &first, &last);
  const auto took = std::chrono::steady_clock::now() - started;
  return rest(took * kRest);
}

bool SpaceReclaimer::rest(std::chrono::nanoseconds time) {
  std::unique_lock lock(mutex_);
  return !changed_.wait_for(lock, time, [this] { return stopping_.load(); });
}

}  // namespace torc::storage
