#include "storage/rocks/table_partitions.h"

#include <cstdint>
#include <string>

#include "storage/keys/key_codec.h"

namespace torc::storage {
namespace {

// The property is a bitmap. Beyond so many partitions, several share a bit.
constexpr uint32_t kPartitionBits = 4096;
const std::string kPartitionsProperty = "torc.partitions";

class PartitionCollector final : public rocksdb::TablePropertiesCollector {
 public:
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& /*value*/,
                             rocksdb::EntryType /*type*/, rocksdb::SequenceNumber /*sequence*/,
                             uint64_t /*file_bytes*/) override {
    if (const auto data = decode_data_key(key.ToStringView())) {
      const uint32_t bit = data->partition % kPartitionBits;
      bitmap_[bit / 8] = static_cast<char>(bitmap_[bit / 8] | 1 << bit % 8);
    }
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    properties->emplace(kPartitionsProperty, bitmap_);
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  const char* Name() const override { return "torc.Partitions"; }

 private:
  std::string bitmap_ = std::string(kPartitionBits / 8, '\0');
};

struct PartitionCollectors final : rocksdb::TablePropertiesCollectorFactory {
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return new PartitionCollector;
  }
  const char* Name() const override { return "torc.Partitions"; }
};

bool may_hold(const rocksdb::TableProperties& table, uint32_t partition) {
  const auto found = table.user_collected_properties.find(kPartitionsProperty);
  if (found == table.user_collected_properties.end()) return true;
  const std::string& bitmap = found->second;
  const uint32_t bit = partition % kPartitionBits;
  return bitmap.size() != kPartitionBits / 8 || (bitmap[bit / 8] & 1 << bit % 8) != 0;
}

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> partition_collectors() {
  return std::make_shared<PartitionCollectors>();
}

bool lists_partitions(const rocksdb::TableProperties& table) {
  return table.user_collected_properties.contains(kPartitionsProperty);
}

std::function<bool(const rocksdb::TableProperties&)> table_filter_for(std::string_view begin,
                                                                      std::string_view end) {
  const auto first = decode_data_key(begin);
  if (!first || end.empty() || end > partition_range(first->partition).end) return {};
  return [partition = first->partition](const rocksdb::TableProperties& table) {
    return may_hold(table, partition);
  };
}

}  // namespace torc::storage
