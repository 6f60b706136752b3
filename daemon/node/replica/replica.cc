#include "daemon/node/replica/replica.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/base/shared/key_log.h"
#include "daemon/node/base/util/key_hash.h"
#include "storage/common/fixed_bytes.h"
#include "storage/keys/placed_keys.h"
#include "storage/records/reconcile.h"
#include "storage/transactions/intent.h"

namespace torc::node {
namespace {

using storage::RecordView;

// Any other timer cookie is the KeyId of a key that has waiters.
constexpr uint64_t kSweepCookie = 0;

Promises::KeyId id_of(std::string_view key) {
  return KeyHash()(key) | uint64_t{1} << 63;
}

bool has_old_value(Verb verb, const RecordView& record) {
  return verb == Verb::kRewrite || verb == Verb::kRepair ||
         (verb == Verb::kIntend && !record.lock.empty() && storage::changes_nothing(record));
}

DiskRoom::Limit limit_for(const RequestHead& head, const RecordView& record) {
  if (head.remark == Remark::kUsesReserve) return DiskRoom::kAdmittedNoGrowth;
  // A deletion has a limit too, since even the tombstone of an absent key takes room.
  if (!is_key(record))
    return head.remark == Remark::kNone ? DiskRoom::kNoGrowth : DiskRoom::kAdmittedNoGrowth;
  // Repairs have a limit as well. Otherwise the data that clients may no longer write here would
  // arrive from the other owners as repairs.
  return head.remark == Remark::kHasRoom || has_old_value(head.verb, record)
             ? DiskRoom::kAdmittedData
             : DiskRoom::kNewData;
}

}  // namespace

void Replica::on_batch(const pb::Envelope& message, Permit permit) {
  const pb::Batch& batch = message.batch();
  const Asker asker{
      {message.from()}, Address::from_bytes(message.sender()), batch.epoch(), batch.sent_us()};
  if (asker.epoch > cluster_.view->epoch()) hooks_.behind(asker.address, asker.epoch);
  const uint64_t cookie =
      storing_.insert({.asker = asker, .since = runtime_.now.at, .arrival = std::move(permit)});
  // Small writes share the write-ahead log with large ones, so only a few large ones may be in its
  // queue at a time.
  Semaphore& queue = runtime_.permits.writes;
  const size_t bytes = batch.entries().size();
  const auto sender = static_cast<uint32_t>(asker.id.value);
  Permit& place = storing_.find(cookie)->queue;
  if (batch.large_round() != 0 && !queue.has_room(bytes, sender)) {
    const auto go_on = [this, asker, cookie, entries = batch.entries()] {
      serve(asker, entries, cookie);
    };
    if (!queue.acquire(place, bytes, sender, go_on)) return;
  } else if (batch.large_round() != 0) {
    queue.acquire(place, bytes, sender, {});
  }
  serve(asker, batch.entries(), cookie);
}

void Replica::parse(NodeId from, std::string_view entries) {
  entries_.clear();
  for (storage::FixedReader reader(entries); !reader.rest().empty();) {
    Entry entry{.head = reader.take<RequestHead>(), .key = {}};
    const RequestHead& head = entry.head;
    entry.key = reader.take(head.key_bytes);
    if (carries_record(head.verb)) entry.record = reader.take(head.record_bytes);
    if (!reader.is_sound() || entries_.size() == kBatchEntriesMax ||
        std::to_underlying(head.verb) >= kVerbs || head.wanted > storage::Wanted::kWhole ||
        entry.key.size() > kStoredKeyBytesMax) {
      ++runtime_.metrics.replica_refusals;
      return runtime_.note_unknown(from, "an entry of a batch");
    }
    entry.id = id_of(entry.key);
    if (head.verb != Verb::kRead || head.steady_since != 0) promises_.prefetch(entry.id);
    entries_.push_back(entry);
  }
}

void Replica::serve(const Asker& asker, std::string_view entries, uint64_t cookie) {
  Stores& stores = *storing_.find(cookie);
  storage::MergeRecords merges;
  Answers answers;
  parse(asker.id, entries);
  reader_.expect(entries_.size());
  for (const Entry& entry : entries_) {
    const RequestHead& head = entry.head;
    const storage::Version ballot{head.ballot, asker.id};
    if (carries_record(head.verb)) {
      store(entry, stores, merges, answers);
    } else if (head.verb == Verb::kRenew) {
      promises_.renew(ballot, runtime_.now.at + std::chrono::milliseconds(head.lease_ms),
                      head.flag.runs_long != 0);
    } else if (head.verb == Verb::kIsReplaced) {
      answers.add(head.round,
                  notices_.newest(entry.id) > head.ballot ? ReplyHead::kOk : ReplyHead::kRefused);
    } else if (head.verb != Verb::kRead && head.verb != Verb::kAsk) {
      if (head.verb == Verb::kNotice) notices_.add(entry.id, head.ballot);
      if (head.verb == Verb::kCheck) {
        const ReplyHead::Status status = check(asker, entry);
        answers.add(head.round, status);
        if (keeps_hold(entry.id, ballot, status)) continue;
      }
      promises_.end_hold(entry.id, ballot);
      release(entry.id, ballot);
    } else {
      read(asker, entry, answers);
    }
  }
  reader_.submit(asker);
  answers.send(runtime_, cluster_, disk_.room(), asker);
  if (merges.merges.empty()) {
    storing_.erase(cookie);
  } else {
    storing_keys_ += stores.stores.size();
    storing_bytes_ += stores.bytes;
    runtime_.submit(*this, cookie, std::move(merges));
  }
  for (const Promises::KeyId key : std::exchange(released_, {})) wake(key);
}

// ---- Asking

void Replica::read(const Asker& asker, const Entry& entry, Answers& answers) {
  const RequestHead& head = entry.head;
  const uint32_t partition = cluster_.view->partition_of(entry.key);
  if (!ownership_.may_read(asker.epoch, partition, flush_for(entry)) || !reader_.has_room() ||
      waiting_bytes_ > runtime_.config.replica_bytes_max / 4) {
    return answers.add(head.round, ReplyHead::kLater);
  }
  if (head.verb == Verb::kAsk) return ask(asker, entry, partition, answers);
  if (head.flag.waits_for_hold != 0 && promises_.has_holds() && runtime_.keeps(Rule::kReadsWait)) {
    const Promises::Answer answer = promises_.read(entry.id, runtime_.now.at);
    if (answer.verdict == Promises::Answer::kWaits)
      return wait(entry.id, asker, entry, answer.until);
    if (answer.verdict == Promises::Answer::kBusy) return answers.add(head.round, ReplyHead::kBusy);
  }
  reader_.add(asker, {head, entry.id}, partition, entry.key);
}

void Replica::ask(const Asker& asker, const Entry& entry, uint32_t partition, Answers& answers) {
  const RequestHead& head = entry.head;
  const Instant now = runtime_.now.at;
  if (!is_sweep_due_) sweep_later();
  if (head.ballot <= purge_fence_.refused()) return answers.add(head.round, ReplyHead::kRefused);
  // A restart raises the promise floor to the clock's durable ceiling, so no promise may be above
  // that ceiling.
  if (!clock_.covers(head.ballot)) {
    waiting_bytes_ += sizeof(Waiter) + entry.key.size();
    return above_ceiling_.push_back({asker, head, std::string(entry.key), now});
  }
  const Promises::KeyId key = entry.id;
  // An ask for a key that this batch has just released queues up. Otherwise a coordinator that
  // retries would pass the asks that have waited for its release.
  if (std::ranges::find(released_, key) != released_.end()) return wait(key, asker, entry, kNever);
  const bool is_blind = head.wanted == storage::Wanted::kIfTyped;
  const Promises::Answer answer = promises_.ask(
      key, {head.ballot, asker.id}, head.remark == Remark::kMayRetry, now,
      now + std::chrono::milliseconds(head.lease_ms), head.flag.holds != 0, head.gives_way != 0);
  if (answer.verdict == Promises::Answer::kWaits) {
    if (promises_.is_locked_for_long(key)) answers.add(head.round, ReplyHead::kWaits);
    return wait(key, asker, entry, answer.until);
  }
  if (answer.verdict == Promises::Answer::kBusy) return answers.add(head.round, ReplyHead::kBusy);
  if (answer.verdict == Promises::Answer::kRefused)
    return answers.add(head.round, ReplyHead::kRefused);
  // A blind write would drop the key's log, and the contending write could then no longer tell
  // whether it has taken effect.
  if (is_blind && answer.is_contended) return answers.add(head.round, ReplyHead::kMustRead);
  reader_.add(asker, {head, key, answer.meets_hold}, partition, entry.key);
}

ReplyHead::Status Replica::check(const Asker& asker, const Entry& entry) const {
  const uint32_t partition = cluster_.view->partition_of(entry.key);
  if (!ownership_.takes(asker.epoch, partition, flush_for(entry)) || disk_.is_doubtful)
    return ReplyHead::kLater;
  return promises_.judge_store(entry.id, entry.head.ballot) == Promises::Passage::kFree ||
                 !runtime_.keeps(Rule::kCheckUnchanged)
             ? ReplyHead::kOk
             : ReplyHead::kRefused;
}

// Returns true if the ballot's hold must stay although its entry was put off. The entry will come
// again, and a command that passed the hold meanwhile would leave the outcome of the pipeline's
// command unknown.
bool Replica::keeps_hold(Promises::KeyId key, const storage::Version& ballot,
                         ReplyHead::Status status) const {
  return status == ReplyHead::kLater && promises_.holder(key, runtime_.now.at) == ballot;
}

void Replica::wait(Promises::KeyId key, const Asker& asker, const Entry& entry, Instant until) {
  WaitQueue& queue = wait_queues_[key];
  const auto ballot_of = [](const Waiter& waiter) {
    return storage::Version{waiter.head.ballot, waiter.asker.id};
  };
  const storage::Version ballot{entry.head.ballot, asker.id};
  const auto at = std::ranges::lower_bound(queue.waiters, ballot, {}, ballot_of);
  const bool is_read = entry.head.verb == Verb::kRead;
  if (!is_read && at != queue.waiters.end() && ballot_of(*at) == ballot) {
    at->head = entry.head;
    at->since = runtime_.now.at;
  } else {
    Waiter waiter{asker, entry.head, std::string(entry.key), runtime_.now.at};
    waiter.asker.has_met_lock = true;
    if (is_read) {
      queue.reads.push_back(std::move(waiter));
    } else {
      queue.waiters.insert(at, std::move(waiter));
    }
    waiting_bytes_ += sizeof(Waiter) + entry.key.size();
  }
  if (queue.timer == 0 && until != kNever) queue.timer = runtime_.deadlines.set(until, *this, key);
}

void Replica::release(Promises::KeyId key, const storage::Version& ballot) {
  promises_.release(key, ballot);
  const auto queue = wait_queues_.find(key);
  if (queue == wait_queues_.end()) return;
  std::erase_if(queue->second.waiters, [&](const Waiter& waiter) {
    const bool is_meant = waiter.head.ballot == ballot.hlc && waiter.asker.id == ballot.node;
    if (is_meant) waiting_bytes_ -= sizeof(Waiter) + waiter.key.size();
    return is_meant;
  });
  released_.push_back(key);
}

void Replica::wake(Promises::KeyId key) {
  const auto queue = wait_queues_.extract(key);
  if (queue.empty()) return;
  runtime_.deadlines.cancel(queue.mapped().timer);
  retry(queue.mapped().reads);
  retry(queue.mapped().waiters);
}

void Replica::retry(const std::vector<Waiter>& waiters) {
  for (const Waiter& waiter : waiters) {
    waiting_bytes_ -= sizeof(Waiter) + waiter.key.size();
    if (runtime_.now.at - waiter.since > request_timeout(*cluster_.view)) continue;
    Asker asker = waiter.asker;
    asker.sent_us = 0;
    Answers answers;
    read(asker, {waiter.head, waiter.key, {}, id_of(waiter.key)}, answers);
    reader_.submit(asker);
    answers.send(runtime_, cluster_, disk_.room(), asker);
  }
}

void Replica::on_clock_ready() {
  retry(std::exchange(above_ceiling_, {}));
}

void Replica::on_deadline(uint64_t cookie) {
  if (cookie != kSweepCookie) return wake(cookie);
  promises_.sweep(runtime_.now.at);
  // Asks that have waited a second for the disk to store a higher ceiling are dropped. Their
  // coordinators ask again.
  std::erase_if(above_ceiling_, [this](const Waiter& waiter) {
    const bool is_old = runtime_.now.at - waiter.since > std::chrono::seconds(1);
    if (is_old) waiting_bytes_ -= sizeof(Waiter) + waiter.key.size();
    return is_old;
  });
  is_sweep_due_ = false;
  if (!promises_.is_idle() || !above_ceiling_.empty()) sweep_later();
}

// Schedules the next sweep. While keys are being asked for, this also keeps the clock's ceiling
// ahead of their ballots.
void Replica::sweep_later() {
  is_sweep_due_ = true;
  runtime_.deadlines.set(runtime_.now.at + std::chrono::milliseconds(250), *this, kSweepCookie);
  clock_.keep_ahead();
}

// ---- Storing

void Replica::store(const Entry& entry, Stores& stores, storage::MergeRecords& merges,
                    Answers& answers) {
  const RequestHead& head = entry.head;
  const auto record = RecordView::parse(entry.record);
  // The clock observes the record's version, since this daemon's next ballot must be above it.
  if (!record || entry.record.empty() || entry.record.size() > kRecordBytesMax ||
      !runtime_.observe(storage::newest_hlc(*record))) {
    ++runtime_.metrics.replica_refusals;
    if (!record) runtime_.note_unknown(stores.asker.id, "a record");
    return answers.add(head.round, ReplyHead::kFailed);
  }
  const bool is_weak = head.verb == Verb::kWeak;
  const Store store{head.round, entry.id, cluster_.view->partition_of(entry.key),
                    record->version.hlc, is_weak && !record->is_only_log()};
  if (const auto status = check_store(entry, *record, store, stores.asker.epoch);
      status != ReplyHead::kOk) {
    const storage::Version ballot{store.version, stores.asker.id};
    if (!keeps_hold(store.key, ballot, status)) release(store.key, ballot);
    return answers.add(head.round, status);
  }
  // A large intent can arrive after its notice, and must not lock the key again then.
  if (head.verb == Verb::kIntend && notices_.newest(store.key) < store.version) {
    if (!is_sweep_due_) sweep_later();
    promises_.begin_intent(store.key, {store.version, stores.asker.id},
                           runtime_.now.at + std::chrono::milliseconds(head.lease_ms));
  } else {
    promises_.begin_store(store.key, store.version);
  }
  ++writes_[store.partition % writes_.size()];
  ++runtime_.metrics.replica_merges;
  if (is_weak && on_page && !record->tombstone && storage::is_page_key(entry.key))
    on_page(entry.key, record->value);
  if (on_record) on_record(store.partition, entry.key, *record);
  if (on_limited_record) on_limited_record(store.partition, entry.key, *record);
  guard_.take_room(entry.record.size());
  if (merges.merges.empty()) {
    merges.merges.reserve(entries_.size());
    stores.stores.reserve(entries_.size());
  }
  stores.stores.push_back(store);
  if (journal_.is_open()) stores.changes.push_back(Journal::change_of(entry.key, *record));
  stores.bytes += entry.key.size() + entry.record.size();
  const bool is_repair = head.verb == Verb::kRepair;
  const bool is_old = has_old_value(head.verb, *record);
  merges.merges.push_back(
      {.partition = store.partition,
       .key = std::string(entry.key),
       .record = std::string(entry.record),
       .now_ms = is_weak && record->tombstone ? std::max(expiry_.past_ms(), expiry_.floor()) : 0,
       .origin = is_weak  ? storage::Origin::kWeak
                 : is_old ? storage::Origin::kRepair
                          : storage::Origin::kClient,
       .must_be_held = is_repair && may_be_purged(store.partition, head.closed, *record),
       .returns_above = is_old ? KeyLog::of(*record).made : UINT64_MAX});
}

ReplyHead::Status Replica::check_store(const Entry& entry, const RecordView& record,
                                       const Store& store, uint64_t epoch) {
  const Verb verb = entry.head.verb;
  const size_t bytes = entry.record.size();
  // Large writes may fill only half of the queue, so that small ones still get in.
  const size_t bytes_max = runtime_.config.replica_bytes_max / (runtime_.is_large(bytes) ? 2 : 1);
  if (!ownership_.takes(epoch, store.partition, flush_for(entry)) || storing_bytes_ >= bytes_max ||
      storing_keys_ >= runtime_.config.replica_requests_max) {
    return ReplyHead::kLater;
  }
  // A disk that is in doubt may have gone back in time, so it takes only repairs. It would accept
  // stores that are older than the writes which it has lost. It takes no causal repair either,
  // since it would join the values with older ones whose deletion it has lost.
  if (disk_.is_doubtful && (verb != Verb::kRepair || !record.causal.empty()))
    return ReplyHead::kLater;
  if (!disk_.room().takes(limit_for(entry.head, record), bytes_to_admit(record, bytes)))
    return ReplyHead::kDiskFull;
  if (verb == Verb::kRepair) return ReplyHead::kOk;
  if ((record.is_only_log() ? storage::oldest_hlc(record) : record.version.hlc) <=
      purge_fence_.refused())
    return ReplyHead::kRefused;
  if (verb == Verb::kWeak) return ReplyHead::kOk;
  // A later write may have got its promises from other owners, and have overtaken the store of a
  // hold on the way here. The later write is put off, since it can do without this owner and the
  // hold cannot.
  const uint64_t held_by = promises_.holder(store.key, runtime_.now.at).hlc;
  if (held_by != 0 && held_by < record.version.hlc) return ReplyHead::kLater;
  // A store must not renew a value that the expiry floor has passed, since a read may have reported
  // the value as expired. A hold is the exception, because reads wait for it.
  if (entry.head.alive_until != 0 && entry.head.alive_until <= expiry_.refused() &&
      held_by != record.version.hlc && runtime_.keeps(Rule::kRenewInTime)) {
    return ReplyHead::kRefused;
  }
  const Promises::Passage passage = promises_.judge_store(store.key, record.version.hlc);
  // If only the promise floor refuses the store, there may be no higher ballot that brings this
  // owner the key, and the coordinator may have answered long ago. So the key is noted for repair.
  if (passage == Promises::Passage::kForgotten)
    missed_.missed(cluster_.self, std::string(entry.key));
  const Rule rule = record.log.empty() ? Rule::kPromiseBlind : Rule::kPromiseStores;
  return passage == Promises::Passage::kFree || !runtime_.keeps(rule) ? ReplyHead::kOk
                                                                      : ReplyHead::kRefused;
}

bool Replica::may_be_purged(uint32_t partition, uint64_t closed, const RecordView& record) const {
  // A causal record goes by the present purge fence, since siblings of an older format could change
  // the garbage after the owners have compared it.
  const uint64_t fence =
      record.causal.empty() ? purge_fence_.purged_under(partition) : purge_fence_.closed();
  return closed < fence && storage::oldest_hlc(record) <= purge_fence_.closed() &&
         runtime_.keeps(Rule::kFenceRepairs);
}

void Replica::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  const Stores stores = storing_.erase(cookie);
  assert(storing_keys_ >= stores.stores.size() && storing_bytes_ >= stores.bytes);
  storing_keys_ -= stores.stores.size();
  storing_bytes_ -= stores.bytes;
  guard_.watch(stores.since, true, result.status);
  const Result<storage::MergeRecordResult> failed = std::unexpected(result.status);
  Answers answers;
  answers.reserve(stores.stores.size() * sizeof(ReplyHead));
  for (const Store& store : stores.stores) promises_.prefetch(store.key);
  for (size_t i = 0; i < stores.stores.size(); ++i) {
    const Store& store = stores.stores[i];
    const Result<storage::MergeRecordResult>& merged =
        result.status.ok() ? std::get<storage::MergeRecordsResult>(result.value).results[i]
                           : failed;
    ++writes_[store.partition % writes_.size()];
    promises_.end_store(store.key,
                        merged && !merged->refused && !merged->is_typed ? store.version : 0);
    if (journal_.is_open() && merged && !merged->refused && !merged->is_typed)
      journal_.add(stores.changes.empty() ? nullptr : &stores.changes[i]);
    if (merged && merged->has_long_log)
      missed_.missed(cluster_.self, merged->key);  // A heal will trim the key's log.
    ReplyHead head{.round = store.round};
    if (!merged) {
      if (result.status.ok()) guard_.watch(stores.since, true, merged.error());
      head.status =
          merged.error().code() == StatusCode::kBusy ? ReplyHead::kLater : ReplyHead::kFailed;
    } else if (merged->is_typed) {
      head.status = ReplyHead::kMustRead;
    } else if (merged->refused || (store.is_weak && merged->stored.hlc > store.version &&
                                   runtime_.observe(merged->stored.hlc))) {
      head.status = ReplyHead::kRefused;
    } else {
      head.existed = merged->existed ? 1 : 0;
      if (!merged->replaced.empty() && RecordView::parse(merged->replaced)->log == kWeakLog)
        missed_.undone(store.partition, merged->key, merged->replaced);
    }
    answers.add(head);
  }
  pb::BatchReply reply;
  reply.set_has_stored(true);
  answers.send(runtime_, cluster_, disk_.room(), stores.asker, std::move(reply));
  if (wait_queues_.empty()) return;
  for (const Store& store : stores.stores) wake(store.key);
}

void Replica::on_disk_space() {
  guard_.take_room(storing_bytes_);  // The disk's report does not include the pending stores.
  guard_.judge_space();
}

}  // namespace torc::node
