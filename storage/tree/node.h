// The encoding of the nodes of a tree, which are its pages and its root. Parsing a node does not
// decode its entries. A *piece* is a string of bytes behind its length. Pure.
//
//   page   Its height (0 for a leaf); unless it is a leaf, the run of its children as a piece; then
//          the run of its elements, or of the changes that are pending for its children.
//   child  The key is the lowest one that the child may have, and empty for the first child. The
//          value is a ChildLink.
//   root   Four zero bytes, the form, RootHeader, the free numbers as a piece of varints, and then
//          the same as a page. The form is 2 if the header has its Lifetimes, and otherwise 1.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/tree/sorted_run.h"

namespace torc::storage::tree {

constexpr const char* kDamagedWords = "the stored collection is damaged";

struct ChildLink {
  uint64_t checksum = 0;
  uint64_t number = 0;
  uint64_t bytes = 0;  // This is the size of the page and of all pages below it.

  static ChildLink parse(std::string_view value, bool& is_damaged);
  std::string encode() const;
};

struct Node {
  size_t height = 0;
  SortedRun children{};
  SortedRun entries{};
  std::string_view head{};  // These are the node's bytes before `entries`.

  // Returns an empty leaf, and sets `is_damaged`, if the bytes are malformed.
  static Node parse(std::string_view bytes, bool& is_damaged);
  // Like the other parse(), but the node must have this height, so that no descent can loop.
  static Node parse(std::string_view bytes, size_t height, bool& is_damaged);

  uint64_t count() const { return children.sum() + entries.sum(); }
  // Returns the index of the child whose range has the key. REQUIRES: the node is not a leaf.
  size_t child_for(std::string_view key) const;
};

void append_node(std::string& out, size_t height, std::span<const Entry> children,
                 std::span<const Entry> entries);

// A summary of the lifetimes of a hash's fields (field_lifetimes.h).
struct Lifetimes {
  // So many fields have a lifetime. If it is 0, the other members mean nothing.
  uint64_t count = 0;
  uint64_t ended = 0;     // So many of those fields have ended, and are still to be removed.
  uint64_t ended_ms = 0;  // Exactly the ended fields expire at or before this time.
  uint64_t first_ms = UINT64_MAX;  // No field that has not ended expires before this time.
  uint64_t last_ms = 0;  // This is the latest expiry, or 0 while some field has no lifetime.
  uint64_t key_expiry_ms = 0;

  bool has_ended(uint64_t expiry_ms) const { return expiry_ms != 0 && expiry_ms <= ended_ms; }
};

// Returns the summary of any collection. Its count is 0 unless that is a root with lifetimes.
Lifetimes lifetimes_in(std::string_view collection);
// Overwrites the summary in place. REQUIRES: the root has lifetimes, and their count is unchanged.
void set_lifetimes(std::string& root, const Lifetimes& lifetimes);

struct RootHeader {
  uint64_t generation = 0;
  // A new page gets this number, unless one is free or it gets a random one.
  uint64_t next_number = 0;
  uint64_t key_bytes = 0;  // This and `value_bytes` are the totals of all elements.
  uint64_t value_bytes = 0;
  // This is at least the sum of Entry::displaced of the changes in the root.
  uint64_t displaced = 0;
  uint32_t page_bytes = 0;
  uint32_t buffer_bytes = 0;
  Lifetimes lifetimes{};
};

// Returns the header of a root, or of the result of begin_root().
RootHeader header_in(std::string_view root);

struct Root {
  RootHeader header{};
  std::string_view free_numbers{};  // The oldest free number comes first.
  Node node{};

  // Returns an empty root, and sets `is_damaged`, if the bytes are malformed.
  static Root parse(std::string_view bytes, bool& is_damaged);
};

// Returns the encoding of a root up to its node.
std::string begin_root(const RootHeader& header, std::string_view free_numbers);

}  // namespace torc::storage::tree
