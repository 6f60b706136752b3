// The interface of a large collection's tree for the code that stores it: where pages come from,
// and checkpoints. Commands read pages and change only the root. Only a checkpoint makes pages.
// Pure.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/common/status.h"

namespace torc::storage {

struct PageId {
  uint64_t generation;
  uint64_t number;
  uint64_t checksum;

  auto operator<=>(const PageId&) const = default;
};

uint64_t page_checksum(std::string_view bytes);

class PageSource {
 public:
  virtual ~PageSource() = default;

  // Returns the page with this checksum, which the caller does not verify again. Returns nullopt if
  // the page is not at hand, and notes that it is wanted. The bytes stay valid as long as the
  // source.
  virtual std::optional<std::string_view> find(std::string_view key, const PageId& id) = 0;
};

namespace tree {
struct Layer;  // ordered_map.h defines it.
using Layers = std::shared_ptr<const Layer>;
}  // namespace tree

// These limits keep every page, and every root that is stored, below 16 MiB.
constexpr size_t kRootBytesMax = (16 << 20) - 1;
constexpr size_t kElementBytesMax = (16 << 20) - 1024;  // A field counts with its value.
constexpr size_t kNameBytesMax = 4 << 20;               // This limits a field or a member.

// A root keeps the limits with which it was made.
struct TreeLimits {
  size_t flat_bytes = 8 << 10;  // A larger collection becomes a root.
  // A leaf has so many bytes of elements, and an inner page so many of changes.
  size_t page_bytes = 12 << 10;
  size_t buffer_bytes = 6 << 10;  // A root with more bytes of changes needs a checkpoint.

  // With these limits for tests, a dozen short elements give a tree of three levels.
  static TreeLimits tiny() { return {.flat_bytes = 16, .page_bytes = 32, .buffer_bytes = 32}; }
};

// Returns false for a flat collection.
bool is_root(std::string_view collection);
// Returns 0 if the collection is flat, or is a root without pages.
uint64_t generation_of(std::string_view collection);
// Returns true if a checkpoint is due. It reads neither pages nor entries.
bool needs_checkpoint(std::string_view collection);
// Returns true if the root needs a checkpoint before it can be stored: it has no pages yet, or is
// too large for a record.
bool needs_paging(std::string_view collection);

// The pages of one spill have numbers with the top bit set, which differ only in so many low bits.
constexpr int kSpillCounterBits = 20;
constexpr uint64_t kSpillBit = uint64_t{1} << 63;
// Returns the first page number of the spill that has made this page, or 0 if no spill has.
constexpr uint64_t spill_of(uint64_t number) {
  return number >= kSpillBit ? number >> kSpillCounterBits << kSpillCounterBits : 0;
}

struct Checkpoint {
  struct Page {
    PageId id;
    std::string bytes;
  };

  std::string root;
  // The former root reaches none of the page numbers that are written or deleted.
  std::vector<Page> written;
  std::vector<uint64_t> deleted;
};

// Pushes the changes in a root down into pages. The result depends only on the root. It reads about
// 1,024 pages at most, and if that is not enough, the new root needs a checkpoint too.
//
// A root that needs_paging() is different: all its changes are pushed down at once, and no page is
// overwritten or deleted. `random`, which must not be 0, becomes its generation, or gives the new
// pages their numbers if it has a generation already.
//
// Fails with kBusy if pages are lacking, and with kCorruption if the root or a page is malformed.
Result<Checkpoint> checkpoint(std::string_view key, std::string_view root, uint64_t random,
                              PageSource& pages);

}  // namespace torc::storage
