// Format1Translator: turns the entries of a store of format 1 into those of format 2. In format 1
// a record's key has no position (key_codec.h), an expiry time is an HLC, and there is neither a
// summary nor a floor of expiries. The other values of the daemon are the same. A record comes out
// with the same bytes on every replica. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/engine.h"

namespace torc::storage {

class Format1Translator {
 public:
  // Of an engine key of format 1; nullopt if it is not that of a record.
  static std::optional<uint32_t> partition_of(std::string_view key);

  // Appends what takes the place of this entry. kCorruption: format 1 has no such entry.
  Status translate(std::string_view key, std::string_view value, std::vector<Mutation>& out);
  // Appends the summary. REQUIRES: every entry was translated once.
  void finish(std::vector<Mutation>& out) const;

 private:
  uint64_t version_bound_ = 0;
};

}  // namespace torc::storage
