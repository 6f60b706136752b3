#include "daemon/node/limits/size_sample.h"

#include <algorithm>

#include "daemon/node/base/util/key_hash.h"

namespace torc::node {

void SizeSample::note(const SizedKey& key, bool counts, Instant now) {
  const uint64_t hash = KeyHash()(key.name);
  if (const auto known = entries_.find(hash); known != entries_.end()) {
    if (known->second.size.version > key.size.version) return;
    bytes_ -= known->second.counted_bytes();
    entries_.erase(known);
  }
  const double fraction = (static_cast<uint32_t>(hash) + 0.5) / 0x1p32;
  const double priority = static_cast<double>(key.size.bytes) / fraction;
  if (priority <= static_cast<double>(threshold_)) return;
  const Entry entry{.size = key.size,
                    .priority = priority,
                    .weight = std::max(key.size.bytes, threshold_),
                    .noted_at = now,
                    .partition = key.partition,
                    .counts = counts};
  entries_.emplace(hash, entry);
  bytes_ += entry.counted_bytes();
  while (entries_.size() > kKeysMax) raise_threshold();
}

void SizeSample::raise_threshold() {
  threshold_ *= 2;
  std::erase_if(entries_, [this](const auto& known) {
    return known.second.priority <= static_cast<double>(threshold_);
  });
  bytes_ = 0;
  for (auto& [hash, entry] : entries_) {
    entry.weight = std::max(entry.weight, threshold_);
    bytes_ += entry.counted_bytes();
  }
}

void SizeSample::recount(uint64_t past_ms, const Judge& judge) {
  bytes_ = 0;
  for (auto at = entries_.begin(); at != entries_.end();) {
    Entry& entry = at->second;
    const Fate fate =
        entry.size.has_expired(past_ms) ? Fate::kGoes : judge(entry.partition, entry.noted_at);
    entry.counts = fate == Fate::kCounts;
    bytes_ += entry.counted_bytes();
    if (const auto judged = at++; fate == Fate::kGoes) entries_.erase(judged);
  }
  // Each entry keeps its weight, so the estimate stays unbiased under a lower threshold.
  if (entries_.size() < kKeysMin) threshold_ = std::max<uint64_t>(threshold_ / 2, 1);
}

bool SizeSample::is_coarser_than(uint64_t bytes) const {
  constexpr uint64_t kOutdatedFactor = 4;
  const uint64_t gap_max = std::max(bytes, kOutdatedFactor * threshold_);
  return std::ranges::any_of(entries_, [gap_max](const auto& known) {
    return known.second.weight - known.second.size.bytes > gap_max;
  });
}

}  // namespace torc::node
