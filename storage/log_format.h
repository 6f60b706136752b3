// Reads the format that RocksDB's logs and manifests share (its db/log_format.h): blocks of
// fragments, each with a checksum. A record is one fragment or several.
#pragma once

#include <istream>
#include <optional>
#include <string>

namespace torc::storage {

struct LogFragment {
  std::string bytes;
  bool ends_record = false;
};

// Nullopt at the end of the file, and at damage. REQUIRES: `file` is at its beginning, or at the
// end of a fragment.
std::optional<LogFragment> next_fragment(std::istream& file);

}  // namespace torc::storage
