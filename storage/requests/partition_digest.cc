#include "storage/requests/partition_digest.h"

#include <xxhash.h>

#include <algorithm>
#include <cassert>
#include <string>
#include <utility>

#include "storage/keys/key_codec.h"
#include "storage/keys/placed_keys.h"
#include "storage/records/reconcile.h"
#include "storage/tree/pages.h"
#include "storage/types/field_lifetimes.h"

namespace torc::storage {

namespace {

uint64_t record_hash(std::string_view engine_key, std::string_view encoded, RecordView record) {
  std::string header;
  if (std::exchange(record.is_shed, false)) encoded = header = encode(record);
  const uint64_t key_hash = XXH3_64bits(engine_key.data(), engine_key.size());
  return XXH3_64bits_withSeed(encoded.data(), encoded.size() - record.value.size(), key_hash);
}

void note_leftover(Leftovers& leftovers, std::string key, uint64_t hlc) {
  uint64_t& newest = leftovers[std::move(key)];
  newest = std::max(newest, hlc);
}

}  // namespace

void PartitionDigest::add(uint32_t position, std::string_view engine_key, std::string_view encoded,
                          const RecordView& record, const PurgeMark& mark, uint64_t now_ms) {
  assert(!leaves.empty());
  const uint64_t hash = record_hash(engine_key, encoded, record);
  Leaf& leaf = leaves[uint64_t{position} * leaves.size() / kPositionsEnd];
  ++records;
  bytes += engine_key.size() + encoded.size();
  if (newest_hlc(record) <= mark.hlc) old += hash;
  if (const uint64_t expiry = is_key(record) ? record.expires_at() : 1; expiry != 0)
    first_expiry_ms = std::min(first_expiry_ms, expiry);
  if (!record.is_live(now_ms)) dead_bytes += engine_key.size() + encoded.size();
  if (can_shed(record, now_ms)) expired_bytes += record.value.size();
  const std::string_view key = engine_key.substr(std::min(kDataPrefixBytes, engine_key.size()));
  if (!record.lock.empty() || (!record.tombstone && is_decision_key(key)) ||
      (logs_a_value(record) && !record.is_live(now_ms))) {
    note_leftover(leftovers, std::string(key), record.version.hlc);
  } else if (!record.tombstone && is_page_key(key)) {
    const Generation generation = generation_of_page(key);
    note_leftover(leftovers, page_key(generation, 0), record.version.hlc);
    if (const uint64_t spill = spill_of(number_of_page(key)); spill != 0)
      note_leftover(leftovers, page_key(generation, spill), record.version.hlc);
  } else if (record.type != ValueType::kString && record.is_live(now_ms)) {
    if (const uint64_t id = generation_of(record.value); id != 0) {
      const Generation named{decode_data_key(engine_key)->partition, id, std::string(key)};
      note_leftover(leftovers, page_key(named, 0), kInUse);
    }
    const tree::Lifetimes lifetimes = lifetimes_of(record);
    const uint64_t due_ms = lifetimes.ended != 0 ? 1 : lifetimes.first_ms;
    first_expiry_ms = std::min(first_expiry_ms, due_ms);
    // The others are named by later digests.
    constexpr size_t kNamedMax = 1024;
    if (due_ms <= now_ms && leftovers.size() < kNamedMax)
      note_leftover(leftovers, std::string(key), record.version.hlc);
  }
  if (is_garbage(record, mark)) {
    leaf.garbage += hash;
    ++garbage;
    garbage_bytes += engine_key.size() + encoded.size();
    expired_garbage += is_key(record);
  } else {
    leaf.live += hash;
  }
}

void PartitionDigest::add(const PartitionDigest& other) {
  assert(leaves.size() == other.leaves.size());
  for (size_t i = 0; i < leaves.size(); ++i) {
    leaves[i].live += other.leaves[i].live;
    leaves[i].garbage += other.leaves[i].garbage;
  }
  records += other.records;
  garbage += other.garbage;
  bytes += other.bytes;
  garbage_bytes += other.garbage_bytes;
  expired_garbage += other.expired_garbage;
  first_expiry_ms = std::min(first_expiry_ms, other.first_expiry_ms);
  old += other.old;
  dead_bytes += other.dead_bytes;
  expired_bytes += other.expired_bytes;
  for (const auto& [key, hlc] : other.leftovers) note_leftover(leftovers, key, hlc);
}

uint64_t Slice::begin() const {
  return kPositionsEnd / count * index;
}

uint64_t Slice::end() const {
  return begin() + kPositionsEnd / count;
}

}  // namespace torc::storage
