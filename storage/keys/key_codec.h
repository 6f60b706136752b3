// Key codec: the layout of an engine's keys: `d | partition | position | key`, both numbers as 32
// bits big-endian, holds the record of a client's key, `m | name` a value of the daemon itself, `s`
// the summary of all records, `t | number` a part of what is known of their types. A partition is
// one contiguous range, and the kinds never mix. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc::storage {

// One more than the largest partition number; the most partitions a cluster can have.
constexpr uint32_t kPartitionsMax = 1u << 24;

// Where a key stands in its partition: a hash of it. So 32 bits can say how far a scan has come,
// whatever the keys look like. Keys of one position stand together.
uint32_t position_of(std::string_view key);
constexpr uint64_t kPositionsEnd = uint64_t{1} << 32;

// No client can name a key that begins so. Such keys hold what the cluster itself replicates, such
// as scripts, and the databases above 0 (databases.h).
constexpr std::string_view kReservedPrefix{"\xff\0torc\0reserved\0", 16};
inline bool is_reserved(std::string_view key) {
  return key.starts_with(kReservedPrefix);
}

// What the keys of a partition, and only these, begin with.
constexpr size_t kPartitionPrefixBytes = 1 + sizeof(uint32_t);
// What stands before a key in its data_key().
constexpr size_t kDataPrefixBytes = kPartitionPrefixBytes + sizeof(uint32_t);

struct KeyRange {
  std::string begin;  // inclusive
  std::string end;    // exclusive
};

// REQUIRES: partition < kPartitionsMax, here and below.
std::string data_key(uint32_t partition, std::string_view key);
void append_data_key(std::string& out, uint32_t partition, std::string_view key);
std::string meta_key(std::string_view name);
std::string summary_key();
std::string typed_key(uint32_t number);

KeyRange partition_range(uint32_t partition);
// The partition from a position on.
KeyRange partition_range(uint32_t partition, uint32_t from);
// The partition behind the key `after` and up to the key `last`; from its begin, or to its end,
// where there is none.
KeyRange partition_range(uint32_t partition, const std::optional<std::string>& after,
                         const std::optional<std::string>& last);
// The records of all partitions.
KeyRange data_range();

// All typed_key()s.
KeyRange typed_range();
// The inverse of typed_key(); nullopt for anything else.
std::optional<uint32_t> decode_typed_key(std::string_view engine_key);

struct DataKey {
  uint32_t partition;
  uint32_t position;
  std::string_view key;  // a view into what was decoded
};
// The inverse of data_key(); nullopt for anything else.
std::optional<DataKey> decode_data_key(std::string_view engine_key);

}  // namespace torc::storage
