#include "storage/rocks/compaction_room.h"

#include <algorithm>
#include <cstdlib>
#include <format>
#include <map>
#include <string>

namespace torc::storage {

uint64_t compaction_room(rocksdb::DB& db) {
  using Properties = rocksdb::DB::Properties;
  // This estimate counts a byte once for each time that it will be rewritten, so it is only a
  // bound.
  uint64_t to_rewrite = 0;
  db.GetIntProperty(Properties::kEstimatePendingCompactionBytes, &to_rewrite);
  if (to_rewrite == 0) return 0;

  uint64_t base_level = 0;
  std::map<std::string, std::string> statistics;
  db.GetIntProperty(Properties::kBaseLevel, &base_level);
  db.GetMapProperty(Properties::kCFStats, &statistics);
  const auto bytes_of = [&statistics](uint64_t level) -> uint64_t {
    const std::string& text = statistics[std::format("compaction.L{}.SizeBytes", level)];
    return std::strtoull(text.c_str(), nullptr, 10);
  };
  return std::min(to_rewrite, bytes_of(0) + bytes_of(base_level));
}

}  // namespace torc::storage
