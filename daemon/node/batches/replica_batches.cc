#include "daemon/node/batches/replica_batches.h"

#include <algorithm>
#include <string>

#include "storage/key_codec.h"

namespace torc::node {
namespace {

void add_exception(pb::BatchReply& reply, size_t position, const MergeOutcome& outcome) {
  pb::MergeReply& exception = *reply.add_exceptions();
  exception.set_operation(position);
  outcome.write_to(exception);
}

}  // namespace

void ReplicaBatches::on_batch(const pb::Envelope& message) {
  if (const Address sender = Address::from_bytes(message.sender())) serve(message, sender);
}

void ReplicaBatches::serve(const pb::Envelope& message, const Address& sender) {
  const bool is_read = message.has_read_batch();
  const pb::Batch& batch = is_read ? message.read_batch() : message.write_batch();
  Pending request{.reply_to = sender, .since = runtime_.now.at, .closed = fence_.closed()};
  pb::BatchReply& reply = is_read ? *request.reply.mutable_read_batch_reply()
                                  : *request.reply.mutable_write_batch_reply();
  reply.set_id(batch.id());
  reply.set_leg(batch.leg());
  reply.set_sent_us(batch.sent_us());
  reply.set_epoch(cluster_.view->epoch());

  storage::ReadRecords reads;
  storage::MergeRecords merges;
  if (batch.epoch() > cluster_.view->epoch()) {
    hooks_.behind(sender, batch.epoch());
    reply.set_status(pb::AHEAD);
  } else if (pending_keys_ >= runtime_.config.replica_requests_max ||
             pending_bytes_ >= runtime_.config.replica_bytes_max / 2 ||
             (is_read && !replica_.can_read())) {
    reply.set_status(pb::BUSY);
  } else {
    reply.set_status(is_read ? gather_reads(batch, reads) : gather_writes(batch, request, merges));
  }
  runtime_.metrics.replica_refusals += reply.status() == pb::STORAGE_ERROR;
  request.keys = reads.items.size() + merges.merges.size();
  if (reply.status() != pb::OK || request.keys == 0) return tell(std::move(request));

  request.bytes = batch.entries().size();
  pending_keys_ += request.keys;
  pending_bytes_ += request.bytes;
  (is_read ? runtime_.metrics.replica_reads : runtime_.metrics.replica_merges) += request.keys;
  const uint64_t cookie = pending_.insert(std::move(request));
  is_read ? runtime_.submit(*this, cookie, std::move(reads))
          : runtime_.submit(*this, cookie, std::move(merges));
}

pb::ReplicaStatus ReplicaBatches::gather_reads(const pb::Batch& batch,
                                               storage::ReadRecords& reads) {
  constexpr size_t kUsualEntryBytes = 16;
  reads.record_bytes_max = runtime_.config.summary_bytes_min;
  reads.items.reserve(std::min(batch.entries().size() / kUsualEntryBytes + 1, kBatchKeysMax));
  reads.keys.reserve(2 * batch.entries().size());
  for (EntryReader entries(batch.entries()); entries.has_more();) {
    const bool wants_value = entries.number() != 0;
    const std::string_view key = entries.bytes();
    if (!entries.is_sound() || key.size() > kKeyBytesMax || reads.items.size() == kBatchKeysMax)
      return pb::STORAGE_ERROR;
    const uint32_t partition = cluster_.view->partition_of(key);
    if (const pb::ReplicaStatus status = check_key(batch, partition); status != pb::OK)
      return status;
    storage::append_data_key(reads.keys, partition, key);
    reads.items.push_back({static_cast<uint32_t>(reads.keys.size()), wants_value});
  }
  return pb::OK;
}

pb::ReplicaStatus ReplicaBatches::gather_writes(const pb::Batch& batch, Pending& request,
                                                storage::MergeRecords& merges) {
  size_t count = 0;
  for (EntryReader entries(batch.entries()); entries.has_more(); ++count) {
    const bool is_small = entries.bytes().size() + entries.bytes().size() <= kSmallBytesMax;
    if (!entries.is_sound() || !is_small || count == kBatchKeysMax) return pb::STORAGE_ERROR;
  }
  merges.merges.reserve(count);
  request.writes.reserve(count);
  EntryReader entries(batch.entries());
  for (uint32_t position = 0; position < count; ++position) {
    MergeCommand command{.kind = pb::MergeRequest::WRITE,
                         .key = std::string(entries.bytes()),
                         .record = std::string(entries.bytes())};
    const uint32_t partition = cluster_.view->partition_of(command.key);
    const auto record = storage::RecordView::parse(command.record);
    pb::ReplicaStatus status = pb::STORAGE_ERROR;
    if (record && record->version && runtime_.observe(record->version.hlc)) {
      command.describe(*record);
      status = check_key(batch, partition);
    }
    if (status == pb::OK) status = replica_.check_write(command.key, command);
    if (status != pb::OK) {
      add_exception(*request.reply.mutable_write_batch_reply(), position,
                    replica_.refused_merge(status));
      continue;
    }
    request.writes.push_back({position, partition, command.version});
    merges.merges.push_back(replica_.begin_merge(partition, std::move(command)));
  }
  return pb::OK;
}

void ReplicaBatches::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  Pending request = pending_.erase(cookie);
  pending_keys_ -= request.keys;
  pending_bytes_ -= request.bytes;
  const bool is_read = request.reply.has_read_batch_reply();
  replica_.watch_disk(request.since, !is_read, result.status);
  size_t largest = 0;
  if (!is_read) {
    answer_writes(request, result);
  } else if (result.status.ok()) {
    largest = answer_reads(request, std::get<storage::ReadRecords>(result.value));
  } else {
    request.reply.mutable_read_batch_reply()->set_status(pb::BUSY);
  }
  tell(std::move(request), largest);
}

