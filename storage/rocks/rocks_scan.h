// RocksScan: scans a RocksDB so that damage is an error. The iterator of RocksDB 7.8 can skip a
// table that it cannot read, or crash at one. For any thread. Used by RocksEngine and
// CheckpointReader.
#pragma once

#include <rocksdb/db.h>

#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>

#include "storage/engine/engine.h"

namespace torc::storage {

// The state that several scans share.
class RocksSnapshot : public Snapshot {
 public:
  explicit RocksSnapshot(rocksdb::DB& db) : db_(db), held_(db.GetSnapshot()) {}
  ~RocksSnapshot() override { db_.ReleaseSnapshot(held_); }
  RocksSnapshot(const RocksSnapshot&) = delete;
  RocksSnapshot& operator=(const RocksSnapshot&) = delete;
  const rocksdb::Snapshot* get() const { return held_; }

 private:
  rocksdb::DB& db_;
  const rocksdb::Snapshot* const held_;
};

class RocksScan {
 public:
  explicit RocksScan(rocksdb::DB& db) : db_(db) {}

  // As Engine::scan(). Puts no records into the block cache. May also fail for the next block or
  // table behind the range, or for damage in a deleted range. Can miss damage between two deleted
  // ranges, if the first still holds over 256 KiB and no key is visited between it and the damage.
  Status run(rocksdb::ReadOptions options, std::string_view begin, std::string_view end,
             const Engine::Visitor& visit);

 private:
  using Keys = std::set<std::string, std::less<>>;

  // Of the tables below level 0. If `it` has others, a compaction has just read those.
  std::shared_ptr<const Keys> first_keys(rocksdb::Iterator& it);

  rocksdb::DB& db_;
  std::mutex mutex_;
  std::string version_;  // of the store, when first_keys_ was made
  std::shared_ptr<const Keys> first_keys_;
};

}  // namespace torc::storage
