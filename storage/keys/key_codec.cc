#include "storage/keys/key_codec.h"

#include <bit>
#include <cassert>
#include <cstring>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "storage/common/fixed_bytes.h"
#include "storage/keys/placed_keys.h"

namespace torc::storage {
namespace {

constexpr char kData = 'd';
constexpr char kMeta = 'm';
constexpr char kSummary = 's';
constexpr char kTyped = 't';

void append_big_endian(std::string& out, uint32_t number) {
  append_fixed(out, std::byteswap(number));
}

// REQUIRES: the bytes are there.
uint32_t read_big_endian(std::string_view bytes, size_t offset) {
  uint32_t number = 0;
  std::memcpy(&number, &bytes[offset], sizeof number);
  return std::byteswap(number);
}

}  // namespace

uint32_t position_of(std::string_view key) {
  // The high bits say in which partition a key is (placement/hash.h), so there they are all the
  // same.
  const auto hash = [](std::string_view bytes) {
    return static_cast<uint32_t>(XXH3_64bits(bytes.data(), bytes.size()));
  };
  return is_reserved(key) && is_page_key(key) ? hash(neighbours_of_page(key)) : hash(key);
}

void append_data_key(std::string& out, uint32_t partition, std::string_view key) {
  assert(partition < kPartitionsMax);
  const uint64_t numbers = std::byteswap(uint64_t{partition} << 32 | position_of(key));
  const size_t begin = out.size();
  out.resize_and_overwrite(begin + kDataPrefixBytes + key.size(), [&](char* bytes, size_t size) {
    bytes[begin] = kData;
    std::memcpy(bytes + begin + 1, &numbers, sizeof numbers);
    key.copy(bytes + begin + kDataPrefixBytes, key.size());
    return size;
  });
}

std::string data_key(uint32_t partition, std::string_view key) {
  std::string out;
  append_data_key(out, partition, key);
  return out;
}

std::string meta_key(std::string_view name) {
  std::string out;
  out.reserve(1 + name.size());
  out.push_back(kMeta);
  out.append(name);
  return out;
}

std::string summary_key() {
  return std::string(1, kSummary);
}

std::string typed_key(uint32_t number) {
  std::string out(1, kTyped);
  append_big_endian(out, number);
  return out;
}

KeyRange partition_range(uint32_t partition) {
  return partition_range(partition, 0);
}

KeyRange partition_range(uint32_t partition, uint32_t from) {
  assert(partition < kPartitionsMax);
  KeyRange range{std::string(1, kData), std::string(1, kData)};
  append_big_endian(range.begin, partition);
  append_big_endian(range.begin, from);
  append_big_endian(range.end, partition + 1);
  return range;
}

KeyRange partition_range(uint32_t partition, const std::optional<std::string>& after,
                         const std::optional<std::string>& last) {
  KeyRange range = partition_range(partition);
  if (after) range.begin = data_key(partition, *after) + '\0';  // the first key behind it
  if (last) range.end = data_key(partition, *last) + '\0';
  return range;
}

KeyRange data_range() {
  return {std::string(1, kData), std::string(1, kData + 1)};
}

KeyRange typed_range() {
  return {std::string(1, kTyped), std::string(1, kTyped + 1)};
}

std::optional<uint32_t> decode_typed_key(std::string_view engine_key) {
  if (engine_key.size() != 1 + sizeof(uint32_t) || engine_key[0] != kTyped) return std::nullopt;
  return read_big_endian(engine_key, 1);
}

std::optional<DataKey> decode_data_key(std::string_view engine_key) {
  if (engine_key.size() < kDataPrefixBytes || engine_key[0] != kData) return std::nullopt;
  const uint32_t partition = read_big_endian(engine_key, 1);
  if (partition >= kPartitionsMax) return std::nullopt;
  return DataKey{partition, read_big_endian(engine_key, kPartitionPrefixBytes),
                 engine_key.substr(kDataPrefixBytes)};
}

}  // namespace torc::storage
