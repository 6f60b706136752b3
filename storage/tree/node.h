// The encoding of the nodes of a tree: its pages and its root. Reading one parses no entry. Pure.
//   page   its height (0: a leaf); unless it is a leaf, the run of its children as a piece; the
//          run of its elements, or of the changes that are pending for its children
//   child  key: the lowest that it may hold (the first child's is empty); value: ChildLink
//   root   four zero bytes, the form, RootHeader, the free numbers as a piece of varints, and then
//          the same as a page. The form is 2 if the header has its Lifetimes, and else 1.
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
  uint64_t bytes = 0;  // of the page and all below it

  static ChildLink parse(std::string_view value, bool& is_damaged);
  std::string encode() const;
};

struct Node {
  size_t height = 0;
  SortedRun children{};
  SortedRun entries{};
  std::string_view head{};  // the bytes before `entries`

  // An empty leaf if it is malformed.
  static Node parse(std::string_view bytes, bool& is_damaged);
  // The same, and it must have this height, so that no descent goes round in circles.
  static Node parse(std::string_view bytes, size_t height, bool& is_damaged);

  uint64_t count() const { return children.sum() + entries.sum(); }
  // REQUIRES: it is no leaf.
  size_t child_for(std::string_view key) const;
};

void append_node(std::string& out, size_t height, std::span<const Entry> children,
                 std::span<const Entry> entries);

// Of the fields of a hash (field_lifetimes.h).
struct Lifetimes {
  uint64_t count = 0;              // of fields that have one; 0: the rest means nothing
  uint64_t ended = 0;              // of those: they are over, and yet to be removed
  uint64_t ended_ms = 0;           // they expire at or before it, and no other does
  uint64_t first_ms = UINT64_MAX;  // no other expires before it
  uint64_t last_ms = 0;            // the latest expiry; 0: unknown, while some field has none
  uint64_t key_expiry_ms = 0;

  bool has_ended(uint64_t expiry_ms) const { return expiry_ms != 0 && expiry_ms <= ended_ms; }
};

// Of any collection.
Lifetimes lifetimes_in(std::string_view collection);
// REQUIRES: the root has some, and keeps their count.
void set_lifetimes(std::string& root, const Lifetimes& lifetimes);

struct RootHeader {
  uint64_t generation = 0;
  uint64_t next_number = 0;  // for a page, if none is free and it gets no random one
  uint64_t key_bytes = 0;    // of all elements
  uint64_t value_bytes = 0;
  uint64_t displaced = 0;  // at least that of the changes in the root
  uint32_t page_bytes = 0;
  uint32_t buffer_bytes = 0;
  Lifetimes lifetimes{};
};

// Of a root, or of what begin_root() has made.
RootHeader header_in(std::string_view root);

struct Root {
  RootHeader header{};
  std::string_view free_numbers{};  // the oldest first
  Node node{};

  // An empty one if it is malformed.
  static Root parse(std::string_view bytes, bool& is_damaged);
};

// All but the node.
std::string begin_root(const RootHeader& header, std::string_view free_numbers);

}  // namespace torc::storage::tree
