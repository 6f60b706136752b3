// Three faults of RocksDB 7.8, all in its code for range deletions:
// * Next() drops the error of the table that it enters (facebook/rocksdb#11782). So each table is
//   entered by a Seek().
// * A step drops its error if it then skips a deleted range (facebook/rocksdb#11786).
// * A table of level 0 that does not open gets the range deletions of the one before it, which are
//   then freed twice (Version::AddIteratorsForLevel in db/version_set.cc).
// A Probe finds the last two errors.
#include "storage/rocks/rocks_scan.h"

#include <rocksdb/metadata.h>
#include <rocksdb/perf_context.h>

#include <utility>
#include <vector>

#include "storage/rocks/rocks_status.h"
#include "storage/rocks/table_partitions.h"

namespace torc::storage {
namespace {

// An iterator without range deletions. While it lives, the tables of level 0 stay open.
class Probe {
 public:
  Probe(rocksdb::DB& db, rocksdb::ReadOptions options) {
    options.ignore_range_deletions = true;
    it_.reset(db.NewIterator(options));
    it_->Seek("\xff");  // behind all keys (key_codec.h), so it reads no data block
  }

  // Repeats the step of `scan` that began at `from`, if it has skipped a deleted range.
  // False: that has failed.
  bool confirms(std::string_view from, const rocksdb::Iterator& scan) {
    // Not all of a deleted range, which may hold gigabytes.
    constexpr size_t kBytesMax = 256 << 10;
    if (std::exchange(seen_skips_, skips_) == skips_ || bytes_ > kBytesMax) return true;
    for (it_->Seek(from); it_->Valid(); it_->Next()) {
      if (it_->key() != from) bytes_ += it_->key().size() + it_->value().size();
      if (bytes_ > kBytesMax || (scan.Valid() && it_->key().compare(scan.key()) >= 0)) break;
    }
    return it_->status().ok();
  }

  void on_visit() { bytes_ = 0; }
  Status status() const { return from_rocks(it_->status()); }

 private:
  std::unique_ptr<rocksdb::Iterator> it_;
  size_t bytes_ = 0;  // read since the last key was visited
  // Of this thread.
  const uint64_t& skips_ = rocksdb::get_perf_context()->internal_range_del_reseek_count;
  uint64_t seen_skips_ = skips_;
};

}  // namespace

Status RocksScan::run(rocksdb::ReadOptions options, std::string_view begin, std::string_view end,
                      const Engine::Visitor& visit) {
  options.fill_cache = false;
  options.table_filter = table_filter_for(begin, end);
  rocksdb::Slice bound = end;  // of the present piece of the range; empty: none
  if (!end.empty()) options.iterate_upper_bound = &bound;
  Probe probe(db_, options);
  if (!probe.status().ok()) return probe.status();
  const std::unique_ptr<rocksdb::Iterator> it(db_.NewIterator(options));
  const std::shared_ptr<const Keys> tables = first_keys(*it);
  std::string key(begin);
  for (auto next = tables->upper_bound(begin);; key = *next++) {
    const bool is_last = next == tables->end() || (!end.empty() && *next >= end);
    bound = is_last ? end : *next;
    for (it->Seek(key);; it->Next()) {
      if (!probe.confirms(key, *it)) return probe.status();
      if (!it->Valid() || (!is_last && it->key().compare(bound) >= 0)) break;
      key = it->key().ToStringView();
      probe.on_visit();
      if (!visit(key, it->value().ToStringView())) return {};
    }
    if (is_last || !it->status().ok()) return from_rocks(it->status());
  }
}

std::shared_ptr<const RocksScan::Keys> RocksScan::first_keys(rocksdb::Iterator& it) {
  std::string version;
  it.GetProperty("rocksdb.iterator.super-version-number", &version);
  const std::lock_guard lock(mutex_);
  if (first_keys_ != nullptr && version == version_) return first_keys_;
  std::vector<rocksdb::LiveFileMetaData> tables;
  db_.GetLiveFilesMetaData(&tables);
  auto keys = std::make_shared<Keys>();
  for (rocksdb::LiveFileMetaData& table : tables) {
    if (table.level > 0) keys->insert(std::move(table.smallestkey));
  }
  version_ = std::move(version);
  return first_keys_ = std::move(keys);
}

}  // namespace torc::storage
