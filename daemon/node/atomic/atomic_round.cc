#include "daemon/node/atomic/atomic_round.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/base/owners.h"
#include "daemon/node/data/causal_context.h"
#include "daemon/node/data/join_replies.h"
#include "daemon/node/time/clock_alarms.h"
#include "daemon/node/values/decision.h"
#include "storage/reconcile.h"

namespace torc::node {
namespace {

// Of the outcomes in one reply, beside the largest one, so that it fits a frame (frame.h). The
// commands behind those wait for the next bundle.
constexpr size_t kOutcomeBytesTarget = 256 * 1024;
// A write after a WATCH can have a version this much before it: a daemon that restarts skips 4 s.
constexpr int64_t kClockLagMs = 10'000;

// The records from `first` to `newest` all hold the last write. Without `first`, that is unknown:
// it may have been purged, at or below `purged` (HLC).
bool is_as_watched(const pb::AtomicCommand& command, const AtomicState& state,
                   const storage::Version& first, const storage::Version& newest, uint64_t purged) {
  const storage::Version watched{command.watched_hlc(), NodeId{command.watched_node()}};
  if (watched && !first && watched.hlc <= purged) return false;
  const uint64_t since = command.watched_at();
  if (since != 0 && !first && since <= purged + storage::Hlc::from_ms(kClockLagMs)) return false;
  if (watched < first || watched > newest || (command.had_value() && !state.value)) return false;
  return !command.has_watched_expiry() || command.watched_expiry() == state.expires_at_ms;
}

}  // namespace

using storage::RecordView;

namespace {

// Whether the record is a deletion, and the newest of `plain` before it was a value.
bool has_removed(const RecordView& record, const std::vector<Replaced>& plain) {
  Replaced newest;
  for (const Replaced& found : plain) {
    if (found.version < record.version) newest.join(found);
  }
  return record.tombstone && newest.existed;
}

// By so much the value can grow beyond the bytes of the commands, which have their own permits.
size_t padding_of(const KeyWork& work) {
  size_t bytes = 0;
  for (const Bundle& bundle : work.bundles) {
    for (const pb::AtomicCommand& command : bundle.commands.commands())
      bytes += padding_bytes_max(command);
  }
  return std::min(bytes, kValueBytesMax);
}

bool any_command(const KeyWork& work, bool (*test)(const pb::AtomicCommand&)) {
  return std::ranges::any_of(work.bundles, [test](const Bundle& bundle) {
    return std::ranges::any_of(bundle.commands.commands(), test);
  });
}

}  // namespace

AtomicRound::AtomicRound(OperationServices& services, uint32_t partition, KeyWork work,
                         std::vector<KeyWork>& done)
    : Operation(services, 0, partition), work_(std::move(work)), done_(done) {
  ask_.mutable_read()->set_key(work_.key);
  merge_.mutable_merge()->set_key(work_.key);
  merge_.mutable_merge()->set_kind(pb::MergeRequest::ATOMIC);
}

void AtomicRound::advance() {
  while (!finished()) {
    switch (stage_) {
      case Stage::kAddressing:
        address_owners(Rule::kJointWrites);
        if (!check_reachable(majority())) return;
        is_prepared_ = may_retry_help_ = false;
        // Promises count only among the owners that gave them, and until these close.
        if (work_.lead && (work_.lead->epoch < view().changed_at(partition()) ||
                           services().replica.is_closed_to(work_.lead->ballot))) {
          work_.lead.reset();
        }
        stage_ = work_.lead ? Stage::kDeciding : Stage::kCalling;
        break;

      case Stage::kCalling:
        if (!call()) return;
        break;

      case Stage::kPreparing:
        use_summaries();
        if (is_lost()) {
          // As for a plain read, another attempt would meet the same damage.
          const ReplicaSet damaged = storage_failed_ & replies_.failed_set();
          if (!may_be_done_ && majority().is_blocked_by(damaged)) return give_up();
          start_over();
          break;
        }
        if (replies_.state() == QuorumTally::State::kPending) return;
        if ((differing_ & expected() & reachable()) != 0) return;
        summaries_.clear();
        is_prepared_ = true;
        stage_ = Stage::kDeciding;
        break;

      case Stage::kDeciding:
        if (!decide()) return;
        break;

      case Stage::kAccepting:
        if (replies_.state() != QuorumTally::State::kMet && lacks_room(majority())) {
          return fail_for_room(replies_);
        }
        if (is_lost()) {
          start_over();
          break;
        }
        if (replies_.state() == QuorumTally::State::kPending) return;
        if (is_claiming_) {
          work_.lead->record = std::move(*merge_.mutable_merge()->mutable_record());
          work_.lead->claimed_until = alive_until_;
          stage_ = Stage::kAddressing;
          break;
        }
        note_missed();
        work_.lead->record = std::move(*merge_.mutable_merge()->mutable_record());
        // Those that gave no promise, or have forgotten it, take part when they are asked again.
        if (replies_.failed_set() != 0) work_.lead.reset();
        deliver();
        return;

      case Stage::kResting:
        return;
    }
  }
}

bool AtomicRound::is_confirmed() const {
  // If other readers may have been told that it has expired, the owners decide, by taking it again.
  const bool is_alive = alive_until_ == 0 || alive_until_ > expiry_floor_;
  return majority().is_met_by(holders_) && is_alive;
}

bool AtomicRound::decide() {
  const auto now_ms = services().expiry.now_ms();
  if (!now_ms && time().has_no_time) {
    give_up();  // it has waited long enough before, and another leader can still be in time
    for (Bundle& bundle : done_.back().bundles) bundle.reply.set_lacks_time(true);
  }
  if (!now_ms) return false;
  if (!runtime().work_gate.is_open() && any_command(work_, may_take_long)) {
    wake_after(WorkGate::kRetry);
    return false;
  }
  if (!has_room_for(work_.lead->record.size() + padding_of(work_))) return false;
  const auto base = RecordView::parse(work_.lead->record);
  assert(base.has_value());
  if (base->has_siblings()) {
    if (!is_prepared_) {
      prepare();  // they may have been deleted since
      return true;
    }
    if (std::exchange(has_proposed_, false)) {
      start_over();  // for promises that yield; the present ones would hold plain writes up
      return true;
    }
    reply_all(may_be_done_ ? pb::AtomicReply::UNKNOWN : pb::AtomicReply::WRONG_TYPE,
              std::string(wrong_type_text(true)));
    deliver();
    return false;
  }
  if (time().refuses_lifetimes() && any_command(work_, may_begin_lifetime)) {
    give_up();
    return false;
  }
  AtomicLog log(*base, work_.lead->purged, has_removed(*base, work_.lead->plain));
  Draft draft;
  draft.lock = base->lock;
  draft.now_ms = *now_ms;
  const AtomicState& state = draft.key.state;
  alive_until_ = 0;
  if (base->is_live(*now_ms)) {
    alive_until_ = base->expires_at();
    const uint64_t expires_at = draft.lock.empty() ? alive_until_ : base->expiry.expires_at;
    draft.key.state.value.emplace(base->value);
    draft.key.state.expires_at_ms = expires_at;
    draft.key.state.type = base->type;
    if (!runtime().keeps(Rule::kLockHoldsExpiry)) draft.expire();
  }
  // That a value has expired is written down, so no other daemon's clock finds it alive again.
  const bool has_expired = !base->tombstone && base->version && !state.value;
  AtomicLog::LastWrite& last = draft.last;
  if (base->version != storage::kNeverWritten) last = log.last_write(base->version);
  bool is_changed = false;
  for (Bundle& bundle : work_.bundles) {
    if (!run(bundle, log, draft)) continue;
    // A tag of the ballot: under each, a bundle is written once.
    bundle.attempt = work_.lead->ballot.hlc ^ cluster().self.value;
    log.add(bundle.from, bundle.commands.id(), bundle.reply.outcomes(), bundle.attempt);
    is_changed = true;
  }
  is_changed |= has_expired;
  // How large a script makes the value is known only now.
  if (state.value && state.value->size() > base->value.size() + record_bytes_max() &&
      !has_room_for(state.value->size())) {
    return false;
  }
  if (!is_changed && !is_prepared_) {
    prepare();  // others may have written to the key since
    return true;
  }
  if (!is_changed && is_confirmed()) {
    deliver();
    return false;
  }
  // Under a ballot, a deletion of causal values would make the key atomic, and keep causal writers
  // out.
  if (!is_changed && !state.value && !base->ballot && !base->causal.empty()) {
    repair_and_start_over();
    return true;
  }

  if (!runtime().observe(base->version.hlc)) {
    fail(ErrorReply::kUnavailable, "the key was written by a clock that is far ahead of this one");
    return false;
  }
  if (!base->ballot && work_.lead->claimed_until != alive_until_ &&
      runtime().keeps(Rule::kClaimFirst)) {
    claim(*base);
    return true;
  }
  const auto hlc = services().clock.mint();
  if (!hlc) return false;
  const storage::Version version{*hlc, cluster().self};
  log.set_last_write(version, {std::min(last.stored, version), std::min(last.made, version)});
  const std::string log_bytes = log.encode();
  RecordView record{.version = version,
                    .tombstone = !state.value,
                    .value = state.value ? std::string_view(*state.value) : std::string_view(),
                    .causal = base->causal,
                    .ballot = work_.lead->ballot,
                    .log = log_bytes,
                    .type = state.type,
                    .lock = draft.lock};
  if (state.value && state.expires_at_ms != 0) {
    record.expiry = {version, version, state.expires_at_ms};
  }
  is_claiming_ = false;
  propose(record);
  return true;
}

void AtomicRound::repair_and_start_over() {
  pb::Envelope repair = repair_of(work_.key, std::move(work_.lead->record), work_.lead->closed);
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (replies_.agreed(i) && (holders_ >> i & 1) == 0) send_repair(i, repair);
  }
  start_over();
}

