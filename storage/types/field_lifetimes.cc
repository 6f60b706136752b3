#include "storage/types/field_lifetimes.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "storage/common/fixed_bytes.h"
#include "storage/common/varint.h"
#include "storage/types/collection.h"
#include "storage/types/tree_layout.h"

namespace torc::storage {
namespace {

using tree::Lifetimes;
using tree::OrderedMap;

// The rank of the first entry that is sorted by its expiry.
size_t first_by_expiry(const OrderedMap& map) {
  return map.size() - map.lifetimes().count;
}

std::string size_value(const HashField& field) {
  std::string value;
  append_varint(value, field.value.size());
  return value;
}

std::vector<tree::Entry> entry_at(OrderedMap& map, size_t rank) {
  uint64_t unlimited = UINT64_MAX;
  return map.range(rank, rank + 1, unlimited);
}

// Buffers keep what was erased, and a checkpoint the pages that it has replaced, until later
// writes. Those may never come, so a small rest of a tree becomes a new root, and all its pages go.
OrderedMap::Fault shrink(std::string_view key, std::string& root, PageSource& pages) {
  constexpr uint64_t kRestBytesMax = 256 << 10;
  constexpr uint64_t kFrameBytes = 5;  // of an entry
  bool is_damaged = false;
  const tree::RootHeader header = tree::Root::parse(root, is_damaged).header;
  OrderedMap map(key, root, &pages);
  const uint64_t rest = map.key_bytes() + map.value_bytes() + kFrameBytes * map.size();
  // The most pages that it has ever had, were they only a quarter full.
  const uint64_t stored = std::max(map.page_bytes(), header.next_number * header.page_bytes / 4);
  if (rest > kRestBytesMax || 2 * rest >= stored) return map.fault();
  const std::string empty =
      tree::fresh_root({}, {.page_bytes = header.page_bytes, .buffer_bytes = header.buffer_bytes});
  OrderedMap fresh(key, empty, nullptr);
  fresh.changed_lifetimes() = header.lifetimes;
  uint64_t unlimited = UINT64_MAX;
  for (const tree::Entry& entry : map.range(0, map.size(), unlimited))
    fresh.insert(entry.key, entry.value);
  const OrderedMap::Fault fault = map.fault();
  if (fault == OrderedMap::Fault::kNone) root = fresh.changed_root();
  return fault;
}

}  // namespace

uint64_t stamp_expiry(std::string& hash, uint64_t key_expiry_ms) {
  Lifetimes lifetimes = tree::lifetimes_in(hash);
  if (lifetimes.count == 0) return key_expiry_ms;
  lifetimes.key_expiry_ms = key_expiry_ms;
  tree::set_lifetimes(hash, lifetimes);
  if (OrderedMap({}, hash, nullptr).names() > lifetimes.count) return key_expiry_ms;
  return key_expiry_ms != 0 ? std::min(key_expiry_ms, lifetimes.last_ms) : lifetimes.last_ms;
}

// It reads only the entries by expiry, which lie together, and no page of a value.
OrderedMap::Fault remove_ended(const Removal& removal, OrderedMap& map, std::string_view key,
                               std::string_view root, PageSource* pages,
                               const tree::Layers& layers) {
  Lifetimes& lifetimes = map.changed_lifetimes();
  const size_t first = first_by_expiry(map);
  for (size_t count = removal.fields_max;; count /= 2) {
    OrderedMap reader(key, root, pages, layers);
    uint64_t bytes_left = count > 1 ? removal.bytes_max : UINT64_MAX;
    const std::vector<tree::Entry> ended = reader.range(first, first + count, bytes_left);
    if (reader.fault() == OrderedMap::Fault::kReadsTooMuch && count > 1) continue;
    uint64_t bytes = 0;
    for (size_t i = 0; i < ended.size() && bytes < removal.bytes_max; ++i) {
      const std::string_view name_key = tree::name_key_in(ended[i].key);
      if (removal.is_changed && removal.is_changed(name_key)) continue;
      std::string_view size = ended[i].value;
      const uint64_t value_bytes = take_varint(size).value_or(0);
      map.erase_of_size(name_key, value_bytes);
      map.erase_of_size(tree::lifetime_key(name_key), sizeof(uint64_t));
      map.erase(ended[i].key, ended[i].value);
      --lifetimes.count;
      if (--lifetimes.ended == 0) lifetimes.ended_ms = 0;
      bytes += name_key.size() + value_bytes;
    }
    return reader.fault();
  }
}

Result<EndedFields> end_fields(std::string_view key, std::string_view root, uint64_t past_ms,
                               bool may_remove, PageSource& pages) {
  using enum OrderedMap::Fault;
  OrderedMap map(key, root, &pages);
  Lifetimes& lifetimes = map.changed_lifetimes();
  if (lifetimes.first_ms <= past_ms) {
    const size_t first = first_by_expiry(map);
    const size_t next = std::max(map.rank(tree::expiry_key(past_ms + 1, {})), first);
    const auto living = next < map.size() ? entry_at(map, next) : std::vector<tree::Entry>();
    lifetimes.first_ms = living.empty() ? UINT64_MAX : tree::expiry_in_key(living.front().key);
    lifetimes.ended = next - first;
    lifetimes.ended_ms = past_ms;
  }
  EndedFields result{{}, lifetimes.ended > map.lifetimes().ended};
  OrderedMap::Fault fault = map.fault();
  const bool removes = fault == kNone && may_remove && lifetimes.ended > 0;
  if (removes) {
    constexpr size_t kFieldsMax = 512;
    constexpr uint64_t kBytesMax = 1 << 20;
    const Removal removal{std::min<size_t>(lifetimes.ended, kFieldsMax), kBytesMax};
    fault = remove_ended(removal, map, key, root, &pages);
  }
  if (lifetimes.ended == 0) lifetimes.ended_ms = 0;
  if (fault == kNone) result.root = map.changed_root();
  if (fault == kNone && removes && lifetimes.ended == 0) fault = shrink(key, result.root, pages);
  if (fault == kLacksPages) return std::unexpected(Status(StatusCode::kBusy, "pages are lacking"));
  if (fault == kNone && map.fault() == kNone) return result;
  return std::unexpected(Status(StatusCode::kCorruption, tree::kDamagedWords));
}

void change_field(OrderedMap& map, std::string_view name_key,
                  const std::optional<HashField>& before, const std::optional<HashField>& after) {
  const HashField was = before.value_or(HashField());
  const HashField is = after.value_or(HashField());
  if (!before && after) map.insert(name_key, is.value);
  if (before && !after) map.erase(name_key, was.value);
  if (before && after && was.value != is.value) map.replace(name_key, was.value, is.value);
  if (was.expiry_ms == is.expiry_ms) {
    if (is.expiry_ms != 0 && was.value.size() != is.value.size())
      map.replace(tree::expiry_key(is.expiry_ms, name_key), size_value(was), size_value(is));
    return;
  }
  Lifetimes& lifetimes = map.changed_lifetimes();
  if (is.expiry_ms != 0) {
    map.insert(tree::expiry_key(is.expiry_ms, name_key), size_value(is));
    lifetimes.first_ms = std::min(lifetimes.first_ms, is.expiry_ms);
    if (lifetimes.last_ms != 0 || lifetimes.count == 0)
      lifetimes.last_ms = std::max(lifetimes.last_ms, is.expiry_ms);
    ++lifetimes.count;
  }
  if (was.expiry_ms != 0) {
    map.erase(tree::expiry_key(was.expiry_ms, name_key), size_value(was));
    if (was.expiry_ms == lifetimes.last_ms) lifetimes.last_ms = 0;
    if (was.expiry_ms <= lifetimes.ended_ms && --lifetimes.ended == 0) lifetimes.ended_ms = 0;
    --lifetimes.count;
  }
  const std::string key = tree::lifetime_key(name_key);
  const std::string old_value = tree::expiry_value(was.expiry_ms);
  if (is.expiry_ms == 0) return map.erase(key, old_value);
  const std::string value = tree::expiry_value(is.expiry_ms);
  was.expiry_ms == 0 ? map.insert(key, value) : map.replace(key, old_value, value);
}

OrderedMap::Fault find_last_expiry(std::string_view key, tree::LayeredRoot& changed,
                                   PageSource* pages) {
  Lifetimes lifetimes = tree::lifetimes_in(changed.root);
  if (lifetimes.count == 0 || lifetimes.last_ms != 0) return OrderedMap::Fault::kNone;
  OrderedMap map(key, changed.root, pages, changed.layers);
  if (map.names() != lifetimes.count) return map.fault();
  for (const tree::Entry& last : entry_at(map, map.size() - 1))
    lifetimes.last_ms = tree::expiry_in_key(last.key);
  tree::set_lifetimes(changed.root, lifetimes);
  return map.fault();
}

Status walk_fields(std::string_view key, std::string_view root, PageSource& pages,
                   const FieldsVisitor& take) {
  return tree::walk(key, root, pages, false, [&](std::span<const tree::Entry> entries) -> Status {
    OrderedMap map(key, root, &pages);
    std::vector<std::string> arguments;
    std::vector<uint64_t> expiries;
    for (const tree::Entry& entry : entries) {
      const uint64_t expiry_ms = tree::expiry_in_value(map.find(tree::lifetime_key(entry.key)));
      if (map.lifetimes().has_ended(expiry_ms)) continue;
      arguments.emplace_back(tree::name_in(ValueType::kHash, entry.key));
      arguments.emplace_back(entry.value);
      expiries.push_back(expiry_ms);
    }
    if (map.fault() != OrderedMap::Fault::kNone)
      return {StatusCode::kCorruption, "a page of the collection is missing or damaged"};
    return take(std::move(arguments), expiries);
  });
}

bool carries_lifetimes(ValueType type, std::string_view flat) {
  return type == ValueType::kHash && count_elements(flat) % 2 != 0;
}

std::optional<std::string> flat_with_lifetimes(std::string_view key, std::string_view root,
                                               PageSource& pages, size_t bytes_max) {
  // The entries for a lifetime are larger than what a field needs around it when it is flat.
  const OrderedMap map(key, root, &pages);
  if (map.key_bytes() + map.value_bytes() + sizeof(uint64_t) * map.names() > bytes_max)
    return std::nullopt;
  CollectionWriter flat;
  std::string times;
  const auto add = [&](const std::vector<std::string>& words, std::span<const uint64_t> expiries) {
    for (const std::string& word : words) flat.add(word);
    for (const uint64_t expiry_ms : expiries) append_fixed(times, expiry_ms);
    return Status();
  };
  if (!walk_fields(key, root, pages, add).ok() || flat.empty()) return std::nullopt;
  flat.add(times);
  return flat.take();
}

void shift_lifetimes(std::string& flat, int64_t by_ms) {
  for (size_t i = count_elements(flat) / 2; i > 0; --i) {
    char* const place = flat.data() + flat.size() - i * sizeof(int64_t);
    int64_t ms = 0;
    std::memcpy(&ms, place, sizeof ms);
    if (ms == 0) continue;
    ms = std::max<int64_t>(std::min(ms, INT64_MAX - std::max<int64_t>(by_ms, 0)) + by_ms, 1);
    std::memcpy(place, &ms, sizeof ms);
  }
}

std::optional<std::string> root_with_lifetimes(std::string_view flat, uint64_t past_ms,
                                               const TreeLimits& limits) {
  const Elements elements = *decode_collection(flat);
  const std::string empty = tree::fresh_root({}, limits);
  OrderedMap map({}, empty, nullptr);
  FixedReader expiries(elements.back());
  for (size_t i = 0; i + 1 < elements.size(); i += 2) {
    const HashField field{elements[i + 1],
                          std::min<uint64_t>(expiries.take<uint64_t>(), INT64_MAX)};
    if (field.expiry_ms == 0 || field.expiry_ms > past_ms)
      change_field(map, tree::name_key(ValueType::kHash, elements[i]), std::nullopt, field);
  }
  if (map.changed_size() == 0) return std::nullopt;
  return map.changed_root();
}

}  // namespace torc::storage
