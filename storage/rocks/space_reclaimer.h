// SpaceReclaimer: gives back the space of deleted ranges and of garbage. RocksDB only marks them,
// and rewrites the tables below when enough else is written, which may be never. This rewrites one
// table after the other, and rests in between, so that requests find the disk free most of the
// time. It rewrites the tables of earlier releases in the same way. Has a thread of its own. Used
// by RocksEngine only.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace torc::storage {

class SpaceReclaimer {
 public:
  // `db` outlives this.
  explicit SpaceReclaimer(rocksdb::DB& db) : db_(db) {}
  // Ends all background work of the store, which must be closed next. What is left is done by
  // RocksDB one day.
  ~SpaceReclaimer();

  // The keys of [begin, end) were deleted. Returns at once; deletions that follow soon are handled
  // together. REQUIRES: called by one thread.
  void reclaim(std::string_view begin, std::string_view end);
  // Rewrites the tables of earlier releases, whose indexes can only be cached as a whole. Returns
  // at once. REQUIRES: called by the thread that calls reclaim().
  void rewrite_old_tables();

 private:
  void wake();
  void add_range(std::string_view begin, std::string_view end);
  void add_old_tables();
  void run();
  // Rewrites the tables that hold keys of [begin, end]. False when it was stopped.
  bool rewrite(std::string_view begin, std::string_view end);
  bool rest(std::chrono::nanoseconds time);  // likewise
  // The last keys of the tables in the lowest level, between the two, in order.
  std::vector<std::string> table_ends(std::string_view begin, std::string_view end) const;

  rocksdb::DB& db_;
  std::atomic<bool> stopping_ = false;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::string begin_;  // what to do next; nothing when end_ is empty
  std::string end_;
  bool seeks_old_tables_ = false;
  std::thread thread_;  // from the first call on
};

}  // namespace torc::storage
