// Checks that a manifest, RocksDB's list of its tables, has all its records, and in order. RocksDB
// checks only each record by itself. The checks run before RocksDB changes a store or reads a
// backup.
#pragma once

#include <rocksdb/db.h>

#include <filesystem>

#include "storage/common/status.h"
#include "storage/recovery/synced_mark.h"

namespace torc::storage {

// A corruption if the manifest of the store in `dir` repeats records. No call of RocksDB can tell,
// since a build with assertions, as Debian's, aborts there. Reads up to the first record that is
// torn or has a wrong checksum; RocksDB reports such damage, and a missing file, itself.
// kIoError: it cannot be read.
Status check_manifest(const std::filesystem::path& dir);

// Notes how far this store has synced its manifest. If that cannot be read, the mark stays behind.
void mark_manifest(rocksdb::DB& db, SyncedMark& mark);
// Whether records before the mark were cut out of this file, or off its end. False if the mark is
// of another manifest. kIoError: it cannot be read.
Result<bool> has_lost_records(const std::filesystem::path& manifest, const ManifestMark& mark);

}  // namespace torc::storage
