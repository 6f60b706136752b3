#include "daemon/ctl/transfer/pending_cursor.h"

#include <cassert>

#include "daemon/ctl/transfer/stream_replies.h"

namespace torc::ctl {

WordViews PendingCursor::question(std::string_view key, std::string_view group, size_t count) {
  assert(!is_at_end() && count > 0);
  count_ = count;
  count_text_ = std::to_string(count);
  return {"XPENDING", key, group, from_, "+", count_text_};
}

std::expected<std::vector<Delivery>, std::string> PendingCursor::take(const redisReply& page) {
  std::vector<Delivery> entries;
  for (const redisReply* const entry : parts_of(page)) {
    const auto columns = parts_of(*entry);
    if (columns.size() < 4) return std::unexpected("the answer to XPENDING is not understood");
    entries.push_back({std::string(text_of(*columns[0])), std::string(text_of(*columns[1])),
                       time_of_idle(columns[2]->integer),
                       static_cast<uint64_t>(columns[3]->integer)});
  }
  constexpr std::string_view kHighestId = "18446744073709551615-18446744073709551615";
  from_ = entries.size() < count_ || entries.back().id == kHighestId ? "" : "(" + entries.back().id;
  return entries;
}

}  // namespace torc::ctl
