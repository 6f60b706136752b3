#include "daemon/node/scans/range_join.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "storage/keys/key_codec.h"
#include "storage/records/reconcile.h"
#include "storage/records/record.h"

namespace torc::node {
namespace {

using storage::RecordView;

// Whether the key belongs to a later range.
bool is_behind(std::string_view key, const ScanReply& range) {
  const uint64_t position = storage::position_of(key);
  return position == range.cursor ? !range.after || key > *range.after : position > range.cursor;
}

bool is_stored_before(std::string_view key, std::string_view other) {
  return key != other &&
         std::pair(storage::position_of(key), key) < std::pair(storage::position_of(other), other);
}

ScanReply empty_range(OwnersRanges ranges) {
  ScanReply reply{.cursor = storage::kPositionsEnd, .keys = {}};
  for (const storage::ReadRangeResult& range : ranges) {
    if (range.is_cut && !is_behind(range.keys.last_key(), reply)) {
      reply.after = range.keys.last_key();
      reply.cursor = storage::position_of(*reply.after);
    } else if (!range.is_cut && range.next <= reply.cursor) {
      reply.after.reset();
      reply.cursor = range.next;
    }
  }
  return reply;
}

// Visits each key up to the end of `joined`, in storage order, with the records of those owners
// that have one.
template <typename Visit>
void merge_ranges(OwnersRanges ranges, const ScanReply& joined, Visit visit) {
  std::vector<storage::RangeKeys::Iterator> heads;
  heads.reserve(ranges.size());
  for (const storage::ReadRangeResult& range : ranges) heads.push_back(range.keys.begin());
  std::vector<std::string_view> records;
  while (true) {
    std::erase_if(heads, [](const auto& head) { return head == storage::RangeKeys::end(); });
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
    if (records.size() < ranges.size() && is_behind(key, joined)) return;
    visit(key, std::span<const std::string_view>(records));
  }
}

bool are_alike(std::span<const std::string_view> records) {
  return std::ranges::adjacent_find(records, std::ranges::not_equal_to()) == records.end();
}

}  // namespace

ScanReply find_differences(OwnersRanges ranges) {
  ScanReply reply = empty_range(ranges);
  merge_ranges(ranges, reply, [&](std::string_view key, std::span<const std::string_view> records) {
    if (records.size() < ranges.size() || !are_alike(records)) reply.keys.emplace_back(key);
  });
  return reply;
}

ScanReply join_ranges(OwnersRanges ranges, const RangeQuery& query, uint64_t now_ms) {
  ScanReply reply = empty_range(ranges);
  const auto list = [&](std::string_view key, const RecordView& record) {
    if (!takes(query.wanted, record.has_siblings())) return;
    if (!record.lock.empty()) {
      reply.locked.emplace_back(key);
    } else if ((!query.type || shown_type(record.type) == query.type) && record.is_live(now_ms)) {
      reply.keys.emplace_back(key);
    }
  };
  merge_ranges(ranges, reply, [&](std::string_view key, std::span<const std::string_view> records) {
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

bool expires_after(OwnersRanges ranges, uint64_t ms) {
  for (const storage::ReadRangeResult& range : ranges) {
    for (const auto& [key, encoded] : range.keys) {
      if (RecordView::parse(encoded).value_or(RecordView()).expires_at() > ms) return true;
    }
  }
  return false;
}

}  // namespace torc::node
