// Checks the order of the records in a manifest, RocksDB's list of its tables. RocksDB checks only
// each record by itself. Called before RocksDB reads a store or a backup.
#pragma once

#include <filesystem>

#include "storage/status.h"

namespace torc::storage {

// A corruption if the manifest of the store in `dir` repeats records, at which RocksDB would abort,
// or lacks the record of a flush, whose table RocksDB would delete. Reads up to the first record
// that is torn or has a wrong checksum; RocksDB reports such damage, and a missing file, itself.
// kIoError: it cannot be read.
Status check_manifest(const std::filesystem::path& dir);

}  // namespace torc::storage
