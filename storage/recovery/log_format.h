// Reads the format that RocksDB's logs and manifests share (its db/log_format.h): blocks of
// fragments, each with a checksum. A record is one fragment or several.
#pragma once

#include <cstdint>
#include <istream>
#include <optional>
#include <string>

namespace torc::storage {

struct LogFragment {
  std::string bytes;
  bool ends_record = false;
};

// Advances `offset` past it. Nullopt at the end of the file, and at damage.
// REQUIRES: `file` is at `offset`, which is 0 or the end of a fragment. (tellg() is a system call.)
std::optional<LogFragment> next_fragment(std::istream& file, uint64_t& offset);

}  // namespace torc::storage
