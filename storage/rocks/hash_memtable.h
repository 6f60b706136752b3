// A memtable for RocksDB in which a write costs an append and a look-up in a hash table
// (memtable_index.h); keys are sorted only for a scan or a flush (memtable_order.h). It leaves no
// trace on disk: a store that was written with it opens with RocksDB's skip list, and the reverse.
#pragma once

#include <rocksdb/memtablerep.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>

namespace torc::storage {

// For memtables of about so many bytes. With a version of RocksDB that rocks_internals.h does not
// know, they are RocksDB's skip lists.
// REQUIRES: keys are ordered by their bytes, and allow_concurrent_memtable_write is off.
std::shared_ptr<rocksdb::MemTableRepFactory> hash_memtables(size_t memtable_bytes);

// While it lives, memtables expect this thread to insert these keys, in about this order, and load
// what they need for many at once. Only a hint: RocksDB itself shows them one key at a time.
class UpcomingKeys {
 public:
  explicit UpcomingKeys(std::span<const std::string_view> keys);
  ~UpcomingKeys();
  UpcomingKeys(const UpcomingKeys&) = delete;
  UpcomingKeys& operator=(const UpcomingKeys&) = delete;
};

}  // namespace torc::storage
