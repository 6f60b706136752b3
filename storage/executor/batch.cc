#include "storage/executor/batch.h"

#include <algorithm>
#include <bit>
#include <cassert>
#include <iterator>
#include <span>
#include <utility>

#include "storage/keys/key_codec.h"
#include "storage/records/causal.h"
#include "storage/records/reconcile.h"
#include "storage/records/record.h"

namespace torc::storage {
namespace {

template <typename... F>
struct Overloaded : F... {
  using F::operator()...;
};

size_t keys_named_by(const StorageRequest& request) {
  return std::visit(
      Overloaded{[](const ReadRecord&) { return size_t{1}; },
                 [](const MergeRecord&) { return size_t{1}; },
                 [](const MergeRecords& many) { return many.merges.size(); },
                 [](const ReadMeta& read) { return read.names.size(); },
                 [](const WriteMeta& write) { return write.values.size() + write.removed.size(); },
                 [](const auto&) { return size_t{0}; }},
      request.op);
}

// The record of a slot's value. On disk an empty value is damage: an absent record is not stored.
Result<RecordView> parse_stored(const std::optional<std::string>& value) {
  if (!value) return RecordView{};
  if (value->empty()) return std::unexpected(Status(StatusCode::kCorruption, "an empty record"));
  return RecordView::parse(*value);
}

// Siblings are never left out.
size_t left_out_of(const std::string& stored, const RecordView& record, const ReadRecord& read) {
  return stored.size() > read.record_bytes_max ? record.value.size() : 0;
}

// Whether only a write with a majority can tell what is to become of the key.
bool keeps_out(const RecordView& stored, const RecordView& weak, uint64_t now_ms) {
  if (!stored.lock.empty()) return true;
  if (!weak.is_only_log()) return !stored.causal.empty();
  return stored.is_live(now_ms) && !stored.has_siblings();
}

bool is_beyond_limits(const CausalValue& value, size_t encoded_bytes) {
  const std::vector<CausalValue::Sibling> siblings = value.current();
  size_t bytes = 0;
  for (const CausalValue::Sibling& sibling : siblings) bytes += sibling.value.size();
  return siblings.size() > kSiblingsMax || bytes > kSiblingBytesMax ||
         value.log.updates.size() > kUpdatesMax || encoded_bytes > 4 * kSiblingBytesMax;
}

Status bad_partition(uint32_t partition) {
  return {StatusCode::kInvalidArgument, "partition " + std::to_string(partition) + " cannot exist"};
}

}  // namespace

Batch::Batch(std::vector<StorageRequest> requests, Overview* overview)
    : overview_(overview), requests_(std::move(requests)) {
  size_t keys_max = 0;
  for (const StorageRequest& request : requests_) keys_max += keys_named_by(request);
  keys_.reserve(keys_max);
  slot_order_.reserve(keys_max);
  slot_of_key_.assign(std::bit_ceil(2 * keys_max), kNoSlot);
  slots_.reserve(keys_max);
  results_.reserve(requests_.size());
  needs_.reserve(requests_.size());

  for (const StorageRequest& request : requests_) {
    StorageResult& result =
        results_.emplace_back(StorageResult{.tag = request.tag, .status = {}, .value = {}});
    const auto add_record = [&](uint32_t partition, const std::string& key) -> Slot* {
      if (partition < kPartitionsMax) return &add_key(data_key(partition, key));
      result.status = bad_partition(partition);
      return nullptr;
    };
    std::visit(Overloaded{[&](const ReadRecord& read) {
                            Slot* const slot = add_record(read.partition, read.key);
                            if (slot != nullptr) slot->head = nullptr;
                          },
                          [&](const MergeRecord& merge) {
                            Slot* const slot = add_record(merge.partition, merge.key);
                            if (slot != nullptr) prepare(merge, *slot);
                          },
                          [&](const MergeRecords& many) {
                            // Another thread has written them.
                            for (const MergeRecord& merge : many.merges)
                              __builtin_prefetch(merge.record.data());
                            for (const MergeRecord& merge : many.merges)
                              prepare(merge, add_key(data_key(merge.partition, merge.key)));
                          },
                          [&](const ReadMeta& read) {
                            for (const auto& name : read.names) add_key(meta_key(name));
                          },
                          [&](const WriteMeta& write) {
                            for (const auto& [name, value] : write.values) add_key(meta_key(name));
                            for (const auto& name : write.removed) add_key(meta_key(name));
                          },
                          [](const auto&) {}},
               request.op);
    needs_.push_back({.slots = slots_.size(), .uses = slot_order_.size()});
  }
  for (Slot& slot : slots_) use_head(slot);
}

Batch::Slot& Batch::add_key(std::string&& key) {
  const size_t mask = slot_of_key_.size() - 1;
  size_t at = std::hash<std::string>()(key) & mask;
  while (slot_of_key_[at] != kNoSlot && keys_[slot_of_key_[at]] != key) at = (at + 1) & mask;
  uint32_t& number = slot_of_key_[at];
  if (number == kNoSlot) {
    number = static_cast<uint32_t>(slots_.size());
    keys_.push_back(std::move(key));
    slots_.emplace_back();
  }
  slot_order_.push_back(number);
  Slot& slot = slots_[number];
  ++slot.uses_left;
  return slot;
}

void Batch::prepare(const MergeRecord& merge, Slot& slot) {
  const auto record = RecordView::parse(merge.record);
  if (!record) return;  // run() refuses it
  assert(overview_ != nullptr);
  const bool is_first = slot.uses_left == 1;
  const std::string& engine_key = keys_[slot_order_.back()];
  // A deletion counts the bytes that it frees.
  const bool is_blind = merge.origin == Origin::kClient ||
                        (merge.origin == Origin::kWeak && !overview_->typed.may_hold(engine_key));
  if (is_first && is_blind && !record->tombstone && !record->old && record->causal.empty() &&
      record->version.hlc > overview_->bounds.of(merge.partition) &&
      !overview_->flushes->hides(engine_key, merge.record)) {
    slot.is_wanted = false;
    if (!merge.must_be_held) slot.unseen_by = record->version;
  } else if (is_first) {
    slot.head = overview_->heads.find(engine_key);
  }
  if (slot.head != nullptr && !slot.head->is_enough_for(*record)) slot.head = nullptr;
  overview_->bounds.raise(merge.partition, newest_hlc(*record));
  if (record->flush != 0) overview_->flush_bounds.raise(merge.partition, record->flush);
  if (!record->causal.empty() || !record->lock.empty()) overview_->typed.add(engine_key);
}

void Batch::use_head(Slot& slot) {
  const LargeHeads::Head* const head = std::exchange(slot.head, nullptr);
  if (head == nullptr || !slot.is_wanted) return;
  slot.value = head->record;
  slot.left_out = head->bytes - head->record.size();
  slot.is_wanted = false;
}

std::vector<StorageRequest> Batch::load(Engine& engine, size_t value_bytes_max) {
  size_t loaded = 0;
  size_t bytes = 0;
  const bool may_refuse_part =
      !requests_.empty() && std::holds_alternative<MergeRecords>(requests_.front().op);
  while (loaded < slots_.size() && (bytes < value_bytes_max || loaded < needs_.front().slots)) {
    if (slots_[loaded].is_wanted && bytes >= value_bytes_max && may_refuse_part) {
      slots_[loaded].value = std::unexpected(Status(StatusCode::kBusy, "behind large records"));
      slots_[loaded].is_wanted = false;
    }
    if (!slots_[loaded].is_wanted) {
      ++loaded;
      continue;
    }
    size_t end = loaded + 1;
    while (end < std::min(loaded + kKeysPerRead, slots_.size()) && slots_[end].is_wanted) ++end;
    auto values = engine.multi_get(std::span(keys_).subspan(loaded, end - loaded));
    assert(values.size() == end - loaded);
    for (auto& value : values) {
      if (value && *value) bytes += (*value)->size();
      if (value && *value && overview_ != nullptr) overview_->heads.note(keys_[loaded], **value);
      Slot& slot = slots_[loaded++];
      slot.value = std::move(value);
    }
  }
  // A request may name a slot twice, so the one that is cut off is found by what it needs.
  const auto behind = std::ranges::upper_bound(needs_, loaded, {}, &Needs::slots);
  return cut_behind(fitting(static_cast<size_t>(behind - needs_.begin()), value_bytes_max));
}

size_t Batch::fitting(size_t count, size_t copied_bytes_max) const {
  if (slots_.size() == slot_order_.size()) return count;  // no key is named twice
  size_t bytes = 0;
  for (size_t i = 1; i < count; ++i) {
    const auto* const read = std::get_if<ReadRecord>(&requests_[i].op);
    const bool is_copy = needs_[i].slots == needs_[i - 1].slots;
    if (read == nullptr || !is_copy || !results_[i].status.ok()) continue;
    const auto& value = slots_[slot_order_[needs_[i].uses - 1]].value;
    if (!value || !*value) continue;
    const auto record = parse_stored(*value);
    if (record) bytes += (*value)->size() - left_out_of(**value, *record, *read);
    if (bytes > copied_bytes_max) return i;
  }
  return count;
}

std::vector<StorageRequest> Batch::cut_behind(size_t count) {
  if (count == requests_.size()) return {};
  const auto first = requests_.begin() + static_cast<std::ptrdiff_t>(count);
  std::vector<StorageRequest> behind(std::make_move_iterator(first),
                                     std::make_move_iterator(requests_.end()));
  requests_.resize(count);
  results_.resize(count);
  needs_.resize(count);
  for (size_t use = needs_.back().uses; use < slot_order_.size(); ++use) {
    --slots_[slot_order_[use]].uses_left;
  }
  slot_order_.resize(needs_.back().uses);
  return behind;
}

Batch::Slot& Batch::next_slot() {
  Slot& slot = slots_[slot_order_[slots_used_++]];
  --slot.uses_left;
  slot.unseen_by = {};
  return slot;
}

void Batch::store(Slot& slot, std::string&& record) {
  slot.changed = true;
  changes_records_ = true;
  slot.left_out = 0;
  *slot.value = std::move(record);
}

void Batch::run() {
  for (size_t i = 0; i < requests_.size(); ++i) {
    StorageResult& result = results_[i];
    if (!result.status.ok()) continue;
    std::visit(
        [&](auto& op) {
          if constexpr (requires { run_one(op); }) {
            auto outcome = run_one(op);
            if (outcome) {
              result.value = *std::move(outcome);
            } else {
              result.status = std::move(outcome).error();
            }
          } else {
            assert(false);  // runs alone
          }
        },
        requests_[i].op);
  }
  assert(slots_used_ == slot_order_.size());
}

Result<ReadRecordResult> Batch::run_one(const ReadRecord& request) {
  Slot& slot = next_slot();
  if (!slot.value) return std::unexpected(slot.value.error());
  const auto record = parse_stored(*slot.value);
  if (!record) return std::unexpected(record.error());
  ReadRecordResult result;
  if (*slot.value) {
    std::string& stored = **slot.value;
    result.left_out = left_out_of(stored, *record, request);
    const bool is_kept = result.left_out > 0 || slot.uses_left > 0 || slot.changed;
    result.record = is_kept ? stored.substr(0, stored.size() - result.left_out) : std::move(stored);
  }
  return result;
}

Result<MergeRecordsResult> Batch::run_one(MergeRecords& request) {
  MergeRecordsResult many;
  many.results.reserve(request.merges.size());
  for (MergeRecord& merge : request.merges) {
    if (const Version version = slots_[slot_order_[slots_used_]].unseen_by) {  // nothing to join
      store(next_slot(), std::move(merge.record));
      many.results.emplace_back(std::in_place, version);
    } else {
      many.results.push_back(run_one(merge));
    }
  }
  return many;
}

Result<MergeRecordResult> Batch::run_one(MergeRecord& request) {
  Slot& slot = next_slot();
  if (!slot.value) return std::unexpected(slot.value.error());
  const auto stored = parse_stored(*slot.value);
  if (!stored) return std::unexpected(stored.error());
  const auto incoming = RecordView::parse(request.record);
  if (!incoming) {
    return std::unexpected(Status(StatusCode::kInvalidArgument, incoming.error().message()));
  }
  if (request.record.empty()) {
    return std::unexpected(Status(StatusCode::kInvalidArgument, "an empty record to merge"));
  }

  if (request.origin == Origin::kWeak && keeps_out(*stored, *incoming, request.now_ms))
    return MergeRecordResult{.is_typed = true};

  std::string siblings;
  const RecordView joined = join(*stored, *incoming, siblings);
  const bool is_unchanged = joined == *stored;
  // Old records of one version can differ in their siblings, which are values, too.
  const bool is_held = stored->version == incoming->version && stored->causal == joined.causal;
  if (request.must_be_held && !is_unchanged && !is_held) return MergeRecordResult{.refused = true};
  MergeRecordResult result{.stored = joined.version,
                           .existed = incoming->tombstone && stored->is_live(request.now_ms)};
  if (is_unchanged) return result;
  if (request.origin == Origin::kWeak && incoming->is_only_log()) {
    constexpr size_t kUpdatesPerTrim = 32;
    const CausalValue causal = *CausalValue::parse(joined.causal);
    result.is_typed = is_beyond_limits(causal, joined.causal.size());
    result.has_long_log = result.is_typed || causal.log.updates.size() % kUpdatesPerTrim == 0;
    if (result.has_long_log) result.key = request.key;
    if (result.is_typed) return result;
  }
  if (stored->version.hlc > request.returns_above) {
    result.replaced = **slot.value;
    result.key = request.key;
  }

  if (joined.tombstone && !stored->tombstone) deleted_bytes_ += slot.bytes();
  store(slot, joined == *incoming ? std::move(request.record) : encode(joined));
  return result;
}

Result<ReadMetaResult> Batch::run_one(const ReadMeta& request) {
  Result<ReadMetaResult> result;
  result->values.reserve(request.names.size());
  for (size_t i = 0; i < request.names.size(); ++i) {
    const Slot& slot = next_slot();
    if (!slot.value) {
      result = std::unexpected(slot.value.error());
    } else if (result) {
      result->values.push_back(*slot.value);
    }
  }
  return result;
}

Result<WriteMetaResult> Batch::run_one(WriteMeta& request) {
  disk_mark_min_ = std::max(disk_mark_min_, request.disk_mark_min);
  for (auto& [name, value] : request.values) {
    Slot& slot = next_slot();
    slot.value = std::move(value);  // even if the old value is unreadable
    slot.changed = true;
    changes_meta_ = true;
  }
  for (size_t i = 0; i < request.removed.size(); ++i) {
    Slot& slot = next_slot();
    slot.value = std::nullopt;
    slot.changed = true;
    changes_meta_ = true;
  }
  return WriteMetaResult{};
}

Result<ReadUsageResult> Batch::run_one(const ReadUsage&) {
  return ReadUsageResult{};
}

std::vector<Mutation> Batch::take_mutations() {
  std::vector<Mutation> mutations;
  for (size_t i = 0; i < slots_.size(); ++i) {
    Slot& slot = slots_[i];
    if (!slot.changed) continue;
    if (mutations.empty())
      mutations.reserve(slots_.size() - i + 2);  // and the summary and the disk mark
    mutations.emplace_back(std::move(keys_[i]), *std::move(slot.value));
  }
  return mutations;
}

void Batch::fail(const Status& status) {
  for (StorageResult& result : results_) {
    if (result.status.ok()) result.status = status;
  }
}

bool Batch::asks_usage() const {
  return std::ranges::any_of(requests_, [](const StorageRequest& request) {
    return std::holds_alternative<ReadUsage>(request.op);
  });
}

void Batch::answer_usage(const ReadUsageResult& usage) {
  for (StorageResult& result : results_) {
    if (auto* answer = std::get_if<ReadUsageResult>(&result.value)) *answer = usage;
  }
}

}  // namespace torc::storage