void AtomicRound::propose(const RecordView& record) {
  pb::MergeRequest& merge = *merge_.mutable_merge();
  merge.set_record(storage::encode(record));
  merge.set_ballot(work_.lead->ballot.hlc);
  // The claim of an absent key brings nothing back that was purged.
  merge.set_closed(record.version == storage::kNeverWritten ? UINT64_MAX : work_.lead->closed);
  merge.set_operation(id());
  merge.set_epoch(epoch());
  merge.set_partition(partition());
  merge.set_alive_until(alive_until_);
  replies_ = QuorumTally(majority());
  has_proposed_ = true;
  stage_ = Stage::kAccepting;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (reachable(i)) write(i);
  }
}

void AtomicRound::write(uint32_t index) {
  const pb::MergeRequest& merge = merge_.merge();
  if (!is_self(index)) {
    may_be_done_ |= !is_claiming_;
    return send(index, merge_);
  }
  if (is_awaited(index)) return;  // storage always answers
  const auto record = RecordView::parse(merge.record());
  const pb::ReplicaStatus status = services().replica.merge_local(
      id(), epoch(), partition(),
      {.kind = merge.kind(),
       .version = is_claiming_ ? storage::Version{} : record->version,
       .newest_hlc = record->version.hlc,
       .closed = merge.closed(),
       .alive_until = merge.alive_until(),
       .ballot = work_.lead->ballot,
       .is_deletion = record->tombstone,
       .is_claim = is_claiming_,
       .key = merge.key(),
       .record = merge.record()});
  if (status == pb::OK) {
    may_be_done_ |= !is_claiming_;
    return await(index);
  }
  if (!note_refusal(index, status, view().epoch())) note_failure(index, status);
}

