#include "storage/recovery/log_stamp.h"

#include <xxhash.h>

#include <iterator>

namespace torc::storage {

std::string log_stamp_of(const rocksdb::DB& db) {
  std::string id;
  db.GetDbIdentity(id);
  XXH64_canonical_t stamp;
  XXH64_canonicalFromHash(&stamp, XXH3_64bits(id.data(), id.size()));
  return {std::begin(stamp.digest), std::end(stamp.digest)};
}

std::string_view log_stamp_in(const rocksdb::WriteBatch& batch) {
  struct Reader : rocksdb::WriteBatch::Handler {
    void LogData(const rocksdb::Slice& data) override { stamp = {data.data(), data.size()}; }
    bool Continue() override { return stamp.empty(); }
    std::string_view stamp;
  } reader;
  batch.Iterate(&reader);  // the replay reports a batch that is damaged
  return reader.stamp;
}

}  // namespace torc::storage
