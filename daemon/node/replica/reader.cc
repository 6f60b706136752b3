#include "daemon/node/replica/reader.h"

#include <algorithm>
#include <utility>

#include "storage/keys/key_codec.h"
#include "storage/records/record.h"

namespace torc::node {

using storage::Wanted;

void Reader::add(const Asker& asker, const Question& head, uint32_t partition,
                 std::string_view key) {
  ++runtime_.metrics.replica_reads;
  if (runtime_.is_large(head.record_bytes))
    return read_alone(asker, head, partition, std::string(key));
  if (added_heads_.empty()) {
    added_heads_.reserve(expected_);
    added_.items.reserve(expected_);
    added_.keys.reserve(expected_ * sizeof(RequestHead));
  }
  added_heads_.push_back(head);
  storage::append_data_key(added_.keys, partition, key);
  added_.items.push_back({static_cast<uint32_t>(added_.keys.size()), head.wanted});
}

void Reader::submit(const Asker& asker) {
  expected_ = 0;
  if (added_heads_.empty()) return;
  Pending pending = begin(asker);
  pending.heads = std::exchange(added_heads_, {});
  keys_ += pending.heads.size();
  added_.record_bytes_max = runtime_.config.summary_bytes_min;
  runtime_.submit(*this, pending_.insert(std::move(pending)), std::exchange(added_, {}));
}

Reader::Pending Reader::begin(const Asker& asker) const {
  return {asker, runtime_.now.at, purge_fence_.closed(), expiry_.floor(),
          cluster_.view->last_flush()};
}

Reader::Pending Reader::end(uint64_t cookie) {
  Pending pending = pending_.erase(cookie);
  keys_ -= pending.heads.size();
  if (runtime_.is_large(pending.heads.front().record_bytes))
    large_.erase(pending.heads.front().round);
  return pending;
}

void Reader::read_alone(const Asker& asker, const Question& head, uint32_t partition,
                        std::string key) {
  const size_t bytes = std::min<size_t>(head.record_bytes, kRecordBytesMax);
  const bool is_large = runtime_.is_large(bytes);
  if (is_large &&
      (runtime_.parcels.is_on_offer(asker.address, pb::Envelope::kBatchReply, head.round) ||
       !large_.insert(head.round).second)) {
    return;
  }
  Pending pending = begin(asker);
  pending.asker.sent_us = 0;
  pending.heads = {head};
  pending.partition = partition;
  if (journal_.lists_reads()) pending.listed_key = key;
  ++keys_;
  const uint64_t cookie = pending_.insert(std::move(pending));
  const auto go_on = [this, cookie, bytes, key = std::move(key)] {
    submit_alone(cookie, key, bytes);
  };
  // A read for this daemon's own coordinator needs no permit, since that has one for the record.
  if (!is_large || asker.id == cluster_.self ||
      runtime_.permits.serving.acquire(pending_.find(cookie)->permit, bytes,
                                       static_cast<uint32_t>(asker.id.value), go_on)) {
    go_on();
  }
}

// The read may have waited for its permit, so it is checked again like a request that arrives now.
void Reader::submit_alone(uint64_t cookie, std::string key, size_t seen_bytes) {
  const Pending& pending = *pending_.find(cookie);
  const Question& head = pending.heads.front();
  if (ownership_.may_read(pending.asker.epoch, pending.partition,
                          cluster_.view->last_flush_of(key)) &&
      runtime_.now.at - pending.since < request_timeout(*cluster_.view)) {
    const size_t bytes_max = head.wanted == Wanted::kWhole ? head.record_bytes : 0;
    return runtime_.submit(
        *this, cookie,
        storage::ReadRecord{pending.partition, std::move(key), bytes_max, seen_bytes});
  }
  Answers answers;
  answers.add(head.round, ReplyHead::kLater);
  answers.send(runtime_, cluster_, disk_.room(), end(cookie).asker);
}

void Reader::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (auto* const large = std::get_if<storage::RecordSeemsLarge>(&result.value))
    return submit_alone(cookie, std::move(large->key), large->bytes);
  Pending pending = end(cookie);
  guard_.watch(pending.since, false, result.status);
  Answers answers;
  if (result.status.code() == StatusCode::kBusy || pending.flush != cluster_.view->last_flush()) {
    for (const Question& head : pending.heads) answers.add(head.round, ReplyHead::kLater);
  } else if (const auto* const reads = std::get_if<storage::ReadRecords>(&result.value)) {
    on_read(pending, *reads, answers);
    if (journal_.lists_reads()) list_reads(pending, *reads);
  } else if (!result.status.ok()) {
    disk_.note_read(pending.partition, result.status, false);
    answers.add(pending.heads.front().round, ReplyHead::kFailed);
  } else {
    const auto& read = std::get<storage::ReadRecordResult>(result.value);
    const Question& head = pending.heads.front();
    answer(head, read.record.size() <= head.record_bytes ? read.record : std::string_view(),
           read.record.size() + read.left_out, answers);
    if (journal_.lists_reads())
      journal_.add_read(pending.listed_key, read.record, pending.expiry_floor);
  }
  pb::BatchReply reply;
  reply.set_has_records(true);
  reply.set_closed(pending.closed);
  reply.set_writes(promises_.writes());
  reply.set_expiry_floor(pending.expiry_floor);
  reply.set_expiry_time(expiry_.now_ms().value_or(0));
  reply.set_may_lack_holds(restarted_at_ &&
                           pending.since - *restarted_at_ < request_timeout(*cluster_.view));
  answers.send(runtime_, cluster_, disk_.room(), pending.asker, std::move(reply),
               std::move(pending.permit));
}

