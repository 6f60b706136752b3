// Encodes mutations as a WriteBatch of RocksDB, in one pass. WriteBatch::Put() gives the same bytes
// for four times the work. They are those of a record in the log, so their format does not change.
#pragma once

#include <rocksdb/write_batch.h>

#include <span>

#include "storage/engine/engine.h"

namespace torc::storage {

// What `first` has, and then the mutations. REQUIRES: keys and values are shorter than 4 GiB.
rocksdb::WriteBatch with_mutations(const rocksdb::WriteBatch& first,
                                   std::span<const Mutation> mutations);

}  // namespace torc::storage
