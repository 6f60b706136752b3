// A sector of a table that the disk cannot read is damage like one with wrong bytes, and is
// repaired alike. RocksDB takes it for a failure of the whole disk; this file system tells it
// "corruption" instead. Used by rocks_options only.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>

namespace torc::storage {

// `disk`, but a read of a table that ends in EIO or the like is tried again for some seconds, and
// is then a corruption with kBadSectorWords. Later ones in that table are so at once. It must
// outlive its files.
std::shared_ptr<rocksdb::FileSystem> with_bad_sectors_as_damage(
    const std::shared_ptr<rocksdb::FileSystem>& disk);

}  // namespace torc::storage
