#include "daemon/node/data/replica.h"

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <utility>

#include "daemon/node/base/owners.h"
#include "daemon/node/data/request_rules.h"
#include "storage/reconcile.h"
#include "storage/record.h"

namespace torc::node {
namespace {

// The cost of one page, whatever the reader wants.
constexpr uint32_t kPageKeysMax = 1000;
constexpr uint32_t kPageBytesMax = 64 * 1024;
// The alarm about an error of the disk ends with the first success so long after the last one.
constexpr Duration kErrorShown = std::chrono::minutes(10);

// A compaction takes the room of 16 tables, which have 4 MiB on a small disk
// (storage/rocks/rocks_options.cc), unless their records are larger.
uint64_t room_to_compact(size_t record_bytes) {
  return record_bytes > (4 << 20) ? 16 * record_bytes : 0;
}

Symptom symptom_of_low(const DiskSpace& disk) {
  if (disk.is_read_only) return Symptom::kReadOnly;
  return disk.lacks_inodes ? Symptom::kLowInodes : Symptom::kLowSpace;
}

// What a deferred merge counts as at least: the record that it reads may be compressed.
constexpr size_t kDeferredBytesMin = 1 << 20;

}  // namespace

MergeOutcome MergeOutcome::of(const pb::MergeReply& reply) {
  return {.status = reply.status(),
          .epoch = reply.epoch(),
          .stale = {reply.stale_hlc(), NodeId{reply.stale_node()}},
          .before = {.existed = reply.existed(),
                     .version = {reply.before_hlc(), NodeId{reply.before_node()}},
                     .expiry = reply.before_expiry(),
                     .expires_at = reply.before_expires_at()},
          .expiry_floor = reply.expiry_floor()};
}

void MergeOutcome::write_to(pb::MergeReply& reply) const {
  reply.set_status(status);
  reply.set_epoch(epoch);
  reply.set_stale_hlc(stale.hlc);
  reply.set_stale_node(stale.node.value);
  reply.set_existed(before.existed);
  reply.set_before_expiry(before.expiry);
  reply.set_before_expires_at(before.expires_at);
  reply.set_expiry_floor(expiry_floor);
  reply.set_before_hlc(before.version.hlc);
  reply.set_before_node(before.version.node.value);
}

void Replica::on_merge(pb::Envelope& message, Permit permit) {
  pb::MergeRequest& request = *message.mutable_merge();
  const Address sender = Address::from_bytes(message.sender());
  pb::ReplicaStatus status =
      check_peer(sender, request.epoch(), request.partition(), request.key());
  MergeCommand command{.kind = request.kind(),
                       .closed = request.closed(),
                       .alive_until = request.alive_until(),
                       .key = std::move(*request.mutable_key()),
                       .record = std::move(*request.mutable_record())};
  if (status == pb::OK) {
    const auto record = storage::RecordView::parse(command.record);
    // A version is stored even if its time is far ahead, unless it is implausible. This daemon's
    // next version must be above it.
    if (record && !command.record.empty() && command.record.size() <= kRecordBytesMax &&
        runtime_.observe(std::max(record->version.hlc, record->expiry.version.hlc))) {
      command.describe(*record);
      if (request.kind() == pb::MergeRequest::ATOMIC) {
        command.ballot = {request.ballot(), NodeId{message.from()}};
        command.is_claim = !record->ballot;
        if (command.is_claim) command.version = {};
      }
      status = take_merge({.operation = request.operation(),
                           .partition = request.partition(),
                           .epoch = request.epoch(),
                           .reply_to = sender,
                           .permit = std::move(permit)},
                          std::move(command));
    } else {
      ++runtime_.metrics.replica_refusals;
      status = pb::STORAGE_ERROR;
    }
  }
  if (status != pb::OK) reply_merge(sender, request.operation(), refused_merge(status));
}

void Replica::on_read(pb::Envelope& message) {
  pb::ReadRequest& request = *message.mutable_read();
  const Address sender = Address::from_bytes(message.sender());
  pb::ReplicaStatus status =
      check_peer(sender, request.epoch(), request.partition(), request.key());
  if (status == pb::OK) status = check_room(false);
  const storage::Version ballot{request.ballot(), NodeId{message.from()}};
  if (status == pb::OK)
    status = prepare_read(request.key(), request.closed(), ballot, request.yields());
  if (status != pb::OK) {
    reply_read(sender, request.operation(),
               {.status = status, .epoch = own_epoch(), .promised = promised()});
    return;
  }
  Pending pending{.summary = request.summary(),
                  .yields = request.yields(),
                  .operation = request.operation(),
                  .partition = request.partition(),
                  .epoch = request.epoch(),
                  .waited = std::chrono::milliseconds(request.waited_ms()),
                  .bytes = request.key().size(),
                  .expires_at = request.expires_at(),
                  .ballot = ballot ? ballot : storage::Version(),
                  .bytes_max = request.bytes_max(),
                  .reply_to = sender};
  if (!asked_.insert(key_of(pending)).second) return;  // the first will be answered
  ++runtime_.metrics.replica_reads;
  submit_read(admit(std::move(pending)), std::move(*request.mutable_key()));
}

void Replica::on_page(const pb::Envelope& message) {
  const pb::PageRequest& request = message.page();
  const Address sender = Address::from_bytes(message.sender());
  pb::ReplicaStatus status = pb::STORAGE_ERROR;
  if (request.epoch() > own_epoch()) {
    hooks_.behind(sender, request.epoch());
    status = pb::AHEAD;
  } else if (cluster_.view && sender && request.partition() < cluster_.view->partitions()) {
    status = check_stamp(request.epoch(), request.partition());
    if (status == pb::OK) status = check_page_room();
  } else {
    ++runtime_.metrics.replica_refusals;
  }
  if (status != pb::OK) {
    reply_page(sender, request.operation(), {.status = status, .epoch = own_epoch()});
    return;
  }
  Pending pending{.lane = storage::Lane::kScans,
                  .operation = request.operation(),
                  .partition = request.partition(),
                  .waited = std::chrono::milliseconds(request.waited_ms()),
                  .reply_to = sender};
  if (!asked_.insert(key_of(pending)).second) return;  // the first will be answered
  const uint64_t cookie = admit(std::move(pending));
  submit_page(cookie, request);
}

pb::ReplicaStatus Replica::merge_local(uint64_t operation, uint64_t epoch, uint32_t partition,
                                       MergeCommand command) {
  const pb::ReplicaStatus status = check_stamp(epoch, partition);
  if (status != pb::OK) return status;
  return take_merge({.local = true, .operation = operation, .partition = partition, .epoch = epoch},
                    std::move(command));
}

pb::ReplicaStatus Replica::read_local(uint64_t operation, uint64_t epoch, uint32_t partition,
                                      ReadCommand command) {
  pb::ReplicaStatus status = check_stamp(epoch, partition);
  if (status == pb::OK) status = check_room(false);
  if (status == pb::OK) {
    status =
        prepare_read(command.key, command.closed, {command.ballot, cluster_.self}, command.yields);
  }
  if (status != pb::OK) return status;
  ++runtime_.metrics.replica_reads;
  submit_read(admit({.local = true,
                     .summary = command.summary,
                     .yields = command.yields,
                     .operation = operation,
                     .partition = partition,
                     .epoch = epoch,
                     .bytes = command.key.size(),
                     .expires_at = command.expires_at,
                     .ballot = {command.ballot, command.ballot != 0 ? cluster_.self : NodeId()},
                     .bytes_max = command.bytes_max}),
              std::move(command.key));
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
      request.operation,
      std::hash<Address>()(request.reply_to),
      request.ballot.hlc,
      request.expires_at,
      request.version.hlc,
      request.bytes_max * 4 + uint64_t{request.is_merge} * 2 + request.summary};
  return XXH3_64bits(parts.data(), sizeof parts);
}