void AtomicRound::note_failure(uint32_t index, pb::ReplicaStatus status) {
  replies_.fail(index);
  may_retry_help_ |= status != pb::DISK_FULL && status != pb::STORAGE_ERROR;
  if (status == pb::STORAGE_ERROR) storage_failed_ |= 1u << index;
  if (status == pb::DISK_FULL) note_full_disks(1u << index);
}

void AtomicRound::on_merge_outcome(NodeId from, const MergeOutcome& outcome) {
  const auto index = index_of(from);
  if (stage_ != Stage::kAccepting || !index) return;
  heard_from(*index);
  if (outcome.status == pb::OK) {
    counts(*index) ? replies_.agree(*index) : note_failure(*index, pb::OUTDATED);
  } else if (!note_refusal(*index, outcome.status, outcome.epoch)) {
    note_failure(*index, outcome.status);
    runtime().observe(outcome.stale.hlc);
  }
  advance();
}

void AtomicRound::note_missed() {
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (replies_.agreed(i)) continue;
    if (replies_.failed(i) || !reachable(i) || (expected() >> i & 1) == 0) {
      services().missed.missed(owner(i), work_.key);
    } else {
      services().missed.unanswered(partition());
    }
  }
}

void AtomicRound::restart() {
  differing_ = 0;
  // Its promises may be incomplete, or it is unknown which owners have the record.
  work_.lead.reset();
  stage_ = Stage::kAddressing;
}

