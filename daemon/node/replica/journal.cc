#include "daemon/node/replica/journal.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/messages/change.h"
#include "daemon/node/base/shared/key_log.h"
#include "storage/common/fixed_bytes.h"
#include "storage/types/field_lifetimes.h"

namespace torc::node {

std::string Journal::change_of(std::string_view key, const storage::RecordView& record) {
  std::string change;
  if (storage::is_internal(key)) return change;
  const KeyLog log = KeyLog::of(record);
  const bool is_plain = record.causal.empty();
  change.reserve(sizeof(ChangeHead) + key.size());
  storage::append_fixed(
      change,
      ChangeHead{
          .stamp = is_plain && is_ordered_stamp(log.changed) ? log.changed : kUnorderedStamp,
          .hlc = is_plain ? record.version.hlc : 0,
          .node = record.version.node.value,
          .expires_at_ms = storage::first_expiry(record.expiry_ms, record.type, record.value),
          .key_bytes = static_cast<uint32_t>(key.size()),
          .is_fresh = static_cast<uint8_t>(is_plain && log.made >= record.version.hlc)});
  change.append(key);
  return change;
}

void Journal::add(const std::string* change) {
  if (change == nullptr) {
    renew();
  } else {
    if (changes_.size() + change->size() > kBytesMax) drop_before(begin_ + kBytesMax / 2);
    changes_.append(*change);
  }
  if (!std::exchange(has_news_, true)) wake_at(runtime_.now.at);
}

void Journal::add_read(std::string_view key, std::string_view record, uint64_t expiry_floor_ms) {
  const auto read = storage::RecordView::parse(record);
  if (!read || storage::is_internal(key)) return;
  const uint64_t expires_at_ms = storage::first_expiry(read->expires_at(), read->type, read->value);
  if (expires_at_ms <= expiry_floor_ms) return;
  std::string entry;
  storage::append_fixed(entry, ChangeHead{.stamp = kReadStamp,
                                          .hlc = KeyLog::of(*read).changed,
                                          .expires_at_ms = expires_at_ms,
                                          .key_bytes = static_cast<uint32_t>(key.size())});
  entry.append(key);
  add(&entry);
}

void Journal::on_request(const pb::Envelope& message) {
  if (!is_open()) renew();
  Follower& follower = followers_[{message.from()}];
  // A repeated request must not postpone the answer.
  if (!std::exchange(follower.is_waiting, true)) follower.asked_at = runtime_.now.at;
  follower.address = Address::from_bytes(message.sender());
  follower.request = message.journal_request();
  lists_reads_ |= follower.request.wants_reads();
  wake_at(due_at(follower));
}

bool Journal::can_continue(const pb::JournalRequest& request) const {
  return request.journal() == id_ && request.position() >= begin_ && request.position() <= end();
}

Instant Journal::due_at(const Follower& follower) const {
  if (!follower.is_waiting) return follower.asked_at + kFollowerKept;
  const bool is_current = can_continue(follower.request) && follower.request.position() == end();
  return is_current ? follower.asked_at + kHeartbeat : follower.answered_at + kPause;
}

void Journal::on_deadline(uint64_t /*cookie*/) {
  wakes_at_ = kNever;
  has_news_ = false;
  // A disk that is in doubt can change without a store, so its journal would be incomplete.
  if (disk_.is_doubtful) followers_.clear();
  const Instant now = runtime_.now.at;
  std::erase_if(followers_, [&](const auto& one) {
    return !one.second.is_waiting && due_at(one.second) <= now;
  });
  uint64_t needed = end();
  lists_reads_ = false;
  for (auto& [member, follower] : followers_) {
    lists_reads_ |= follower.request.wants_reads();
    if (due_at(follower) <= now) answer(member, follower);
    if (can_continue(follower.request)) needed = std::min(needed, follower.request.position());
    wake_at(due_at(follower));
  }
  // Dropping changes moves the remaining ones, so it waits until at least half can go.
  if (needed - begin_ >= end() - needed) drop_before(needed);
  if (!followers_.empty()) return;
  id_ = 0;
  changes_.shrink_to_fit();
}

void Journal::answer(NodeId member, Follower& follower) {
  follower.is_waiting = false;
  follower.answered_at = runtime_.now.at;
  pb::Envelope message;
  pb::JournalReply& reply = *message.mutable_journal_reply();
  *reply.mutable_request() = follower.request;
  if (!can_continue(follower.request)) {
    follower.request.set_journal(id_);
    follower.request.set_position(end());
  }
  const auto news = std::string_view(changes_).substr(follower.request.position() - begin_);
  storage::FixedReader reader(news);
  while (!reader.rest().empty() && news.size() - reader.rest().size() < kReplyBytes)
    reader.take(reader.take<ChangeHead>().key_bytes);
  reply.set_journal(id_);
  reply.set_position(follower.request.position());
  reply.set_changes(std::string(news.substr(0, news.size() - reader.rest().size())));
  reply.set_is_complete(reader.rest().empty());
  reply.set_epoch(cluster_.view->epoch());
  runtime_.send_to(member, follower.address, runtime_.stream_for(reply.changes().size()), message);
}

void Journal::drop_before(uint64_t position) {
  changes_.erase(0, position - std::exchange(begin_, position));
}

void Journal::renew() {
  id_ = runtime_.env.random() | 1;
  drop_before(end());
}

void Journal::wake_at(Instant at) {
  at = std::max(at, runtime_.now.at);
  if (at >= wakes_at_) return;
  runtime_.deadlines.cancel(timer_);
  timer_ = runtime_.deadlines.set(at, *this, 0);
  wakes_at_ = at;
}

}  // namespace torc::node