uint64_t Replica::admit(Pending request) {
  pending_bytes_ += request.bytes;
  request.since = runtime_.now.at;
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

pb::ReplicaStatus Replica::take_merge(Pending request, MergeCommand command) {
  request.is_merge = true;
  request.is_of_client = command.kind == pb::MergeRequest::WRITE;
  request.bytes = command.key.size() + command.record.size();
  request.version = command.version;
  request.sender_closed = command.closed;
  const size_t bytes = request.bytes;
  Semaphore& writes = runtime_.permits.writes;
  const bool waits = runtime_.is_large(bytes) && !writes.has_room(bytes, request.sender());
  pb::ReplicaStatus status = check_room(true, bytes);
  if (status == pb::OK && !waits) status = check_write(command.key, command);
  if (status != pb::OK) return status;
  if (!request.local && !asked_.insert(key_of(request)).second) return pb::OK;  // as the first
  ++runtime_.metrics.replica_merges;
  if (waits) {
    wait_for_disk(admit(std::move(request)), std::move(command), bytes);
    return pb::OK;
  }
  if (runtime_.is_large(bytes)) writes.acquire(request.disk_permit, bytes, request.sender(), {});
  const bool may_be_deferred =
      !command.ballot && !command.is_causal && command.record.size() < storage::kLargeRecordBytes &&
      (command.kind == pb::MergeRequest::WRITE || command.kind == pb::MergeRequest::REPAIR);
  storage::MergeRecord merge = begin_merge(request.partition, std::move(command));
  merge.may_be_deferred = may_be_deferred;
  runtime_.submit(*this, admit(std::move(request)), std::move(merge));
  return pb::OK;
}

storage::MergeRecord Replica::begin_merge(uint32_t partition, MergeCommand command) {
  ++writes_[partition % writes_.size()];
  const bool is_clients =
      command.kind == pb::MergeRequest::WRITE || command.kind == pb::MergeRequest::EXPIRY;
  const auto origin = is_clients ? storage::Origin::kClient
                      : command.kind == pb::MergeRequest::ATOMIC && !command.is_claim
                          ? storage::Origin::kAccept
                          : storage::Origin::kRepair;
  const bool must_be_held = may_be_purged(partition, command);
  take_disk_room(command.record.size());
  // Only a deletion asks whether the old value had expired.
  const uint64_t now_ms = command.is_deletion ? std::max(expiry_.past_ms(), expiry_.floor()) : 0;
  return {.partition = partition,
          .key = std::move(command.key),
          .record = std::move(command.record),
          .now_ms = now_ms,
          .origin = origin,
          .must_be_held = must_be_held};
}

void Replica::submit_read(uint64_t cookie, std::string key) {
  const Pending& request = *pending_.find(cookie);
  const size_t small = runtime_.config.summary_bytes_min;
  runtime_.submit(
      *this, cookie,
      storage::ReadRecord{
          .partition = request.partition,
          .key = std::move(key),
          .in_order = bool{request.ballot},
          .record_bytes_max = request.summary ? small : std::max(small, request.seen_bytes),
          .seen_bytes = request.lane == storage::Lane::kHugeReads    ? storage::kHugeRecordBytes
                        : request.lane == storage::Lane::kLargeReads ? storage::kLargeRecordBytes
                                                                     : 0});
}

void Replica::submit_page(uint64_t cookie, const pb::PageRequest& request) {
  ++runtime_.metrics.replica_reads;
  storage::ReadPage page{request.partition(), request.from(),
                         std::min(request.count(), kPageKeysMax), kPageBytesMax};
  page.now_ms = request.now_ms();
  if (request.has_after()) page.after = request.after().substr(0, kKeyBytesMax);
  runtime_.submit(*this, cookie, std::move(page));
}

void Replica::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (auto* const merge = std::get_if<storage::MergeDeferred>(&result.value)) {
    const Pending& request = *pending_.find(cookie);
    MergeCommand command{
        .kind = request.is_of_client ? pb::MergeRequest::WRITE : pb::MergeRequest::REPAIR,
        .closed = request.sender_closed,
        .key = std::move(merge->key),
        .record = std::move(merge->record)};
    // A malformed one is for storage to refuse.
    command.describe(storage::RecordView::parse(command.record).value_or(storage::RecordView()));
    return wait_for_disk(cookie, std::move(command),
                         std::max(merge->stored_bytes, kDeferredBytesMin));
  }
  Pending request = release(cookie);
  watch_disk(request.since, request.is_merge, result.status);
  if (!request.is_merge) disk_.note_read(request.partition, result.status, false);
  if (request.is_merge) {
    Result<storage::MergeRecordResult> merged = std::unexpected(result.status);
    if (result.status.ok()) merged = std::get<storage::MergeRecordResult>(result.value);
    tell_merge(request,
               end_merge(request.partition, request.version, request.is_of_client, merged));
  } else if (request.lane == storage::Lane::kScans) {
    finish_page(request, result);
  } else {
    finish_read(std::move(request), result);
  }
}

