// SpillSearch: finds out which spills of a tree (storage/tree/pages.h) have a page that its root
// names, as a child at any depth or as a free number. It reads only inner pages, from this
// daemon's disk. Used by the LeftoverCollector.
#pragma once

#include <cstdint>
#include <set>
#include <string_view>
#include <utility>

#include "daemon/node/base/runtime/await.h"
#include "storage/keys/placed_keys.h"
#include "storage/tree/node.h"

namespace torc::node {

class SpillSearch {
 public:
  // Each spill is given by its first number.
  SpillSearch(Runtime& runtime, storage::Generation generation, std::set<uint64_t> spills)
      : runtime_(runtime), generation_(std::move(generation)), unnamed_(std::move(spills)) {}

  // Returns false if a page is lacking, as when writes have overtaken the root. The caller then
  // passes a later root, of which only the subtrees that have changed are read.
  // REQUIRES: the root is of this generation, and outlives the task.
  Task<bool> search(std::string_view root);
  // The spills that no root has named so far. Only a search that has returned true proves that.
  const std::set<uint64_t>& unnamed() const { return unnamed_; }

 private:
  Task<bool> search_below(storage::tree::Node node);
  Task<bool> search_page(storage::tree::ChildLink link, size_t height);

  Runtime& runtime_;
  const storage::Generation generation_;
  std::set<uint64_t> unnamed_;
  // The numbers and checksums of the inner pages below which all was searched.
  std::set<std::pair<uint64_t, uint64_t>> searched_;
};

}  // namespace torc::node
