// Each table has a property that says which partitions it holds, so that a scan of one partition
// can leave out the tables that have none of its keys. In such a table RocksDB would read the next
// block, which may be a value of 16 MiB, for each empty partition. Any thread.
#pragma once

#include <rocksdb/table_properties.h>

#include <functional>
#include <memory>
#include <string_view>

namespace torc::storage {

// Writes the property into each new table.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> partition_collectors();

// False for a table that an earlier release or one of RocksDB's tools has written.
bool lists_partitions(const rocksdb::TableProperties& table);

// Returns a ReadOptions::table_filter, which passes every table that may hold a key of
// [begin, end). The function is empty unless the range lies within one partition.
std::function<bool(const rocksdb::TableProperties&)> table_filter_for(std::string_view begin,
                                                                      std::string_view end);

}  // namespace torc::storage
