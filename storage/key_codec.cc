#include "storage/key_codec.h"

#include <array>
#include <cassert>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "storage/placed_keys.h"

namespace torc::storage {
namespace {

constexpr char kData = 'd';
constexpr char kMeta = 'm';
constexpr char kSummary = 's';
constexpr char kTyped = 't';

void append_big_endian(std::string& out, uint32_t number) {
  for (int shift = 24; shift >= 0; shift -= 8) out.push_back(static_cast<char>(number >> shift));
}

uint32_t read_big_endian(std::string_view bytes) {
  uint32_t number = 0;
  for (size_t i = 0; i < sizeof(number); ++i) number = number << 8 | static_cast<uint8_t>(bytes[i]);
  return number;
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
  const uint64_t numbers = uint64_t{partition} << 32 | position_of(key);
  std::array<char, kDataPrefixBytes> prefix{kData};
  for (size_t i = 1; i < prefix.size(); ++i)
    prefix[i] = static_cast<char>(numbers >> (8 * (prefix.size() - 1 - i)));
  out.append(prefix.data(), prefix.size());
  out.append(key);
}

std::string data_key(uint32_t partition, std::string_view key) {
  std::string out;
  out.reserve(kDataPrefixBytes + key.size());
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
  return read_big_endian(engine_key.substr(1));
}

std::optional<DataKey> decode_data_key(std::string_view engine_key) {
  if (engine_key.size() < kDataPrefixBytes || engine_key[0] != kData) return std::nullopt;
  const uint32_t partition = read_big_endian(engine_key.substr(1));
  if (partition >= kPartitionsMax) return std::nullopt;
  return DataKey{partition, read_big_endian(engine_key.substr(1 + sizeof(uint32_t))),
                 engine_key.substr(kDataPrefixBytes)};
}

}  // namespace torc::storage
