#include "storage/read_records.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "storage/batch.h"
#include "storage/record.h"

namespace torc::storage {
namespace {

// The item's record, of so many bytes, or its beginning, stands at the end of `records`.
void keep_record(ReadRecords& request, ReadRecords::Item& item, size_t begin, size_t bytes) {
  const std::string_view found = std::string_view(request.records).substr(begin);
  size_t kept = 0;
  if (bytes > request.record_bytes_max) {
    item.is_read = true;
  } else if (const auto record = RecordView::parse(found); record && found.size() == bytes) {
    kept = item.wants_value ? bytes : bytes - record->value.size();
    item.is_read = true;
  }
  request.records.resize(begin + kept);
  item.begin = static_cast<uint32_t>(begin);
  item.kept = static_cast<uint32_t>(kept);
  item.bytes = static_cast<uint32_t>(bytes);
}

}  // namespace

bool read_cached_records(Engine& engine, ReadRecords& request) {
  std::vector<std::string_view> keys;
  keys.reserve(request.items.size());
  for (size_t i = 0; i < request.items.size(); ++i) {
    if (!request.items[i].is_read) keys.push_back(request.key_of(i));
  }
  engine.prefetch(keys);
  constexpr size_t kUsualRecordBytes = 128;
  request.records.reserve(keys.size() * kUsualRecordBytes);
  auto key = keys.begin();
  for (ReadRecords::Item& item : request.items) {
    if (item.is_read) continue;
    const size_t begin = request.records.size();
    if (const auto bytes = engine.append_cached(*key++, request.records))
      keep_record(request, item, begin, *bytes);
  }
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
      const size_t begin = request.records.size();
      const size_t bytes = *value ? (*value)->size() : 0;
      if (bytes != 0 && bytes <= request.record_bytes_max) request.records += **value;
      keep_record(request, asked, begin, bytes);
      loaded_bytes += bytes;
    }
  }
}

}  // namespace torc::storage
