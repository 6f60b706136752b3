#include "storage/rocks/compression_ratio.h"

#include <rocksdb/table_properties.h>

namespace torc::storage {

double CompressionRatio::of(rocksdb::DB& db, uint64_t generation) {
  using Clock = std::chrono::steady_clock;
  constexpr int kRestTimes = 100;
  const std::lock_guard lock(mutex_);
  const Clock::time_point began = Clock::now();
  if (generation == generation_ || began < ask_from_) return ratio_;
  rocksdb::TablePropertiesCollection tables;
  if (db.GetPropertiesOfAllTables(&tables).ok()) {
    uint64_t raw = 0;
    uint64_t stored = 0;
    for (const auto& [name, table] : tables) {
      raw += table->raw_key_size + table->raw_value_size;
      stored += table->data_size + table->index_size + table->filter_size;
    }
    if (stored > 0) ratio_ = static_cast<double>(raw) / static_cast<double>(stored);
  }
  generation_ = generation;
  ask_from_ = began + (Clock::now() - began) * kRestTimes;
  return ratio_;
}

}  // namespace torc::storage
