#include "daemon/node/coordinator/draft.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/coordinator/long_run.h"
#include "daemon/node/time/expiry_clock.h"
#include "daemon/node/values/causal_context.h"
#include "daemon/node/values/causal_write.h"
#include "daemon/node/values/steps.h"
#include "storage/common/hlc.h"
#include "storage/records/garbage.h"
#include "storage/records/reconcile.h"
#include "storage/transactions/decision.h"
#include "storage/transactions/intent.h"
#include "storage/types/field_lifetimes.h"

namespace torc::node {
namespace {

using storage::RecordView;

// A write that comes after a WATCH can have a ballot that is up to this much earlier than the
// WATCH, since the clock of a daemon that restarts skips 4 s.
constexpr uint64_t kClockLag = storage::Hlc::from_ms(10'000);

// Returns what commands see as the value of a causal key.
std::string siblings_of(const RecordView& record) {
  storage::CausalValue shown{.siblings = storage::CausalValue::parse(record.causal)->current()};
  for (const auto& sibling : shown.siblings) storage::cover(shown.seen, sibling.version);
  return shown.encode();
}

Outcome wrong_type(bool is_causal) {
  return {ErrorReply{ErrorReply::kWrongType, wrong_type_text(is_causal)}};
}

// Returns what keeps a backdated write with NX out, or null if nothing does. A write of exactly the
// same time is taken for this write's own first try.
const char* obstacle_of(bool exists, uint64_t last_made, uint64_t made) {
  if (last_made == made) return nullptr;
  return exists ? "EXISTS" : last_made > made ? "DELETED" : nullptr;
}

}  // namespace

ErrorReply too_many_pages() {
  return {ErrorReply::kTooBig, "it would read more than " + std::to_string(PageSet::kUsedMax) +
                                   " pages of large collections: name fewer elements at once"};
}

Keyspace run_steps(const pb::StepList& command, std::span<Key> keys, uint64_t past_ms,
                   bool knows_time, Effort& effort, Run& run, StepsReply& reply) {
  Keyspace keyspace{.keys = keys,
                    .now_ms = past_ms,
                    .margin_ms = std::max(run.begin_ms.value_or(0), past_ms) - past_ms,
                    .is_hurried = !effort.may_take_long};
  keyspace.pages = &effort.pages;
  keyspace.limits = run.limits;
  keyspace.disk = {run.admission, run.full_databases};
  keyspace.keys_max = run.keys_max;
  keyspace.guess = effort.guess ? &effort.guess : nullptr;
  keyspace.count_receivers = run.count_receivers;
  keyspace.notified.classes = run.notified.classes;
  if (effort.waiter != nullptr) {
    // The run cannot wait for pages that were found lacking outside of steps, so it is void
    // already.
    if (effort.pages.lacks()) return keyspace;
    keyspace.waiter = effort.waiter;
    for (Key& key : keys) key.former_type = key.type();
  }
  reply.outcome = apply(command, keyspace);
  for (KeyEvent event : keyspace.notified.events) {
    event.command = static_cast<uint32_t>(run.outcomes.size());
    if (keyspace.lacking.empty() && run.notified.events.size() < EventList::kEventsMax)
      run.notified.events.push_back(event);
  }
  effort.work += keyspace.work;
  effort.answer_bytes += keyspace.answer_bytes();
  if ((keyspace.has_read_time && !knows_time) || (keyspace.has_begun_lifetime && !run.begin_ms))
    run.need = Run::Need::kTime;
  if (keyspace.is_cut_short) run.need = Run::Need::kThread;
  return keyspace;
}

Outcome read_outcome(const RecordRequest& request, Copy&& copy, const KeyRun& key, const Run& run) {
  const RecordView record = copy.view();
  const bool is_found = record.is_live(key.past_ms);
  const bool is_causal = record.has_siblings();
  if (is_found && !takes(request.wanted, is_causal)) return wrong_type(is_causal);
  if (record.type == ValueType::kPagedString && is_found &&
      (request.wanted == ValueKind::kPlain || request.is_mget)) {
    return {LargeReply{.is_paged = true}};
  }
  if (is_found && request.bytes_max != 0 && copy.bytes > request.bytes_max)
    return {LargeReply{copy.bytes}};
  if (request.wanted == ValueKind::kCausal) return {causal_reply(request.key, record, key.past_ms)};
  RecordReply reply{.found = is_found,
                    .record = {},
                    .value_offset = is_found ? copy.record.size() - record.value.size() : 0,
                    .expires_at_ms = static_cast<int64_t>(
                        is_causal ? record.expires_at() : storage::key_expiry_of(record)),
                    .now_ms = static_cast<int64_t>(run.begin_ms.value_or(0)),
                    .version = record.version,
                    .type = is_causal ? ValueType::kCausal : record.type,
                    .changed = KeyLog::of(record).changed,
                    .read_at = run.clock,
                    .flush = key.flush};
  reply.record = std::move(copy.record);
  return {std::move(reply)};
}

Draft::Draft(KeyRun& key, Effort& effort, Run& run)
    : key_(key),
      effort_(effort),
      run_(run),
      record_(key.base.view()),
      log_(KeyLog::of(record_, key.purged)),
      has_value_(key.base.is_whole()),
      is_causal_(record_.has_siblings()),
      must_store_(key.must_store),
      // A checkpoint needs a root that a majority has. Otherwise two checkpoints of different roots
      // could write the same pages, and the first root could still win.
      may_checkpoint_(key.ballot && (key.is_agreed || !run.rules.keeps(Rule::kCheckpointAgreed))) {
  assert(record_.lock.empty());
  key.record.clear();
  key.is_intent = key.has_effect = key.needs_checkpoint = false;
  key.alive_until = record_.expires_at();
  record_.old.reset();
  if (!record_.version || (is_causal_ && !record_.tombstone)) remove();
  if (!record_.causal.empty()) {
    storage::CausalValue causal = *storage::CausalValue::parse(record_.causal);
    if (key.is_agreed) causal.trim_log();
    set_causal(std::move(causal));
  }
  const bool may_end = run.notifies_expiry && key.ballot && (!record_.tombstone || is_causal_);
  const bool ends_with_fields = may_end && storage::key_expiry_of(record_) != record_.expiry_ms;
  expire();
  key.has_expired = may_end && record_.tombstone && !is_causal_;
  key.has_lost_fields = key.has_expired && ends_with_fields;
  if (!storage::is_key(record_)) key.alive_until = 0;
  // An owner whose time is ahead has shed the value's bytes, and another owner may still have them.
  if (record_.is_shed) run.need = Run::Need::kTime;
}

Outcome Draft::run(const Command& command) {
  if (command.as<RecordRequest>() != nullptr) {
    if (command.rewrite != Command::Rewrite::kNone) {
      must_store_ |= key_.had_lock || command.rewrite == Command::Rewrite::kFencingWrite;
      // The head of a hash does not tell whether any of its fields have expired.
      if (record_.type == ValueType::kHash) need_value();
      checkpoint();
      end_fields();
      apply_dead_log();
    }
    return get(command);
  }
  if (command.as<HealRequest>() != nullptr) {
    if (can_trim(key_.base.view(), key_.closed_by_all)) raise_horizon();
    return {IntegerReply{}};
  }
  if (const auto* const proposed = command.as<DecideRequest>()) return decide(*proposed);
  if (command.kept_flush() < key_.flush) return {PutReply{}};
  if (!command.is_blind()) need_time_for(record_.expiry_ms);
  if (const auto* const causal = command.as<CausalPutRequest>()) return put(*causal);
  if (const auto* const single = command.as<StepsRequest>())
    return single->withdrawal.is_made() ? Outcome{withdrawn_error()} : apply_steps(single->command);
  if (command.as<PutRequest>()->evicts_up_to) return evict(*command.as<PutRequest>());
  if (is_causal_) {
    if (!command.is_unconditional() || command.is_blind()) return wrong_type(true);
    replace_siblings({});
    notify("del");
    note_write(true, key_.ballot.hlc);
    return {PutReply{.existed = true, .version = key_.ballot}};
  }
  return put(*command.as<PutRequest>());
}

bool Draft::is_behind() const {
  constexpr size_t kBacklogBytesMax = 1 << 20;
  return key_.has_effect && record_.value.size() > kBacklogBytesMax && needs_checkpoint() &&
         storage::generation_of(record_.value) != 0;
}

void Draft::finish() {
  key_.only_expires = key_.notifies_end() && !key_.has_effect;
  key_.has_effect |= key_.notifies_end();
  if (!key_.ballot || (!key_.has_effect && !must_store_)) return;
  need_value();
  if (run_.need != Run::Need::kNothing) return;
  if (needs_checkpoint() && storage::needs_paging(record_.value) && !write_pages()) return;
  key_.record = encode(key_.proofs);
  key_.needs_checkpoint = needs_checkpoint() || storage::lifetimes_of(record_).ended != 0;
}

void Draft::need_value() {
  if (has_value_) return;
  key_.lacks_value = true;
  run_.need = Run::Need::kValue;
}

// ---- Large collections

bool Draft::needs_checkpoint() const {
  return record_.type != ValueType::kString && has_value_ &&
         storage::needs_checkpoint(record_.value);
}

void Draft::checkpoint() {
  if (!std::exchange(may_checkpoint_, false) || !needs_checkpoint() ||
      record_.value.data() + record_.value.size() !=
          key_.base.record.data() + key_.base.record.size()) {
    return;
  }
  if (storage::generation_of(record_.value) != 0) must_store_ |= write_pages();
}

bool Draft::write_pages() {
  constexpr size_t kQuickRootBytesMax = 64 << 10;
  if (!effort_.may_take_long && record_.value.size() > kQuickRootBytesMax) {
    run_.need = Run::Need::kThread;
    return false;
  }
  auto root = effort_.pages.checkpoint(key_.name, record_.value);
  if (!root) {
    run_.error = {ErrorReply::kError,
                  "the stored collection is damaged: " + root.error().message()};
    return false;
  }
  if (!*root) return false;
  record_.value = value_ = **std::move(root);
  return true;
}

// ---- In a transaction

Key Draft::key() {
  need_time_for(record_.expiry_ms);
  end_fields();
  if (!record_.tombstone)
    return {.name = key_.name,
            .state = {std::string(record_.value), storage::key_expiry_of(record_), record_.type},
            .stamp = log_.changed};
  if (!is_causal_) return {.name = key_.name, .stamp = log_.changed};
  return {.name = key_.name,
          .state = {siblings_of(record_), record_.expires_at(), ValueType::kCausal}};
}

void Draft::intend(Key changed) {
  assert(has_value_ && key_.ballot);
  // This is the root of a checkpoint, if there was one.
  const std::string kept = std::move(value_);
  const std::string log_before = log_.encode(key_.ballot, false);
  RecordView before = record_;
  if (!kept.empty()) before.value = kept;
  // The old state keeps the expired value, so that its expiry is still notified after an abort.
  if (key_.notifies_end() && record_.causal.empty() && !key_.base.view().is_shed)
    before = key_.base.view();
  const std::string causal_before(record_.causal);
  before.causal = causal_before;
  before.log = log_before;

  set(std::move(changed.state));
  if (changed.key_of_pages() != key_.name && storage::is_collection(record_.type) &&
      storage::generation_of(record_.value) != 0) {
    auto root = effort_.pages.copy(changed.key_of_pages(), key_.name, record_.value);
    if (!root) return;
    record_.value = value_ = *std::move(root);
  }
  if (needs_checkpoint() && storage::needs_paging(record_.value) && !write_pages()) return;
  log_.changed = log_.made = key_.ballot.hlc;
  make_intent(&before);
}

void Draft::make_intent(const RecordView* before) {
  const std::string log_after = log_.encode(key_.ballot, false);
  RecordView after = record_;
  after.version = key_.ballot;
  after.log = log_after;
  after.flush = key_.flush;
  key_.record = storage::encode_intent(before, after, run_.decision, key_.proofs);
  key_.is_intent = true;
  key_.needs_checkpoint = needs_checkpoint();
}

// The key log of a commit has the transaction's ballot as its base, so a commit is recognized even
// after its record is deleted.
Outcome Draft::decide(const DecideRequest& request) {
  need_value();
  if (run_.need != Run::Need::kNothing) return {};
  const uint64_t ballot = storage::ballot_of_decision(key_.name).hlc;
  const bool is_forgotten = record_.tombstone && log_.forgotten >= ballot;
  const bool is_absent = key_.base.bytes == 0;
  const bool is_open = is_absent ? !request.keys.empty() && !is_forgotten
                                 : storage::is_undecided(key_.name, record_.value);
  must_store_ |= is_open || is_absent;
  if (is_open && request.commits) {
    set(is_absent ? std::string_view(request.keys)
                  : record_.value.substr(storage::kUndecidedMark.size()),
        0, ValueType::kString);
    log_.base = ballot;
  } else if (is_open) {
    remove();
  }
  return {IntegerReply{!record_.tombstone || log_.base == ballot ? DecideRequest::kCommitted
                       : is_forgotten                            ? DecideRequest::kForgotten
                                                                 : DecideRequest::kAborted}};
}

// ---- Commands

std::string Draft::encode(const storage::Proofs& proofs) const {
  if (run_.is_weak && !record_.causal.empty())
    return storage::encode({.version = storage::kNeverWritten,
                            .tombstone = true,
                            .causal = record_.causal,
                            .flush = key_.flush});
  const std::string log = !key_.is_blind
                              ? log_.encode({key_.ballot.hlc, run_.writer}, key_.has_effect)
                              : std::string(run_.is_weak ? kWeakLog : "");
  RecordView record = record_;
  record.version = key_.ballot;
  record.log = log;
  record.flush = key_.flush;
  return storage::encode_with_proofs(record, proofs);
}

void Draft::remove() {
  record_ = {.tombstone = true, .causal = record_.causal};
  has_value_ = true;
}

void Draft::set(std::string_view value, uint64_t expiry_ms, ValueType type) {
  record_ = {.value = value, .expiry_ms = expiry_ms, .causal = record_.causal, .type = type};
  has_value_ = true;
}

void Draft::set(KeyState state) {
  if (state.type == ValueType::kCausal) {
    remove();
    replace_siblings(*state.value);
    record_.expiry_ms = state.expires_at_ms;
    return;
  }
  if (is_causal_) replace_siblings({});
  if (!state.value) return remove();
  value_ = *std::move(state.value);
  if (state.type == ValueType::kHash)
    state.expires_at_ms = storage::stamp_expiry(value_, state.expires_at_ms);
  set(value_, state.expires_at_ms, state.type);
}

// Removes a value that has expired, and has that removal stored. Otherwise a renewal that only one
// owner has could bring the value back.
void Draft::expire() {
  if (record_.expiry_ms == 0 || record_.expiry_ms > key_.past_ms) return;
  if (is_causal_ &&
      storage::CausalValue::parse(record_.causal)->lifts_lifetime(log_.made, record_.expiry_ms)) {
    record_.expiry_ms = 0;
    return;
  }
  remove();
  if (is_causal_) {
    storage::CausalValue causal = *storage::CausalValue::parse(record_.causal);
    causal.siblings.clear();
    set_causal(std::move(causal));
  }
  must_store_ |= run_.rules.keeps(Rule::kEndIsWritten);
}

// Removes the expired fields of a hash. Their end must always be stored, since the owners' expiry
// floors do not cover fields.
void Draft::end_fields() {
  const storage::tree::Lifetimes lifetimes = storage::lifetimes_of(record_);
  if (lifetimes.count == 0 || !has_value_) return;
  need_time_for(lifetimes.first_ms);
  const bool is_due = lifetimes.first_ms <= key_.past_ms;
  if (!is_due && lifetimes.ended == 0) return;
  checkpoint();
  const bool may_remove = key_.ballot && !needs_checkpoint();
  if (!is_due && !may_remove) return;
  auto ended =
      storage::end_fields(key_.name, record_.value, key_.past_ms, may_remove, effort_.pages);
  if (!ended) {
    if (ended.error().code() != StatusCode::kBusy)
      run_.error = {ErrorReply::kError, ended.error().message()};
    return;
  }
  record_.value = value_ = std::move(ended->root);
  if (ended->shows_fewer && key_.ballot) {
    log_.changed = key_.ballot.hlc;
    key_.has_lost_fields |= run_.notifies_expiry;
  }
  must_store_ |= run_.rules.keeps(Rule::kEndIsWritten);
}

void Draft::need_time_for(uint64_t expiry_ms) {
  if (expiry_ms > key_.past_ms && !key_.knows_time) run_.need = Run::Need::kTime;
}

void Draft::note_write(bool has_changed, uint64_t made) {
  key_.has_effect = true;
  log_.made = made;
  if (has_changed) log_.changed = key_.ballot.hlc;
}

void Draft::notify(std::string_view event) {
  if (run_.notified.classes != 0)
    run_.notified.add(key_.name, event, static_cast<uint32_t>(run_.outcomes.size()));
}

void Draft::notify_put(const PutRequest& request, bool existed) {
  // A write that was handed over may have been notified when it was made.
  if (request.kept_under) return;
  if (record_.tombstone) {
    if (existed) notify(request.tombstone ? "del" : "expired");
    return;
  }
  if (!existed) notify("new");
  for (uint32_t i = 0; i < request.commands; ++i) {
    notify("set");
    if (record_.expiry_ms != 0) notify("expire");
  }
}

// All commands of a batch are concurrent, so a read may count as the first and see the base. That
// does not apply to a later command of a pipeline, or to a rewrite, which must report the record
// that stays.
Outcome Draft::get(const Command& command) {
  if ((command.place == 0 && command.rewrite == Command::Rewrite::kNone) || !key_.has_effect)
    return get(command, key_.base);
  need_value();
  Copy present{encode()};
  present.bytes = present.record.size();
  return get(command, present);
}

Outcome Draft::get(const Command& command, const Copy& copy) {
  const RecordView stored = copy.view();
  need_time_for(stored.expires_at());
  const size_t bytes_max = command.as<RecordRequest>()->bytes_max;
  const bool is_shown = stored.is_live(key_.past_ms) && (bytes_max == 0 || copy.bytes <= bytes_max);
  if (is_shown && !copy.is_whole()) {
    key_.lacks_value = true;
    run_.need = Run::Need::kValue;
  }
  if (run_.need != Run::Need::kNothing) return {};
  const size_t kept = copy.record.size() - (is_shown ? 0 : stored.value.size());
  effort_.answer_bytes += kept;
  return read_outcome(*command.as<RecordRequest>(), {copy.record.substr(0, kept), copy.bytes}, key_,
                      run_);
}

Outcome Draft::put(const PutRequest& request) {
  PutReply reply{.existed = !record_.tombstone, .version = key_.ballot};
  uint64_t made = key_.ballot.hlc;
  if (request.kept_under) {
    made = request.kept_under->hlc;
    // The key's history is purged beyond the time of this write, so it is unknown whether the key
    // was deleted since (repair/handoff.h).
    if (log_.made == 0 && made <= log_.forgotten) {
      if (!request.written_at_ms) return {reply};
      if (run_.may_be_out) return {ErrorReply{ErrorReply::kUnavailable, "this daemon may be out"}};
    }
  } else if (request.written_at_ms) {
    made = std::min(made, storage::Hlc::from_ms(*request.written_at_ms + 1) - 1);
    if (request.is_nx) reply.obstacle = obstacle_of(reply.existed, log_.made, made);
    if (reply.obstacle != nullptr) return {reply};
  }
  if ((request.kept_under || request.written_at_ms) && log_.made >= made) return {reply};
  if (!request.tombstone) {
    if (auto refusal = refusal_of_value(request.kept_under.has_value())) return {*refusal};
  }
  if (request.expires_in_ms > 0 && !run_.begin_ms) run_.need = Run::Need::kTime;
  // The deletion of an absent key is stored too, since an older write may still be handed over.
  note_write(!request.tombstone || reply.existed, made);
  if (request.tombstone) {
    remove();
  } else {
    set(request.value,
        request.expires_in_ms   ? expiry_in(*request.expires_in_ms, run_.begin_ms.value_or(0))
        : request.expires_at_ms ? expiry_at(*request.expires_at_ms)
                                : 0,
        ValueType::kString);
    expire();
  }
  // A weak write has not read the key, so it assumes that the key existed.
  if (run_.notified.classes != 0) notify_put(request, reply.existed || run_.is_weak);
  return {reply};
}

Outcome Draft::put(const CausalPutRequest& request) {
  if (!record_.tombstone) return wrong_type(false);
  if (!request.values.empty()) {
    if (auto refusal = refusal_of_value(!request.sent.empty())) return {*refusal};
  }
  auto updates = updates_of(request, key_.ballot, dots_, run_.is_weak);
  if (!updates) return {updates.error()};
  storage::CausalValue causal = take_causal();
  if (request.is_stale && updates->front().dot.hlc <= std::max(causal.horizon, key_.purged))
    return {PutReply{}};
  const auto written = write_causal(request, *updates, causal);
  if (!written) return {written.error()};
  if (!written->warning.empty()) run_.warning = written->warning;
  dots_ += static_cast<uint32_t>(request.values.size());
  if (run_.is_weak) causal = {.log = {.updates = *std::move(updates)}};
  if (written->has_added) record_.expiry_ms = 0;
  const std::string before(record_.causal);
  const bool existed = is_causal_ || run_.is_weak;
  set_causal(std::move(causal));
  if (record_.causal != before) note_write(true, key_.ballot.hlc);
  if (record_.causal != before && request.kept_flush == UINT64_MAX && (existed || is_causal_)) {
    if (!existed) notify("new");
    notify(is_causal_ ? "set" : "del");
  }
  return {PutReply{.existed = written->has_replaced, .version = key_.ballot}};
}

Outcome Draft::evict(const PutRequest& request) {
  if (!run_.caches[storage::database_of(key_.name)] || storage::is_internal(key_.name))
    return {ErrorReply{ErrorReply::kUnavailable, "the database may no longer be a cache"}};
  if (record_.tombstone && !is_causal_) return {PutReply{}};
  const uint64_t written_at =
      key_.has_effect ? key_.ballot.hlc : storage::newest_hlc(key_.base.view());
  if (written_at > request.evicts_up_to)
    return {PutReply{.existed = true, .version = {written_at, {}}, .obstacle = "EXISTS"}};
  set(KeyState{});
  notify("evicted");
  note_write(true, key_.ballot.hlc);
  return {PutReply{.existed = true, .version = key_.ballot}};
}

std::optional<ErrorReply> Draft::refusal_of_value(bool is_kept) const {
  DiskGate gate{run_.admission, run_.full_databases};
  if (gate.is_open()) return std::nullopt;
  if (is_kept || storage::is_internal(key_.name)) gate.full_databases.reset();
  if (gate.lets_add(storage::database_of(key_.name))) return std::nullopt;
  return refusal_of(gate);
}

storage::CausalValue Draft::take_causal() {
  storage::CausalValue causal = *storage::CausalValue::parse(record_.causal);
  if (record_.tombstone && causal.has_logged_value()) record_.expiry_ms = 0;
  causal.apply_log();
  return causal;
}

void Draft::set_causal(storage::CausalValue value) {
  value.prune();
  record_.causal = causal_ = value.encode();
  is_causal_ = !value.current().empty();
  if (record_.tombstone && !is_causal_) record_.expiry_ms = 0;
  effort_.work += causal_.size() / kBytesPerWork;
}

void Draft::replace_siblings(std::string_view siblings) {
  const bool stay = siblings == siblings_of(record_);
  storage::CausalValue causal = take_causal();
  if (!stay) {
    causal.siblings.clear();
    storage::CausalValue given = *storage::CausalValue::parse(siblings);
    for (auto& sibling : given.siblings)
      causal.write({}, storage::dot_of(key_.ballot, dots_++, false), std::move(sibling.value));
  }
  set_causal(std::move(causal));
}

// Applies the log of a deleted causal key. The values in the log go once a majority has this
// record, and only then can the key be purged.
void Draft::apply_dead_log() {
  if (is_causal_ || !storage::logs_a_value(key_.base.view())) return;
  set_causal(take_causal());
  must_store_ = true;
}

// Raises the horizon of a causal key. The next write that finds this record at a majority trims the
// log up to the horizon.
void Draft::raise_horizon() {
  storage::CausalValue causal = take_causal();
  causal.horizon = std::max(causal.horizon, key_.closed_by_all);
  set_causal(std::move(causal));
  must_store_ = true;
}

bool Draft::is_as_watched(const pb::StepList& command) const {
  if (command.had_value() != (is_causal_ || !record_.tombstone)) return false;
  if (log_.changed != 0) return log_.changed == command.watched_hlc();
  return command.watched_at() > log_.forgotten + kClockLag && command.watched_flush() == key_.flush;
}

Outcome Draft::apply_steps(const pb::StepList& command) {
  StepsReply reply;
  if (command.is_watched()) end_fields();
  if (command.is_watched() && !is_as_watched(command)) {
    reply.outcome.set_is_changed(true);
    return {std::move(reply)};
  }
  if (const char* const obstacle = command.is_nx() ? obstacle_of(is_causal_ || !record_.tombstone,
                                                                 log_.made, command.kept_hlc())
                                                   : nullptr) {
    reply.outcome.add_steps()->set_value(obstacle);
    return {std::move(reply)};
  }
  if (command.kept_hlc() != 0 && log_.made >= command.kept_hlc()) {
    reply.outcome.add_steps();
    return {std::move(reply)};
  }
  need_value();
  if (record_.type != ValueType::kString && !only_reads(command)) checkpoint();
  const size_t elements = record_.type != ValueType::kString ? record_.value.size() : 0;
  if (!effort_.may_take_long && has_value_ && takes_long(command, elements))
    run_.need = Run::Need::kThread;
  if (run_.need != Run::Need::kNothing) return {};

  Key changed = key();
  const PageSet::Mark mark = effort_.pages.mark();
  const Keyspace keyspace =
      run_steps(command, {&changed, 1}, key_.past_ms, key_.knows_time, effort_, run_, reply);
  if (effort_.pages.refuses_since(mark)) return {too_many_pages()};
  if (!keyspace.lacking.empty()) return {.needs_keys = true};
  if (keyspace.disk.has_refused) return {refusal_of(keyspace.disk)};
  if (reply.outcome.refused_bytes() > 0) return {LargeReply{reply.outcome.refused_bytes()}};
  if (changed.is_written) {
    set(std::move(changed.state));
    note_write(true, std::min(key_.ballot.hlc - 1, command.kept_hlc() - 1) + 1);
  }
  return {std::move(reply)};
}

}  // namespace torc::node
