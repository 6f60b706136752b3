#include "storage/tree/node.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "storage/common/fixed_bytes.h"
#include "storage/common/varint.h"
#include "storage/tree/pages.h"

namespace torc::storage {
namespace {

// No flat collection begins with these bytes, since it has at least one element.
constexpr std::string_view kRootMark{"\0\0\0\0\1", 5};
constexpr std::string_view kLifetimesMark{"\0\0\0\0\2", 5};
constexpr size_t kPlainHeaderBytes = offsetof(tree::RootHeader, lifetimes);
constexpr size_t kLifetimesAt = kRootMark.size() + kPlainHeaderBytes;

tree::RootHeader take_header(FixedReader& reader) {
  tree::RootHeader header;
  const bool has_lifetimes = reader.take(kRootMark.size()) == kLifetimesMark;
  reader.take(has_lifetimes ? sizeof header : kPlainHeaderBytes)
      .copy(reinterpret_cast<char*>(&header), sizeof header);
  return header;
}

}  // namespace

uint64_t page_checksum(std::string_view bytes) {
  return XXH3_64bits(bytes.data(), bytes.size());
}

bool is_root(std::string_view collection) {
  return collection.starts_with(kRootMark) || collection.starts_with(kLifetimesMark);
}

uint64_t generation_of(std::string_view collection) {
  if (!is_root(collection)) return 0;
  return FixedReader(collection.substr(kRootMark.size())).take<uint64_t>();
}

bool needs_checkpoint(std::string_view collection) {
  // A long list of free numbers also calls for a checkpoint, so that thousands of pages which were
  // replaced at once are deleted without waiting for the buffer to fill.
  constexpr size_t kFreeNumbersBytesMax = 4 << 10;
  if (!is_root(collection)) return false;
  bool is_damaged = false;
  const tree::Root root = tree::Root::parse(collection, is_damaged);
  const tree::RootHeader& header = root.header;
  const size_t bytes = header.generation == 0 ? collection.size() : root.node.entries.bytes();
  return !is_damaged && (bytes + header.displaced > header.buffer_bytes ||
                         root.free_numbers.size() > kFreeNumbersBytesMax);
}

bool needs_paging(std::string_view collection) {
  return (generation_of(collection) == 0 || collection.size() > kRootBytesMax) &&
         needs_checkpoint(collection);
}

namespace tree {

ChildLink ChildLink::parse(std::string_view value, bool& is_damaged) {
  FixedReader reader(value);
  const auto checksum = reader.take<uint64_t>();
  value = reader.rest();
  const auto number = take_varint(value);
  const auto bytes = take_varint(value);
  if (number && bytes) return {checksum, *number, *bytes};
  is_damaged = true;
  return {};
}

std::string ChildLink::encode() const {
  std::string value;
  append_fixed(value, checksum);
  append_varint(value, number);
  append_varint(value, bytes);
  return value;
}

Node Node::parse(std::string_view bytes, bool& is_damaged) {
  constexpr size_t kHeightMax = 64;
  std::string_view rest = bytes;
  Node node{.height = take_varint(rest).value_or(0)};
  if (node.height > 0) node.children = {take_piece(rest).value_or(""), is_damaged};
  node.head = bytes.substr(0, bytes.size() - rest.size());
  node.entries = {rest, is_damaged};
  is_damaged |= node.height > kHeightMax || (node.height > 0 && node.children.size() == 0);
  return is_damaged ? Node() : node;
}

Node Node::parse(std::string_view bytes, size_t height, bool& is_damaged) {
  const Node node = parse(bytes, is_damaged);
  is_damaged |= node.height != height;
  return is_damaged ? Node() : node;
}

size_t Node::child_for(std::string_view key) const {
  const size_t at = children.lower_bound(key, 1, children.size());
  return at < children.size() && children.key(at) == key ? at : at - 1;
}

void append_node(std::string& out, size_t height, std::span<const Entry> children,
                 std::span<const Entry> entries) {
  append_varint(out, height);
  if (height > 0) {
    std::string run;
    append_run(run, children);
    append_piece(out, run);
  }
  append_run(out, entries);
}

Lifetimes lifetimes_in(std::string_view collection) {
  if (!collection.starts_with(kLifetimesMark) || collection.size() < kLifetimesAt) return {};
  return FixedReader(collection.substr(kLifetimesAt)).take<Lifetimes>();
}

void set_lifetimes(std::string& root, const Lifetimes& lifetimes) {
  root.replace(kLifetimesAt, sizeof lifetimes, reinterpret_cast<const char*>(&lifetimes),
               sizeof lifetimes);
}

RootHeader header_in(std::string_view root) {
  FixedReader reader(root);
  return take_header(reader);
}

Root Root::parse(std::string_view bytes, bool& is_damaged) {
  FixedReader reader(bytes);
  is_damaged |= !is_root(bytes);
  const RootHeader header = take_header(reader);
  std::string_view rest = reader.rest();
  const auto free_numbers = take_piece(rest);
  const Node node = Node::parse(rest, is_damaged);
  is_damaged |= !free_numbers || header.page_bytes == 0 ||
                (header.generation == 0) != (node.height == 0) || node.count() > INT64_MAX / 2 ||
                header.lifetimes.count > node.count() / 3 ||
                header.lifetimes.ended > header.lifetimes.count;
  return is_damaged ? Root() : Root{header, *free_numbers, node};
}

std::string begin_root(const RootHeader& header, std::string_view free_numbers) {
  const bool has_lifetimes = header.lifetimes.count != 0;
  std::string root(has_lifetimes ? kLifetimesMark : kRootMark);
  root.append(reinterpret_cast<const char*>(&header),
              has_lifetimes ? sizeof header : kPlainHeaderBytes);
  append_piece(root, free_numbers);
  return root;
}

}  // namespace tree
}  // namespace torc::storage
