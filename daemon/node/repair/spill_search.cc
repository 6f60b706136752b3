#include "daemon/node/repair/spill_search.h"

#include <optional>
#include <variant>
#include <vector>

#include "storage/common/varint.h"
#include "storage/records/record.h"
#include "storage/tree/pages.h"

namespace torc::node {

Task<bool> SpillSearch::search(std::string_view root) {
  bool is_damaged = false;
  const auto parsed = storage::tree::Root::parse(root, is_damaged);
  if (is_damaged) co_return false;
  for (std::string_view rest = parsed.free_numbers; !rest.empty();) {
    const std::optional<uint64_t> number = storage::take_varint(rest);
    if (!number) co_return false;
    unnamed_.erase(storage::spill_of(*number));
  }
  const bool is_whole = co_await search_below(parsed.node);
  co_return is_whole || unnamed_.empty();
}

Task<bool> SpillSearch::search_below(storage::tree::Node node) {
  bool is_damaged = false;
  std::vector<storage::tree::ChildLink> links;
  links.reserve(node.children.size());
  for (size_t i = 0; i < node.children.size(); ++i) {
    links.push_back(storage::tree::ChildLink::parse(node.children[i].value, is_damaged));
    unnamed_.erase(storage::spill_of(links.back().number));
  }
  if (is_damaged) co_return false;
  if (node.height <= 1) co_return true;
  bool is_whole = true;
  for (const storage::tree::ChildLink& link : links) {
    if (unnamed_.empty()) co_return false;
    if (searched_.contains({link.number, link.checksum})) continue;
    if (co_await search_page(link, node.height - 1)) {
      searched_.emplace(link.number, link.checksum);
    } else {
      is_whole = false;
    }
  }
  co_return is_whole;
}

Task<bool> SpillSearch::search_page(storage::tree::ChildLink link, size_t height) {
  storage::ReadRecord read{generation_.partition, storage::page_key(generation_, link.number)};
  storage::StorageResult result = co_await result_of(runtime_, read);
  if (const auto* const large = std::get_if<storage::RecordSeemsLarge>(&result.value)) {
    read.seen_bytes = large->bytes;
    result = co_await result_of(runtime_, read);
  }
  if (!result.status.ok()) co_return false;
  const auto page =
      storage::RecordView::parse(std::get<storage::ReadRecordResult>(result.value).record);
  if (!page || storage::page_checksum(page->value) != link.checksum) co_return false;
  bool is_damaged = false;
  const auto node = storage::tree::Node::parse(page->value, height, is_damaged);
  if (is_damaged) co_return false;
  co_return co_await search_below(node);
}

}  // namespace torc::node
