// Which files a store has: in its directory, and by its own lists.
#pragma once

#include <rocksdb/db.h>

#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "storage/common/status.h"

namespace torc::storage {

// With such an extension, as ".sst"; null: all. kIoError: the directory cannot be read to its end.
Result<std::vector<std::filesystem::path>> list_files(const std::filesystem::path& dir,
                                                      const char* extension);
// Likewise, but none then.
std::vector<std::filesystem::path> files_of(const std::filesystem::path& dir,
                                            const char* extension);
// Also a link to nothing. False if the disk does not tell.
bool is_missing(const std::filesystem::path& file);
// kIoError, by errno.
Status read_error(const std::filesystem::path& file);
// 12 for "000012.log".
uint64_t number_of_log(const std::filesystem::path& log);
// The writes of all logs with lower numbers are in tables.
uint64_t oldest_needed_log(rocksdb::DB& db);
// The number of the log that takes the writes. Nullopt: its file cannot be found.
std::optional<uint64_t> current_log(rocksdb::DB& db);
// The name in the file CURRENT; empty unless that is one whole line, as RocksDB demands. Nullopt:
// it cannot be read, as when the process has no descriptor left.
std::optional<std::string> read_current(const std::filesystem::path& dir);
// Likewise, but empty then.
std::string manifest_of(const std::filesystem::path& dir);
// The names of those that its manifest lists.
std::set<std::filesystem::path> tables_of(rocksdb::DB& db);

}  // namespace torc::storage
