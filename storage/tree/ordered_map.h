// OrderedMap: the map of byte strings that a root stands for, with access by rank. Reads see the
// root from which the map was made. Changes are only noted, and appear in changed_root(). A read
// that cannot be answered returns nothing and leaves a fault, but it still asks for all the pages
// that it can name. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/tree/node.h"
#include "storage/tree/pages.h"

namespace torc::storage::tree {

// RootWriter makes a root without pages. It takes the elements in the order of their keys.
class RootWriter {
 public:
  // Reserves memory for so many elements, whose keys and values have so many bytes together.
  RootWriter(size_t elements, size_t bytes, const TreeLimits& limits);

  void add(std::string_view key, std::string_view value);
  std::string take();

 private:
  RootHeader header_;
  RunWriter run_;
};

std::string fresh_root(std::span<const Entry> elements, const TreeLimits& limits);

// Passes the elements of a root to `take` in order, up to 1,024 or about 4 MiB at a time. The
// elements that store lifetimes are left out. With `first_half` it passes only the first half of
// the elements. It stops at the first error, which may be that of `take`. `pages` may drop all its
// pages before `take` returns.
Status walk(std::string_view key, std::string_view root, PageSource& pages, bool first_half,
            const std::function<Status(std::span<const Entry>)>& take);

// Writing a large root anew for each of many changes would take quadratic time. So the changes form
// layers above the root, each about eight times smaller than the one below, as in an LSM tree. A
// layer is immutable, so copying a root with layers costs nothing. Layers are never stored.
struct Layer {
  Layers below;
  std::string bytes;   // This is a SortedRun of changes, or in the lowest layer the root.
  size_t total_bytes;  // This includes the layers below.
};

struct LayeredRoot {
  std::string root;  // If there are layers, this is only the root's header.
  Layers layers{};
};

class OrderedMap {
 public:
  enum class Fault { kNone, kLacksPages, kReadsTooMuch, kDamaged };
  using Visitor = std::function<void(const Entry&)>;

  // The key, the root and the pages must outlive the map. The views that it returns point into the
  // root and the pages, and stay valid after the map is gone. Without `pages`, every page is
  // lacking. `layers` are those of a LayeredRoot.
  OrderedMap(std::string_view key, std::string_view root, PageSource* pages, Layers layers = {});
  OrderedMap(const OrderedMap&) = delete;
  OrderedMap& operator=(const OrderedMap&) = delete;

  // Returns the most serious fault so far.
  Fault fault() const;
  size_t size() const { return size_; }
  const Lifetimes& lifetimes() const { return root_.header.lifetimes; }
  // Returns the number of elements, without those that store lifetimes, which sort last.
  size_t names() const { return size() - 2 * lifetimes().count; }
  size_t height() const { return root_.node.height; }
  size_t layers() const { return runs_.size(); }
  // These two return the totals of all elements.
  uint64_t key_bytes() const { return root_.header.key_bytes; }
  uint64_t value_bytes() const { return root_.header.value_bytes; }
  // Returns the total size of all pages.
  uint64_t page_bytes();

  std::optional<std::string_view> find(std::string_view key);
  // Returns how many keys are below `key`. Once a rank has lacked a page, ranges ask for no pages,
  // since their bounds may stem from that wrong rank.
  size_t rank(std::string_view key);
  bool knows_ranks() const { return knows_ranks_; }
  // Has the effect of a rank that has lacked a page. It is for a caller that could not even ask for
  // the rank.
  void forget_ranks() { knows_ranks_ = false; }
  // Returns all elements with a rank in [begin, end), or none if there is a fault. The size of
  // their pages is subtracted from `bytes_left` before these are asked for. REQUIRES: begin <= end
  // <= size().
  std::vector<Entry> range(size_t begin, size_t end, uint64_t& bytes_left);
  // Like range(), but it passes the elements one by one, so that they need no memory. If there is a
  // fault, it may have visited some of them.
  void visit(size_t begin, size_t end, bool is_reversed, uint64_t& bytes_left,
             const Visitor& visitor);

  // These four functions read no page, so the caller must know what the key has after the changes
  // so far.
  void insert(std::string_view key, std::string_view value);
  void replace(std::string_view key, std::string_view old_value, std::string_view value);
  void erase(std::string_view key, std::string_view old_value);
  void erase_of_size(std::string_view key, size_t old_value_bytes);
  Lifetimes& changed_lifetimes() { return changed_header_.lifetimes; }
  size_t changed_size() const { return size() + added_; }
  // Returns about how many bytes the changes add to a root.
  size_t changed_bytes() const { return change_bytes_.size() + kFrameBytes * changes_.size(); }
  // changed_root() takes time in proportion to the root, and changed_layers(), on average, in
  // proportion to the changes. Both may find damage. REQUIRES: there is no fault.
  std::string changed_root();
  LayeredRoot changed_layers();

  static constexpr size_t kFrameBytes = 9;  // An entry of a large run has about this overhead.

 private:
  struct Change {
    size_t offset;  // The key, and then the value, begin here in `change_bytes_`.
    size_t key_size;
    size_t value_size;
    uint64_t count;
    uint64_t displaced;
  };
  class RangeReader;

  std::optional<Node> child(const Node& parent, size_t i);
  void note(std::string_view key, size_t old_value_bytes, std::string_view value, uint64_t count);
  // Returns the noted changes and those of the newest so many layers, sorted by key. The changes of
  // one key keep their order.
  std::vector<Entry> sorted_changes(size_t layers) const;
  // Returns `head`, followed by the run `older` with sorted_changes(layers) applied.
  std::string merged(std::string head, const SortedRun& older, size_t layers) const;

  std::string_view key_;
  PageSource* pages_;
  bool is_damaged_ = false;
  bool lacks_pages_ = false;
  bool reads_too_much_ = false;
  bool knows_ranks_ = true;
  const Layers layers_;
  std::string_view root_bytes_;
  Root root_;
  // These are the runs of the layers above the root, the newest first.
  std::vector<SortedRun> runs_;
  size_t size_ = 0;
  RootHeader changed_header_;
  std::vector<Change> changes_;
  std::string change_bytes_;
  uint64_t added_ = 0;
};

}  // namespace torc::storage::tree
