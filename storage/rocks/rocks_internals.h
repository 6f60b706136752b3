// What a memtable needs of RocksDB, and its public headers leave out. It is declared only for the
// version that it was checked against: for another, compare it with db/lookup_key.h, memory/arena.h
// and MemTable::Add(). Used by the hash memtable and its test only.
#pragma once

#include <rocksdb/memtablerep.h>
#include <rocksdb/version.h>

#include <cstddef>
#include <cstring>
#include <string_view>

#if ROCKSDB_MAJOR == 7 && ROCKSDB_MINOR == 8
#define TORC_KNOWS_ROCKS_INTERNALS

namespace ROCKSDB_NAMESPACE {

// The one function that is called. It is virtual there, and the library exports it.
class Arena {
 public:
  char* AllocateAligned(size_t bytes, size_t huge_page_bytes, Logger* logger);
};

}  // namespace ROCKSDB_NAMESPACE

namespace torc::storage {

// A LookupKey begins with three pointers: to the length of its internal key, to that key, and
// behind it.
inline std::string_view internal_key_of(const rocksdb::LookupKey& key) {
  const char* pointers[3];
  std::memcpy(static_cast<void*>(pointers), static_cast<const void*>(&key), sizeof pointers);
  return {pointers[1], pointers[2]};
}

}  // namespace torc::storage

#endif
