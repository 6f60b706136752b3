#include "storage/rocks_scan.h"

#include <memory>

#include "storage/rocks_status.h"

namespace torc::storage {
namespace {

// If a table of level 0 does not open, RocksDB 7.8 gives it the range deletions of the table before
// it, and frees them twice (Version::AddIteratorsForLevel in db/version_set.cc). This iterator has
// none. Its status tells whether those tables open, and while it lives they stay open.
std::unique_ptr<rocksdb::Iterator> open_level_0(rocksdb::DB& db) {
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;
  options.fill_cache = false;
  std::unique_ptr<rocksdb::Iterator> it(db.NewIterator(options));
  it->Seek("\xff");  // behind all keys (key_codec.h), so it reads no data block
  return it;
}

}  // namespace

Status scan_db(rocksdb::DB& db, rocksdb::ReadOptions options, std::string_view begin,
               std::string_view end, const Engine::Visitor& visit) {
  const auto level_0 = open_level_0(db);
  if (!level_0->status().ok()) return from_rocks(level_0->status());
  options.fill_cache = false;
  const rocksdb::Slice bound = end;
  if (!end.empty()) options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> it(db.NewIterator(options));
  for (it->Seek(begin); it->Valid(); it->Next()) {
    if (!visit(it->key().ToStringView(), it->value().ToStringView())) break;
  }
  return from_rocks(it->status());
}

}  // namespace torc::storage
