#include "daemon/node/repair/reaper.h"

#include <algorithm>
#include <functional>
#include <iterator>

#include "daemon/node/base/shared/next_range.h"
#include "daemon/node/values/key_events.h"
#include "storage/types/field_lifetimes.h"

namespace torc::node {

void Reaper::on_view_changed() {
  const ClusterView& view = *cluster_.view;
  // A hash that loses its last field has the event `del`.
  const bool is_on = (in_effect(view.event_classes()) & (kExpiredEvents | event_class('g'))) != 0;
  if (grace_until_ == kNever) grace_until_ = runtime_.now.at + (is_on ? kGrace : Duration());
  if (!is_on) {
    if (ticking_.empty()) return;
    ticking_.cancel();
    reading_.cancel();
    replica_.on_record = nullptr;
    by_key_ = {};
    queue_.clear();
    bytes_ = 0;
    unread_from_.clear();
    disk_.reaped_until_ms = UINT64_MAX;
    return;
  }
  if (ticking_.empty()) ticking_.start(tick());
  unread_from_.resize(view.partitions());
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    std::optional<uint64_t>& unread = unread_from_[partition];
    if (!contains(view.owners(partition), cluster_.self)) {
      unread.reset();
    } else if (!unread) {
      disk_.reaped_until_ms = unread.emplace(0);
    }
  }
}

void Reaper::read_all_again() {
  for (std::optional<uint64_t>& unread : unread_from_) {
    if (unread) disk_.reaped_until_ms = *unread = 0;
  }
}

void Reaper::note(uint32_t partition, std::string_view key, const storage::RecordView& record) {
  // An intent is stored again when it is resolved.
  if (!record.lock.empty() || !unread_from_[partition]) return;
  const uint64_t expires_at =
      storage::is_key(record)
          ? storage::first_expiry(record.expires_at(), record.type, record.value)
          : 0;
  if (const auto known = by_key_.find(key); known != by_key_.end()) {
    if (known->second->second.version > record.version.hlc) return;
    forget(known->second);
  }
  if (expires_at == 0) return;
  const auto owners = cluster_.view->owners(partition);
  const auto turn =
      std::min<uint64_t>(std::ranges::find(owners, cluster_.self) - owners.begin(), 2);
  const auto added =
      queue_.emplace(expires_at + turn * kTurnMs,
                     Due{std::string(key), partition, record.version.hlc, expires_at});
  by_key_.emplace(added->second.key, added);
  bytes_ += kEntryBytes + key.size();
  while (bytes_ > runtime_.config.repair.expiry_queue_bytes) {
    const auto last = std::prev(queue_.end());
    if (std::optional<uint64_t>& unread = unread_from_[last->second.partition])
      unread = std::min(*unread, last->second.expires_at);
    forget(last);
  }
}

void Reaper::forget(Queue::iterator at) {
  bytes_ -= kEntryBytes + at->second.key.size();
  by_key_.erase(at->second.key);
  queue_.erase(at);
}

Task<> Reaper::tick() {
  replica_.on_record = std::bind_front(&Reaper::note, this);
  co_await wait_for(runtime_, 5 * kTick);  // then the disk has the stores that it was not told of
  while (true) {
    reap();
    uint64_t earliest = std::min({expiry_.past_ms(), reading_.empty() ? kAllRead : reading_from_,
                                  queue_.empty() ? kAllRead : queue_.begin()->first});
    for (const std::optional<uint64_t>& unread : unread_from_)
      earliest = std::min(earliest, unread.value_or(kAllRead));
    // The margin is for those that are running, or wait for their next try.
    disk_.reaped_until_ms = earliest - std::min(earliest, 2 * kRetryMs);
    if (reading_.empty()) reading_.start(read_partitions());
    co_await wait_for(runtime_, kTick);
  }
}

void Reaper::reap() {
  const std::optional<uint64_t> now_ms = expiry_.now_ms();
  if (!now_ms || is_stopped_) return;
  while (running_ < kRunningMax && !queue_.empty() && queue_.begin()->first <= *now_ms) {
    if (!unread_from_[queue_.begin()->second.partition]) {
      forget(queue_.begin());
      continue;
    }
    // It stays until it is known to be done.
    Queue::node_type entry = queue_.extract(queue_.begin());
    entry.key() = *now_ms + kRetryMs;
    const auto at = queue_.insert(std::move(entry));
    by_key_[at->second.key] = at;
    Command command = rewrite(at->second.key);
    std::get<RecordRequest>(command.request).bytes_max = 1;  // a renewed value is not fetched
    command.id = runtime_.inner.expect([this, due = at->second](Reply& reply) {
      --running_;
      const auto known = by_key_.find(due.key);
      if (!std::holds_alternative<ErrorReply>(reply) && known != by_key_.end() &&
          known->second->second.version == due.version) {
        forget(known->second);
      }
      reap();
    });
    ++running_;
    coordinator_.run(std::move(command));
  }
}

std::optional<uint32_t> Reaper::next_partition() {
  const std::optional<uint64_t> now_ms = expiry_.now_ms();
  if (!now_ms || is_stopped_ || disk_.is_doubtful || runtime_.now.at < grace_until_) return {};
  // A full queue takes only what is due before its last.
  uint64_t until = *now_ms + kReadAheadMs;
  if (bytes_ > runtime_.config.repair.expiry_queue_bytes / 4 * 3)
    until = std::min(until, std::max(queue_.rbegin()->first, 2 * kTurnMs + 1) - 2 * kTurnMs);
  for (size_t i = 0; i < unread_from_.size(); ++i) {
    next_partition_ = (next_partition_ + 1) % static_cast<uint32_t>(unread_from_.size());
    if (unread_from_[next_partition_].value_or(kAllRead) < until) return next_partition_;
  }
  return {};
}

Task<> Reaper::read_partitions() {
  constexpr uint32_t kRangeKeys = 4096;
  constexpr uint32_t kRangeBytes = 256 << 10;
  while (const std::optional<uint32_t> partition = next_partition()) {
    reading_from_ = *std::exchange(unread_from_[*partition], kAllRead);
    // With a time it passes over the pages of collections.
    storage::ReadRange read{*partition, 0, kRangeKeys, kRangeBytes, std::nullopt, 1};
    read.shows_first_expiry = true;
    for (bool has_more = true; has_more;) {
      const storage::StorageResult result = co_await result_of(runtime_, read);
      if (!result.status.ok()) {
        if (std::optional<uint64_t>& unread = unread_from_[*partition])
          unread = std::min(*unread, expiry_.past_ms() + kReadAheadMs + kRetryMs);
        co_return;
      }
      const auto& range = std::get<storage::ReadRangeResult>(result.value);
      for (const auto& [key, outline] : range.keys) {
        const auto record = storage::RecordView::parse(outline);
        if (record && record->expires_at() != 0) note(*partition, key, *record);
      }
      has_more = move_behind(range, read);
    }
  }
}

}  // namespace torc::node
