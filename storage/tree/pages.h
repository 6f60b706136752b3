// What the owner of a large collection needs of its tree: where pages come from, and checkpoints.
// Commands read pages and change only the root; only a checkpoint makes pages. Pure.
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

  // The page with this checksum, which the caller does not verify again. Nullopt: it is not here,
  // and the wish is noted. The bytes stay valid while the source lives.
  virtual std::optional<std::string_view> find(std::string_view key, const PageId& id) = 0;
};

namespace tree {
struct Layer;  // ordered_map.h
using Layers = std::shared_ptr<const Layer>;
}  // namespace tree

// So every page, and every root that is stored, is below 16 MiB.
constexpr size_t kRootBytesMax = (16 << 20) - 1;
constexpr size_t kElementBytesMax = (16 << 20) - 1024;  // a field counts with its value
constexpr size_t kNameBytesMax = 4 << 20;               // of a field or a member

// A root keeps the limits with which it was made.
struct TreeLimits {
  size_t flat_bytes = 8 << 10;    // a larger collection becomes a root
  size_t page_bytes = 12 << 10;   // of the elements in a leaf, or the changes in an inner page
  size_t buffer_bytes = 6 << 10;  // of the changes in a root; more need a checkpoint

  // For tests: a dozen short elements give three levels.
  static TreeLimits tiny() { return {.flat_bytes = 16, .page_bytes = 32, .buffer_bytes = 32}; }
};

// False for flat values.
bool is_root(std::string_view collection);
// 0: it is flat, or has no pages yet.
uint64_t generation_of(std::string_view collection);
// Looks at the root's header only.
bool needs_checkpoint(std::string_view collection);
// Whether it needs one before it is stored: it has no pages yet, or is too large for a record.
bool needs_paging(std::string_view collection);

// The pages of one spill have numbers with the top bit set, which differ only in so many low bits.
constexpr int kSpillCounterBits = 20;
constexpr uint64_t kSpillBit = uint64_t{1} << 63;
// The first number of the spill that has made this one; 0 if none has.
constexpr uint64_t spill_of(uint64_t number) {
  return number >= kSpillBit ? number >> kSpillCounterBits << kSpillCounterBits : 0;
}

struct Checkpoint {
  struct Page {
    PageId id;
    std::string bytes;
  };

  std::string root;
  // The former root reaches none of these numbers.
  std::vector<Page> written;
  std::vector<uint64_t> deleted;
};

// Pushes the changes in a root down into pages; the result depends on the root alone. It reads
// about 1,024 pages at most, and if that is not enough the new root needs a checkpoint too.
// But a root that needs_paging() is pushed down at once, and nothing is overwritten or deleted:
// `random`, which is not 0, becomes its generation, or if it has one gives the new pages their
// numbers. kBusy: pages are lacking. kCorruption: the root or a page is malformed.
Result<Checkpoint> checkpoint(std::string_view key, std::string_view root, uint64_t random,
                              PageSource& pages);

}  // namespace torc::storage
