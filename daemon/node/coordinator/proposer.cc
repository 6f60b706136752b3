#include "daemon/node/coordinator/proposer.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/base/shared/key_log.h"
#include "daemon/node/coordinator/earlier_store.h"
#include "daemon/node/coordinator/recovery.h"
#include "daemon/node/values/steps.h"
#include "storage/records/reconcile.h"
#include "storage/transactions/intent.h"

namespace torc::node {

News Proposer::judge(Row& row, bool needs_value) {
  KeyRun& key = key_of(row);
  if (row.wanted == storage::Wanted::kIfTyped) {
    if (!has_heard_enough(row)) return News::kNone;
    Copy none;
    take_base(rounds_, row, key, none);
    return News::kEnough;
  }
  Copy* const newest = find_newest(row);
  if (newest == nullptr) return News::kNone;
  const storage::RecordView record = newest->view();

  key.had_lock = !record.lock.empty();
  if (const Copy* const hidden = hidden_intent(row, record)) {
    if (!take_proofs(row, hidden->view(), false)) return on_undecided(row);
  } else if (key.had_lock && !take_proofs(row, record, true)) {
    return on_undecided(row);
  }
  if (!newest->is_whole() && (key.had_lock || needs_value || key.lacks_value)) {
    rounds_.fetch(row, *newest);
    return News::kNone;
  }
  if (!rounds_.has_room_for(row, row.needed_room)) return News::kNone;

  const bool has_notice = is_noticed(row, record);
  std::optional<Copy> resolved;
  if (key.had_lock) {
    const std::string name = has_notice ? "" : storage::decision_key_of(record);
    resolved = resolved_copy(row.key, *newest, name.empty() ? "" : *decision_of(name));
    key.must_store = !name.empty();
  }
  if (find_earlier_outcomes(row, resolved ? resolved->view() : record) == News::kFailed)
    return News::kFailed;

  // A notice shows that a majority has the intent. A heal needs to know who really has it.
  const ReplicaSet stored_by =
      has_notice && rounds_.terms.heal == nullptr ? row.round.answered : newest->stored_by;
  if (!row.quorum.is_met_by(stored_by)) {
    if (const News news = judge_minority_record(row, record); news != News::kEnough) return news;
  }
  judge_agreement(row, record, stored_by);
  row.granted = resolved ? nullptr : newest;
  take_base(rounds_, row, key, resolved ? *resolved : *newest);
  return News::kEnough;
}

// ---- The newest record

bool Proposer::has_heard_enough(Row& row) {
  if (batch_.attempts.lacked_time && rounds_.hears_others(row)) return false;
  if (row.bytes_to_admit && rounds_.awaits_room(row, *row.bytes_to_admit)) return false;
  row.is_in_doubt = false;
  if (const ReplicaSet low = row.round.low_on_room(); low != 0 && keeps(Rule::kRoomFirst)) {
    // Only a fresh answer tells whether another owner has room on its disk.
    if (!row.quorum.is_met_by(row.round.answered & ~low) && rounds_.awaits_others(row))
      return false;
    const Admission admission = rounds_.admission(row, 0).value_or(Admission::kNoGrowth);
    // The owners of the batch's other keys may have room.
    if (admission != Admission::kAll && batch_.separate_from(row)) return false;
    run_.restrict_to(admission);
  }
  KeyRun& key = key_of(row);
  times_.fill_in(row, key);
  key.is_blind = row.wanted == storage::Wanted::kIfTyped;
  key.must_store = key.is_agreed = key.had_lock = false;
  key.proofs.clear();
  row.granted = nullptr;
  return true;
}

Copy* Proposer::find_newest(Row& row) {
  if (!has_heard_enough(row)) return nullptr;
  assert(row.ballot && row.round.majority().is_met_by(row.round.answered));
  Copy& newest = row.copies.newest(row.round.compared(), keeps(Rule::kPreferBytes));
  return is_newest_current(row, newest) ? &newest : nullptr;
}

bool Proposer::is_newest_current(Row& row, const Copy& newest) {
  // Since this record was read, its deletion may have reached all owners and been purged.
  if (const ReplicaSet absent = row.copies.absent() & row.round.compared();
      newest.bytes != 0 && (absent & ~row.were_absent) != 0 &&
      !row.quorum.is_met_by(newest.stored_by) && keeps(Rule::kAskAfterAbsent)) {
    row.were_absent |= absent;
    rounds_.ask_again(row);
    return false;
  }
  const uint64_t written_at = storage::newest_hlc(newest.view());
  if (written_at < row.ballot.hlc) return true;
  // A weak write has passed the promises, so the batch needs a ballot above it.
  if (context_.runtime.observe(written_at)) {
    rounds_.retry(row);
  } else {
    rounds_.fail(row, {ErrorReply::kUnavailable,
                       "the key was written by a clock that is far ahead of this one"});
  }
  return false;
}

Copy* Proposer::hidden_intent(Row& row, const storage::RecordView& newest) const {
  if (newest.log != kWeakLog || !keeps(Rule::kDecideUnderWeak)) return nullptr;
  return row.copies.locked_under_weak(row.round.majority());
}

News Proposer::find_earlier_outcomes(Row& row, const storage::RecordView& base) {
  earlier_outcomes_ = nullptr;
  if (!batch_.attempts.is_bound()) return News::kEnough;
  auto found = find_earlier_store({.commands = batch_.commands,
                                   .attempts = batch_.attempts,
                                   .row = row,
                                   .base = base,
                                   .flush = key_of(row).flush,
                                   .self = context_.cluster.self,
                                   .writer = run_.writer,
                                   .rules = context_.runtime.config.rules});
  if (!found) {
    row.error = std::make_unique<ErrorReply>(std::move(found.error()));
    return News::kFailed;
  }
  earlier_outcomes_ = *found;
  return News::kEnough;
}

// Commands that change nothing may skip the store only if no other record can still win, and that
// includes an earlier store of their own.
void Proposer::judge_agreement(const Row& row, const storage::RecordView& base,
                               ReplicaSet stored_by) {
  const std::vector<Attempts::SentStore>& sent = batch_.attempts.sent;
  KeyRun& key = key_of(row);
  key.is_agreed = !key.must_store && rounds_.is_enough(row, stored_by);
  const bool is_final = key.is_agreed && rules_out_hold(row, stored_by) &&
                        (row.heard.unsteady == 0 || !keeps(Rule::kReadsWait)) &&
                        (sent.empty() || base.version.hlc >= sent.back().ballot);
  key.must_store |= !is_final && keeps(Rule::kStoreUnlessAgreed);
}

// ---- Records that too few owners hold

// Such a record may be that of a write which has failed. If commands built on it and failed too,
// each would add to the changes that come to light later, as pops that have returned no element.
News Proposer::judge_minority_record(Row& row, const storage::RecordView& base) {
  // An intent goes by its decision, and a write below a majority is acknowledged without one.
  const bool is_intent = !base.lock.empty() && !storage::decision_key_of(base).empty();
  const bool is_settled = is_intent || base.log == kWeakLog || !base.causal.empty() ||
                          row.written_back == KeyLog::of(base).changed;
  // The retry of a pipeline runs only on the record on which it has run before.
  if (is_settled || earlier_outcomes_ != nullptr || batch_.attempts.hold != 0 ||
      !keeps(Rule::kWriteBackFirst)) {
    return News::kEnough;
  }
  if (builds_on_records()) {
    context_.links.note_disagreement(row.round.partition());
    if (rounds_.awaits_others(row)) return News::kNone;
    if (rounds_.terms.holds) return News::kBusy;
  }
  row.is_in_doubt = true;
  return News::kEnough;
}

bool Proposer::has_doubts() const {
  return std::ranges::any_of(rounds_.rows, &Row::is_in_doubt);
}

// Writes without steps, such as SET and DEL, replace a record whatever it holds.
bool Proposer::builds_on_records() const {
  return std::ranges::any_of(batch_.commands, [](const Command& command) {
    return command.steps() != nullptr && !only_reads(*command.steps());
  });
}

Task<> Proposer::write_back() {
  forget_all();
  const auto begin = [this](Row& row) {
    if (!row.is_in_doubt || batch_.commands.empty()) return;
    Command command = rewrite(row.key, Command::Rewrite::kFencingWrite);
    command.is_write_back = true;
    command.set_level(rounds_.terms.level);
    context_.run(std::move(command), rounds_.park(row, 1, [&row](Reply& reply) {
      row.written_back = std::get<RecordReply>(reply).changed;
    }));
  };
  co_await rounds_.each(begin, [this](Row& row, News news) { on_parked(row, news); });
}

void Proposer::forget_all() {
  for (Row& row : rounds_.rows) batch_.forget(row);
}

void Proposer::on_parked(Row& row, News news) {
  if (news == News::kEnough) {
    rounds_.close(row);
  } else {
    batch_.on_setback(row, news);
  }
}

// ---- Records of transactions

// Collects the proofs of commits that the key's next record must keep. Returns false if decisions
// must be stored first: that of an intent without a notice, whose coordinator has lost the lock to
// this batch, or those of proofs that cannot be kept.
bool Proposer::take_proofs(Row& row, const storage::RecordView& locked, bool can_keep) {
  constexpr size_t kProofsMax = 64;
  const auto is_stored = [this](const std::string& name) { return decision_of(name) != nullptr; };
  storage::Proofs& proofs = key_of(row).proofs;
  if (keeps(Rule::kKeepProof)) proofs = storage::proofs_of(locked);
  std::string name = storage::decision_key_of(locked);
  const bool is_open = !name.empty() && !is_noticed(row, locked) && !is_stored(name);
  if (is_open) {
    undecided_.emplace(std::move(name), false);
  } else if (!name.empty() && keeps(Rule::kProveCommit)) {
    proofs.push_back(std::move(name));
  }
  std::erase_if(proofs, is_stored);
  // A rewrite is meant to clear the proofs. It waits for their decisions only once, since a busy
  // key has new proofs by then, and their own coordinators will clear those.
  const auto rewrites = [](const Command& one) { return one.rewrite != Command::Rewrite::kNone; };
  can_keep &= proofs.size() <= kProofsMax &&
              (!decided_.empty() || std::ranges::none_of(batch_.commands, rewrites));
  if (!can_keep) {
    for (const std::string& proof : proofs) undecided_[proof] = true;
  }
  if (!is_open && (can_keep || proofs.empty())) return true;
  undecided_row_ = rounds_.index_of(row);
  return false;
}

// A pipeline that holds other keys waits for no decision. It is cut at this key.
News Proposer::on_undecided(Row& row) {
  if (rounds_.terms.holds) {
    undecided_.clear();
    return News::kBusy;
  }
  rounds_.close(row);
  return News::kNone;
}

Task<> Proposer::await_decisions(Recovery& recovery) {
  forget_all();
  const auto undecided = std::exchange(undecided_, {});
  const InnerRequests::Then then = rounds_.park(rounds_.rows[undecided_row_], undecided.size());
  for (const auto& [name, has_committed] : undecided) recovery.decide(name, has_committed, then);
  co_await rounds_.await_open([this](Row& row, News news) { on_parked(row, news); });
  // The context may forget the decisions before a large transaction has all its keys again.
  for (const auto& [name, has_committed] : undecided) {
    if (const auto* const decision = decision_of(name)) decided_.emplace(name, *decision);
  }
}

const CoordinatorContext::Decision* Proposer::decision_of(const std::string& name) const {
  if (const auto own = decided_.find(name); own != decided_.end()) return &own->second;
  const auto known = context_.decisions.find(name);
  return known != context_.decisions.end() ? &known->second : nullptr;
}

// ---- Room on the disks

// The run knew the room on the disks, but not how large its records would be.
bool Proposer::is_admitted() {
  if (!keeps(Rule::kRoomFirst)) return true;
  bool is_room_known = true;
  for (Row& row : rounds_.rows) {
    KeyRun& key = key_of(row);
    const bool is_usual = run_.admission == Admission::kAll && !row.has_awaited_stores &&
                          !context_.runtime.is_large(key.record.size());
    if (is_usual || key.record.empty() || (!key.has_effect && !key.is_intent)) continue;
    const storage::RecordView record = *storage::RecordView::parse(key.record);
    const size_t bytes = bytes_to_admit(record, key.record.size());
    // What an owner has told in an earlier round may be out of date. The next ask waits for it.
    if (row.bytes_to_admit < bytes && !rounds_.is_room_known(row, bytes)) {
      row.bytes_to_admit = bytes;
      std::string().swap(key.record);  // The record's permit ends with forget().
      batch_.forget(row);
      is_room_known = false;
      continue;
    }
    const auto admission = rounds_.admission(row, bytes);
    if (admission && *admission <= run_.admission) continue;
    if (batch_.separate_from(row)) return false;
    if (admission) {
      run_.restrict_to(*admission);
    } else {
      batch_.fail_alone(disk_full_error());
    }
    return false;
  }
  return is_room_known;
}

}  // namespace torc::node
