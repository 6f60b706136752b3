#include "storage/rocks/hash_memtable.h"

#include <algorithm>
#include <atomic>
#include <cassert>
#include <cmath>
#include <new>
#include <random>

#include "storage/rocks/memtable_order.h"
#include "storage/rocks/rocks_internals.h"

namespace torc::storage {

#ifdef TORC_KNOWS_ROCKS_INTERNALS

namespace {

// A small record takes about as much, with its key.
constexpr size_t kMemtableBytesPerBucket = 128;
constexpr uint32_t kSampledChainsMax = 1024;

// Of this thread's UpcomingKeys.
thread_local constinit struct {
  std::span<const std::string_view> rest;  // not yet prefetched
  size_t prefetched = 0;                   // and not yet inserted
} upcoming_keys;

void prefetch_upcoming_keys(const MemtableIndex& index) {
  auto& [rest, prefetched] = upcoming_keys;
  if (prefetched == 0) {
    if (rest.size() < 2) return;
    prefetched = std::min(rest.size(), MemtableIndex::kPrefetchedKeysMax);
    index.prefetch(rest.first(prefetched));
    rest = rest.subspan(prefetched);
  }
  --prefetched;
}

class HashMemtableIterator final : public rocksdb::MemTableRep::Iterator {
 public:
  explicit HashMemtableIterator(MemtableOrder& order) : cursor_(order) {}

  bool Valid() const override { return cursor_.entry() != nullptr; }
  const char* key() const override { return cursor_.entry()->bytes(); }
  void Next() override { cursor_.next(); }
  void Prev() override { cursor_.seek_before(cursor_.entry()->key()); }
  void SeekToFirst() override { cursor_.seek({.key = {}, .sequence = UINT64_MAX}); }
  void SeekToLast() override { cursor_.seek_before(std::nullopt); }
  void Seek(const rocksdb::Slice& internal_key, const char* /*memtable_key*/) override {
    cursor_.seek(EntryKey::parse(internal_key.ToStringView()));
  }
  void SeekForPrev(const rocksdb::Slice& internal_key, const char* /*memtable_key*/) override {
    const EntryKey target = EntryKey::parse(internal_key.ToStringView());
    cursor_.seek(target);
    if (!Valid() || cursor_.entry()->key() != target) cursor_.seek_before(target);
  }

 private:
  MemtableCursor cursor_;
};

// Range deletions do not come here: RocksDB keeps them in a skip list of their own.
class HashMemtable final : public rocksdb::MemTableRep {
 public:
  HashMemtable(rocksdb::Allocator* allocator, size_t buckets, uint64_t seed)
      : MemTableRep(allocator), index_(buckets, seed) {}

  rocksdb::KeyHandle Allocate(size_t bytes, char** buffer) override {
    char* memory = nullptr;
    MemTableRep::Allocate(sizeof(MemtableEntry) + bytes, &memory);
    *buffer = memory + sizeof(MemtableEntry);
    add(entries_, 1);
    add(entry_bytes_, bytes);
    return new (memory) MemtableEntry;
  }
  bool InsertKey(rocksdb::KeyHandle handle) override {
    prefetch_upcoming_keys(index_);
    return index_.insert(*static_cast<MemtableEntry*>(handle));
  }
  void Insert(rocksdb::KeyHandle handle) override {
    [[maybe_unused]] const bool is_new = InsertKey(handle);
    assert(is_new);
  }

  bool Contains(const char* bytes) const override {
    const EntryKey target = EntryKey::parse(rocksdb::GetLengthPrefixedSlice(bytes).ToStringView());
    const MemtableEntry* entry = find(target);
    return entry != nullptr && entry->key() == target;
  }
  void Get(const rocksdb::LookupKey& key, void* state,
           bool (*wants_more)(void*, const char*)) override {
    const MemtableEntry* entry = find(EntryKey::parse(internal_key_of(key)));
    while (entry != nullptr && wants_more(state, entry->bytes())) entry = entry->older;
  }
  Iterator* GetIterator(rocksdb::Arena* arena) override {
    if (arena == nullptr) return new HashMemtableIterator(order_);
    return new (arena->AllocateAligned(sizeof(HashMemtableIterator), 0, nullptr))
        HashMemtableIterator(order_);
  }

