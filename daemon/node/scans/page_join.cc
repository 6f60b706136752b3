#include "daemon/node/scans/page_join.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "storage/keys/key_codec.h"
#include "storage/records/reconcile.h"
#include "storage/records/record.h"

namespace torc::node {
namespace {

using storage::RecordView;

// Whether the key belongs to a later page.
bool is_behind(std::string_view key, const ScanReply& page) {
  const uint64_t position = storage::position_of(key);
  return position == page.cursor ? !page.after || key > *page.after : position > page.cursor;
}

bool is_stored_before(std::string_view key, std::string_view other) {
  return key != other &&
         std::pair(storage::position_of(key), key) < std::pair(storage::position_of(other), other);
}

ScanReply empty_page(OwnersPages pages) {
  ScanReply reply{.cursor = storage::kPositionsEnd, .keys = {}};
  for (const storage::ReadPageResult& page : pages) {
    if (page.is_cut && !is_behind(page.keys.last_key(), reply)) {
      reply.after = page.keys.last_key();
      reply.cursor = storage::position_of(*reply.after);
    } else if (!page.is_cut && page.next <= reply.cursor) {
      reply.after.reset();
      reply.cursor = page.next;
    }
  }
  return reply;
}

// Visits each key up to the end of `joined`, in storage order, with the records of those owners
// that have one.
template <typename Visit>
void merge_pages(OwnersPages pages, const ScanReply& joined, Visit visit) {
  std::vector<storage::PageKeys::Iterator> heads;
  heads.reserve(pages.size());
  for (const storage::ReadPageResult& page : pages) heads.push_back(page.keys.begin());
  std::vector<std::string_view> records;
  while (true) {
    std::erase_if(heads, [](const auto& head) { return head == storage::PageKeys::end(); });
    if (heads.empty()) return;
    std::string_view key = heads.front()->key;
    for (const auto& head : std::span(heads).subspan(1)) {
      if (is_stored_before(head->key, key)) key = head->key;
    }
    records.clear();
    for (auto& head : heads) {
      if (head->key != key) continue;
      records.push_back(head->record);
      ++head;
    }
    if (records.size() < pages.size() && is_behind(key, joined)) return;
    visit(key, std::span<const std::string_view>(records));
  }
}

bool are_alike(std::span<const std::string_view> records) {
  return std::ranges::adjacent_find(records, std::ranges::not_equal_to()) == records.end();
}

}  // namespace

ScanReply find_differences(OwnersPages pages) {
  ScanReply reply = empty_page(pages);
  merge_pages(pages, reply, [&](std::string_view key, std::span<const std::string_view> records) {
    if (records.size() < pages.size() || !are_alike(records)) reply.keys.emplace_back(key);
  });
  return reply;
}

ScanReply join_pages(OwnersPages pages, const PageQuery& query, uint64_t now_ms) {
  ScanReply reply = empty_page(pages);
  const auto list = [&](std::string_view key, const RecordView& record) {
    if (!takes(query.wanted, record.has_siblings())) return;
    if (!record.lock.empty()) {
      reply.locked.emplace_back(key);
    } else if ((!query.type || shown_type(record.type) == query.type) && record.is_live(now_ms)) {
      reply.keys.emplace_back(key);
    }
  };
  merge_pages(pages, reply, [&](std::string_view key, std::span<const std::string_view> records) {
    if (storage::is_internal(key)) return;
    if (query.database && storage::database_of(key) != query.database) return;
    if (are_alike(records)) {
      if (const auto record = RecordView::parse(records.front())) list(key, *record);
      return;
    }
    RecordView joined;
    std::string siblings;
    for (const std::string_view encoded : records) {
      if (const auto record = RecordView::parse(encoded))
        joined = storage::join(joined, *record, siblings);
    }
    list(key, joined);
  });
  return reply;
}

bool expires_after(OwnersPages pages, uint64_t ms) {
  for (const storage::ReadPageResult& page : pages) {
    for (const auto& [key, encoded] : page.keys) {
      if (RecordView::parse(encoded).value_or(RecordView()).expires_at() > ms) return true;
    }
  }
  return false;
}

}  // namespace torc::node
