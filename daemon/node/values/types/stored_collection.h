// StoredCollection: the collection at a key, flat or a tree, with the reads and writes that all
// types share. What cannot be read appears empty, and makes the call void. A change stores the
// collection; the object and all views into the key's value must not be used afterwards. Each
// type's for_each() takes any number of elements, whereas a function that returns elements keeps
// them in memory, and so is limited by Call::may_collect(). Pure.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/values/types/helpers.h"
#include "storage/tree/ordered_map.h"
#include "storage/types/tree_layout.h"

namespace torc::node::commands {

class StoredCollection {
 public:
  // Opens the collection of the key in this word. Fails the call if the key has another type.
  StoredCollection(Call& call, size_t word, ValueType type);

  // Returns the number of fields, members or elements.
  size_t size() const { return size_; }
  Range all() const { return {0, size_}; }
  // Returns true if looking up so many names reads less than going through all elements.
  bool prefers_lookups(size_t count) const { return map_ && count < size_ / 16; }
  // Fails the call early if the counts show that these elements do not fit into a reply. Unless
  // `are_whole`, the reply has only their names or only their values.
  void expect_reply(Range range, bool are_whole = true);

  storage::tree::Lifetimes lifetimes() const {
    return map_ ? map_->lifetimes() : storage::tree::Lifetimes();
  }

  // Returns the size of the value and its pages.
  static uint64_t stored_bytes(Call& call, size_t word);

 protected:
  using Entry = storage::tree::Entry;

  struct ScanStep {
    std::span<const Entry> entries{};
    uint64_t cursor = 0;
  };

  // Fails the call if the name or the element is too large to be stored.
  void check_element(std::string_view name, std::string_view value);

  // ---- For a flat collection

  // Returns the elements, of which at least the first `count` are decoded if there are so many.
  Elements& flat(size_t count = SIZE_MAX);
  std::span<const std::string_view> flat(Range range);

  // ---- For a tree

  // Returns the size including the fields that have ended.
  size_t stored_size() const { return size_ + map_->lifetimes().ended; }
  std::optional<std::string_view> find_key(std::string_view key);
  size_t rank_of_key(std::string_view key);
  // Returns the entries with these ranks in the map. The span is valid until the next call.
  std::span<const Entry> entries(Range ranks);
  // Like entries(), for any number of entries. If the call is void afterwards, it may have visited
  // only some.
  void visit_entries(Range ranks, const storage::tree::OrderedMap::Visitor& visitor,
                     bool is_reversed = false);
  // Returns the entries at these places, which count from the rank `first`.
  std::vector<Entry> entries_at(std::span<const size_t> places, size_t first = 0);
  // Returns about `options.count` names, from the cursor on.
  ScanStep scan_names(const ScanOptions& options);
  // Returns true if storing the remaining elements anew is better than noting the removal of so
  // many.
  bool prefers_rebuild(size_t removed) const;
  // Replaces the map by that of this root. REQUIRES: the root has no pages.
  void begin_anew(std::string root);
  // Called before changes of about so many bytes are noted. Fails the call if they are too many.
  bool may_change(uint64_t bytes);
  void store_changes();
  // Passes a fault on to the call.
  void report(storage::tree::OrderedMap::Fault fault);

  Call& call_;
  const size_t word_;
  const ValueType type_;
  const std::string_view bytes_;
  std::optional<storage::tree::OrderedMap> map_;  // This is empty if the collection is flat.
  Elements flat_;

 private:
  // Passes the map's fault on to the call.
  void report_fault() { report(map_->fault()); }
  bool spend_descent();
  // Calls `read` with the bytes of pages that it may go through, unless the call fails first.
  template <typename Read>
  void read_range(size_t count, const Read& read);

  size_t size_ = 0;
  std::string own_root_;
  // The last range is cached, since a command often shows the elements that it removes.
  Range last_ranks_;
  std::vector<Entry> last_entries_;
};

}  // namespace torc::node::commands
