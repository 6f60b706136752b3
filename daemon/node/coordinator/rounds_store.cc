// The second round of Rounds: the owners store a record, or check that a promise still stands.
#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/coordinator/rounds.h"

namespace torc::node {

void Rounds::store(Row& row, RequestHead head, std::string record, ReplicaSet stored_by) {
  row.is_for_all = true;
  begin_store(row, head, std::move(record), stored_by);
}

void Rounds::store_at_majority(Row& row, RequestHead head, std::string record) {
  row.is_for_all = false;
  begin_store(row, head, std::move(record), 0);
}

void Rounds::begin_store(Row& row, RequestHead head, std::string&& record, ReplicaSet stored_by) {
  assert(head.verb != Verb::kRead && carries_record(head.verb) != record.empty());
  row.store = head;
  row.record = std::move(record);
  row.promised = row.round.answered;
  row.stored_by = stored_by;
  row.last_holders = 0;
  row.fetch.awaited = 0;
  row.copies.clear();
  open_bytes_ += row.record.size();
  if (runtime_.is_large(row.record.size()) && row.locked != 0) keep_locks();
  begin(row);
}

void Rounds::begin_storing(Row& row) {
  Round& round = row.round;
  row.stage = Stage::kStoring;
  row.store.round = row.id;
  if (!row.is_for_all) {
    const ReplicaSet first = round.fastest(row.quorum);
    send_store(row, first);
    return wake_after(
        row, std::clamp(2 * round.usual(&Link::store_limit, first), kRetrySoon / 4, kResendAfter) +
                 carrying_time(row.record.size()));
  }
  round.asked = round.answered = row.stored_by;
  send_store(row, round.unasked());
  wake_after(row, kResendAfter);
  if (!row.quorum.is_met_by(round.reachable())) touch(row);
}

void Rounds::send_store(Row& row, ReplicaSet owners) {
  Round& round = row.round;
  round.repeated |= owners & round.asked;
  round.asked |= owners;
  round.later &= ~owners;
  if (row.store.verb == Verb::kIntend) row.locked |= owners;
  if (terms.heal != nullptr) runtime_.metrics.healed_records += count_of(owners);
  // Weak writes and heals have not passed the check of disk space, so each owner judges them by
  // itself.
  const bool is_admitted =
      terms.ballot != Terms::Ballot::kWeak && terms.heal == nullptr && !row.record.empty();
  const ReplicaSet roomy = is_admitted ? with_room_for_data(round, row.record.size()) : 0;
  // The disks' reserve is used only if the quorum needs it. Otherwise the new data that the other
  // owners take would fill the reserve of an owner that is low on space.
  const bool needs_reserve = is_admitted && terms.may_use_reserve && roomy != round.all() &&
                             !row.quorum.is_met_by(roomy & round.reachable());
  RequestHead head = row.store;
  for_each_of(owners, [&](uint32_t owner) {
    head.remark = needs_reserve               ? Remark::kUsesReserve
                  : (roomy >> owner & 1) != 0 ? Remark::kHasRoom
                                              : Remark::kNone;
    context_.links.send(round.link(owner), round.epoch(), head, row.key, row.record);
  });
}

ReplicaSet Rounds::with_room_for_data(const Round& round, size_t record_bytes) const {
  return runtime_.is_large(record_bytes) ? round.with_room(DiskRoom::kNewData, record_bytes)
                                         : round.all() & ~round.low_on_room();
}

std::optional<Admission> Rounds::admission_among(const Row& row, ReplicaSet owners,
                                                 size_t record_bytes) const {
  const Round& round = row.round;
  const auto are_enough = [&](ReplicaSet roomy) { return row.quorum.is_met_by(roomy & owners); };
  if (are_enough(with_room_for_data(round, record_bytes))) return Admission::kAll;
  for (const Admission less : {Admission::kWorkingOff, Admission::kNoGrowth}) {
    if (are_enough(round.with_room(limit_of(less), record_bytes))) return less;
  }
  return std::nullopt;
}

bool Rounds::is_room_known(const Row& row, size_t record_bytes) const {
  const Round& round = row.round;
  const auto known = admission_among(row, round.answered | round.refused, record_bytes);
  // Owners take a deletion from their reserve, whatever room the other owners have.
  if (known == Admission::kAll || (known && record_bytes == 0)) return true;
  // A late owner is worth the wait only if the room that it last reported would change the
  // admission.
  const ReplicaSet late = round.awaited() | (round.later & round.reachable());
  return round.unasked() == 0 &&
         known == admission_among(row, round.answered | round.refused | late, record_bytes);
}

void Rounds::advance_storing(Row& row) {
  const Round& round = row.round;
  if (row.last_holders != 0) {
    const ReplicaSet missing = row.last_holders & ~round.answered;
    if ((missing & round.possible()) != 0) return;
    // New owners need the record, which a retry brings them, so a store counts as refused. A check
    // needs no retry.
    const bool is_checked = missing == 0 && row.store.verb == Verb::kCheck;
    return touch(row, is_checked ? News::kEnough : News::kRefused);
  }
  if (is_enough(row, round.answered)) return touch(row, News::kEnough);
  // An owner refuses a repair whose record may have been purged since it was read.
  if (row.store.verb == Verb::kRepair && round.refused != 0) return touch(row, News::kRefused);
  if (!row.quorum.is_met_by(round.answered | round.awaited())) send_store(row, round.unasked());
  // A write that a fallback keeps can come back after a deletion, so hinted handoff is the last
  // resort.
  if (terms.level.kind == Level::kSloppy && terms.ballot == Terms::Ballot::kWeak &&
      (round.awaited() == 0 || row.is_late) && round.refused == 0 &&
      context_.handoff_sender.fallbacks_for(round.partition()).size() >=
          row.quorum.lacks(round.answered)) {
    return touch(row, News::kLacking);
  }
  if (row.quorum.is_met_by(round.possible())) return;
  if (round.refused != 0 && row.quorum.is_met_by(round.reachable() & ~round.failed))
    return touch(row, News::kRefused);
  if (round.failed == 0 || round.awaited() != 0) return;
  fail(row, round.full != 0
                ? ErrorReply{ErrorReply::kDiskFull,
                             "too few replicas have room on their disks: " + round.who_answered()}
                : ErrorReply{ErrorReply::kTimeout,
                             round.who_answered() + "; torc status tells if a store is damaged"});
}

// Called when the epoch ends during a pipeline's store. Other keys of the pipeline may be stored
// already, so no other command may come between the hold and this store, and a retry under a new
// ballot would let one in. So the store first goes, in the new epoch, to the owners that have the
// hold. The retry then finds the record, and only has to spread it.
bool Rounds::finish_at_holders(Row& row) {
  Round& round = row.round;
  const ClusterView& view = context_.cluster.newest_view();
  if (row.doubts != context_.doubts ||
      flush_for(view, row.store, row.key, runtime_.config.rules) > round.epoch()) {
    return false;
  }
  Round next(context_.links);
  next.address(round.partition(), Rule::kJointWrites);
  const ReplicaSet holders = next.set_of(round.members(row.promised));
  if (!next.majority().of_old().is_met_by(holders)) return false;
  row.last_holders = round.set_of(next.members(holders));
  round.restamp();
  row.is_late = true;  // on_answer() must report each answer, since any may be the last one.
  send_store(row, round.later & row.last_holders);
  touch(row);
  return true;
}

// Returns true if a store that some owner has refused may still reach its quorum, and is worth the
// wait. The store has ended the locks, so waiting for a slow sync blocks no other batch.
bool Rounds::is_store_hopeful(const Row& row) const {
  const Round& round = row.round;
  if (row.stage != Stage::kStoring) return false;
  if (terms.is_ordered)
    return now() - began < 3 * kLeaseMax && row.quorum.is_met_by(round.possible());
  // If the quorum needs the silent owners, a retry would only wait for them again.
  if (!row.quorum.is_met_by(round.reachable() & ~round.awaited()))
    return row.quorum.is_met_by(round.possible());
  // A retry is patient, or else two rivals on slow disks would refuse each other's retries in turn.
  // A batch that runs long is patient because it has much work to lose.
  const bool is_patient = (terms.tries > 0 && now() - began < 3 * kLeaseMax) || terms.runs_long;
  if (!is_patient && now() - row.sent_at >= kResendAfter) return false;
  ReplicaSet hopeful = round.answered | (is_patient ? round.awaited() & row.promised : 0);
  // An owner also takes a store for which it was not asked for a promise, and it is silent while it
  // syncs.
  const Duration silence_max = is_patient ? Duration(kLeaseMax) : Duration(kRetrySoon);
  for_each_of(round.awaited(), [&](uint32_t owner) {
    if (now() - round.link(owner).heard_at < silence_max) hopeful |= 1u << owner;
  });
  return row.quorum.is_met_by(hopeful);
}

// Tells repair/ which owners may lack a record that the others have.
void Rounds::note_missed(const Row& row) {
  const Round& round = row.round;
  const bool is_stored = row.quorum.is_met_by(round.answered);
  const bool comes_again = !is_stored && (round.refused != 0 || is_outdated(row));
  if (!carries_record(row.store.verb) || row.store.verb == Verb::kIntend || !row.is_for_all ||
      terms.heal != nullptr || comes_again || (round.answered == 0 && round.full != 0)) {
    return;
  }
  // An owner that has refused needs no hint, since it gets the record of the higher ballot that it
  // has promised.
  const ReplicaSet open = round.all() & ~round.answered;
  const ReplicaSet hopeful = is_stored ? round.awaited() | round.refused : 0;
  if ((open & hopeful) != 0) context_.missed.unanswered(round.partition());
  for_each_of(open & ~hopeful,
              [&](uint32_t owner) { context_.missed.missed(round.link(owner).member, row.key); });
}

}  // namespace torc::node
