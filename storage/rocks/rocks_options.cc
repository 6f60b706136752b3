#include "storage/rocks/rocks_options.h"

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "storage/keys/key_codec.h"
#include "storage/recovery/bad_sectors.h"
#include "storage/recovery/table_footer.h"
#include "storage/rocks/hash_memtable.h"
#include "storage/rocks/info_log.h"
#include "storage/rocks/log_space.h"
#include "storage/rocks/table_partitions.h"

namespace torc::storage {
namespace {

// One takes the writes, one becomes a table, and one may wait for that.
constexpr int kMemtablesMax = 3;

// A compaction writes its tables anew before it deletes the old ones. What it may take then, about
// 16 tables of this size, has to fit into the reserve that the daemon keeps free (Replica).
constexpr uint64_t kTableBytesMin = 4 << 20;
constexpr uint64_t kTableBytesMax = 64 << 20;
constexpr uint64_t kTablesOfDisk = 160;

// The index of a table holds the last key of each block. So a block ends at a long key only after
// so many times its length: else the index would be as large as the table.
constexpr size_t kBytesPerIndexByte = 64;
// Such a value begins a block, or each read of a key before it would read it.
constexpr size_t kOwnBlockBytesMin = 16 << 10;
// A pass over all partitions reads a block once for each that has keys in it. So a large block
// ends before that can come to so many times the length of the key. This cuts more often than the
// rule above only where blocks span 8 partitions, so at most once in 8 partitions.
constexpr size_t kReadBytesPerIndexByte = 8 * kBytesPerIndexByte;

class BlockPolicy : public rocksdb::FlushBlockPolicy {
 public:
  explicit BlockPolicy(rocksdb::FlushBlockPolicy* by_size) : by_size_(by_size) {}
  // True: this record begins a block.
  bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    const size_t longest = std::max(key.size(), std::exchange(last_key_bytes_, key.size()));
    const size_t bytes_min = longest * kBytesPerIndexByte;
    const bool is_large = value.size() >= std::max(kOwnBlockBytesMin, bytes_min);
    const size_t grown = bytes_ + key.size() + value.size();
    const auto data = decode_data_key(key.ToStringView());
    const uint32_t partition = data ? data->partition : first_partition_;
    const bool is_wide = grown >= kOwnBlockBytesMin &&
                         grown * (partition - first_partition_) >= longest * kReadBytesPerIndexByte;
    const bool begins = (by_size_->Update(key, value) && bytes_ >= bytes_min) ||
                        ((is_large || is_wide) && bytes_ > 0);
    if (begins || bytes_ == 0) first_partition_ = partition;
    bytes_ = begins ? grown - bytes_ : grown;
    return begins;
  }

