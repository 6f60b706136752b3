#include "storage/tree/page_walk.h"

#include <algorithm>
#include <cassert>

namespace torc::storage::tree {

PageWalk::PageWalk(std::string_view root) {
  const Root parsed = Root::parse(root, is_damaged_);
  header_ = parsed.header;
  add_children(parsed.node);
}

PageWalk::Batch PageWalk::next(uint64_t bytes_max) {
  Batch batch;
  for (; !left_.empty() && batch.bytes < bytes_max; left_.pop_back()) {
    batch.pages.push_back(left_.back().id);
    batch.bytes += left_.back().bytes;
  }
  return batch;
}

void PageWalk::visit(std::string_view page) {
  add_children(Node::parse(page, is_damaged_));
}

void PageWalk::add_children(const Node& node) {
  for (size_t i = 0; i < node.children.size(); ++i) {
    const ChildLink link = ChildLink::parse(node.children[i].value, is_damaged_);
    // The link to an inner page counts all pages below it, so that page's own size is estimated.
    const uint64_t bytes_max = node.height == 1 ? kRootBytesMax : header_.page_bytes;
    left_.push_back(
        {{header_.generation, link.number, link.checksum}, std::min(link.bytes, bytes_max)});
  }
}

std::string with_generation(std::string_view root, uint64_t generation) {
  assert(generation_of(root) != 0);
  bool is_damaged = false;
  Root parsed = Root::parse(root, is_damaged);
  if (is_damaged) return std::string(root);
  const size_t node_at = static_cast<size_t>(parsed.node.head.data() - root.data());
  parsed.header.generation = generation;
  return begin_root(parsed.header, parsed.free_numbers).append(root.substr(node_at));
}

}  // namespace torc::storage::tree
