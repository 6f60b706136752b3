// LooseTables: reads the records of a store from its tables alone, when no manifest lists them. A
// record is the join of what the tables hold for its key. Changes no file.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "storage/engine/engine.h"

namespace rocksdb {
class SstFileReader;
}

namespace torc::storage {

class LooseTables {
 public:
  // Opens all tables in `dir` at once, and fails if one of them cannot be read.
  static Result<LooseTables> open(const std::string& dir);

  // As Engine::scan(). Records that were purged, or dropped with their partition, can be among
  // them. REQUIRES: the range is within data_range().
  Status scan(const std::string& begin, const std::string& end, const Engine::Visitor& visit) const;

 private:
  std::vector<std::shared_ptr<rocksdb::SstFileReader>> tables_;
};

}  // namespace torc::storage
