#include "daemon/node/data/replica.h"

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <utility>

#include "daemon/node/data/request_rules.h"
#include "storage/record.h"

namespace torc::node {
namespace {

// The cost of one page, whatever the reader wants.
constexpr uint32_t kPageKeysMax = 1000;
constexpr uint32_t kPageBytesMax = 64 * 1024;
// The alarm about an error of the disk ends with the first success so long after the last one.
constexpr Duration kErrorShown = std::chrono::minutes(10);

}  // namespace

void Replica::on_merge(pb::Envelope& message) {
  pb::MergeRequest& request = *message.mutable_merge();
  const Address sender = Address::from_bytes(message.sender());
  pb::ReplicaStatus status =
      check_peer(sender, request.epoch(), request.partition(), request.key(), true);
  MergeCommand command{.kind = request.kind(),
                       .closed = request.closed(),
                       .alive_until = request.alive_until(),
                       .record = std::move(*request.mutable_record())};
  if (status == pb::OK) {
    const auto record = storage::RecordView::parse(command.record);
    // A version is stored even if its time is far ahead, unless it is implausible. This daemon's
    // next version must be above it.
    if (record && !command.record.empty() && command.record.size() <= kRecordBytesMax &&
        context_.observe(std::max(record->version.hlc, record->expiry.version.hlc))) {
      command.describe(*record);
      if (request.kind() == pb::MergeRequest::ATOMIC) {
        command.ballot = {request.ballot(), NodeId{message.from()}};
        command.is_claim = !record->ballot;
        if (command.is_claim) command.version = {};
      }
      status = check_write(request.key(), command);
    } else {
      ++context_.metrics.replica_refusals;
      status = pb::STORAGE_ERROR;
    }
  }
  if (status != pb::OK) {
    reply_merge(sender, request.operation(), refused_merge(status));
    return;
  }
  Pending pending{.is_merge = true,
                  .is_of_client = command.kind == pb::MergeRequest::WRITE,
                  .operation = request.operation(),
                  .partition = request.partition(),
                  .bytes = request.key().size() + command.record.size(),
                  .version = command.version,
                  .epoch = request.epoch(),
                  .sender_closed = command.closed,
                  .reply_to = sender};
  if (!asked_.insert(key_of(pending)).second) return;  // the first will be answered
  const uint64_t cookie = admit(std::move(pending));
  command.key = std::move(*request.mutable_key());
  submit_merge(cookie, request.partition(), std::move(command));
}

void Replica::on_read(pb::Envelope& message) {
  pb::ReadRequest& request = *message.mutable_read();
  const Address sender = Address::from_bytes(message.sender());
  pb::ReplicaStatus status =
      check_peer(sender, request.epoch(), request.partition(), request.key(), false);
  const storage::Version ballot{request.ballot(), NodeId{message.from()}};
  if (status == pb::OK)
    status = prepare_read(request.key(), request.closed(), ballot, request.yields());
  if (status != pb::OK) {
    reply_read(sender, request.operation(),
               {.status = status, .epoch = own_epoch(), .promised = promised()});
    return;
  }
  Pending pending{.summary = request.summary(),
                  .operation = request.operation(),
                  .partition = request.partition(),
                  .waited = std::chrono::milliseconds(request.waited_ms()),
                  .age = std::chrono::milliseconds(request.age_ms()),
                  .bytes = request.key().size(),
                  .expires_at = request.expires_at(),
                  .ballot = request.ballot(),
                  .reply_to = sender};
  // As tell_read() would find, after the work of reading a large record.
  const size_t known_bytes = pending.summary ? 0 : seen_bytes(request.key());
  if (known_bytes > 0 && is_on_its_way(pending, known_bytes)) return;
  if (!asked_.insert(key_of(pending)).second) return;  // the first will be answered
  storage::ReadRecord read{.partition = request.partition(),
                           .key = std::move(*request.mutable_key()),
                           .in_order = bool{ballot}};
  submit_read(std::move(pending), std::move(read));
}

void Replica::on_page(const pb::Envelope& message) {
  const pb::PageRequest& request = message.page();
  const Address sender = Address::from_bytes(message.sender());
  pb::ReplicaStatus status = pb::STORAGE_ERROR;
  if (request.epoch() > own_epoch()) {
    hooks_.behind(sender, request.epoch());
    status = pb::AHEAD;
  } else if (context_.view && sender && request.partition() < context_.view->partitions()) {
    status = check_stamp(request.epoch(), request.partition());
    if (status == pb::OK) status = check_page_room();
  } else {
    ++context_.metrics.replica_refusals;
  }
  if (status != pb::OK) {
    reply_page(sender, request.operation(), {.status = status, .epoch = own_epoch()});
    return;
  }
  Pending pending{.lane = storage::Lane::kScans,
                  .operation = request.operation(),
                  .partition = request.partition(),
                  .waited = std::chrono::milliseconds(request.waited_ms()),
                  .age = std::chrono::milliseconds(request.age_ms()),
                  .reply_to = sender};
  if (!asked_.insert(key_of(pending)).second) return;  // the first will be answered
  const uint64_t cookie = admit(std::move(pending));
  submit_page(cookie, request);
}

pb::ReplicaStatus Replica::merge_local(uint64_t operation, uint64_t epoch, uint32_t partition,
                                       MergeCommand command) {
  pb::ReplicaStatus status = check_stamp(epoch, partition);
  if (status == pb::OK) status = check_room(true);
  if (status == pb::OK) status = check_write(command.key, command);
  if (status != pb::OK) return status;
  const uint64_t cookie = admit({.is_merge = true,
                                 .is_of_client = command.kind == pb::MergeRequest::WRITE,
                                 .local = true,
                                 .operation = operation,
                                 .partition = partition,
                                 .bytes = command.key.size() + command.record.size(),
                                 .version = command.version,
                                 .epoch = epoch,
                                 .sender_closed = command.closed});
  submit_merge(cookie, partition, std::move(command));
  return pb::OK;
}

pb::ReplicaStatus Replica::read_local(uint64_t operation, uint64_t epoch, uint32_t partition,
                                      ReadCommand command) {
  pb::ReplicaStatus status = check_stamp(epoch, partition);
  if (status == pb::OK) status = check_room(false, seen_bytes(command.key));
  if (status == pb::OK) {
    status =
        prepare_read(command.key, command.closed, {command.ballot, context_.self}, command.yields);
  }
  if (status != pb::OK) return status;
  const Pending pending{.local = true,
                        .summary = command.summary,
                        .operation = operation,
                        .partition = partition,
                        .bytes = command.key.size(),
                        .expires_at = command.expires_at,
                        .ballot = command.ballot};
  submit_read(
      pending,
      {.partition = partition, .key = std::move(command.key), .in_order = command.ballot != 0});
  return pb::OK;
}

pb::ReplicaStatus Replica::read_page_local(const pb::PageRequest& request) {
  pb::ReplicaStatus status = check_stamp(request.epoch(), request.partition());
  if (status == pb::OK) status = check_page_room();
  if (status != pb::OK) return status;
  submit_page(admit({.local = true,
                     .lane = storage::Lane::kScans,
                     .operation = request.operation(),
                     .partition = request.partition()}),
              request);
  return pb::OK;
}

uint64_t Replica::key_of(const Pending& request) {
  // The versions of one operation's merges differ, and a read has none; a summary is another read.
  const std::array<uint64_t, 6> parts{
      request.operation,   std::hash<Address>()(request.reply_to),
      request.ballot,      request.expires_at,
      request.version.hlc, uint64_t{request.is_merge} * 2 + request.summary};
  return XXH3_64bits(parts.data(), sizeof parts);
}

uint64_t Replica::admit(Pending request) {
  pending_bytes_ += request.bytes;
  request.since = context_.now.at;
  request.closed = fence_.closed();
  if (request.is_timed()) read_since_[std::to_underlying(request.lane)].push_back(request.since);
  return pending_.insert(std::move(request));
}

Replica::Pending Replica::release(uint64_t cookie) {
  Pending request = pending_.erase(cookie);
  pending_bytes_ -= request.bytes;
  if (request.is_timed()) read_since_[std::to_underlying(request.lane)].pop_front();
  if (!request.local) asked_.erase(key_of(request));
  return request;
}

void Replica::submit_merge(uint64_t cookie, uint32_t partition, MergeCommand command,
                           bool is_resumed) {
  if (!is_resumed) ++context_.metrics.replica_merges;
  ++writes_[partition % writes_.size()];
  const bool is_clients =
      command.kind == pb::MergeRequest::WRITE || command.kind == pb::MergeRequest::EXPIRY;
  const auto origin = is_clients ? storage::Origin::kClient
                      : command.kind == pb::MergeRequest::ATOMIC && !command.is_claim
                          ? storage::Origin::kAccept
                          : storage::Origin::kRepair;
  const bool must_be_held = may_be_purged(partition, command);
  take_disk_room(command.record.size());
  // A small one may lose to a large one; the result tells.
  const bool brings_large = command.record.size() >= storage::kLargeRecordBytes;
  const bool was_large = brings_large || seen_bytes(command.key) > 0;
  if (brings_large || !was_large) context_.large_records.note(command.key, command.record.size());
  const bool is_plain =
      !command.ballot && !command.is_causal &&
      (command.kind == pb::MergeRequest::WRITE || command.kind == pb::MergeRequest::REPAIR);
  context_.submit(
      *this, cookie,
      storage::MergeRecord{.partition = partition,
                           .key = std::move(command.key),
                           .record = std::move(command.record),
                           .now_ms = expiry_.past_at(expiry_.now_ms()),
                           .origin = origin,
                           .must_be_held = must_be_held,
                           .is_large = was_large,
                           .may_be_deferred = is_plain && !brings_large && !is_resumed});
}

void Replica::submit_read(Pending request, storage::ReadRecord read) {
  read.seen_bytes = seen_bytes(read.key);
  request.lane = storage::read_lane(read.seen_bytes);
  if (request.summary) read.record_bytes_max = context_.config.summary_bytes_min;
  ++context_.metrics.replica_reads;
  context_.submit(*this, admit(std::move(request)), std::move(read));
}

void Replica::submit_page(uint64_t cookie, const pb::PageRequest& request) {
  ++context_.metrics.replica_reads;
  storage::ReadPage page{request.partition(), request.from(),
                         std::min(request.count(), kPageKeysMax), kPageBytesMax};
  if (request.has_after()) page.after = request.after().substr(0, kKeyBytesMax);
  context_.submit(*this, cookie, std::move(page));
}

void Replica::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (auto* const merge = std::get_if<storage::MergeDeferred>(&result.value)) {
    deferred_.push_back({cookie, std::move(*merge)});
    return resume_merges();
  }
  Pending request = release(cookie);
  if (request.is_merge) ++writes_[request.partition % writes_.size()];
  constexpr int kSmoothing = 32;
  context_.storage_wait += (context_.now.at - request.since - context_.storage_wait) / kSmoothing;
  ++context_.storage_waits;

