// PageWalk: names all pages that a root reaches, a batch at a time, so that they can be copied. A
// page contains neither its key nor its generation, so its copy has the same bytes. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/tree/node.h"
#include "storage/tree/pages.h"

namespace torc::storage::tree {

class PageWalk {
 public:
  struct Batch {
    std::vector<PageId> pages;
    uint64_t bytes = 0;  // This is an estimate of the pages' total size.
  };

  explicit PageWalk(std::string_view root);

  // REQUIRES, as does next(): all pages of the last batch were passed to visit().
  bool is_done() const { return left_.empty(); }
  // Returns the next pages, which are at least one unless the walk is done.
  Batch next(uint64_t bytes_max);
  void visit(std::string_view page);
  bool is_damaged() const { return is_damaged_; }

 private:
  struct Left {
    PageId id;
    uint64_t bytes;
  };

  void add_children(const Node& node);

  bool is_damaged_ = false;
  RootHeader header_;
  std::vector<Left> left_;  // The walk goes depth first, so this list stays short.
};

// Returns the root for a copy of its pages in this generation. REQUIRES: the root has pages.
std::string with_generation(std::string_view root, uint64_t generation);

}  // namespace torc::storage::tree
