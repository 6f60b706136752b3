#include "storage/executor/read_records.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "storage/executor/batch.h"
#include "storage/records/record.h"

namespace torc::storage {
namespace {

// `found` is the item's record, of so many bytes, or its beginning. Keeps what is wanted of it.
void take(ReadRecords& request, ReadRecords::Item& item, std::string_view found, size_t bytes) {
  const auto record = RecordView::parse(found);
  if (!record) return;
  const bool fits = bytes <= request.record_bytes_max;
  const size_t kept =
      item.wanted == Wanted::kWhole && fits ? bytes : found.size() - record->value.size();
  if (kept > found.size()) return;
  item.is_read = true;
  item.bytes = static_cast<uint32_t>(bytes);
  item.begin = static_cast<uint32_t>(request.records.size());
  item.kept = kept <= request.record_bytes_max ? static_cast<uint32_t>(kept) : 0;
  request.records.append(found, 0, item.kept);
}

}  // namespace

void skip_untyped(const TypedKeys& typed, ReadRecords& request) {
  for (size_t i = 0; i < request.items.size(); ++i) {
    ReadRecords::Item& item = request.items[i];
    if (item.wanted == Wanted::kIfTyped && !typed.may_hold(request.key_of(i))) item.is_read = true;
  }
}

bool read_cached_records(Engine& engine, ReadRecords& request) {
  std::vector<std::string_view> keys;
  std::vector<ReadRecords::Item*> items;
  keys.reserve(request.items.size());
  items.reserve(request.items.size());
  for (size_t i = 0; i < request.items.size(); ++i) {
    if (request.items[i].is_read) continue;
    keys.push_back(request.key_of(i));
    items.push_back(&request.items[i]);
  }
  constexpr size_t kUsualRecordBytes = 128;
  request.records.reserve(keys.size() * kUsualRecordBytes);
  engine.visit_cached(keys, [&](size_t index, std::string_view found, size_t bytes) {
    take(request, *items[index], found, bytes);
  });
  return std::ranges::all_of(request.items, &ReadRecords::Item::is_read);
}

void read_records(Engine& engine, ReadRecords& request, size_t value_bytes_max) {
  std::vector<std::string> keys;
  std::vector<ReadRecords::Item*> items;
  size_t loaded_bytes = 0;
  for (size_t next = 0; next < request.items.size() && loaded_bytes < value_bytes_max;) {
    keys.clear();
    items.clear();
    for (; next < request.items.size() && keys.size() < Batch::kKeysPerRead; ++next) {
      if (request.items[next].is_read) continue;
      keys.emplace_back(request.key_of(next));
      items.push_back(&request.items[next]);
    }
    auto item = items.begin();
    for (const auto& value : engine.multi_get(keys)) {
      ReadRecords::Item& asked = **item++;
      // On disk an empty value is damage: an absent record is not stored.
      if (!value || (*value && (*value)->empty())) continue;
      const std::string_view found = *value ? std::string_view(**value) : std::string_view();
      take(request, asked, found, found.size());
      loaded_bytes += found.size();
    }
  }
}

}  // namespace torc::storage