  watch_disk(request, result.status);
  if (!request.is_merge) context_.note_read(request.partition, result.status, false);
  if (request.is_merge) {
    finish_merge(request, result);
    if (request.is_resumed) on_resumed_done(result);
  } else if (request.lane == storage::Lane::kScans) {
    finish_page(request, result);
  } else {
    finish_read(std::move(request), result);
  }
}

void Replica::watch_disk(const Pending& request, const Status& status) {
  const auto text = [&] { return "storage refuses requests: " + status.message(); };
  switch (status.code()) {
    case StatusCode::kBusy:
      return;
    case StatusCode::kOk:
      if (!failing_disk_.empty() && context_.now.at - failed_at_ > kErrorShown)
        context_.restate(failing_disk_, {});
      if (request.is_merge && !full_disk_.empty()) {
        context_.withdraw(full_disk_);
        full_disk_.clear();
      }
      return;
    case StatusCode::kDiskFull:
      if (!full_disk_.empty()) return;
      full_disk_ = text();
      context_.alarm(full_disk_);
      return;
    default:
      failed_at_ = context_.now.at;
      if (failing_disk_.empty()) context_.restate(failing_disk_, text());
  }
}

void Replica::finish_read(Pending request, storage::StorageResult& result) {
  if (!result.status.ok()) {
    const auto* large = std::get_if<storage::RecordSeemsLarge>(&result.value);
    if (large != nullptr && seen_bytes(large->key) == 0)
      context_.large_records.note(large->key, std::min(large->bytes, kRecordBytesMax));
    return tell_read(request, {}, {.status = refusal_of(result.status), .epoch = own_epoch()});
  }
  auto& read = std::get<storage::ReadRecordResult>(result.value);
  const size_t bytes = read.record.size() + read.left_out;
  if (storage::read_lane(bytes) != request.lane) context_.large_records.note(read.key, bytes);
  // A malformed one is the coordinator's to refuse.
  const auto record = storage::RecordView::parse(read.record).value_or(storage::RecordView());
  const uint64_t expires_at = record.expires_at();
  const bool is_atomic = record.ballot || record.claimed_at != 0;
  if (request.ballot != 0 && record.has_siblings()) promises_.note_causal(read.key, request.ballot);
  ReadOutcome outcome{.epoch = own_epoch(),
                      .record = std::move(read.record),
                      .left_out = read.left_out,
                      .is_atomic = is_atomic};
  if (request.ballot != 0 && record.tombstone && !record.ballot) {
    // The search takes time, and the client of an older deletion has its answer.
    const int64_t age_ms =
        storage::Hlc::to_ms(context_.clock()) - storage::Hlc::to_ms(record.version.hlc);
    if (std::chrono::milliseconds(age_ms) < request_timeout(*context_.view))
      outcome.replaced = deletions_.find(record.version);
  }
  switch (judge(request, expires_at)) {
    case ExpiryClock::Verdict::kSettled:
      return tell_read(request, read.key, std::move(outcome));
    case ExpiryClock::Verdict::kRising:
      request.bytes = read.key.size() + outcome.record.size();
      pending_bytes_ += request.bytes;
      expired_.push_back({std::move(request), std::move(read.key), expires_at, std::move(outcome)});
      return;
    case ExpiryClock::Verdict::kUnknown:
      return tell_read(request, read.key, {.status = pb::BUSY, .epoch = own_epoch()});
  }
}