size_t ReplicaBatches::answer_reads(Pending& request, const storage::ReadRecords& reads) {
  constexpr size_t kNumberBytes = 5;  // of an entry
  std::string& entries = *request.reply.mutable_read_batch_reply()->mutable_entries();
  entries.reserve(reads.records.size() + reads.items.size() * kNumberBytes);
  size_t largest = 0;
  for (size_t i = 0; i < reads.items.size(); ++i) {
    const storage::ReadRecords::Item& item = reads.items[i];
    const std::string_view record = reads.record_of(item);
    const Found found = !item.is_read ? Found::kUnusual
                        : item.bytes > reads.record_bytes_max
                            ? Found::kLarge
                            : judge(reads.key_of(i), record, request.closed);
    append_number(entries, std::to_underlying(found));
    append_number(entries, item.bytes);
    append_bytes(entries, found == Found::kUnusual ? std::string_view() : record);
    largest = std::max(largest, record.size());
  }
  return largest;
}

// What a GetOperation would conclude from this owner's reply (time/expiry_clock.h).
Found ReplicaBatches::judge(std::string_view engine_key, std::string_view encoded,
                            uint64_t closed) {
  if (storage::is_bare_value(encoded)) return Found::kCurrent;
  const auto record = storage::RecordView::parse(encoded);
  if (!record || !record->causal.empty() || !record->lock.empty()) return Found::kUnusual;
  const uint64_t expires_at = record->expires_at();
  if (expires_at == 0) return Found::kCurrent;
  if (expires_at <= expiry_.floor()) {
    const bool is_atomic =
        record->ballot || record->claimed_at != 0 ||
        replica_.has_accepted(std::string(storage::decode_data_key(engine_key)->key), closed);
    return is_atomic ? Found::kUnusual : Found::kExpired;  // only its leader may say so
  }
  const std::optional<uint64_t> now_ms = expiry_.now_ms();
  const bool is_ahead = now_ms && *now_ms < expires_at && time_.cluster_ahead;
  if (is_ahead && !record->is_shed) return Found::kCurrent;
  expiry_.judge(expires_at);  // the floor begins to rise
  return Found::kUnusual;
}

void ReplicaBatches::answer_writes(Pending& request, const storage::StorageResult& result) {
  pb::BatchReply& reply = *request.reply.mutable_write_batch_reply();
  const Result<storage::MergeRecordResult> failed = std::unexpected(result.status);
  for (size_t i = 0; i < request.writes.size(); ++i) {
    const Write& write = request.writes[i];
    const Result<storage::MergeRecordResult>& merged =
        result.status.ok() ? std::get<storage::MergeRecordsResult>(result.value).results[i]
                           : failed;
    if (!merged && result.status.ok()) replica_.watch_disk(request.since, true, merged.error());
    const MergeOutcome outcome = replica_.end_merge(write.partition, write.version, true, merged);
    if (outcome.status != pb::OK || outcome.before.version)
      add_exception(reply, write.position, outcome);
  }
}

void ReplicaBatches::tell(Pending request, size_t largest_entry_bytes) {
  if (request.reply_to) {
    runtime_.send(request.reply_to, runtime_.stream_for(largest_entry_bytes), request.reply);
  } else {
    request.reply.set_from(cluster_.self.value);
    own_replies_.push_back(std::move(request.reply));
  }
}

}  // namespace torc::node