void Reader::on_read(const Pending& pending, const storage::ReadRecords& reads, Answers& answers) {
  answers.reserve(reads.records.size() + reads.items.size() * sizeof(ReplyHead));
  for (size_t i = 0; i < reads.items.size(); ++i) {
    const storage::ReadRecords::Item& item = reads.items[i];
    if (item.is_read) {
      answer(pending.heads[i], reads.record_of(item), item.bytes, answers);
      continue;
    }
    // The record is read again by itself, which takes the storage lane for its size, and yields its
    // own error.
    const storage::DataKey key = *storage::decode_data_key(reads.key_of(i));
    read_alone(pending.asker, pending.heads[i], key.partition, std::string(key.key));
  }
}

void Reader::list_reads(const Pending& pending, const storage::ReadRecords& reads) {
  for (size_t i = 0; i < reads.items.size(); ++i) {
    if (!reads.items[i].is_read) continue;
    journal_.add_read(storage::decode_data_key(reads.key_of(i))->key,
                      reads.record_of(reads.items[i]), pending.expiry_floor);
  }
}

void Reader::answer(const Question& head, std::string_view record, size_t bytes, Answers& answers) {
  bool is_typed = false;
  bool is_noticed = false;
  if (bytes != 0 && !storage::is_bare_value(record)) {
    const auto stored = storage::RecordView::parse(record).value_or(storage::RecordView());
    is_typed = record.empty() || !stored.lock.empty() || !stored.causal.empty();
    is_noticed = !stored.lock.empty() && notices_.newest(head.key) == stored.version.hlc;
    // A read of an expired value raises the expiry floor. Once the expiry floors of all owners have
    // passed the value, readers no longer have to store its end.
    if (head.verb == Verb::kRead) expiry_.judge(stored.expires_at());
  }
  if (head.wanted == Wanted::kIfTyped)
    return answers.add(head.round, is_typed ? ReplyHead::kMustRead : ReplyHead::kOk);
  const bool is_unsteady =
      head.verb == Verb::kRead
          ? head.steady_since != 0 && !promises_.is_steady(head.key, head.steady_since)
          : head.meets_hold;
  answers.add({.round = head.round,
               .record_bytes = static_cast<uint32_t>(bytes),
               .is_unsteady = static_cast<uint8_t>(is_unsteady),
               .is_noticed = static_cast<uint8_t>(is_noticed)},
              record);
}

}  // namespace torc::node
