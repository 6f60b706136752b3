// StoredCollection: the collection at a key, flat or a tree, as far as all types read and store it
// alike. What cannot be read is empty, and makes the call void. A change stores the collection, and
// ends the object's use and all views into the key's value. Each type's for_each() takes any number
// of elements; what returns them holds them in memory, and so is bound by Call::may_hold(). Pure.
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
  // Of the key in this word. Fails if it has another type.
  StoredCollection(Call& call, size_t word, ValueType type);

  // In fields, members or elements.
  size_t size() const { return size_; }
  Range all() const { return {0, size_}; }
  // Whether to look up so many names reads less than to go through all.
  bool prefers_lookups(size_t count) const { return map_ && count < size_ / 16; }
  // Fails now if the counts tell that a reply has no room for these elements. Not `are_whole`: it
  // has only their names, or their values.
  void expect_reply(Range range, bool are_whole = true);

  storage::tree::Lifetimes lifetimes() const {
    return map_ ? map_->lifetimes() : storage::tree::Lifetimes();
  }

  // Of the value and its pages.
  static uint64_t stored_bytes(Call& call, size_t word);

 protected:
  using Entry = storage::tree::Entry;

  struct ScanStep {
    std::span<const Entry> entries{};
    uint64_t cursor = 0;
  };

  // Fails if they are too large to be stored.
  void check_element(std::string_view name, std::string_view value);

  // ---- If it is flat

  // At least the first so many, if it has them.
  Elements& flat(size_t count = SIZE_MAX);
  std::span<const std::string_view> flat(Range range);

  // ---- If it is a tree

  // With the fields that have ended.
  size_t stored_size() const { return size_ + map_->lifetimes().ended; }
  std::optional<std::string_view> find_key(std::string_view key);
  size_t rank_of_key(std::string_view key);
  // By their ranks in the map. They last until the next call.
  std::span<const Entry> entries(Range ranks);
  // The same for any number of them. If the call is void afterwards, it may have visited only some.
  void visit_entries(Range ranks, const storage::tree::OrderedMap::Visitor& visitor,
                     bool is_reversed = false);
  // Those at these places behind the rank `first`.
  std::vector<Entry> entries_at(std::span<const size_t> places, size_t first = 0);
  // About so many names, from the cursor on.
  ScanStep scan_names(const ScanOptions& options);
  // Whether to store the other elements anew, rather than note the removal of so many.
  bool prefers_rebuild(size_t removed) const;
  // Replaces the map by that of this root, which has no pages.
  void begin_anew(std::string root);
  // Before changes of about so many bytes are noted. Refuses too many.
  bool may_change(uint64_t bytes);
  void store_changes();
  // Passes a fault on to the call.
  void report(storage::tree::OrderedMap::Fault fault);

  Call& call_;
  const size_t word_;
  const ValueType type_;
  const std::string_view bytes_;
  std::optional<storage::tree::OrderedMap> map_;  // none: it is flat
  Elements flat_;

 private:
  // Passes the map's fault on to the call.
  void report_fault() { report(map_->fault()); }
  bool spend_descent();
  // Calls `read` with the bytes of pages that it may go through, unless the call fails before.
  template <typename Read>
  void read_range(size_t count, const Read& read);

  size_t size_ = 0;
  std::string own_root_;
  Range last_ranks_;  // a command often shows the elements that it removes
  std::vector<Entry> last_entries_;
};

}  // namespace torc::node::commands
