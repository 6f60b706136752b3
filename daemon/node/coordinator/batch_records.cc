// What a Batch makes of the records that the owners have sent: the rules by which one of them is
// the base of its commands.
#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/base/shared/key_log.h"
#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/values/causal_write.h"
#include "daemon/node/values/steps.h"
#include "storage/records/reconcile.h"
#include "storage/transactions/intent.h"
#include "storage/types/field_lifetimes.h"

namespace torc::node {
namespace {

// Whether its holders would know of a pipeline that holds the key.
bool rules_out_hold(const Row& row, ReplicaSet holders) {
  // If all owners have it, those that have lost a hold refuse its store, and are a majority.
  return (holders & row.heard.restarted) == 0 || holders == row.round.all() ||
         row.round.majority().is_met_by(holders & ~row.heard.restarted);
}

// Then a majority has stored it, whatever the others have sent.
bool is_noticed(const Row& row, const storage::RecordView& record) {
  return row.heard.noticed == record.version.hlc && !record.lock.empty() &&
         !record.version.node.value;
}

// As in KeyRun.
uint64_t closed_by_all(const Row& row) {
  const ReplicaSet all = row.round.all();
  return row.round.answered == all && row.round.compared() == all ? row.heard.closed_lowest : 0;
}

// A copy that nobody holds. REQUIRES: `intent` is whole.
Copy resolved_copy(std::string_view key, const Copy& intent,
                   const CoordinatorContext::Decision& decision) {
  std::string value;
  Copy copy{storage::encode(storage::resolved(key, intent.view(), decision, value))};
  copy.bytes = copy.record.size();
  return copy;
}

}  // namespace

// ---- Without a ballot

void Batch::judge_read(Row& row) {
  const Round& round = row.round;
  const auto go_on_with_ballot = [&] { on_asked(row, News::kBusy); };
  if (past.lacked_time && rounds_.hears_others(row)) return;
  const bool is_weak = !row.quorum.are_majorities() || !runtime_.keeps(Rule::kReadAgreed);
  const Quorum& majority = round.majority();
  // Above a majority it is to see what a weak write has left with one owner.
  Copy* held = is_weak || rounds_.terms.level.kind != Level::kQuorum
                   ? &row.copies.newest(round.compared(), runtime_.keeps(Rule::kPreferBytes))
                   : row.copies.held_by(majority);
  ReplicaSet holders = held != nullptr ? held->holders : 0;
  if (row.heard.noticed != 0 && !majority.is_met_by(holders)) {
    held = &row.copies.newest(round.compared(), runtime_.keeps(Rule::kPreferBytes));
    // An owner without a record may have purged its deletion.
    holders = is_noticed(row, held->view()) ? round.answered & ~row.copies.absent() : 0;
  }
  if (!is_weak && !(majority.is_met_by(holders) && rules_out_hold(row, holders))) {
    if (!rounds_.hears_others(row)) go_on_with_ballot();
    return;
  }
  take_time(row);
  KeyRun& key = key_of(row);
  key.knows_time |= is_weak && row.payer != Row::Payer::kRow;
  std::optional<Copy> before;  // an intent
  bool needs_value =
      row.wanted == storage::Wanted::kWhole &&
      (row.payer != Row::Payer::kClient ||
       held->bytes <= commands[rounds_.index_of(row)].as<RecordRequest>()->bytes_max);
  if (!storage::is_bare_value(held->record)) {
    if (const storage::RecordView locked = held->view(); !locked.lock.empty()) {
      const bool changes = !storage::changes_nothing(locked);
      const bool has_committed = is_noticed(row, locked);
      if (changes && !has_committed && !is_weak && runtime_.keeps(Rule::kWaitForDecision))
        return go_on_with_ballot();
      if (!held->is_whole()) return rounds_.fetch(row, *held);
      // It may have committed long after it was stored, so its value is not steady.
      holders = changes ? 0 : held->holders;
      held = &before.emplace(
          resolved_copy(row.key, *held, has_committed ? std::optional("") : std::nullopt));
      held->holders = holders;
    }
    const storage::RecordView record = held->view();
    const uint64_t expires_at = record.expires_at();
    const bool is_over = expires_at != 0 && !record.is_live(key.past_ms);
    const bool lacks_time = expires_at > key.past_ms && !key.knows_time;  // as the run will find
    // Once the floors of all owners have passed it, none holds a renewal or will take one.
    const bool may_stay_over = row.heard.floor_lowest >= expires_at;
    if (is_over && !lacks_time && !is_weak && runtime_.keeps(Rule::kEndIsWritten) &&
        (!may_stay_over || held->holders != round.all())) {
      if (!may_stay_over || !rounds_.hears_others(row)) go_on_with_ballot();
      return;
    }
    needs_value &= !is_over && !lacks_time;
  }
  if ((needs_value || key.lacks_value) && !held->is_whole()) return rounds_.fetch(row, *held);
  // Only steps look at fields.
  if (row.payer == Row::Payer::kRow && !is_weak && runtime_.keeps(Rule::kEndIsWritten) &&
      storage::lifetimes_of(held->view()).first_ms <= key.past_ms) {
    return go_on_with_ballot();
  }
  for_each_of(is_weak || held->bytes == 0 || before ? 0 : round.answered & ~held->holders,
              [&](uint32_t owner) {
                ++runtime_.metrics.read_repairs;
                if (!held->is_whole() || runtime_.is_large(row.key.size() + held->bytes))
                  return context_.missed.missed(round.link(owner).member, row.key);
                context_.links.send(round.link(owner), round.epoch(),
                                    {.time = row.heard.closed_lowest, .verb = Verb::kRepair},
                                    row.key, held->record);
              });
  row.is_steady = majority.is_met_by(held->holders & ~row.heard.unsteady) ||
                  !runtime_.keeps(Rule::kSteadyReads);
  if (is_transaction_) {
    // A key that is absent twice may have been written and flushed in between.
    const storage::Version version = std::max(held->view().version, {key.flush, {}});
    const bool is_same = std::exchange(row.seen, version) == version && looks_ > 0;
    has_changed_ |= !row.is_steady && !is_same;
  }
  row.granted = before ? nullptr : held;
  grant(row, *held);
}

// Reads all living owners, and sends the newest record to those that lack it.
Task<> Batch::heal() {
  ReplicaSet failed = 0;
  const bool is_page = storage::is_page_key(heal_->key);
  const auto go_on_with_ballot = [&] {
    // Only checkpoints give a page its version, and the last one wins.
    is_page ? fail({ErrorReply::kUnavailable, "the page has changed meanwhile"})
            : carry_over(Mode::kWrite);
  };
  const auto judge = [&](Row& row, News news) {
    if (news == News::kFailed) return fail(*row.error);
    if (news != News::kEnough) return go_on_with_ballot();
    failed |= row.round.failed;
    if (row.stage == Row::Stage::kStoring) return end_heal(row, failed);
    Copy& newest = row.copies.newest(row.round.all());
    if (can_trim(newest.view(), closed_by_all(row))) return go_on_with_ballot();
    if ((row.round.answered & ~newest.holders) == 0) return end_heal(row, failed);
    // Else it may be a write that has failed, and a round that has not seen it may be under way.
    if (!row.quorum.is_met_by(newest.holders) && runtime_.keeps(Rule::kRepairFromMajority) &&
        !is_page) {
      return go_on_with_ballot();
    }
    if (!newest.is_whole()) return rounds_.fetch(row, newest);
    // A page cannot go on with a ballot if one owner's fence lags. At worst it comes back as
    // garbage.
    const uint64_t closed = is_page ? row.heard.closed_highest : row.heard.closed_lowest;
    rounds_.store(row, {.time = closed, .verb = Verb::kRepair}, std::move(newest.record),
                  newest.holders | failed);
  };
  co_await rounds_.each([this](Row& row) { rounds_.ask(row); }, judge);
  drop_commands();
}

void Batch::end_heal(Row& row, ReplicaSet failed) {
  const Round& round = row.round;
  const std::optional<uint32_t> member = round.index_of(heal_->member);
  Reply reply = IntegerReply{row.stage == Row::Stage::kStoring ? 1 : 0};
  if (failed != 0) {
    reply = ErrorReply{round.full != 0 ? ErrorReply::kDiskFull : ErrorReply::kError,
                       "storage failed: " + round.names(failed)};
  } else if (member && (round.answered >> *member & 1) == 0) {
    reply = ErrorReply{ErrorReply::kUnavailable, round.names(1u << *member) + " does not answer"};
  }
  answer(commands.front(), {std::move(reply)});
  rounds_.release(row);
}

// ---- Under a promise

void Batch::judge_promise(Row& row) {
  if (past.lacked_time && mode == Mode::kWrite && rounds_.hears_others(row)) return;
  if (row.bytes_to_admit && rounds_.awaits_room(row, *row.bytes_to_admit)) return;
  row.is_in_doubt = false;
  if (const ReplicaSet low = row.round.low_on_room();
      low != 0 && mode == Mode::kWrite && runtime_.keeps(Rule::kRoomFirst)) {
    // Only a fresh answer tells whether another owner has room.
    if (!row.quorum.is_met_by(row.round.answered & ~low) && rounds_.awaits_others(row)) return;
    const Admission admission = rounds_.admission(row, 0).value_or(Admission::kNoGrowth);
    // The other keys of a pipeline may have room.
    if (admission != Admission::kAll && rounds_.terms.holds) return on_asked(row, News::kBusy);
    if (admission != Admission::kAll && !are_alike()) return split();
    run_.restrict_to(admission);
  }
  take_time(row);
  KeyRun& key = key_of(row);
  key.is_blind = row.wanted == storage::Wanted::kIfTyped;
  key.must_store = key.is_agreed = key.had_lock = false;
  key.proofs.clear();
  row.granted = nullptr;
  if (Copy none; key.is_blind) return grant(row, none);
  assert(row.ballot && row.round.majority().is_met_by(row.round.answered));
  Copy& base = row.copies.newest(row.round.compared(), runtime_.keeps(Rule::kPreferBytes));
  // Since this record was read, its deletion may have reached all owners and been purged.
  if (const ReplicaSet absent = row.copies.absent() & row.round.compared();
      base.bytes != 0 && (absent & ~row.were_absent) != 0 && !row.quorum.is_met_by(base.holders) &&
      runtime_.keeps(Rule::kAskAfterAbsent)) {
    row.were_absent |= absent;
    return rounds_.ask_again(row);
  }
  const storage::RecordView record = base.view();
  // A weak write has passed the promises.
  if (const uint64_t newest = storage::newest_hlc(record); newest >= row.ballot.hlc) {
    if (runtime_.observe(newest)) return rounds_.retry(row);
    return rounds_.fail(row, {ErrorReply::kUnavailable,
                              "the key was written by a clock that is far ahead of this one"});
  }
  // An owner that lacks an intent takes a weak write, which then hides it.
  Copy* const hidden = record.log == kWeakLog && runtime_.keeps(Rule::kDecideUnderWeak)
                           ? row.copies.locked_under_weak(row.round.majority())
                           : nullptr;
  if (probe() != nullptr) {
    if (hidden == nullptr || !rounds_.hears_others(row))
      judge_probe(row, hidden != nullptr ? *hidden : base);
    return;
  }
  key.had_lock = !record.lock.empty();
  if (hidden != nullptr ? !take_proofs(row, hidden->view(), false)
                        : key.had_lock && !take_proofs(row, record, true)) {
    if (!rounds_.terms.holds) return rounds_.close(row);
    undecided_.clear();
    return on_asked(row, News::kBusy);
  }
  if (!base.is_whole() && (key.had_lock || is_transaction_ || key.lacks_value))
    return rounds_.fetch(row, base);
  if (!rounds_.has_room_for(row, row.needed_room)) return;

  const bool has_notice = is_noticed(row, record);
  std::optional<Copy> unlocked;
  if (key.had_lock) {
    const std::string name = has_notice ? "" : storage::decision_key_of(record);
    unlocked = resolved_copy(row.key, base, name.empty() ? "" : *decision_of(name));
    key.must_store = !name.empty();
  }
  if (!look_up_sent(row, unlocked ? unlocked->view() : record)) return;
  const ReplicaSet holders = has_notice && !is_heal() ? row.round.answered : base.holders;
  if (!row.quorum.is_met_by(holders) && !judge_doubt(row, record)) return;
  key.is_agreed = !key.must_store && rounds_.is_enough(row, holders);
  // Else another record, or an earlier store of these commands, could yet win.
  const bool is_final = key.is_agreed && rules_out_hold(row, holders) &&
                        (row.heard.unsteady == 0 || !runtime_.keeps(Rule::kReadsWait)) &&
                        (past.sent.empty() || record.version.hlc >= past.sent.back().ballot);
  key.must_store |= !is_final && runtime_.keeps(Rule::kStoreUnlessAgreed);
  row.granted = unlocked ? nullptr : &base;
  grant(row, unlocked ? *unlocked : base);
}

// ---- Records that too few owners hold

// Such a record may be that of a write which has failed. If commands built on it and failed too,
// each would add to the changes that come to light later, as pops that have returned no element.
bool Batch::judge_doubt(Row& row, const storage::RecordView& base) {
  // An intent goes by its decision, and writes below a majority need none to be acknowledged.
  const bool is_intent = !base.lock.empty() && !storage::decision_key_of(base).empty();
  const bool is_settled = is_intent || base.log == kWeakLog || !base.causal.empty() ||
                          row.written_back == KeyLog::of(base).changed;
  // The retry of a pipeline runs only on the record on which it has run before.
  if (is_settled || happened_ != nullptr || past.hold != 0 ||
      !runtime_.keeps(Rule::kWriteBackFirst)) {
    return true;
  }
  if (builds_on_records()) {
    context_.links.note_disagreement(row.round.partition());
    if (rounds_.awaits_others(row)) return false;
    if (rounds_.terms.holds) {
      on_asked(row, News::kBusy);
      return false;
    }
  }
  row.is_in_doubt = true;
  return true;
}

// The other writes replace a record whatever it holds.
bool Batch::builds_on_records() const {
  return std::ranges::any_of(commands, [](const Command& command) {
    return command.steps() != nullptr && !only_reads(*command.steps());
  });
}

// Releases all keys, has those in doubt stored again as they are, and then the batch asks anew.
Task<> Batch::write_back() {
  for (Row& row : rows_) forget(row);
  const auto begin = [this](Row& row) {
    if (!row.is_in_doubt || commands.empty()) return;
    Command command = rewrite(row.key, Command::Rewrite::kFence);
    command.is_write_back = true;
    command.set_level(rounds_.terms.level);
    context_.run(std::move(command), rounds_.park(row, 1, [&row](Reply& reply) {
      row.written_back = std::get<RecordReply>(reply).changed;
    }));
  };
  co_await rounds_.each(begin, [this](Row& row, News news) {
    news == News::kEnough ? rounds_.close(row) : on_asked(row, news);
  });
}

// ---- Records with a lock

// This batch has the key's lock. So a transaction of which it has no notice has lost it.
bool Batch::take_proofs(Row& row, const storage::RecordView& locked, bool can_keep) {
  constexpr size_t kProofsMax = 64;
  const auto is_stored = [this](const std::string& name) { return decision_of(name) != nullptr; };
  storage::Proofs& proofs = key_of(row).proofs;
  if (runtime_.keeps(Rule::kKeepProof)) proofs = storage::proofs_of(locked);
  std::string name = storage::decision_key_of(locked);
  const bool is_open = !name.empty() && !is_noticed(row, locked) && !is_stored(name);
  if (is_open) {
    undecided_.emplace(std::move(name), false);
  } else if (!name.empty() && runtime_.keeps(Rule::kProveCommit)) {
    proofs.push_back(std::move(name));
  }
  std::erase_if(proofs, is_stored);
  // Only once, since a busy key has new ones by then; but their coordinators see to these.
  const auto rewrites = [](const Command& one) { return one.rewrite != Command::Rewrite::kNone; };
  can_keep &= proofs.size() <= kProofsMax &&
              (!decided_.empty() || is_transaction_ || std::ranges::none_of(commands, rewrites));
  if (!is_open && (can_keep || proofs.empty())) return true;
  for (const std::string& proof : can_keep ? storage::Proofs() : proofs) undecided_[proof] = true;
  undecided_row_ = rounds_.index_of(row);
  return false;
}

// Without locks, and then it asks anew.
Task<> Batch::await_decisions() {
  for (Row& row : rows_) forget(row);
  const auto undecided = std::exchange(undecided_, {});
  const InnerRequests::Then then = rounds_.park(rows_[undecided_row_], undecided.size());
  for (const auto& [name, has_committed] : undecided)
    coordinator_.recovery().decide(name, has_committed, then);
  const auto judge = [this](Row& row, News news) {
    news == News::kEnough ? rounds_.close(row) : on_asked(row, news);
  };
  co_await rounds_.each([](Row&) {}, judge, rows_.size());
  // The context may forget them before a large transaction has all its keys again.
  for (const auto& [name, has_committed] : undecided) {
    if (const auto* const decision = decision_of(name)) decided_.emplace(name, *decision);
  }
}

const CoordinatorContext::Decision* Batch::decision_of(const std::string& name) const {
  if (const auto own = decided_.find(name); own != decided_.end()) return &own->second;
  const auto known = context_.decisions.find(name);
  return known != context_.decisions.end() ? &known->second : nullptr;
}

// The promise keeps out an intent that is not there. One that a minority has is stored again.
void Batch::judge_probe(Row& row, Copy& base) {
  storage::RecordView record = base.view();
  const std::string& name = probe()->decision;
  const bool is_locked = !record.lock.empty();
  const bool has_intent = is_locked && storage::decision_key_of(record) == name;
  std::string& stored = key_of(row).record;
  stored.clear();
  if (has_intent && !rounds_.is_enough(row, base.holders) && runtime_.keeps(Rule::kFenceEach)) {
    if (!base.is_whole()) return rounds_.fetch(row, base);
    record.version = {row.ballot.hlc, {}};
    stored = storage::encode(record);
  }
  const bool is_found =
      has_intent || (is_locked && std::ranges::contains(storage::proofs_of(record), name));
  run_.outcomes = {{IntegerReply{is_found ? 1 : 0}}};
  rounds_.close(row);
}

// Whether an earlier store of these commands counts. False: nobody can tell, and they have ended.
bool Batch::look_up_sent(const Row& row, const storage::RecordView& base) {
  happened_ = nullptr;
  if (!past.is_bound()) return true;
  const auto end_with = [this](const ErrorReply& error) {
    fail(error);
    return false;
  };
  // The log has gone with the record. Blind writes count as just before the flush.
  if (past.flush != key_of(row).flush && runtime_.keeps(Rule::kUnknownAfterFlush)) {
    if (past.hold != 0 || !are_all_blind())
      return end_with({ErrorReply::kTimeout, "the database was flushed meanwhile"});
    happened_ = &past.sent.front().outcomes;
    return true;
  }
  const KeyLog log = KeyLog::of(base, row.heard.closed_highest);
  const uint64_t own = log.last_of(writer());
  const auto found = std::ranges::find_if(
      past.sent, [&](const Sent& sent) { return sent.ballot == own || sent.ballot == log.base; });
  const bool is_overwritten =
      !past.sent.empty() && log.base >= past.sent.front().ballot && are_all_blind();
  // A majority has taken the store while its hold stood, so every later command has come after it.
  const bool has_kept_order =
      (found != past.sent.end() || is_overwritten) &&
      row.round.majority().of_old().is_met_by(row.round.set_of(past.keepers));
  if (past.hold != 0 && !has_kept_order && runtime_.keeps(Rule::kRetryUnderHold)) {
    const ReplicaSet holders = row.round.set_of(past.holders);
    // Whoever has passed the hold, or read other owners, may have seen later commands of the
    // pipeline without these.
    const bool is_passed = found == past.sent.end() && base.version.hlc >= past.hold &&
                           base.version != storage::Version{past.hold, context_.cluster.self};
    // Holders that have all restarted let reads pass, and these leave no trace.
    const bool is_lost = (holders & row.round.answered & ~row.heard.restarted) == 0;
    if (is_passed || is_lost || !row.round.majority().of_old().is_met_by(holders))
      return end_with(passed_pipeline_error());
  }
  if (past.sent.empty()) return true;
  const uint64_t first = past.sent.front().ballot;
  if (found != past.sent.end()) {
    if (runtime_.keeps(Rule::kFindInLog)) happened_ = &found->outcomes;
  } else if (is_overwritten) {
    // Whether or not they were stored: they count as just before that write, and nobody saw them.
    if (runtime_.keeps(Rule::kFindBase)) happened_ = &past.sent.front().outcomes;
  } else if (std::max({log.base, log.forgotten, own}) >= first &&
             runtime_.keeps(Rule::kUnknownAfterSet)) {
    return end_with({ErrorReply::kTimeout, "the key was overwritten meanwhile"});
  }
  return true;
}

// ---- For the run

void Batch::take_time(const Row& row) {
  KeyRun& key = key_of(row);
  const bool has_read = row.round.answered != 0;
  // Reads that are to be of one moment go by the time at which they began.
  if ((!now_ms_ || rounds_.terms.writes.empty()) && std::exchange(timed_at_, now()) != now())
    now_ms_ = context_.expiry.now_ms();
  const uint64_t told_ms =
      has_read && row.heard.time_lowest != UINT64_MAX ? row.heard.time_lowest : 0;
  key.knows_time = now_ms_ || told_ms != 0;
  key.past_ms = std::max(now_ms_.value_or(told_ms), has_read ? row.heard.floor_lowest : 0);
  key.purged = has_read ? row.heard.closed_highest : 0;
  key.closed_by_all = closed_by_all(row);
  key.flush = context_.cluster.newest_view().last_flush_of(row.key);
}

void Batch::grant(Row& row, Copy& base) {
  KeyRun& key = key_of(row);
  granted_at_ = std::min(granted_at_, now());
  key.ballot = row.ballot;
  key.base = std::move(base);
  rounds_.close(row);
  if (!is_transaction_) return;
  // Its bytes count here, in place of a permit. They are fetched once, and stored in the intent.
  row.permit = {};
  row.granted = nullptr;
  more_time_ += 4 * carrying_time(key.base.record.size());
  constexpr size_t kBytesMax = TransactionRequest::kBytesMax;
  if (!count(row, key.base.record.size())) return;
  if (needed_bytes_ > kBytesMax) return fail_alone(too_large_error("read", kBytesMax));
  if (read_bytes_ > 2 * kBytesMax)
    return fail_alone(too_large_error("read or replace", 2 * kBytesMax));
  if (must_wait_for_memory()) try_again(kRetrySoon);
}

bool Batch::must_wait_for_memory() const {
  constexpr size_t kAlwaysBytes = 64 << 10;
  return read_bytes_ > kAlwaysBytes && context_.transaction_bytes > read_bytes_ &&
         context_.transaction_bytes > 2 * TransactionRequest::kBytesMax;
}

bool Batch::count(Row& row, size_t bytes) {
  constexpr size_t kHeadBytes = 128;  // of a record, which do not count for its client
  bytes -= std::min(bytes, kHeadBytes);
  const size_t more = bytes - std::exchange(row.counted_bytes, bytes);
  read_bytes_ += more;
  needed_bytes_ += row.is_needed ? more : 0;
  context_.transaction_bytes += more;
  return bytes != 0;
}

void Batch::forget(Row& row) {
  rounds_.release(row);
  count(row, 0);
  key_of(row).base = {};
}

// It keeps the keys that it has, so that the next run takes the same way.
bool Batch::add_keys_of_transactions() {
  std::vector<std::pair<std::string_view, bool>> names;  // and whether the value is of no use
  const auto add = [&](std::string_view name, bool needs_value) {
    if (!std::ranges::binary_search(rows_, name, {}, &Row::key))
      names.emplace_back(name, !needs_value);
  };
  for (const Command& command : commands) {
    for (const auto& key : command.transaction()->keys) add(key.name, key.needs_value);
  }
  for (const auto& unnamed : run_.unnamed) {
    for (const std::string& name : unnamed) add(name, true);
  }
  if (names.empty()) return false;
  if (commands.size() > 1 || !run_.unnamed.empty()) std::ranges::sort(names);
  names.erase(std::ranges::unique(names, {}, &decltype(names)::value_type::first).begin(),
              names.end());
  size_t key_bytes = 0;
  for (const Row& row : rows_) key_bytes += row.key.size();
  for (const auto& name : names) key_bytes += name.first.size();
  if (!has_room_for_keys(rows_.size() + names.size(), key_bytes)) return true;
  if (names.size() >= Rounds::kOpenMax && !run_.unnamed.empty())
    more_time_ += names.size() * kTimePerKey;

  std::vector<Row> rows = std::exchange(rows_, {});
  std::vector<KeyRun> keys = std::exchange(run_.keys, {});
  rows_.reserve(rows.size() + names.size() + 1);  // and one for the list of them
  run_.keys.reserve(rows_.capacity());
  for (size_t kept = 0, added = 0; kept < rows.size() || added < names.size();) {
    if (added == names.size() || (kept < rows.size() && rows[kept].key < names[added].first)) {
      rows_.push_back(std::move(rows[kept]));
      run_.keys.push_back(std::move(keys[kept++]));
    } else {
      add_key(names[added].first);
      Row& row = rows_.back();
      row.is_needed = !names[added++].second;
      row.wanted = row.is_needed || locks_keys() ? storage::Wanted::kWhole : storage::Wanted::kHead;
    }
  }
  if (locks_keys()) {
    // The more keys, the longer its turns of the loop. Those that wait for a dead one must still
    // have time.
    rounds_.terms.lease = std::min<Duration>(
        kLeaseMax + rows_.size() * std::chrono::microseconds(25), 7 * kLeaseMax / 2);
    rounds_.keep_locks();
  }
  return true;
}

bool Batch::has_room_for_keys(size_t keys, size_t bytes) {
  const size_t keys_max = runtime_.config.transaction_keys_max;
  if (keys > keys_max || bytes > TransactionRequest::kKeyBytesMax) {
    fail_alone({ErrorReply::kTooBig,
                "the transaction would use more than " + std::to_string(keys_max) + " keys" +
                    (keys_max < TransactionRequest::kKeysMax ? ", which is all that --memory allows"
                                                             : "") +
                    ", or " + std::to_string(TransactionRequest::kKeyBytesMax >> 20) +
                    " MiB of them"});
    return false;
  }
  // A name is in memory several times, so long ones count as the keys that would take as much.
  constexpr size_t kNameBytesPerKey = 256;
  keys = std::clamp(bytes / kNameBytesPerKey, keys, keys_max);
  if (keys < Rounds::kOpenMax) return true;
  if (context_.transaction_keys - large_keys_ + keys > keys_max) {
    // The others end, so this is no try, and takes none of its time.
    const Instant until = now() + request_timeout(*context_.cluster.view);
    for (Command& command : commands) command.deadline = std::max(command.deadline, until);
    past.pause = kResendAfter;
    carry_over(mode);
    return false;
  }
  context_.transaction_keys += keys - std::exchange(large_keys_, keys);
  return true;
}

}  // namespace torc::node
