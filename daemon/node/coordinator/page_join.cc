#include "daemon/node/coordinator/page_join.h"

#include <map>
#include <string_view>

#include "storage/key_codec.h"
#include "storage/reconcile.h"
#include "storage/record.h"

namespace torc::node {
namespace {

using storage::RecordView;

// Whether the key belongs to a later page.
bool is_behind(const std::string& key, const ScanReply& page) {
  const uint64_t position = storage::position_of(key);
  return position == page.cursor ? !page.after || key > *page.after : position > page.cursor;
}

ScanReply empty_page(OwnersPages pages) {
  ScanReply reply{.cursor = storage::kPositionsEnd, .keys = {}};
  for (const storage::ReadPageResult& page : pages) {
    if (page.is_cut && !is_behind(page.keys.back().key, reply)) {
      reply.after = page.keys.back().key;
      reply.cursor = storage::position_of(*reply.after);
    } else if (!page.is_cut && page.next <= reply.cursor) {
      reply.after.reset();
      reply.cursor = page.next;
    }
  }
  return reply;
}

}  // namespace

ScanReply find_differences(OwnersPages pages) {
  ScanReply reply = empty_page(pages);
  struct Seen {
    std::string_view record;
    uint32_t count = 0;
    bool differ = false;
  };
  std::map<std::string_view, Seen> keys;
  for (const storage::ReadPageResult& page : pages) {
    for (const auto& [key, record] : page.keys) {
      if (is_behind(key, reply)) continue;
      Seen& copies = keys[key];
      if (copies.count++ == 0) copies.record = record;
      copies.differ = copies.differ || copies.record != record;
    }
  }
  for (const auto& [key, copies] : keys) {
    if (copies.differ || copies.count < pages.size()) reply.keys.emplace_back(key);
  }
  return reply;
}

ScanReply join_pages(OwnersPages pages, const PageQuery& query, uint64_t now_ms) {
  ScanReply reply = empty_page(pages);
  struct Joined {
    RecordView record;
    std::string siblings;
  };
  std::map<std::string_view, Joined> records;
  for (const storage::ReadPageResult& page : pages) {
    for (const auto& [key, encoded] : page.keys) {
      const auto record = RecordView::parse(encoded);
      if (!record || is_behind(key, reply)) continue;
      Joined& known = records[key];
      known.record = storage::join(known.record, *record, known.siblings);
    }
  }
  for (const auto& [key, known] : records) {
    if (!takes(query.wanted, known.record.has_siblings())) continue;
    if (storage::is_internal(key)) continue;
    if (query.database && storage::database_of(key) != query.database) continue;
    if (!known.record.lock.empty()) {
      reply.locked.emplace_back(key);
      continue;
    }
    if (query.type && known.record.type != query.type) continue;
    if (known.record.is_live(now_ms)) reply.keys.emplace_back(key);
  }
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
