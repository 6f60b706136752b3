#include "daemon/node/coordinator/quorum_read.h"

#include "storage/transactions/intent.h"
#include "storage/types/field_lifetimes.h"

namespace torc::node {

void QuorumRead::begin_snapshot() {
  times_.freeze();
  rounds_.terms.writes = context_.links.writes();
  if (rounds_.terms.writes.empty()) rounds_.terms.writes.push_back(0);
}

News QuorumRead::judge(Row& row, KeyRun& key, size_t value_bytes_max) {
  if (attempts_.lacked_time && rounds_.hears_others(row)) return News::kNone;
  Candidate candidate{.is_weak = !row.quorum.are_majorities() || !keeps(Rule::kReadAgreed)};
  if (const News news = choose_copy(row, candidate); news != News::kEnough) return news;
  times_.fill_in(row, key);
  key.knows_time |= candidate.is_weak && row.payer != Row::Payer::kRow;
  candidate.needs_value =
      row.wanted == storage::Wanted::kWhole && candidate.copy->bytes <= value_bytes_max;
  if (!storage::is_bare_value(candidate.copy->record)) {
    if (const News news = see_through_intent(row, candidate); news != News::kEnough) return news;
    if (const News news = check_expiry(row, key, candidate); news != News::kEnough) return news;
  }

  Copy& copy = *candidate.copy;
  if ((candidate.needs_value || key.lacks_value) && !copy.is_whole()) {
    rounds_.fetch(row, copy);
    return News::kNone;
  }
  // The end of a hash field must be stored before a command sees it. A plain GET sees no fields.
  if (row.payer == Row::Payer::kRow && !candidate.is_weak && keeps(Rule::kEndIsWritten) &&
      storage::lifetimes_of(copy.view()).first_ms <= key.past_ms) {
    return News::kBusy;
  }
  if (!candidate.is_weak && copy.bytes != 0 && !candidate.resolved) repair_stale_owners(row, copy);
  row.is_steady = row.round.majority().is_met_by(copy.stored_by & ~row.heard.unsteady) ||
                  !keeps(Rule::kSteadyReads);
  row.granted = candidate.resolved ? nullptr : &copy;
  take_base(rounds_, row, key, copy);
  return News::kEnough;
}

News QuorumRead::choose_copy(Row& row, Candidate& candidate) {
  const Round& round = row.round;
  const Quorum& majority = round.majority();
  const auto newest = [&] {
    return &row.copies.newest(round.compared(), keeps(Rule::kPreferBytes));
  };
  // A level above a majority is meant to see what a weak write has left with a single owner.
  const bool takes_newest = candidate.is_weak || rounds_.terms.level.kind != Level::kQuorum;
  candidate.copy = takes_newest ? newest() : row.copies.stored_by_quorum(majority);
  ReplicaSet stored_by = candidate.copy != nullptr ? candidate.copy->stored_by : 0;
  if (row.heard.noticed != 0 && !majority.is_met_by(stored_by)) {
    candidate.copy = newest();
    // An owner without a record does not count, since it may have purged a later deletion.
    stored_by = is_noticed(row, candidate.copy->view()) ? round.answered & ~row.copies.absent() : 0;
  }
  if (candidate.is_weak || (majority.is_met_by(stored_by) && rules_out_hold(row, stored_by)))
    return News::kEnough;
  return rounds_.hears_others(row) ? News::kNone : News::kBusy;
}

News QuorumRead::see_through_intent(Row& row, Candidate& candidate) {
  const Copy& intent = *candidate.copy;
  const storage::RecordView record = intent.view();
  if (record.lock.empty()) return News::kEnough;
  const bool changes = !storage::changes_nothing(record);
  const bool has_committed = is_noticed(row, record);
  if (changes && !has_committed && !candidate.is_weak && keeps(Rule::kWaitForDecision))
    return News::kBusy;
  if (!intent.is_whole()) {
    rounds_.fetch(row, intent);
    return News::kNone;
  }
  candidate.copy = &candidate.resolved.emplace(
      resolved_copy(row.key, intent, has_committed ? std::optional("") : std::nullopt));
  // The intent may have committed long after it was stored, so a new value is never steady.
  candidate.copy->stored_by = changes ? 0 : intent.stored_by;
  return News::kEnough;
}

// A read may report a value as expired only if no later read can find it alive.
News QuorumRead::check_expiry(Row& row, const KeyRun& key, Candidate& candidate) {
  const storage::RecordView record = candidate.copy->view();
  const uint64_t expires_at = record.expires_at();
  if (expires_at > key.past_ms && !key.knows_time) {
    candidate.needs_value = false;  // The run will find that it lacks the time.
    return News::kEnough;
  }
  if (expires_at == 0 || record.is_live(key.past_ms)) return News::kEnough;
  candidate.needs_value = false;
  if (candidate.is_weak || !keeps(Rule::kEndIsWritten)) return News::kEnough;
  // Once the expiry floors of all owners have passed the value, none holds a renewal or takes one.
  if (row.heard.expiry_floor_lowest < expires_at) return News::kBusy;
  if (candidate.copy->stored_by == row.round.all()) return News::kEnough;
  return rounds_.hears_others(row) ? News::kNone : News::kBusy;
}

// This is read repair. A large record is left to the background repair, which has permits for it.
void QuorumRead::repair_stale_owners(const Row& row, const Copy& held) {
  const Round& round = row.round;
  Runtime& runtime = context_.runtime;
  for_each_of(round.answered & ~held.stored_by, [&](uint32_t owner) {
    ++runtime.metrics.read_repairs;
    if (!held.is_whole() || runtime.is_large(row.key.size() + held.bytes)) {
      context_.missed.missed(round.link(owner).member, row.key);
    } else {
      context_.links.send(round.link(owner), round.epoch(),
                          {.closed = row.heard.purge_fence_lowest, .verb = Verb::kRepair}, row.key,
                          held.record);
    }
  });
}

}  // namespace torc::node