void Replica::watch_disk(Instant since, bool is_merge, const Status& status) {
  constexpr int kSmoothing = 32;
  disk_.storage_wait += (runtime_.now.at - since - disk_.storage_wait) / kSmoothing;
  ++disk_.storage_waits;
  Conditions& conditions = runtime_.conditions;
  // The first error is the one to show.
  const auto raise = [&](Symptom symptom) {
    if (!conditions.holds(symptom)) conditions.raise(symptom, {.detail = status.message()});
  };
  switch (status.code()) {
    case StatusCode::kBusy:
      return;
    case StatusCode::kOk:
      if (runtime_.now.at - failed_at_ > kErrorShown) conditions.clear(Symptom::kStorageErrors);
      if (is_merge) conditions.clear(Symptom::kWriteFoundNoSpace);
      return;
    case StatusCode::kDiskFull:
      return raise(Symptom::kWriteFoundNoSpace);
    default:
      failed_at_ = runtime_.now.at;
      raise(Symptom::kStorageErrors);
  }
}

void Replica::finish_read(Pending request, storage::StorageResult& result) {
  if (auto* const large = std::get_if<storage::RecordSeemsLarge>(&result.value)) {
    request.lane = storage::read_lane(large->bytes);
    if (!request.local) asked_.insert(key_of(request));
    return resume_read(admit(std::move(request)), std::move(large->key));
  }
  if (!result.status.ok())
    return tell_read(request, {}, {.status = refusal_of(result.status), .epoch = own_epoch()});
  auto& read = std::get<storage::ReadRecordResult>(result.value);
  const size_t bytes = read.record.size() + (request.summary ? 0 : read.left_out);
  if (request.bytes_max != 0 && bytes > request.bytes_max)
    return tell_read(request, {}, {.status = pb::LARGE, .epoch = own_epoch(), .left_out = bytes});
  if (is_on_its_way(request, pb::Envelope::kReadReply, bytes)) return;
  if (runtime_.is_large(bytes) && bytes > request.seen_bytes)
    return read_large(std::move(request), std::move(read.key), bytes);
  // A malformed one is the coordinator's to refuse.
  const auto record = storage::RecordView::parse(read.record).value_or(storage::RecordView());
  const uint64_t expires_at = record.expires_at();
  const bool is_atomic = record.ballot || record.claimed_at != 0;
  if (request.ballot && record.has_siblings()) promises_.note_causal(read.key, request.ballot.hlc);
  ReadOutcome outcome{.epoch = own_epoch(),
                      .record = std::move(read.record),
                      .left_out = read.left_out,
                      .is_atomic = is_atomic};
  if (request.ballot && record.tombstone && !record.ballot) {
    // The search takes time, and the client of an older deletion has its answer.
    const int64_t age_ms =
        storage::Hlc::to_ms(runtime_.clock()) - storage::Hlc::to_ms(record.version.hlc);
    if (std::chrono::milliseconds(age_ms) < request_timeout(*cluster_.view))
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
  if (is_on_its_way(request, pb::Envelope::kPageReply, bytes)) return;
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

void Replica::tell_read(Pending& request, const std::string& key, ReadOutcome outcome) {
  if (outcome.status == pb::OK) {
    outcome.expiry_floor = expiry_.floor();
    outcome.expiry_time = expiry_.now_ms().value_or(0);
    outcome.is_time_weak = !time_.cluster_ahead;
    // A claim may have been accepted since the record was read, before the floor rose.
    outcome.is_atomic = outcome.is_atomic || promises_.has_accepted(key, request.closed);
    outcome.closed = request.closed;
  }
  if (request.local) {
    sink_->on_local_read(request.operation, std::move(outcome));
  } else {
    reply_read(request.reply_to, request.operation, std::move(outcome), std::move(request.permit));
  }
}

// ---- Which requests a Replica takes, and what it answers to the others.

void MergeCommand::describe(const storage::RecordView& view) {
  version = view.version;
  newest_hlc = storage::newest_hlc(view);
  is_deletion = !storage::is_key(view);
  ballot = view.ballot;
  is_causal = !view.causal.empty();
}

void Replica::on_disk_space() {
  take_disk_room(pending_bytes_);  // the disk does not show these yet
  judge_disk_space();
}

void Replica::judge_disk_space() {
  const uint64_t reserve = disk_.space->reserve();
  const uint64_t needed = disk_.is_disk_low ? DiskSpace::alarm_end(reserve) : reserve;
  disk_.is_disk_low = disk_.space->free < needed;
  runtime_.conditions.set_one_of(
      {Symptom::kReadOnly, Symptom::kLowInodes, Symptom::kLowSpace},
      disk_.is_disk_low ? std::optional(symptom_of_low(*disk_.space)) : std::nullopt);
}

void Replica::take_disk_room(size_t bytes) {
  if (!disk_.space) return;
  disk_.space->take(bytes);
  if (!is_disk_low() && disk_.space->free < disk_.space->reserve()) judge_disk_space();
}

pb::ReplicaStatus Replica::check_stamp(uint64_t epoch, uint32_t partition) const {
  if (epoch > own_epoch()) return pb::AHEAD;
  // Since then neither the partition's owners nor their roles have changed: the sender addresses
  // the same ones as this daemon would.
  const bool is_old = epoch < cluster_.view->changed_at(partition);
  if (epoch == 0 || (is_old && runtime_.keeps(Rule::kStamp))) return pb::BEHIND;
  const ClusterView& view = *cluster_.view;
  const bool owns = contains(view.owners(partition), cluster_.self) ||
                    contains(view.next_owners(partition), cluster_.self);
  return owns ? pb::OK : pb::NOT_OWNER;
}

pb::ReplicaStatus Replica::check_room(bool is_write, size_t bytes) const {
  // Large writes leave a half to the small ones.
  const size_t bytes_max = runtime_.config.replica_bytes_max / (runtime_.is_large(bytes) ? 2 : 1);
  if (pending_.size() >= runtime_.config.replica_requests_max || pending_bytes_ >= bytes_max)
    return pb::BUSY;
  return is_write || (!is_late(storage::Lane::kReads) && can_read()) ? pb::OK : pb::BUSY;
}

pb::ReplicaStatus Replica::check_page_room() const {
  constexpr storage::Lane kLane = storage::Lane::kScans;
  const bool is_full = read_since_[std::to_underlying(kLane)].size() >= kWaitingPagesMax;
  return is_full || is_late(kLane) ? pb::BUSY : check_room(false);
}

bool Replica::is_late(storage::Lane lane) const {
  const std::deque<Instant>& since = read_since_[std::to_underlying(lane)];
  return !since.empty() && runtime_.now.at - since.front() > kReadWaitMax;
}

pb::ReplicaStatus Replica::check_peer(const Address& sender, uint64_t epoch, uint32_t partition,
                                      const std::string& key) {
  if (epoch > own_epoch()) {
    hooks_.behind(sender, epoch);
    return pb::AHEAD;
  }
  // Without a view the own epoch is 0, and so is that of a request which gets here.
  if (!cluster_.view || !sender || partition >= cluster_.view->partitions() ||
      key.size() > kKeyBytesMax || cluster_.view->partition_of(key) != partition) {
    ++runtime_.metrics.replica_refusals;
    return pb::STORAGE_ERROR;
  }
  return check_stamp(epoch, partition);
}

pb::ReplicaStatus Replica::prepare_read(const std::string& key, uint64_t closed,
                                        const storage::Version& ballot, bool yields) {
  if (!fence_.close(closed)) return pb::BUSY;
  if (!ballot) return pb::OK;
  if (is_closed_to(ballot)) return pb::PROMISED;
  if (!clock_.covers(ballot.hlc)) return pb::BUSY;
  return promises_.promise(key, ballot, yields) ? pb::OK : pb::PROMISED;
}

pb::ReplicaStatus Replica::check_write(const std::string& key, const MergeCommand& command) {
  const bool is_repair = command.kind == pb::MergeRequest::REPAIR;
  // A disk that has gone back in time would take what is older than the writes that it has lost.
  // And it would join causal values with older ones whose deletion it has lost.
  if ((!is_repair || command.is_causal) && disk_.is_doubtful) return pb::BUSY;
  if (!is_repair && !command.is_claim && command.newest_hlc <= fence_.refused()) return pb::CLOSED;
  return has_disk_room(command) ? check_promise(key, command) : pb::DISK_FULL;
}

bool Replica::has_disk_room(const MergeCommand& command) const {
  if (!disk_.space) return true;
  const uint64_t free = disk_.space->free;
  const uint64_t reserve = std::max(disk_.space->reserve(), room_to_compact(command.record.size()));
  const uint64_t floor = DiskSpace::floor_of(reserve);
  // The tombstone of an absent key takes room, too. A claim writes the whole record again.
  if (command.is_deletion && !command.is_claim) return free >= floor;
  // On a small disk, one value can be larger than the reserve.
  if (free < floor + DiskSpace::kTimesWritten * command.record.size()) return false;
  if (!is_disk_low() && free >= reserve) return true;
  // What clients may no longer write here, others would bring as repairs. These have a quarter of
  // the reserve, for reads that must write back. The compactions that they cause need half.
  return command.kind == pb::MergeRequest::REPAIR && free >= reserve / 4 * 3;
}

pb::ReplicaStatus Replica::check_promise(const std::string& key, const MergeCommand& command) {
  // Before it knows its own disk, a replica does not know either what it has promised.
  if (command.ballot && !can_read()) return pb::BUSY;
  bool may_store = false;
  if (command.kind == pb::MergeRequest::ATOMIC) {
    // What has purged the key since may have let plain writes in.
    if (is_closed_to(command.ballot)) return pb::CLOSED;
    const bool is_alive = command.alive_until == 0 || command.alive_until > expiry_.floor();
    const Instant round_ends = runtime_.now.at + request_timeout(*cluster_.view);
    may_store = (is_alive && promises_.accept(key, command.ballot, command.version, round_ends)) ||
                !runtime_.keeps(Rule::kPromiseAccepts);
  } else {
    const bool is_repair = command.kind == pb::MergeRequest::REPAIR;
    if (!runtime_.keeps(is_repair ? Rule::kPromiseRepairs : Rule::kPromiseWrites)) return pb::OK;
    // A record that is only an expiry has no version of a value.
    const auto version =
        command.version ? command.version : storage::Version{command.newest_hlc, {}};
    may_store = command.is_causal && !command.ballot
                    ? promises_.give_way(key, is_repair, runtime_.now.at, fence_.refused())
                : is_repair ? promises_.pass_on(key, command.ballot, version)
                            : promises_.let_pass(key, version);
  }
  return may_store ? pb::OK : pb::PROMISED;
}

bool Replica::may_be_purged(uint32_t partition, const MergeCommand& command) const {
  // A causal write contains what it has read; an older version does not say how far that is closed.
  const bool builds_on_others = command.is_causal && command.closed != 0;
  if ((command.kind == pb::MergeRequest::WRITE && !builds_on_others) ||
      (command.kind == pb::MergeRequest::ATOMIC && !command.is_claim)) {
    return false;  // check_write() let it pass
  }
  // Anything else could change the garbage after it was compared.
  const bool is_of_owners =
      command.kind == pb::MergeRequest::REPAIR && command.closed != 0 && !command.is_causal;
  const uint64_t fence = is_of_owners ? fence_.purged_under(partition) : fence_.closed();
  if (command.closed >= fence || !runtime_.keeps(Rule::kFenceRepairs)) return false;
  const auto record = storage::RecordView::parse(command.record);
  return record && storage::oldest_hlc(*record) <= fence_.closed();
}

// ---- How a Replica goes on with requests that have waited for a permit. Epochs, fences and
// promises have overtaken them, so each is checked again like a message that arrives only now.

void Replica::wait_for_disk(uint64_t cookie, MergeCommand command, size_t bytes) {
  Pending& request = *pending_.find(cookie);
  request.held = std::make_unique<MergeCommand>(std::move(command));
  request.disk_permit = {};
  const auto go_on = [this, cookie] { resume_merge(cookie); };
  if (runtime_.permits.writes.acquire(request.disk_permit, bytes, request.sender(), go_on)) go_on();
}

pb::ReplicaStatus Replica::check_resumed(const Pending& request) {
  const bool is_awaited = runtime_.now.at - request.since < request_timeout(*cluster_.view);
  return is_awaited ? check_stamp(request.epoch, request.partition) : pb::BUSY;
}

void Replica::resume_merge(uint64_t cookie) {
  Pending& request = *pending_.find(cookie);
  const std::unique_ptr<MergeCommand> command = std::move(request.held);
  pb::ReplicaStatus status = check_resumed(request);
  if (status == pb::OK) status = check_write(command->key, *command);
  if (status != pb::OK) return tell_merge(release(cookie), refused_merge(status));
  runtime_.submit(*this, cookie, begin_merge(request.partition, std::move(*command)));
}

void Replica::read_large(Pending request, std::string key, size_t bytes) {
  request.seen_bytes = bytes;
  request.lane = storage::read_lane(bytes);
  request.permit = {};
  if (!request.local) asked_.insert(key_of(request));
  const uint64_t cookie = admit(std::move(request));
  Pending& admitted = *pending_.find(cookie);
  const auto go_on = [this, cookie, asked = std::move(key)] { resume_read(cookie, asked); };
  // An operation of this daemon has a permit of its own.
  if (admitted.local ||
      runtime_.permits.serving.acquire(admitted.permit, bytes, admitted.sender(), go_on))
    go_on();
}

void Replica::resume_read(uint64_t cookie, std::string key) {
  const Pending& request = *pending_.find(cookie);
  pb::ReplicaStatus status = can_read() ? check_resumed(request) : pb::BUSY;
  if (status == pb::OK) status = prepare_read(key, 0, request.ballot, request.yields);
  if (status == pb::OK) return submit_read(cookie, std::move(key));
  Pending refused = release(cookie);
  tell_read(refused, key, {.status = status, .epoch = own_epoch(), .promised = promised()});
}

// ---- How a Replica answers other daemons.

bool Replica::is_on_its_way(const Pending& request, pb::Envelope::MessageCase kind,
                            size_t bytes) const {
  if (request.waited == Duration(0)) return false;
  return request.waited < carrying_time(bytes) ||
         runtime_.parcels.is_on_offer(request.reply_to, kind, request.operation);
}

pb::ReplicaStatus Replica::refusal_of(const Status& status) {
  return status.code() == StatusCode::kBusy ? pb::BUSY : pb::STORAGE_ERROR;
}

MergeOutcome Replica::end_merge(uint32_t partition, const storage::Version& version,
                                bool is_of_client,
                                const Result<storage::MergeRecordResult>& result) {
  ++writes_[partition % writes_.size()];
  if (!result) return {.status = refusal_of(result.error()), .epoch = own_epoch()};
  const storage::MergeRecordResult& merged = *result;
  if (merged.outvoted) return refused_merge(pb::PROMISED);
  if (merged.refused)
    return {.status = pb::OUTDATED, .epoch = own_epoch(), .stale = {fence_.closed(), {}}};
  MergeOutcome outcome{
      .epoch = own_epoch(),
      .before = {merged.existed, merged.before, merged.before_expiry, merged.before_expires_at}};
  if (merged.before && merged.before != merged.stored) {
    deletions_.add(merged.stored, outcome.before);
  } else if (merged.before && merged.before == version && is_of_client) {
    outcome.before = deletions_.find(version);
  }
  if (merged.before) outcome.expiry_floor = expiry_.floor();
  // A record with only an expiry has no value version, so it cannot be STALE.
  const bool stale = version && merged.stored > version;
  outcome.status = merged.wrong_type ? pb::WRONG_TYPE : stale ? pb::STALE : pb::OK;
  if (stale) outcome.stale = merged.stored;
  return outcome;
}

MergeOutcome Replica::refused_merge(pb::ReplicaStatus status) const {
  const uint64_t above = status == pb::CLOSED     ? fence_.refused()
                         : status == pb::PROMISED ? promised()
                                                  : 0;
  return {.status = status, .epoch = own_epoch(), .stale = {above, {}}};
}

void Replica::tell_merge(const Pending& request, const MergeOutcome& outcome) {
  if (request.local) {
    sink_->on_local_merge(request.operation, outcome);
  } else {
    reply_merge(request.reply_to, request.operation, outcome);
  }
}

void Replica::reply_merge(const Address& to, uint64_t operation, const MergeOutcome& outcome) {
  if (!to) return;
  pb::MergeReply& reply = *reply_.mutable_merge_reply();
  reply.set_operation(operation);
  outcome.write_to(reply);
  runtime_.send(to, Channel::kStream, reply_);
}

void Replica::reply_read(const Address& to, uint64_t operation, ReadOutcome outcome,
                         Permit permit) {
  if (!to) return;
  pb::ReadReply& reply = *reply_.mutable_read_reply();
  reply.set_operation(operation);
  reply.set_status(outcome.status);
  reply.set_epoch(outcome.epoch);
  reply.set_record(std::move(outcome.record));
  reply.set_left_out(static_cast<uint32_t>(outcome.left_out));
  reply.set_expiry_floor(outcome.expiry_floor);
  reply.set_expiry_time(outcome.expiry_time);
  reply.set_is_time_weak(outcome.is_time_weak);
  reply.set_is_atomic(outcome.is_atomic);
  reply.set_closed(outcome.closed);
  reply.set_promised(outcome.promised);
  reply.set_replaced_hlc(outcome.replaced.version.hlc);
  reply.set_replaced_node(outcome.replaced.version.node.value);
  reply.set_replaced_value(outcome.replaced.existed);
  reply.set_replaced_expiry(outcome.replaced.expiry);
  const bool is_large = runtime_.is_large(reply.record().size());
  if (!runtime_.send(to, Channel::kStream, reply_, std::move(permit))) {
    reply.set_status(pb::BUSY);  // else the reader would wait for it
    reply.clear_record();
    runtime_.send(to, Channel::kStream, reply_);
  }
  if (is_large) reply_.clear_message();  // and its memory
}

void Replica::reply_page(const Address& to, uint64_t operation, PageOutcome outcome) {
  if (!to) return;
  pb::PageReply& reply = *reply_.mutable_page_reply();
  reply.Clear();
  reply.set_operation(operation);
  reply.set_status(outcome.status);
  reply.set_epoch(outcome.epoch);
  reply.set_expiry_floor(outcome.expiry_floor);
  reply.set_next(outcome.page.next);
  reply.set_is_cut(outcome.page.is_cut);
  for (auto& [key, record] : outcome.page.keys) {
    pb::PageReply::Key& added = *reply.add_keys();
    added.set_key(std::move(key));
    added.set_record(std::move(record));
  }
  runtime_.send(to, Channel::kStream, reply_);
  reply_.clear_message();
}

}  // namespace torc::node