  // RocksDB multiplies this by the mean size of an entry, so it counts in that unit.
  uint64_t ApproximateNumEntries(const rocksdb::Slice& begin, const rocksdb::Slice& end) override {
    const double share = share_of(EntryKey::parse(begin.ToStringView()).key,
                                  EntryKey::parse(end.ToStringView()).key);
    return std::llround(share * static_cast<double>(entries_.load(std::memory_order_relaxed)));
  }
  // RocksDB counts the entries itself. It asserts that this does not grow after the last write.
  size_t ApproximateMemoryUsage() override { return index_.bytes() + order_.bytes(); }

 private:
  // One thread writes, so this needs no locked instruction.
  static void add(std::atomic<size_t>& sum, size_t more) {
    sum.store(sum.load(std::memory_order_relaxed) + more, std::memory_order_relaxed);
  }

  // The newest entry of the key that is no newer than the target.
  const MemtableEntry* find(const EntryKey& target) const {
    const MemtableEntry* entry = index_.find(target.key);
    while (entry != nullptr && entry->key().sequence > target.sequence) entry = entry->older;
    return entry;
  }

  // Of the bytes of all entries. For one key that of its newest entry, and else by a sample.
  double share_of(std::string_view begin, std::string_view end) const {
    if (end.size() == begin.size() + 1 && end.starts_with(begin) && end.back() == '\0') {
      const MemtableEntry* entry = index_.find(begin);
      if (entry == nullptr) return 0;
      return static_cast<double>(entry->size()) /
             static_cast<double>(entry_bytes_.load(std::memory_order_relaxed));
    }
    const uint32_t chains = index_.chain_count();
    size_t inside = 0;
    size_t all = 0;
    for (uint64_t i = 0; i < std::min(chains, kSampledChainsMax); ++i) {
      // Steps of a large prime meet no chain twice, and follow no period of the writes.
      const auto number = static_cast<uint32_t>(i * 2'654'435'761 % chains);
      const MemtableEntry& entry = index_.chain(number).newest();
      const size_t bytes = entry.size() * (entry.older_in_chain + 1);
      const std::string_view key = entry.key().key;
      all += bytes;
      if (key >= begin && key < end) inside += bytes;
    }
    return all == 0 ? 0 : static_cast<double>(inside) / static_cast<double>(all);
  }

  MemtableIndex index_;
  MemtableOrder order_{index_};
  std::atomic<size_t> entries_ = 0;
  std::atomic<size_t> entry_bytes_ = 0;
};

// Keeps the name of its base, so that RocksDB's tools understand the store's options.
class HashMemtableFactory final : public rocksdb::SkipListFactory {
 public:
  explicit HashMemtableFactory(size_t buckets) : buckets_(buckets) {}

  using SkipListFactory::CreateMemTableRep;
  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator& /*order*/,
                                          rocksdb::Allocator* allocator,
                                          const rocksdb::SliceTransform* /*prefixes*/,
                                          rocksdb::Logger* /*log*/) override {
    return new HashMemtable(allocator, buckets_, seed_);
  }
  bool IsInsertConcurrentlySupported() const override { return false; }

 private:
  const size_t buckets_;
  const uint64_t seed_ = uint64_t{std::random_device()()} << 32 | std::random_device()();
};

}  // namespace

std::shared_ptr<rocksdb::MemTableRepFactory> hash_memtables(size_t memtable_bytes) {
  return std::make_shared<HashMemtableFactory>(memtable_bytes / kMemtableBytesPerBucket + 1);
}

UpcomingKeys::UpcomingKeys(std::span<const std::string_view> keys) {
  upcoming_keys = {.rest = keys};
}

UpcomingKeys::~UpcomingKeys() {
  upcoming_keys = {};
}

#else

std::shared_ptr<rocksdb::MemTableRepFactory> hash_memtables(size_t /*memtable_bytes*/) {
  return std::make_shared<rocksdb::SkipListFactory>();
}

UpcomingKeys::UpcomingKeys(std::span<const std::string_view> /*keys*/) {}

UpcomingKeys::~UpcomingKeys() = default;

#endif

}  // namespace torc::storage
