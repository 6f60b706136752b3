#include "daemon/node/coordinator/answers.h"

#include <algorithm>
#include <utility>

#include "storage/transactions/intent.h"

namespace torc::node {

Copy resolved_copy(std::string_view key, const Copy& intent,
                   const CoordinatorContext::Decision& decision) {
  std::string value;
  Copy copy{storage::encode(storage::resolved(key, intent.view(), decision, value))};
  copy.bytes = copy.record.size();
  return copy;
}

void KeyTimes::freeze() {
  now_ms_ = context_.expiry.now_ms();
  is_frozen_ = true;
}

void KeyTimes::fill_in(const Row& row, KeyRun& key) {
  const Instant now = context_.runtime.now.at;
  if ((!now_ms_ || !is_frozen_) && std::exchange(taken_at_, now) != now)
    now_ms_ = context_.expiry.now_ms();
  const bool has_read = row.round.answered != 0;
  const uint64_t told_ms =
      has_read && row.heard.time_lowest != UINT64_MAX ? row.heard.time_lowest : 0;
  key.knows_time = now_ms_ || told_ms != 0;
  key.past_ms = std::max(now_ms_.value_or(told_ms), has_read ? row.heard.expiry_floor_lowest : 0);
  key.purged = has_read ? row.heard.purge_fence_highest : 0;
  key.closed_by_all = closed_by_all(row);
  key.flush = context_.cluster.newest_view().last_flush_of(row.key);
}

}  // namespace torc::node