void AtomicRound::start_over() {
  work_.lead.reset();
  stage_ = Stage::kAddressing;
  if (refusals_++ == 0) return;
  // Daemons that want the same key would else end each other's attempts for ever.
  const uint64_t most_ms = std::min<uint64_t>(uint64_t{2} << std::min(refusals_, 7u), 200);
  stage_ = Stage::kResting;
  wake_after(std::chrono::milliseconds(1 + runtime().env.random() % most_ms));
}

bool AtomicRound::may_get_majority() const {
  ReplicaSet may_agree = expected() & reachable();
  for (uint32_t i = 0; i < owner_count(); ++i) {
    // Only once: the stream may be back.
    const bool seems_down = refusals_ == 0 && runtime().has_just_lost(owner(i));
    if (seems_down || health().without_streams.contains(owner(i))) may_agree &= ~(1u << i);
  }
  may_agree |= replies_.agreed_set();
  for (const auto& [index, summary] : summaries_) may_agree |= 1u << index;
  return majority().is_met_by(may_agree);
}

// An owner that has restarted refuses all older ballots, and the others may be down.
bool AtomicRound::is_lost() const {
  return replies_.state() == QuorumTally::State::kLost ||
         (replies_.failed_set() != 0 && full() == 0 && !waits_for_room() && !may_get_majority());
}

void AtomicRound::resend() {
  if (stage_ == Stage::kPreparing) differing_ = 0;  // they have had their time
  if (stage_ == Stage::kResting) stage_ = Stage::kAddressing;
  if (stage_ != Stage::kPreparing && stage_ != Stage::kAccepting) return;
  // The owners that count for a claim were heard in an earlier round, and may be silent by now.
  const bool is_outdated = stage_ == Stage::kAccepting && is_claiming_ && !is_prepared_;
  // The silent owners may never answer. Or they are slow, so each attempt waits longer.
  const size_t bytes = std::max(merge_.merge().record().size(), work_.lead->record.size());
  const Duration wait =
      kRetryDelayFirst / 2 * (1u << std::min(refusals_, 4u)) + carrying_time(bytes);
  const bool tries_again = may_retry_help_ && !waits_for_room() && are_silent_for(wait);
  if (replies_.failed_set() != 0 && (is_outdated || tries_again || !may_get_majority())) {
    return start_over();
  }
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (replies_.agreed(i) || replies_.failed(i) || !reachable(i)) continue;
    if (stage_ == Stage::kPreparing) {
      ask(i);
    } else if (may_resend(i, merge_.merge().record().size())) {
      write(i);
    }
  }
}

void AtomicRound::give_up() {
  if (stage_ == Stage::kDeciding && time().refuses_lifetimes())
    return fail(ErrorReply::kTimeout, kClocksDifferWords);
  if (!services().expiry.now_ms()) {
    return fail(ErrorReply::kTimeout,
                runtime().config.name + " leads the key, and says: " + kNoClocksWords);
  }
  const auto is_slow = [this](const auto& told) {
    return told.second.pace != DiskPace::kSound && contains(view().owners(partition()), told.first);
  };
  const char* const why = storage_failed_ != 0 ? kDamageWords
                          : std::ranges::any_of(health().refusals, is_slow)
                              ? "; the disk of an owner is slow, see torc status"
                          : refusals_ > 0
                              ? "; the owners have differed, or promised the key to another leader"
                              : "";
  fail(ErrorReply::kTimeout, who_answered(replies_.agreed_set(), replies_.failed_set()) + why);
}

