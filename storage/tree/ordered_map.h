// OrderedMap: the map of byte strings that a root stands for, with ranks. Reads see the root that
// it was made from; changes are only noted, and changed_root() has them. A read that cannot be
// answered gives nothing and leaves a fault, but asks for all pages that it can name. Pure.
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

// Makes a root without pages. It takes the elements in the order of their keys.
class RootWriter {
 public:
  // With room for so many elements, whose keys and values have so many bytes together.
  RootWriter(size_t elements, size_t bytes, const TreeLimits& limits);

  void add(std::string_view key, std::string_view value);
  std::string take();

 private:
  RootHeader header_;
  RunWriter run_;
};

std::string fresh_root(std::span<const Entry> elements, const TreeLimits& limits);

// Hands out the elements of a root in order, but for lifetimes, up to 1,024 or some 4 MiB at once;
// with `first_half` only half of them. It ends at the first error, be it that of `take`. `pages`
// may drop all pages before `take` returns.
Status walk(std::string_view key, std::string_view root, PageSource& pages, bool first_half,
            const std::function<Status(std::span<const Entry>)>& take);

// To write a large root anew for each of many changes would cost their square. So they form layers
// above it, each some eight times smaller than the one below, as in an LSM tree. A layer never
// changes, so a copy of a root with layers costs nothing. They are never stored.
struct Layer {
  Layers below;
  std::string bytes;   // a SortedRun of changes; of the lowest, the root
  size_t total_bytes;  // with those below
};

struct LayeredRoot {
  std::string root;  // with layers, only its header
  Layers layers{};
};

class OrderedMap {
 public:
  enum class Fault { kNone, kLacksPages, kReadsTooMuch, kDamaged };
  using Visitor = std::function<void(const Entry&)>;

  // All must outlive the map. Views that it returns point into the root and the pages, and outlive
  // it. Without `pages` every page is lacking. `layers` are those of a LayeredRoot.
  OrderedMap(std::string_view key, std::string_view root, PageSource* pages, Layers layers = {});
  OrderedMap(const OrderedMap&) = delete;
  OrderedMap& operator=(const OrderedMap&) = delete;

  // The gravest so far.
  Fault fault() const;
  size_t size() const { return size_; }
  const Lifetimes& lifetimes() const { return root_.header.lifetimes; }
  // The elements before those of lifetimes.
  size_t names() const { return size() - 2 * lifetimes().count; }
  size_t height() const { return root_.node.height; }
  size_t layers() const { return runs_.size(); }
  // Of all elements.
  uint64_t key_bytes() const { return root_.header.key_bytes; }
  uint64_t value_bytes() const { return root_.header.value_bytes; }
  // Of all pages.
  uint64_t page_bytes();

  std::optional<std::string_view> find(std::string_view key);
  // How many keys are below it. Once a rank has lacked a page, ranges ask for none, since their
  // bounds may stem from it.
  size_t rank(std::string_view key);
  bool knows_ranks() const { return knows_ranks_; }
  // The same for a rank that its caller could not even ask for.
  void forget_ranks() { knows_ranks_ = false; }
  // The elements from rank `begin` up to, and without, `end`: all or none. The bytes of their pages
  // are taken from `bytes_left` before these are asked for. REQUIRES: begin <= end <= size()
  std::vector<Entry> range(size_t begin, size_t end, uint64_t& bytes_left);
  // The same one by one, so that they need no memory. With a fault it may have visited some.
  void visit(size_t begin, size_t end, bool is_reversed, uint64_t& bytes_left,
             const Visitor& visitor);

  // They read no page, so the caller tells what the key holds after the changes so far.
  void insert(std::string_view key, std::string_view value);
  void replace(std::string_view key, std::string_view old_value, std::string_view value);
  void erase(std::string_view key, std::string_view old_value);
  void erase_of_size(std::string_view key, size_t old_value_bytes);
  Lifetimes& changed_lifetimes() { return changed_header_.lifetimes; }
  size_t changed_size() const { return size() + added_; }
  // About what the changes add to a root.
  size_t changed_bytes() const { return change_bytes_.size() + kFrameBytes * changes_.size(); }
  // Both REQUIRE that there is no fault, but may find damage themselves. The first costs the size
  // of the root; the second, on average, that of the changes.
  std::string changed_root();
  LayeredRoot changed_layers();

  static constexpr size_t kFrameBytes = 9;  // of an entry in a large run

 private:
  struct Change {
    size_t offset;  // in change_bytes_, of the key and then the value
    size_t key_size;
    size_t value_size;
    uint64_t count;
    uint64_t displaced;
  };
  class RangeReader;

  std::optional<Node> child(const Node& parent, size_t i);
  void note(std::string_view key, size_t old_value_bytes, std::string_view value, uint64_t count);
  // With those of so many layers. The changes of one key stand in their order.
  std::vector<Entry> sorted_changes(size_t layers) const;
  // `older` with these changes, behind `head`.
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
  std::vector<SortedRun> runs_;  // of the layers above the root, the newest first
  size_t size_ = 0;
  RootHeader changed_header_;
  std::vector<Change> changes_;
  std::string change_bytes_;
  uint64_t added_ = 0;
};

}  // namespace torc::storage::tree
