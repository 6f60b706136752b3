#include "daemon/node/coordinator/draft.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/coordinator/causal_context.h"
#include "daemon/node/coordinator/causal_write.h"
#include "daemon/node/time/expiry_clock.h"
#include "daemon/node/values/steps.h"
#include "storage/garbage.h"
#include "storage/hlc.h"
#include "storage/intent.h"

namespace torc::node {
namespace {

using storage::RecordView;

// The commands behind so many bytes of answers wait for the next attempt.
constexpr size_t kAnswerBytesMax = 256 << 10;
// A write after a WATCH can have a ballot this much before it: a daemon that restarts skips 4 s.
constexpr uint64_t kClockLag = storage::Hlc::from_ms(10'000);

// What commands see as the value of a causal key.
std::string siblings_of(const RecordView& record) {
  storage::CausalValue shown{.siblings = storage::CausalValue::parse(record.causal)->current()};
  for (const auto& sibling : shown.siblings) storage::cover(shown.seen, sibling.version);
  return shown.encode();
}

}  // namespace

Outcome wrong_type(bool is_causal) {
  return {ErrorReply{ErrorReply::kWrongType, wrong_type_text(is_causal)}};
}

ErrorReply too_many_pages() {
  return {ErrorReply::kTooBig, "it would read more than " + std::to_string(PageSet::kUsedMax) +
                                   " pages of large collections: name fewer elements at once"};
}

Keyspace keyspace_for(std::span<Key> keys, const RunFacts& facts) {
  Keyspace keyspace{
      .keys = keys,
      .now_ms = facts.past_ms,
      .margin_ms = std::max(facts.begin_ms.value_or(0), facts.past_ms) - facts.past_ms,
      .is_hurried = !facts.may_take_long};
  keyspace.pages = facts.pages;
  keyspace.limits = facts.limits;
  return keyspace;
}

void note_needs(const Keyspace& keyspace, const RunFacts& facts, Run& run) {
  if ((keyspace.has_read_time && !facts.knows_time) ||
      (keyspace.has_begun_lifetime && !facts.begin_ms)) {
    run.need = Run::Need::kTime;
  }
  if (keyspace.is_cut_short) run.need = Run::Need::kThread;
}

Draft::Draft(std::string_view key, const Copy& base, const RunFacts& facts, Run& run)
    : key_(key),
      base_(base),
      facts_(facts),
      run_(run),
      record_(base.view()),
      log_(KeyLog::of(record_, facts.purged)),
      has_value_(base.is_whole()),
      is_causal_(record_.has_siblings()),
      must_store_(facts.must_store),
      // Else two checkpoints of different roots could write the same pages, and the first yet win.
      may_checkpoint_(facts.ballot &&
                      (facts.is_agreed || !facts.rules.keeps(Rule::kCheckpointAgreed))) {
  assert(record_.lock.empty());
  run.alive_until = record_.expires_at();
  record_.old.reset();
  if (!record_.version || (is_causal_ && !record_.tombstone)) remove();
  if (!record_.causal.empty()) {
    storage::CausalValue causal = *storage::CausalValue::parse(record_.causal);
    if (facts.is_agreed) causal.trim_log();
    set_causal(std::move(causal));
  }
  expire();
  if (!storage::is_key(record_)) run.alive_until = 0;
  // An owner whose time is ahead has shed it, and another may yet have the bytes.
  if (record_.is_shed) run.need = Run::Need::kTime;
}

Outcome Draft::run(const Command& command) {
  if (command.as<GetRequest>() != nullptr) {
    is_fenced_ |= command.settling == Command::Settling::kFence;
    must_store_ |= is_fenced_;
    if (command.settling != Command::Settling::kNone) {
      checkpoint();
      apply_dead_log();
    }
    return get(command);
  }
  if (command.as<HealRequest>() != nullptr) {
    if (can_trim(base_.view(), facts_.closed_by_all)) raise_horizon();
    return {IntegerReply{}};
  }
  if (command.kept_flush() < facts_.flush) return {PutReply{}};
  if (!command.is_blind()) need_time_for(record_.expiry_ms);
  if (const auto* const causal = command.as<CausalPutRequest>()) return put(*causal);
  if (const auto* const atomic = command.as<AtomicRequest>())
    return atomic->withdrawal.is_made() ? Outcome{withdrawn_error()} : apply_steps(atomic->command);
  if (is_causal_) {
    if (!command.is_unconditional() || command.is_blind()) return wrong_type(true);
    replace_siblings({});
    note_write(true, facts_.ballot.hlc);
    return {PutReply{.existed = true, .version = facts_.ballot}};
  }
  if (command.commits != 0) {
    if (log_.base == command.commits) return {PutReply{}};
    if (log_.forgotten >= command.commits)
      return {ErrorReply{ErrorReply::kTimeout, "outcome unknown: the decision is forgotten"}};
    if (base_.bytes != 0 || is_fenced_) return {PutReply{.existed = true}};
  }
  return put(*command.as<PutRequest>());
}

bool Draft::has_done_enough() const {
  // A checkpoint pushes only so much down, so a root that is behind gets one for each command.
  constexpr size_t kBacklogBytesMax = 1 << 20;
  const bool is_behind = run_.has_effect && record_.value.size() > kBacklogBytesMax &&
                         needs_checkpoint() && storage::generation_of(record_.value) != 0;
  return is_behind || answer_bytes_ > kAnswerBytesMax ||
         (facts_.pages != nullptr && facts_.pages->has_used_enough()) ||
         work_ > (facts_.may_take_long ? kWorkMax : kQuickWorkMax);
}

std::string Draft::finish() {
  if (!facts_.ballot || (!run_.has_effect && !must_store_)) return {};
  if (!has_value_) run_.need = Run::Need::kValue;
  if (run_.need != Run::Need::kNothing) return {};
  if (needs_checkpoint() && storage::generation_of(record_.value) == 0 && !write_pages()) return {};
  return encode();
}

// ---- Large collections

bool Draft::needs_checkpoint() const {
  return record_.type != ValueType::kString && has_value_ &&
         storage::needs_checkpoint(record_.value);
}

void Draft::checkpoint() {
  if (!std::exchange(may_checkpoint_, false) || !needs_checkpoint() ||
      record_.value.data() + record_.value.size() != base_.record.data() + base_.record.size()) {
    return;
  }
  if (storage::generation_of(record_.value) != 0) must_store_ |= write_pages();
}

bool Draft::write_pages() {
  constexpr size_t kQuickRootBytesMax = 64 << 10;
  if (!facts_.may_take_long && record_.value.size() > kQuickRootBytesMax) {
    run_.need = Run::Need::kThread;
    return false;
  }
  auto root = facts_.pages->checkpoint(key_, record_.value);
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
  if (!record_.tombstone)
    return {.name = key_, .state = {std::string(record_.value), record_.expiry_ms, record_.type}};
  if (!is_causal_) return {.name = key_};
  return {.name = key_, .state = {siblings_of(record_), record_.expires_at(), ValueType::kCausal}};
}

std::string Draft::intend(Key changed, std::string_view decision) {
  assert(has_value_ && facts_.ballot);
  const std::string kept = std::move(value_);  // after a checkpoint
  const std::string log_before = log_.encode(facts_.ballot, false);
  RecordView before = record_;
  if (!kept.empty()) before.value = kept;
  const std::string causal_before(record_.causal);
  before.causal = causal_before;
  before.log = log_before;

  set(std::move(changed.state));
  if (changed.key_of_pages() != key_ && storage::is_collection(record_.type) &&
      storage::generation_of(record_.value) != 0) {
    auto root = facts_.pages->copy(changed.key_of_pages(), key_, record_.value);
    if (!root) return {};
    record_.value = value_ = *std::move(root);
  }
  if (needs_checkpoint() && storage::generation_of(record_.value) == 0 && !write_pages()) return {};
  log_.changed = log_.made = facts_.ballot.hlc;
  const std::string log_after = log_.encode(facts_.ballot, false);
  RecordView after = record_;
  after.version = facts_.ballot;
  after.log = log_after;
  after.flush = facts_.flush;
  return storage::encode_intent(before, after, decision);
}

// ---- Commands

std::string Draft::encode() const {
  if (facts_.is_weak && !record_.causal.empty())
    return storage::encode({.version = storage::kNeverWritten,
                            .tombstone = true,
                            .causal = record_.causal,
                            .flush = facts_.flush});
  const std::string log = !facts_.is_blind
                              ? log_.encode({facts_.ballot.hlc, facts_.writer}, run_.has_effect)
                              : std::string(facts_.is_weak ? kWeakLog : "");
  RecordView record = record_;
  record.version = facts_.ballot;
  record.log = log;
  record.flush = facts_.flush;
  return storage::encode(record);
}

void Draft::remove() {
  record_ = {.tombstone = true, .causal = record_.causal};
  has_value_ = true;
}

void Draft::set(std::string_view value, uint64_t expiry_ms, ValueType type) {
  record_ = {.value = value, .expiry_ms = expiry_ms, .causal = record_.causal, .type = type};
  has_value_ = true;
}

void Draft::set(AtomicState state) {
  if (state.type == ValueType::kCausal) {
    remove();
    replace_siblings(*state.value);
    record_.expiry_ms = state.expires_at_ms;
    return;
  }
  if (is_causal_) replace_siblings({});
  if (!state.value) return remove();
  value_ = *std::move(state.value);
  set(value_, state.expires_at_ms, state.type);
}

// The end of a value is written down: else a renewal that one owner holds could bring it back.
void Draft::expire() {
  if (record_.expiry_ms == 0 || record_.expiry_ms > facts_.past_ms) return;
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
  must_store_ |= facts_.rules.keeps(Rule::kEndIsWritten);
}

void Draft::need_time_for(uint64_t expiry_ms) {
  if (expiry_ms > facts_.past_ms && !facts_.knows_time) run_.need = Run::Need::kTime;
}

void Draft::note_write(bool has_changed, uint64_t made) {
  run_.has_effect = true;
  log_.made = made;
  if (has_changed) log_.changed = facts_.ballot.hlc;
}

// All commands of an attempt wait at the same time, so a read can count as the first, unless it
// has a place in a pipeline, or is to tell what stays.
Outcome Draft::get(const Command& command) {
  if ((command.place == 0 && command.settling == Command::Settling::kNone) || !run_.has_effect)
    return get(command, base_);
  if (!has_value_) run_.need = Run::Need::kValue;
  Copy present{encode()};
  present.bytes = present.record.size();
  return get(command, present);
}

Outcome Draft::get(const Command& command, const Copy& copy) {
  const RecordView stored = copy.view();
  need_time_for(stored.expires_at());
  const size_t bytes_max = command.as<GetRequest>()->bytes_max;
  const bool is_shown =
      stored.is_live(facts_.past_ms) && (bytes_max == 0 || copy.bytes <= bytes_max);
  if (is_shown && !copy.is_whole()) run_.need = Run::Need::kValue;
  if (run_.need != Run::Need::kNothing) return {};
  const size_t kept = copy.record.size() - (is_shown ? 0 : stored.value.size());
  answer_bytes_ += kept;
  return read_outcome(command, {copy.record.substr(0, kept), copy.bytes}, facts_);
}

Outcome Draft::put(const PutRequest& request) {
  PutReply reply{.existed = !record_.tombstone, .version = facts_.ballot};
  uint64_t made = facts_.ballot.hlc;
  if (request.kept_under) {
    made = request.kept_under->hlc;
    // Nobody knows any more whether the key was deleted since (repair/handoff.h).
    if (log_.made == 0 && made <= log_.forgotten) {
      if (!request.written_at_ms) return {reply};
      if (facts_.may_be_out)
        return {ErrorReply{ErrorReply::kUnavailable, "this daemon may be out"}};
    }
  } else if (request.written_at_ms) {
    made = std::min(made, storage::Hlc::from_ms(*request.written_at_ms + 1) - 1);
  }
  if ((request.kept_under || request.written_at_ms) && log_.made >= made) return {reply};
  if (request.expires_in_ms > 0 && !facts_.begin_ms) run_.need = Run::Need::kTime;
  // The deletion of nothing is stored, too: an older write may yet be handed over.
  note_write(!request.tombstone || reply.existed, made);
  if (request.tombstone) {
    remove();
  } else {
    set(request.value,
        request.expires_in_ms   ? expiry_in(*request.expires_in_ms, facts_.begin_ms.value_or(0))
        : request.expires_at_ms ? expiry_at(*request.expires_at_ms)
                                : 0,
        ValueType::kString);
    expire();
  }
  return {reply};
}

Outcome Draft::put(const CausalPutRequest& request) {
  if (!record_.tombstone) return wrong_type(false);
  auto updates = updates_of(request, facts_.ballot, dots_, facts_.is_weak);
  if (!updates) return {updates.error()};
  storage::CausalValue causal = take_causal();
  if (request.is_stale && updates->front().dot.hlc <= std::max(causal.horizon, facts_.purged))
    return {PutReply{}};
  const auto written = write_causal(request, *updates, causal);
  if (!written) return {written.error()};
  if (!written->warning.empty()) run_.warning = written->warning;
  dots_ += static_cast<uint32_t>(request.values.size());
  if (facts_.is_weak) causal = {.log = {.updates = *std::move(updates)}};
  if (written->has_added) record_.expiry_ms = 0;
  const std::string before(record_.causal);
  set_causal(std::move(causal));
  if (record_.causal != before) note_write(true, facts_.ballot.hlc);
  return {PutReply{.existed = written->has_replaced, .version = facts_.ballot}};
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
  work_ += causal_.size() / kBytesPerWork;
}

void Draft::replace_siblings(std::string_view siblings) {
  const bool stay = siblings == siblings_of(record_);
  storage::CausalValue causal = take_causal();
  if (!stay) {
    causal.siblings.clear();
    storage::CausalValue given = *storage::CausalValue::parse(siblings);
    for (auto& sibling : given.siblings)
      causal.write({}, storage::dot_of(facts_.ballot, dots_++, false), std::move(sibling.value));
  }
  set_causal(std::move(causal));
}

// Its values go when a majority holds this record; only then can the key be purged.
void Draft::apply_dead_log() {
  if (is_causal_ || !storage::logs_a_value(base_.view())) return;
  set_causal(take_causal());
  must_store_ = true;
}

// The log is trimmed up to there by the next write that finds this record with a majority.
void Draft::raise_horizon() {
  storage::CausalValue causal = take_causal();
  causal.horizon = std::max(causal.horizon, facts_.closed_by_all);
  set_causal(std::move(causal));
  must_store_ = true;
}

bool Draft::is_as_watched(const pb::AtomicCommand& command) const {
  if (command.had_value() != (is_causal_ || !record_.tombstone)) return false;
  if (log_.changed != 0) return log_.changed == command.watched_hlc();
  return command.watched_at() > log_.forgotten + kClockLag &&
         command.watched_flush() == facts_.flush;
}

Outcome Draft::apply_steps(const pb::AtomicCommand& command) {
  AtomicReply reply;
  if (command.is_watched() && !is_as_watched(command)) {
    reply.outcome.set_is_changed(true);
    return {std::move(reply)};
  }
  if (command.kept_hlc() != 0 && log_.made >= command.kept_hlc()) {
    reply.outcome.add_steps();
    return {std::move(reply)};
  }
  if (!has_value_) run_.need = Run::Need::kValue;
  if (record_.type != ValueType::kString && !only_reads(command)) checkpoint();
  const size_t elements = record_.type != ValueType::kString ? record_.value.size() : 0;
  if (!facts_.may_take_long && has_value_ && takes_long(command, elements))
    run_.need = Run::Need::kThread;
  if (run_.need != Run::Need::kNothing) return {};

  Key changed = key();
  Keyspace keyspace = keyspace_for({&changed, 1}, facts_);
  const PageSet::Mark mark = facts_.pages != nullptr ? facts_.pages->mark() : PageSet::Mark();
  reply.outcome = apply(command, keyspace);
  work_ += keyspace.work;
  if (facts_.pages != nullptr && facts_.pages->refuses_since(mark)) return {too_many_pages()};
  answer_bytes_ += keyspace.answer_bytes();
  note_needs(keyspace, facts_, run_);
  if (!keyspace.lacking.empty()) return {.way = Outcome::Way::kNeedsKeys};
  if (reply.outcome.refused_bytes() > 0) return {LargeReply{reply.outcome.refused_bytes()}};
  if (changed.is_written) {
    set(std::move(changed.state));
    note_write(true, std::min(facts_.ballot.hlc - 1, command.kept_hlc() - 1) + 1);
  }
  return {std::move(reply)};
}

}  // namespace torc::node
