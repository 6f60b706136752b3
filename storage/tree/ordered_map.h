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

class OrderedMap {
 public:
  enum class Fault { kNone, kLacksPages, kReadsTooMuch, kDamaged };
  using Visitor = std::function<void(const Entry&)>;

  // All must outlive the map. Views that it returns point into the root and the pages, and outlive
  // it. Without `pages` every page is lacking.
  OrderedMap(std::string_view key, std::string_view root, PageSource* pages);
  OrderedMap(const OrderedMap&) = delete;
  OrderedMap& operator=(const OrderedMap&) = delete;

  // The gravest so far.
  Fault fault() const;
  size_t size() const { return root_.node.count(); }
  const Lifetimes& lifetimes() const { return root_.header.lifetimes; }
  // The elements before those of lifetimes.
  size_t names() const { return size() - 2 * lifetimes().count; }
  size_t height() const { return root_.node.height; }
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
  // REQUIRES: no fault; it may find damage itself.
  std::string changed_root();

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
  std::vector<Entry> sorted_changes() const;

  std::string_view key_;
  PageSource* pages_;
  bool is_damaged_ = false;
  bool lacks_pages_ = false;
  bool reads_too_much_ = false;
  bool knows_ranks_ = true;
  Root root_;
  RootHeader changed_header_;
  std::vector<Change> changes_;
  std::string change_bytes_;
  uint64_t added_ = 0;
};

}  // namespace torc::storage::tree
