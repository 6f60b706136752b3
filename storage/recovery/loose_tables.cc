#include "storage/recovery/loose_tables.h"

#include <rocksdb/sst_file_reader.h>

#include <deque>
#include <map>
#include <memory>

#include "storage/key_codec.h"
#include "storage/reconcile.h"
#include "storage/recovery/table_footer.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {

Status scan_loose_tables(const std::string& dir, const Engine::Visitor& visit) {
  const auto paths = list_files(dir, ".sst");
  if (!paths) return paths.error();
  const KeyRange range = data_range();
  rocksdb::Options options;
  options.env = env_with_checked_footers();
  const rocksdb::ReadOptions reading;  // the iterators refer to it
  std::deque<rocksdb::SstFileReader> tables;
  std::multimap<std::string, std::unique_ptr<rocksdb::Iterator>> by_next_key;
  const auto enqueue = [&](std::unique_ptr<rocksdb::Iterator> it) {
    if (!it->Valid() || it->key().compare(range.end) >= 0) return from_rocks(it->status());
    by_next_key.emplace(it->key().ToString(), std::move(it));
    return Status();
  };
  for (const auto& path : *paths) {
    if (Status opened = from_rocks(tables.emplace_back(options).Open(path)); !opened.ok())
      return opened;
    std::unique_ptr<rocksdb::Iterator> it(tables.back().NewIterator(reading));
    it->Seek(range.begin);
    if (Status read = enqueue(std::move(it)); !read.ok()) return read;
  }

  std::string joined;
  while (!by_next_key.empty()) {
    const auto first = by_next_key.extract(by_next_key.begin());
    if (Status done = join_into(joined, first.mapped()->value().ToStringView()); !done.ok())
      return done;
    first.mapped()->Next();
    if (Status read = enqueue(std::move(first.mapped())); !read.ok()) return read;
    if (by_next_key.contains(first.key())) continue;
    if (!visit(first.key(), joined)) break;
    joined.clear();
  }
  return {};
}

}  // namespace torc::storage