// All bundles get the error.
void AtomicRound::answer(Reply reply) {
  const ErrorReply& error = std::get<ErrorReply>(reply);
  reply_all(error.code == ErrorReply::kDiskFull ? pb::AtomicReply::DISK_FULL
            : may_be_done_                      ? pb::AtomicReply::UNKNOWN
                                                : pb::AtomicReply::UNAVAILABLE,
            error.message);
  work_.lead.reset();
  done_.push_back(std::move(work_));
}

void AtomicRound::reply_all(pb::AtomicReply::Result result, const std::string& why) {
  for (Bundle& bundle : work_.bundles) {
    bundle.reply.Clear();
    bundle.reply.set_result(result);
    bundle.reply.set_why(why);
  }
}

void AtomicRound::deliver() {
  done_.push_back(std::move(work_));
  finish();
}

// ---- How an AtomicRound gets promises, and the newest record. A large value crosses the network
// only if the leader lacks it.

using storage::RecordView;

bool AtomicRound::call() {
  const auto hlc = services().clock.mint();
  if (!hlc) return false;
  work_.lead.emplace();
  work_.lead->ballot = {*hlc, cluster().self};
  work_.lead->epoch = epoch();
  prepare();
  return true;
}

void AtomicRound::prepare() {
  work_.lead->record.clear();
  work_.lead->purged = 0;
  work_.lead->closed = UINT64_MAX;
  work_.lead->claimed_until.reset();
  work_.lead->known = 0;
  work_.lead->plain.clear();
  expiry_floor_ = 0;
  holders_ = 0;
  summaries_.clear();
  const auto self = index_of(cluster().self);
  whole_ = self && is_compared(*self) ? 1u << *self : ~ReplicaSet{0};
  replies_ = QuorumTally(majority());
  ask_.mutable_read()->set_ballot(work_.lead->ballot.hlc);
  // Else plain writes could keep the key from ever becoming atomic.
  ask_.mutable_read()->set_yields(!has_proposed_);
  stage_ = Stage::kPreparing;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (reachable(i)) ask(i);
  }
}

void AtomicRound::ask(uint32_t index) {
  if (summaries_.contains(index)) return;
  ask_.mutable_read()->set_summary((whole_ >> index & 1) == 0);
  if (send_read(index, ask_) == pb::PROMISED) note_failure(index, pb::PROMISED);
}

void AtomicRound::on_read_outcome(NodeId from, ReadOutcome outcome) {
  const auto index = index_of(from);
  if (!index) return;
  if (stage_ == Stage::kAccepting && is_claiming_) note_late_promise(*index, outcome);
  if (stage_ != Stage::kPreparing && !is_self(*index)) return;
  if (outcome.left_out > 0 && (whole_ >> *index & 1) != 0) return;  // a repeated summary
  heard_from(*index);
  if (stage_ != Stage::kPreparing) {
    // The others were quicker than this daemon's disk, and its write has waited for this read.
    if (stage_ == Stage::kAccepting) write(*index);
    return advance();
  }
  const auto record = RecordView::parse(outcome.record);
  if (outcome.status == pb::OK && record) {
    if (record->version && !record->ballot) {
      const ExpiryClock& expiry = services().expiry;
      work_.lead->plain.push_back(
          {record->is_live(expiry.past_ms()), record->version, record->expiry.version.hlc});
      if (outcome.replaced.version) work_.lead->plain.push_back(outcome.replaced);
    }
    if (outcome.left_out > 0 && is_compared(*index)) {
      summaries_[*index] = std::move(outcome);
    } else {
      join_in(*index, std::move(outcome.record));
      count_promise(*index, outcome);
    }
  } else if (outcome.status == pb::OK || !note_refusal(*index, outcome.status, outcome.epoch)) {
    note_failure(*index, outcome.status == pb::OK ? pb::STORAGE_ERROR : outcome.status);
    if (outcome.status == pb::PROMISED) runtime().observe(outcome.promised);
  }
  advance();
}

