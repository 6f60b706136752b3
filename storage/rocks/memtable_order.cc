#include "storage/rocks/memtable_order.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cassert>
#include <cstring>
#include <numeric>
#include <span>
#include <utility>

namespace torc::storage {
namespace {

using ChainItem = MemtableOrder::Item;
using ChainRun = MemtableOrder::Run;

// Each run is so many times as long as the next: a million chains are in at most 7.
constexpr size_t kRunRatio = 8;
constexpr size_t kRadixItemsMin = 256;
// Chains and entries lie in the order of their writes, so each is a miss of the processor's cache.
constexpr uint32_t kChainsAhead = 8;
// A cursor loads so many chains at once, and so many entries of each.
constexpr size_t kLoadedChainsMax = 32;
constexpr size_t kLoadedEntriesMax = 16;

uint64_t sort_prefix_of(std::string_view key) {
  uint64_t prefix = 0;
  if (key.size() >= sizeof prefix) {
    std::memcpy(&prefix, key.data(), sizeof prefix);
  } else {
    std::ranges::copy(key, reinterpret_cast<char*>(&prefix));
  }
  return std::endian::native == std::endian::little ? std::byteswap(prefix) : prefix;
}

// A chain that grows meanwhile keeps its place.
constexpr auto kChainOrder = [](const ChainItem& a, const ChainItem& b) {
  if (a.prefix != b.prefix) return a.prefix < b.prefix;
  return a.chain != b.chain && a.chain->newest().key() < b.chain->newest().key();
};

const MemtableEntry& oldest_of(const EntryChain& chain) {
  const MemtableEntry* entry = &chain.newest();
  while (const MemtableEntry* older = entry->next_in_chain()) entry = older;
  return *entry;
}

bool ends_before(const EntryChain& chain, const EntryKey& target) {
  const EntryKey newest = chain.newest().key();
  return newest < target && (newest.key != target.key || oldest_of(chain).key() < target);
}

// A radix sort, from the lowest byte on.
void sort_by_prefix(ChainRun& run) {
  uint64_t differing = 0;
  for (const ChainItem& item : run) differing |= item.prefix ^ run.front().prefix;
  ChainRun sorted(run.size());
  for (int shift = 0; shift < 64; shift += 8) {
    const auto digit = [shift](uint64_t prefix) { return prefix >> shift & 0xff; };
    if (digit(differing) == 0) continue;
    std::array<uint32_t, 256> places{};
    for (const ChainItem& item : run) ++places[digit(item.prefix)];
    std::exclusive_scan(places.begin(), places.end(), places.begin(), uint32_t{0});
    for (const ChainItem& item : run) sorted[places[digit(item.prefix)]++] = item;
    run.swap(sorted);
  }
}

ChainRun sort_chains(const MemtableIndex& index, uint32_t begin, uint32_t end) {
  ChainRun run;
  run.reserve(end - begin);
  for (uint32_t number = begin; number < end; ++number) {
    if (end - number > kChainsAhead)
      __builtin_prefetch(index.chain(number + kChainsAhead).newest().bytes());
    const EntryChain& chain = index.chain(number);
    run.push_back({sort_prefix_of(chain.newest().key().key), &chain});
  }
  if (run.size() < kRadixItemsMin) {
    std::ranges::sort(run, kChainOrder);
    return run;
  }
  sort_by_prefix(run);
  for (auto first = run.begin(); first != run.end();) {
    const auto differs = [&](const ChainItem& item) { return item.prefix != first->prefix; };
    const auto last = std::find_if(first + 1, run.end(), differs);
    if (last - first > 1) std::sort(first, last, kChainOrder);
    first = last;
  }
  return run;
}

// Loads the entries of these chains into the processor's cache. Only an entry tells where the one
// that it replaced lies, so this takes one step in each chain in turn, and their misses overlap.
// REQUIRES: at most kLoadedChainsMax items.
void load_chains(std::span<const ChainItem> items) {
  const auto prefetch = [](const MemtableEntry* entry) {
    for (const int offset : {0, 64})
      __builtin_prefetch(reinterpret_cast<const char*>(entry) + offset);
  };
  for (const ChainItem& item : items) __builtin_prefetch(item.chain);
  std::array<const MemtableEntry*, kLoadedChainsMax> entries{};
  size_t count = 0;
  for (const ChainItem& item : items) {
    const MemtableEntry* newest = &item.chain->newest();
    prefetch(newest);
    // The value of a replaced entry is not read, but that of the newest is.
    __builtin_prefetch(reinterpret_cast<const char*>(newest) + 128);
    entries[count++] = newest;
  }
  for (size_t depth = 1; depth < kLoadedEntriesMax && count > 0; ++depth) {
    size_t continued = 0;
    for (const MemtableEntry* entry : std::span(entries).first(count)) {
      const MemtableEntry* older = entry->next_in_chain();
      if (older == nullptr) continue;
      prefetch(older);
      entries[continued++] = older;
    }
    count = continued;
  }
}

}  // namespace

void MemtableOrder::update(Runs& known) {
  if (known.chain_count == index_.chain_count()) return;
  const std::lock_guard lock(mutex_);
  if (const uint32_t count = index_.chain_count(); count > sorted_.chain_count) {
    Run run = sort_chains(index_, std::exchange(sorted_.chain_count, count), count);
    auto& runs = sorted_.runs;
    for (; !runs.empty() && runs.back()->size() < run.size() * kRunRatio; runs.pop_back()) {
      Run merged(runs.back()->size() + run.size());
      std::ranges::merge(*runs.back(), run, merged.begin(), kChainOrder);
      run = std::move(merged);
    }
    runs.push_back(std::make_shared<const Run>(std::move(run)));
  }
  known = sorted_;
}

void MemtableCursor::skip_chains_before(const std::optional<EntryKey>& target) {
  order_.update(runs_);
  const uint64_t prefix = target ? sort_prefix_of(target->key) : 0;
  const auto is_skipped = [&](const ChainItem& item) {
    if (!target) return true;
    return item.prefix != prefix ? item.prefix < prefix : ends_before(*item.chain, *target);
  };
  rests_.resize(runs_.runs.size());
  std::ranges::transform(runs_.runs, rests_.begin(), [&](const auto& run) {
    const ChainItem* end = run->data() + run->size();
    const ChainItem* begin = std::partition_point(run->data(), end, is_skipped);
    return Rest{.begin = begin, .end = end, .loaded_end = begin};
  });
  entered_chains_ = 0;
}

void MemtableCursor::enter_next_chain() {
  Rest* first = nullptr;
  for (Rest& rest : rests_) {
    if (rest.begin != rest.end && (first == nullptr || kChainOrder(*rest.begin, *first->begin)))
      first = &rest;
  }
  entry_ = nullptr;
  if (first == nullptr) return;
  ++entered_chains_;
  if (first->begin == first->loaded_end) {
    // A scan may end at any entry, so the cursor loads no more chains than it has entered.
    const auto left = static_cast<size_t>(first->end - first->begin);
    const size_t count = std::min({entered_chains_, kLoadedChainsMax, left});
    if (count > 1) load_chains({first->begin, count});
    first->loaded_end += count;
  }
  entry_ = &first->begin->chain->newest();
  ++first->begin;
}

void MemtableCursor::seek(const EntryKey& target) {
  skip_chains_before(target);
  enter_next_chain();
  while (entry_ != nullptr && entry_->key() < target) next();
}

void MemtableCursor::seek_before(const std::optional<EntryKey>& target) {
  skip_chains_before(target);
  std::optional<EntryKey> last;
  const auto consider = [&](const EntryKey& key) {
    if ((!target || key < *target) && (!last || *last < key)) last = key;
  };
  for (size_t i = 0; i < rests_.size(); ++i) {
    const ChainItem* item = rests_[i].begin;
    if (item != runs_.runs[i]->data()) consider(oldest_of(*item[-1].chain).key());
    if (item == rests_[i].end) continue;
    for (const auto* at = &item->chain->newest(); at != nullptr; at = at->next_in_chain())
      consider(at->key());
  }
  entry_ = nullptr;
  if (last) seek(*last);
}

void MemtableCursor::next() {
  assert(entry_ != nullptr);
  entry_ = entry_->next_in_chain();
  if (entry_ == nullptr) enter_next_chain();
}

}  // namespace torc::storage
