// MemtableOrder: the chains of a memtable in the order of their keys, as a few sorted runs. A
// reader sorts the chains that have begun since the last one did, so each is sorted once, whatever
// the keys look like. For any thread; readers wait for each other, and the writer for none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "storage/rocks/memtable_index.h"

namespace torc::storage {

class MemtableOrder {
 public:
  struct Item {
    uint64_t prefix;  // of the key: it decides most comparisons without a look at the entry
    const EntryChain* chain;
  };
  using Run = std::vector<Item>;
  struct Runs {
    std::vector<std::shared_ptr<const Run>> runs;  // never changed, since cursors share them
    uint32_t chain_count = 0;
  };

  explicit MemtableOrder(const MemtableIndex& index) : index_(index) {}

  // Makes `known` hold all chains that there are now.
  void update(Runs& known);
  // Of memory, once all chains are sorted. A sort or merge briefly takes as much again.
  size_t bytes() const { return index_.chain_count() * sizeof(Item); }

 private:
  const MemtableIndex& index_;
  std::mutex mutex_;
  Runs sorted_;
};

// Walks through the entries of a memtable. It meets all that were inserted before its last seek,
// and maybe later ones. For one thread.
class MemtableCursor {
 public:
  explicit MemtableCursor(MemtableOrder& order) : order_(order) {}

  // Nullptr: it has left the entries, or has not sought yet.
  const MemtableEntry* entry() const { return entry_; }
  // To the first entry that is not before the target.
  void seek(const EntryKey& target);
  // To the last entry before the target, or the last of all.
  void seek_before(const std::optional<EntryKey>& target);
  // REQUIRES: entry().
  void next();

 private:
  struct Rest {  // of a run
    const MemtableOrder::Item* begin;
    const MemtableOrder::Item* end;
    const MemtableOrder::Item* loaded_end;  // the chains before it are in the processor's cache
  };
  void skip_chains_before(const std::optional<EntryKey>& target);
  void enter_next_chain();

  MemtableOrder& order_;
  MemtableOrder::Runs runs_;
  std::vector<Rest> rests_;
  size_t entered_chains_ = 0;  // since the last seek
  const MemtableEntry* entry_ = nullptr;
};

}  // namespace torc::storage
