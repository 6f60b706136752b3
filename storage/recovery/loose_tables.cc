#include "storage/recovery/loose_tables.h"

#include <rocksdb/sst_file_reader.h>

#include <map>
#include <memory>

#include "storage/records/reconcile.h"
#include "storage/recovery/table_footer.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/store_files.h"

namespace torc::storage {

Result<LooseTables> LooseTables::open(const std::string& dir) {
  const auto paths = list_files(dir, ".sst");
  if (!paths) return std::unexpected(paths.error());
  rocksdb::Options options;
  options.env = env_with_checked_footers();
  LooseTables loose;
  for (const auto& path : *paths) {
    loose.tables_.push_back(std::make_shared<rocksdb::SstFileReader>(options));
    if (Status opened = from_rocks(loose.tables_.back()->Open(path)); !opened.ok())
      return std::unexpected(opened);
  }
  return loose;
}

Status LooseTables::scan(const std::string& begin, const std::string& end,
                         const Engine::Visitor& visit) const {
  const rocksdb::ReadOptions reading;  // the iterators refer to it
  std::multimap<std::string, std::unique_ptr<rocksdb::Iterator>> by_next_key;
  const auto enqueue = [&](std::unique_ptr<rocksdb::Iterator> it) {
    if (!it->Valid() || it->key().compare(end) >= 0) return from_rocks(it->status());
    by_next_key.emplace(it->key().ToString(), std::move(it));
    return Status();
  };
  for (const auto& table : tables_) {
    std::unique_ptr<rocksdb::Iterator> it(table->NewIterator(reading));
    it->Seek(begin);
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