void AtomicRound::count_promise(uint32_t index, const ReadOutcome& outcome) {
  work_.lead->known |= 1u << index;
  work_.lead->purged = std::max(work_.lead->purged, outcome.closed);
  work_.lead->closed = std::min(work_.lead->closed, outcome.closed);
  expiry_floor_ = std::max(expiry_floor_, outcome.expiry_floor);
  replies_.agree(index);
}

void AtomicRound::use_summaries() {
  if (summaries_.empty() || waits_for_room()) return;
  const uint32_t self = *index_of(cluster().self);
  if (is_awaited(self) && silence_of(self) < kReadWaitMax) return;
  for (const auto& [index, summary] : std::exchange(summaries_, {})) {
    if (summary.is_summary_of(work_.lead->record)) {
      holders_ |= 1u << index;
      count_promise(index, summary);
    } else {
      whole_ |= 1u << index;
    }
  }
  // The others may be enough.
  if (replies_.state() == QuorumTally::State::kMet && differing_ == 0) return;
  const ReplicaSet unasked = whole_ & ~awaited() & ~replies_.agreed_set() & ~replies_.failed_set();
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((unasked >> i & 1) != 0) ask(i);
  }
}

void AtomicRound::join_in(uint32_t index, std::string record) {
  if (!is_compared(index)) return;
  std::string& base = work_.lead->record;
  const uint32_t bit = 1u << index;
  if (record == base) {
    holders_ |= bit;
    return;
  }
  if (base.empty()) {
    holders_ = bit;
    base = std::move(record);
    return;
  }
  std::string siblings;
  std::string joined = storage::encode(join_replies(
      *RecordView::parse(base), *RecordView::parse(record), siblings, runtime().config.rules));
  if (joined != base) holders_ = joined == record ? bit : 0;
  base = std::move(joined);
}

// ---- How an AtomicRound claims a plain key. Until then owners can forget their promises, or let
// them give way, and take plain writes. None of those that was acknowledged may be lost.

using storage::RecordView;

void AtomicRound::claim(const RecordView& base) {
  RecordView claimed = base;
  if (!base.version) {
    // One owner is enough to spread it, and the others may have taken any write by then.
    claimed.version = storage::kNeverWritten;
    claimed.tombstone = true;
  }
  claimed.claimed_at = std::max(base.claimed_at, work_.lead->ballot.hlc);
  is_claiming_ = true;
  std::string siblings;
  propose(storage::join(claimed, {}, siblings));  // without an expiry that is dead
}

void AtomicRound::note_late_promise(uint32_t index, const ReadOutcome& outcome) {
  const auto held = RecordView::parse(outcome.record);
  if (outcome.status != pb::OK || !held) return;
  const RecordView base = *RecordView::parse(work_.lead->record);
  std::string siblings;
  RecordView joined = storage::join(base, *held, siblings);
  joined.claimed_at = base.claimed_at;
  (joined == base ? work_.lead->known : differing_) |= 1u << index;
}

// An owner can have taken a plain write before its promise, and another one after its own.
bool AtomicRound::counts(uint32_t index) const {
  return !is_claiming_ || (work_.lead->known >> index & 1) != 0;
}

// ---- What an AtomicRound does with the commands of a bundle.

using storage::RecordView;

