#include "storage/requests/key_size.h"

#include <algorithm>
#include <string>

#include "storage/keys/databases.h"
#include "storage/records/reconcile.h"
#include "storage/transactions/intent.h"
#include "storage/tree/ordered_map.h"
#include "storage/types/tree_layout.h"

namespace torc::storage {
namespace {

// A root tells the bytes of all its elements, so no page is read.
uint64_t bytes_of_value(std::string_view key, const RecordView& record) {
  if (!is_collection(record.type) || !is_root(record.value)) return record.value.size();
  const tree::OrderedMap map(key, record.value, nullptr);
  if (record.type == ValueType::kStream || record.type == ValueType::kPagedString)
    return map.key_bytes() + map.value_bytes();
  // The map of a sorted set has two entries for each member.
  const uint64_t scores = record.type == ValueType::kSortedSet ? map.size() / 2 : 0;
  return tree::content_bytes(record.type, map.size(), map.key_bytes(), map.value_bytes()) +
         scores * sizeof(double);
}

}  // namespace

KeySize KeySize::of(std::string_view key, const RecordView& stored) {
  std::string bytes;
  const RecordView record = stored.lock.empty() ? stored : resolved(key, stored, "", bytes);
  KeySize size{
      .version = newest_hlc(record), .expires_at = record.expires_at(), .flush = record.flush};
  if (is_key(record)) {
    size.bytes = std::max<uint64_t>(
        plain_name(key).size() + bytes_of_value(key, record) + record.causal.size(), 1);
  }
  return size;
}

}  // namespace torc::storage
