#include "storage/partitions/key_count.h"

#include <algorithm>
#include <cmath>

#include "storage/keys/key_codec.h"
#include "storage/records/record.h"
#include "storage/types/field_lifetimes.h"

namespace torc::storage {
namespace {

// Work is measured in bytes; these are about as slow as so many.
constexpr uint64_t kWorkOfRecord = 1 << 10;
constexpr uint64_t kWorkOfScan = 16 * kWorkOfRecord;
constexpr uint64_t kWorkOfStep = KeyCount::kStepRecords * kWorkOfRecord;

// There is one writer, so this needs no locked instruction.
void count_up(std::atomic<uint64_t>& counter) {
  counter.store(counter.load(std::memory_order_relaxed) + 1, std::memory_order_release);
}

}  // namespace

bool KeyCount::Known::is_done() const {
  return next == kPositionsEnd || is_damaged;
}

void KeyCount::Known::add(std::string_view key, std::string_view encoded, uint64_t now_ms) {
  const auto record = RecordView::parse(encoded);
  if (!record || !record->is_live(now_ms)) return;
  const uint64_t expiry = record->expires_at();
  // A hash that only ends with its last field has no lifetime of its own.
  const tree::Lifetimes fields = lifetimes_of(*record);
  tally.add(database_of(key), {.keys = 1,
                               .expiring = (fields.count != 0 ? fields.key_expiry_ms : expiry) != 0,
                               .bytes = KeySize::of(key, *record).bytes});
  if (expiry != 0) until_ms = std::min(until_ms, expiry);
}

void KeyCount::note_write(std::string_view engine_key) {
  const auto key = decode_data_key(engine_key);
  if (!key || is_internal(key->key)) return;
  note_change(key->partition);
  count_up(writes_);
}

void KeyCount::note_change(uint32_t partition) {
  count_up(changes_[partition % kCounters]);
}

void KeyCount::note_change_of_all() {
  for (std::atomic<uint64_t>& changes : changes_) count_up(changes);
}

CountKeysResult KeyCount::count(Engine& engine, const CountKeys& request) {
  if (!request.goes_on) {
    ++round_;
    steps_ = 0;
    writes_before_ = writes_;
  }
  forget_outdated(request);
  if (CountKeysResult known = sum_up(request); known.is_final) return known;
  if (request.is_uneven) {
    read_uneven(engine, request);
  } else {
    read(engine, request);
  }
  ++steps_;
  return sum_up(request);
}

void KeyCount::forget_outdated(const CountKeys& request) {
  if (!request.partitions.empty())
    known_.resize(std::max<size_t>(known_.size(), request.partitions.back() + 1));
  for (const uint32_t partition : request.partitions) {
    Known& known = known_[partition];
    if (known.round == round_) continue;  // or a busy partition would never end
    const uint64_t changes = changes_[partition % kCounters];
    if (known.changes != changes || known.is_damaged || request.now_ms < known.from_ms ||
        request.now_ms >= known.until_ms) {
      known = {.changes = changes};
    }
    known.from_ms = request.now_ms;
    known.round = round_;
  }
}

void KeyCount::read(Engine& engine, const CountKeys& request) {
  const std::vector<uint32_t>& partitions = request.partitions;
  uint64_t work = 0;
  for (size_t first = 0, last = 0; first < partitions.size() && work < kWorkOfStep; ++first) {
    if (known_[partitions[first]].is_done()) continue;
    last = std::max(first, last);
    while (last + 1 < partitions.size() && partitions[last + 1] == partitions[last] + 1) {
      const Known& neighbour = known_[partitions[last + 1]];
      if (neighbour.next != 0 || neighbour.is_damaged) break;
      ++last;
    }
    read_run(engine, partitions[first], partitions[last], request.now_ms, work, kWorkOfStep);
    work += kWorkOfScan;
  }
}

void KeyCount::read_uneven(Engine& engine, const CountKeys& request) {
  std::vector<uint32_t> partitions = request.partitions;
  std::erase_if(partitions, [this](uint32_t partition) { return known_[partition].is_done(); });
  std::ranges::stable_sort(partitions, {},
                           [this](uint32_t partition) { return known_[partition].next; });
  uint64_t work = 0;
  for (size_t i = 0; i < partitions.size() && work < kWorkOfStep; ++i) {
    const uint64_t records =
        std::max(kFirstSampleRecords, (kSampleGrowth - 1) * known_[partitions[i]].records);
    read_run(engine, partitions[i], partitions[i], request.now_ms, work,
             work + std::min(records * kWorkOfRecord, kWorkOfStep));
    work += kWorkOfScan;
  }
}

void KeyCount::read_run(Engine& engine, uint32_t first, uint32_t last, uint64_t now_ms,
                        uint64_t& work, uint64_t work_max) {
  uint32_t at = first;
  bool is_cut = false;
  const auto visit = [&](std::string_view engine_key, std::string_view encoded) {
    const auto key = decode_data_key(engine_key);
    if (!key) return true;
    // The next step can only begin where a position does.
    is_cut = work >= work_max && (key->partition != at || key->position != known_[at].next);
    while (at < key->partition) known_[at++].next = kPositionsEnd;
    known_[at].next = key->position;
    if (is_cut) return false;
    work += std::max<uint64_t>(kWorkOfRecord, engine_key.size() + encoded.size());
    ++known_[at].records;
    if (!is_internal(key->key)) known_[at].add(key->key, encoded, now_ms);
    return true;
  };
  const KeyRange from = partition_range(first, static_cast<uint32_t>(known_[first].next));
  if (!engine.scan(from.begin, partition_range(last).end, visit).ok()) {
    known_[at].is_damaged = true;
  } else if (!is_cut) {
    while (at <= last) known_[at++].next = kPositionsEnd;
  }
}

CountKeysResult KeyCount::sum_up(const CountKeys& request) const {
  if (request.is_uneven) return sum_up_uneven(request);
  CountKeysResult result;
  KeyTally seen;
  uint64_t positions = 0;
  bool is_done = true;
  for (const uint32_t partition : request.partitions) {
    const Known& known = known_[partition];
    seen += known.tally;
    positions += known.next;
    is_done &= known.is_done();
    if (known.next == kPositionsEnd) result.counted.emplace_back(partition, known.tally);
  }
  const uint64_t positions_all = request.partitions.size() * kPositionsEnd;
  if (positions > 0 || positions_all == 0) result.all = seen.scaled(positions_all, positions);
  const bool is_large =
      seen.keys >= kSampleKeys && result.all && result.all->keys > request.exact_keys_max;
  result.is_sample = !is_done && (is_large || is_busy());
  result.is_final = is_done || result.is_sample;
  return result;
}

CountKeysResult KeyCount::sum_up_uneven(const CountKeys& request) const {
  CountKeysResult result;
  KeyTally all;
  double variance = 0;  // of all.keys
  bool is_done = true;
  for (const uint32_t partition : request.partitions) {
    const Known& known = known_[partition];
    if (known.next == 0 && !known.is_damaged) return {};  // it may have nearly all keys
    if (known.next == 0) continue;
    const KeyTally estimate = known.tally.scaled(kPositionsEnd, known.next);
    all += estimate;
    result.counted.emplace_back(partition, estimate);
    if (known.is_done()) continue;
    is_done = false;
    // Each key that was seen stands for so many. One more covers a sample without a live key.
    const double weight = static_cast<double>(kPositionsEnd) / static_cast<double>(known.next);
    variance += static_cast<double>(known.tally.keys + 1) * weight * (weight - 1);
  }
  result.all = all;
  // A few live keys among many deleted ones are not worth reading all of these.
  const double error_max = kUnevenErrorMax * static_cast<double>(std::max(all.keys, kStepRecords));
  result.is_sample = !is_done && std::sqrt(variance) <= error_max &&
                     (all.keys > request.exact_keys_max || is_busy());
  result.is_final = is_done || result.is_sample;
  return result;
}

}  // namespace torc::storage