void Replica::finish_page(const Pending& request, storage::StorageResult& result) {
  PageOutcome outcome{.status = refusal_of(result.status), .epoch = own_epoch()};
  if (result.status.ok()) {
    outcome.status = pb::OK;
    outcome.expiry_floor = expiry_.floor();
    outcome.page = std::move(std::get<storage::ReadPageResult>(result.value));
  }
  size_t bytes = 0;
  for (const auto& [key, record] : outcome.page.keys) bytes += key.size() + record.size();
  if (is_on_its_way(request, bytes)) return;
  if (is_too_late(request, bytes)) outcome = {.status = pb::BUSY, .epoch = own_epoch()};
  if (request.local) {
    sink_->on_local_page(request.operation, std::move(outcome));
  } else {
    reply_page(request.reply_to, request.operation, std::move(outcome));
  }
}

ExpiryClock::Verdict Replica::judge(const Pending& request, uint64_t expires_at) {
  return std::max(expiry_.judge(expires_at), expiry_.judge(request.expires_at));
}

void Replica::on_expiry_clock() {
  for (Expired& read : std::exchange(expired_, {})) {
    pending_bytes_ -= read.request.bytes;
    // Rarely it expired while the floor was stored, or the disk refuses: then it is read again.
    if (judge(read.request, read.expires_at) != ExpiryClock::Verdict::kSettled) {
      read.outcome = {.status = pb::BUSY, .epoch = own_epoch()};
    }
    tell_read(read.request, read.key, std::move(read.outcome));
  }
}

void Replica::tell_read(const Pending& request, const std::string& key, ReadOutcome outcome) {
  if (outcome.status == pb::OK) {
    outcome.expiry_floor = expiry_.floor();
    outcome.expiry_time = expiry_.now_ms().value_or(0);
    outcome.is_time_weak = context_.is_time_weak;
    // A claim may have been accepted since the record was read, before the floor rose.
    outcome.is_atomic = outcome.is_atomic || promises_.has_accepted(key, request.closed);
    outcome.closed = request.closed;
  }
  if (is_on_its_way(request, outcome.record.size())) return;
  if (is_too_late(request, outcome.record.size()))
    outcome = {.status = pb::BUSY, .epoch = own_epoch()};
  if (request.local) {
    sink_->on_local_read(request.operation, std::move(outcome));
  } else {
    reply_read(request.reply_to, request.operation, std::move(outcome));
  }
}

}  // namespace torc::node