 private:
  const std::unique_ptr<rocksdb::FlushBlockPolicy> by_size_;
  size_t bytes_ = 0;              // of the present block
  uint32_t first_partition_ = 0;  // likewise
  size_t last_key_bytes_ = 0;
};

// Keeps the name of its base, so that RocksDB's tools understand the store's options.
struct BlockPolicyFactory : rocksdb::FlushBlockBySizePolicyFactory {
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(
      const rocksdb::BlockBasedTableOptions& options,
      const rocksdb::BlockBuilder& block) const override {
    return new BlockPolicy(FlushBlockBySizePolicyFactory::NewFlushBlockPolicy(options, block));
  }
};

std::shared_ptr<rocksdb::Cache> make_block_cache(const StoreMemory& memory) {
  rocksdb::LRUCacheOptions cache;
  cache.capacity = memory.cache_bytes - value_cache_bytes(memory.cache_bytes) +
                   std::min(memory.index_bytes, memory.cache_bytes / 2);
  // A block stays only if it fits into its shard, and the index of an old table can have megabytes.
  cache.num_shard_bits = 4;
  // Blocks that are read only once cannot push indexes and filters out of this part.
  cache.high_pri_pool_ratio = 0.8;
  return rocksdb::NewLRUCache(cache);
}

rocksdb::BlockBasedTableOptions make_table_options(const StoreMemory& memory) {
  rocksdb::BlockBasedTableOptions table;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  // Indexes and filters are cut into blocks of 4 KiB, so a read that misses them in the cache
  // fetches only one such block of each.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.index_block_restart_interval = 4;
  // With the exact last key of each block, the index tells the size of a large record
  // (Engine::approximate_bytes_of), and a range that begins behind a block does not read it.
  table.index_shortening = rocksdb::BlockBasedTableOptions::IndexShorteningMode::kNoShortening;
  table.flush_block_policy_factory = std::make_shared<BlockPolicyFactory>();
  // table_footer.cc knows these two.
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;

  // All that a table has in memory counts as part of the cache, so memory does not grow with data.
  table.block_cache = make_block_cache(memory);
  table.cache_index_and_filter_blocks = true;
  table.metadata_cache_options.top_level_index_pinning = rocksdb::PinningTier::kNone;
  table.metadata_cache_options.unpartitioned_pinning =
      memory.pins_old_indexes ? rocksdb::PinningTier::kAll : rocksdb::PinningTier::kNone;
  table.cache_usage_options.options_overrides[rocksdb::CacheEntryRole::kBlockBasedTableReader]
      .charged = rocksdb::CacheEntryRoleOptions::Decision::kEnabled;
  return table;
}

}  // namespace

rocksdb::Options make_options(StoreMemory& memory, uint64_t disk_bytes) {
  const uint64_t table_bytes =
      std::clamp(disk_bytes / kTablesOfDisk, kTableBytesMin, kTableBytesMax);
  memory.memtable_bytes = std::min<size_t>(memory.memtable_bytes, table_bytes * 3);
  rocksdb::Options options;
  // Never destroyed, like RocksDB's own: its threads may outlive main().
  static rocksdb::Env* const env =
      rocksdb::NewCompositeEnv(with_log_space_in_steps(with_lenient_info_log(with_checked_footers(
                                   with_bad_sectors_as_damage(rocksdb::FileSystem::Default())))))
          .release();
  options.env = env;
  options.target_file_size_base = table_bytes;
  options.max_bytes_for_level_base = table_bytes * 4;
  options.max_compaction_bytes = table_bytes * 8;
  // So RocksDB reports a damaged log; its default mode would silently drop everything behind the
  // damage. The synced mark then tells whether that is a loss (recovery/verdict.h).
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  options.write_dbid_to_manifest = true;  // for log_stamp.h; the file IDENTITY has no checksum
  options.paranoid_checks = true;

  // One thread writes, in batches that are synced: machinery for many writers would only cost.
  options.allow_concurrent_memtable_write = false;
  options.enable_write_thread_adaptive_yield = false;
  options.write_buffer_size = memory.memtable_bytes / kMemtablesMax;
  options.max_write_buffer_number = kMemtablesMax;
  options.memtable_factory = hash_memtables(options.write_buffer_size);
  options.max_total_wal_size = memory.memtable_bytes / 3 * 4;
  options.bytes_per_sync = 1 << 20;
  options.wal_bytes_per_sync = 1 << 20;
  options.max_background_jobs = 2;
  options.level_compaction_dynamic_level_bytes = true;
  options.max_open_files = static_cast<int>(memory.tables_max);
  options.skip_stats_update_on_db_open = true;

  const auto compressions = rocksdb::GetSupportedCompressions();
  options.compression = rocksdb::kNoCompression;
  for (const auto type : {rocksdb::kLZ4Compression, rocksdb::kZSTD, rocksdb::kSnappyCompression}) {
    if (std::ranges::find(compressions, type) == compressions.end()) continue;
    options.compression = type;
    break;
  }

  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(make_table_options(memory)));
  options.table_properties_collector_factories = {partition_collectors()};

  options.info_log_level = rocksdb::InfoLogLevel::WARN_LEVEL;
  options.max_log_file_size = 4 << 20;
  options.keep_log_file_num = 4;
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  return options;
}

}  // namespace torc::storage
