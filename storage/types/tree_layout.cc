#include "storage/types/tree_layout.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <utility>
#include <vector>

#include "storage/common/fixed_bytes.h"
#include "storage/tree/ordered_map.h"

namespace torc::storage::tree {
namespace {

constexpr size_t kHashBytes = 6;
constexpr size_t kDigitBytes = 8;
constexpr size_t kScoreKeyBytes = 1 + sizeof(double);
constexpr std::string_view kByName = "\xff\xff\xff\xff\xff\xffn";
constexpr std::string_view kByExpiry = "\xff\xff\xff\xff\xff\xfft";
constexpr uint64_t kHighestBit = uint64_t{1} << 63;

void append_sorting(std::string& out, uint64_t number, size_t bytes) {
  const uint64_t swapped = std::byteswap(number << (64 - 8 * bytes));
  out.append(reinterpret_cast<const char*>(&swapped), bytes);
}

// Only damage makes a key shorter than its layout.
std::string_view without_prefix(std::string_view key, size_t bytes) {
  return key.substr(std::min(bytes, key.size()));
}

uint64_t sorting_number(std::string_view key, size_t at, size_t bytes) {
  uint64_t swapped = 0;
  without_prefix(key, at).copy(reinterpret_cast<char*>(&swapped), bytes);
  return std::byteswap(swapped) >> (64 - 8 * bytes);
}

std::string_view name_prefix(ValueType type) {
  return type == ValueType::kSortedSet ? "n" : "";
}

uint64_t sorting_form(double score) {
  const auto bits = std::bit_cast<uint64_t>(score + 0.0);  // -0 sorts as 0
  return (bits & kHighestBit) != 0 ? ~bits : bits | kHighestBit;
}

// In a hash, the highest is left to lifetimes.
uint64_t hash_of_name(ValueType type, std::string_view name) {
  const uint64_t hash = XXH3_64bits(name.data(), name.size()) % kNameHashEnd;
  return type == ValueType::kHash ? std::min(hash, kNameHashEnd - 2) : hash;
}

// Of a flat hash, set or sorted set. False if a name is there twice.
bool add_by_name(RootWriter& root, ValueType type, const Elements& elements) {
  const size_t stride = type == ValueType::kHash ? 2 : 1;
  const size_t score_bytes = type == ValueType::kSortedSet ? sizeof(double) : 0;
  const auto name_at = [&](size_t i) { return without_prefix(elements[i], score_bytes); };
  std::vector<std::pair<uint64_t, size_t>> order;  // the hash of each name, and its place
  order.reserve(elements.size() / stride);
  for (size_t i = 0; i < elements.size(); i += stride)
    order.emplace_back(hash_of_name(type, name_at(i)), i);
  const auto precedes = [&](const auto& a, const auto& b) {
    return a.first != b.first ? a.first < b.first : name_at(a.second) < name_at(b.second);
  };
  std::ranges::sort(order, precedes);
  if (std::ranges::adjacent_find(order, std::not_fn(precedes)) != order.end()) return false;
  for (const auto& [hash, i] : order) {
    root.add(name_key_from(type, hash).append(name_at(i)),
             type == ValueType::kHash ? elements[i + 1] : elements[i].substr(0, score_bytes));
  }
  return true;
}

// Of a flat sorted set. False if one is malformed, or out of order.
bool add_by_score(RootWriter& root, const Elements& elements) {
  std::optional<ScoredMember> last;
  for (const std::string_view element : elements) {
    const std::optional<ScoredMember> member = ScoredMember::of(element);
    if (!member || (last && *member <= *last)) return false;
    root.add(score_key(*member), {});
    last = member;
  }
  return true;
}

}  // namespace

std::string name_key(ValueType type, std::string_view name) {
  return name_key_from(type, hash_of_name(type, name)).append(name);
}

std::string name_key_from(ValueType type, uint64_t hash) {
  std::string key(name_prefix(type));
  append_sorting(key, hash, kHashBytes);
  return key;
}

uint64_t hash_in(ValueType type, std::string_view key) {
  return sorting_number(key, name_prefix(type).size(), kHashBytes);
}

std::string_view name_in(ValueType type, std::string_view key) {
  return without_prefix(key, name_prefix(type).size() + kHashBytes);
}

std::string lifetime_key(std::string_view name_key) {
  return std::string(kByName).append(name_key);
}

std::string expiry_key(uint64_t expiry_ms, std::string_view name_key) {
  std::string key(kByExpiry);
  append_sorting(key, expiry_ms, kDigitBytes);
  return key.append(name_key);
}

uint64_t expiry_in_key(std::string_view expiry_key) {
  return sorting_number(expiry_key, kByExpiry.size(), kDigitBytes);
}

std::string_view name_key_in(std::string_view key) {
  return without_prefix(key, kByName.size() + (key.starts_with(kByExpiry) ? kDigitBytes : 0));
}

std::string expiry_value(uint64_t expiry_ms) {
  std::string value;
  append_fixed(value, expiry_ms);
  return value;
}

uint64_t expiry_in_value(std::optional<std::string_view> value) {
  return FixedReader(value.value_or("")).take<uint64_t>();
}

std::string score_key(const ScoredMember& member) {
  std::string key = "s";
  append_sorting(key, sorting_form(member.score), sizeof(double));
  key.append(member.name);
  return key;
}

std::string score_key_behind(double score) {
  std::string key = "s";
  append_sorting(key, sorting_form(score) + 1, sizeof(double));
  return key;
}

ScoredMember member_in(std::string_view score_key) {
  const uint64_t form = sorting_number(score_key, 1, sizeof(double));
  const auto score = std::bit_cast<double>((form & kHighestBit) != 0 ? form ^ kHighestBit : ~form);
  // A NaN, which only damage leaves, would break sorting.
  return {std::isnan(score) ? 0 : score, without_prefix(score_key, kScoreKeyBytes)};
}

std::string score_value(double score) {
  std::string value;
  append_fixed(value, std::bit_cast<uint64_t>(score));
  return value;
}

double score_in(std::string_view value) {
  return ScoredMember::of(value).value_or(ScoredMember()).score;
}

std::string position_beside(std::string_view key, int64_t distance) {
  std::string position;
  append_sorting(position, sorting_number(key, 0, kDigitBytes) + static_cast<uint64_t>(distance),
                 kDigitBytes);
  return position;
}

std::string position_between(std::string_view left, std::string_view right) {
  // With a neighbour on one side only, a step leaves room for 2^31 more, and for 32 halvings.
  constexpr uint64_t kStep = uint64_t{1} << 32;
  std::string position;
  for (size_t at = 0;; at += kDigitBytes) {
    const bool has_low = at < left.size();
    const bool has_high = at < right.size();
    const uint64_t low = sorting_number(left, at, kDigitBytes);
    const uint64_t high = has_high ? sorting_number(right, at, kDigitBytes) : UINT64_MAX;
    if (const uint64_t half = (high - low) / 2; half > 0) {
      const uint64_t step = has_low == has_high ? half : std::min(half, kStep);
      append_sorting(position, has_low ? low + step : high - step, kDigitBytes);
      return position;
    }
    append_sorting(position, low, kDigitBytes);
    if (low != high) right = {};
  }
}

uint64_t content_bytes(ValueType type, size_t size, uint64_t key_bytes, uint64_t value_bytes) {
  if (type == ValueType::kList) return value_bytes;
  if (type != ValueType::kSortedSet) return key_bytes - size * kHashBytes + value_bytes;
  return (key_bytes - size / 2 * (1 + kHashBytes + kScoreKeyBytes)) / 2;
}

bool stays_flat(ValueType type, std::string_view flat, const TreeLimits& limits) {
  if (flat.size() <= limits.flat_bytes) return true;
  // Redis keeps 128 fields in their order if they and their values have up to 64 bytes.
  constexpr size_t kOrderedFieldsMax = 128;
  constexpr size_t kOrderedBytesMax = 64;
  return type == ValueType::kHash && flat.size() <= limits.flat_bytes * 33 / 16 &&
         count_elements(flat) <= 2 * kOrderedFieldsMax &&
         std::ranges::all_of(decode_collection(flat).value_or(Elements()),
                             [](std::string_view text) { return text.size() <= kOrderedBytesMax; });
}

std::optional<std::string> root_of(ValueType type, std::string_view flat,
                                   const TreeLimits& limits) {
  const std::optional<Elements> elements = decode_collection(flat);
  if (!elements || (type == ValueType::kHash && elements->size() % 2 != 0)) return std::nullopt;
  const size_t copies = type == ValueType::kSortedSet ? 2 : 1;
  RootWriter root(copies * elements->size(), copies * flat.size() + kDigitBytes * elements->size(),
                  limits);
  if (type == ValueType::kList) {
    const std::string middle = position_between({}, {});
    for (int64_t distance = 0; const std::string_view element : *elements)
      root.add(position_beside(middle, distance++), element);
  } else if (!add_by_name(root, type, *elements) ||
             (type == ValueType::kSortedSet && !add_by_score(root, *elements))) {
    return std::nullopt;
  }
  return root.take();
}

}  // namespace torc::storage::tree