bool AtomicRound::run(Bundle& bundle, const AtomicLog& log, Draft& draft) {
  pb::AtomicReply& reply = bundle.reply;
  const auto& commands = bundle.commands.commands();
  const bool is_read = std::ranges::all_of(commands, only_reads);
  // The round has begun again, and its earlier write has taken effect: the reply still holds.
  if (log.is_cut_from(bundle.from, bundle.commands.id(), bundle.attempt)) return false;
  bundle.attempt = 0;
  reply.Clear();
  reply.set_is_final(true);
  reply.set_now_ms(draft.now_ms);
  switch (!is_read && runtime().keeps(Rule::kFindInLog)
              ? log.find(bundle.from, bundle.commands.id(), *reply.mutable_outcomes())
              : AtomicLog::Found::kNothing) {
    case AtomicLog::Found::kOutcomes:
      return false;
    case AtomicLog::Found::kUnknown:
      reply.set_result(pb::AtomicReply::UNKNOWN);
      reply.set_why("it was too long ago, or its answer is lost");
      return false;
    case AtomicLog::Found::kNothing:
      break;
  }
  draft.is_changed = false;
  size_t bytes = 0;
  for (const pb::AtomicCommand& command : commands) {
    if (bytes > kOutcomeBytesTarget || (draft.work > kWorkMax && reply.outcomes_size() > 0)) break;
    pb::AtomicOutcome& outcome = *reply.add_outcomes();
    if (command.has_unlock()) unlock(command.unlock(), draft);
    const bool is_locked = !draft.lock.empty() && !command.steps().empty();
    const bool reads = is_locked && only_reads(command);
    if (is_locked && !reads && runtime().keeps(Rule::kLockBlocksWrites)) {
      outcome.set_lock(draft.lock);
      continue;
    }
    outcome = run(command, bundle.from, log, draft);
    if (reads && (command.met_lock().empty() || command.met_lock() == draft.lock))
      outcome.set_lock(draft.lock);
    bytes += outcome.ByteSizeLong();
  }
  if (draft.is_changed) return true;
  if (is_read) return false;
  // That nothing has changed must be written down if another sending, or an earlier attempt of this
  // round, could yet change something.
  const bool is_noted = may_be_done_ || bundle.commands.is_repeated() || bundle.has_rewrite();
  reply.set_is_final(is_noted);
  return is_noted;
}

pb::AtomicOutcome AtomicRound::run(const pb::AtomicCommand& command, NodeId from,
                                   const AtomicLog& log, Draft& draft) {
  pb::AtomicOutcome outcome;
  const storage::Version version = RecordView::parse(work_.lead->record)->version;
  if (command.is_watched() &&
      !is_as_watched(command, draft.key.state, draft.last.stored, version, work_.lead->purged)) {
    outcome.set_is_changed(true);
    return outcome;
  }
  const storage::Version kept{command.kept_hlc(), NodeId{command.kept_node()}};
  const bool is_late = kept && draft.last.made >= kept;
  if (is_late || log.has_plain(from, command)) {
    outcome.add_steps()->set_is_done(true);
    const bool has_removed = !is_late && command.expiry_of() == 0 && log.has_plain_removed();
    outcome.mutable_steps(0)->set_existed(has_removed);
    return outcome;
  }
  Keyspace keyspace{
      .keys = {&draft.key, 1},
      .now_ms = draft.now_ms,
      .margin_ms = services().expiry.begin_ms().value_or(draft.now_ms) - draft.now_ms};
  outcome = apply(command, keyspace);
  draft.work += keyspace.work;
  runtime().work_gate.note(keyspace.work);
  if (only_reads(command) && draft.last.stored != kThisRound && version != storage::kNeverWritten) {
    outcome.set_hlc(version.hlc);
    outcome.set_node(version.node.value);
  }
  if (std::exchange(draft.key.is_written, false) || kept) {
    draft.is_changed = true;
    draft.last = {kThisRound, kept ? kept : kThisRound};
  }
  // A lock is no write: it ends no WATCH.
  if (outcome.steps_size() == 1 && command.steps(0).kind() == pb::AtomicStep::LOCK) {
    draft.lock = command.steps(0).value();
    draft.is_changed = true;
  }
  return outcome;
}

void AtomicRound::unlock(const pb::Unlock& unlock, Draft& draft) {
  if (draft.lock != unlock.lock() && runtime().keeps(Rule::kOwnLockOnly)) return;
  draft.lock.clear();
  draft.is_changed = true;
  if (unlock.has_written()) {
    draft.key.state = state_of(unlock.written());
    draft.last = {kThisRound, kThisRound};
  }
  draft.expire();
}

}  // namespace torc::node
