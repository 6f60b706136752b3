#include "daemon/node/data/get_operation.h"

#include <algorithm>
#include <bit>
#include <cassert>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/node/data/causal_context.h"
#include "daemon/node/data/join_replies.h"
#include "storage/reconcile.h"

namespace torc::node {

using storage::RecordView;

GetOperation::GetOperation(OperationServices& services, RequestId request_id, uint32_t partition,
                           GetRequest request)
    : Operation(services, request_id, partition), level_(request.level), wanted_(request.wanted) {
  ask_.mutable_read()->set_key(std::move(request.key));
  set_permitted_bytes(request.bytes_max != 0 ? request.bytes_max : kRecordBytesMax);
}

bool GetOperation::make_room(size_t bytes) {
  if (stage_ != Stage::kRepairing) answer(LargeReply{bytes});
  finish();
  return false;
}

void GetOperation::advance() {
  use_summaries();
  while (!finished()) {
    switch (stage_) {
      case Stage::kAsking: {
        address_owners(Rule::kJointReads);
        const auto quorum = quorum_of(level_);
        if (!quorum) return fail(ErrorReply::kError, quorum.error());
        if (!check_reachable(*quorum)) return;
        replies_ = QuorumTally(to_compare(*quorum));
        placed_ = QuorumTally(majority());
        stage_ = Stage::kReading;
        const ReplicaSet asked = reachable() & compared();
        choose_source(asked);
        for (uint32_t i = 0; i < owner_count(); ++i) {
          if ((asked >> i & 1) != 0) ask(i, i == source_);
        }
        break;
      }

      case Stage::kReading:
        if (replies_.state() == QuorumTally::State::kPending) return;
        if (replies_.state() == QuorumTally::State::kLost) return give_up();
        choose();
        break;

      case Stage::kPlacing:
        if (is_promised()) return ask_leader();
        if (placed_.state() == QuorumTally::State::kPending && !lacks_room(majority())) return;
        if (placed_.state() != QuorumTally::State::kMet) {
          if (read_from_full_owners()) break;
          if (full() != 0 && (expected() & reachable()) != 0) return;  // these may be full, too
          return give_up();
        }
        stage_ = Stage::kExpiring;
        if (!expiry_is_settled()) ask_expiry();
        break;

      case Stage::kExpiring:
        if (!expiry_is_settled()) return;
        if (needs_leader()) return ask_leader();
        tell_client();
        break;

      case Stage::kRepairing:
        if (awaited() != 0) return;
        finish();
        break;
    }
  }
}

void GetOperation::on_read_outcome(NodeId from, ReadOutcome outcome) {
  const auto index = index_of(from);
  if (stage_ == Stage::kAsking || !index) return;
  expiry_floors_[*index] = std::max(expiry_floors_[*index], outcome.expiry_floor);
  if (outcome.is_time_weak) {
    without_time_ |= 1u << *index;
  } else if (outcome.expiry_time != 0) {  // it can be corrected
    expiry_times_[*index] = outcome.expiry_time;
  }
  is_atomic_ |= outcome.is_atomic;
  if (replies_.agreed(*index) || replies_.failed(*index)) {
    if (stage_ != Stage::kExpiring) return;  // a duplicated reply
    heard_from(*index);
    if (!expiry_is_settled()) hurry();  // the owner's clock is slightly behind
    return advance();
  }
  heard_from(*index);
  if (outcome.status == pb::OK && is_compared(*index)) note_fence(outcome.closed);
  if (outcome.status == pb::OK && outcome.left_out > 0) {
    std::erase_if(summaries_, [&](const Summary& summary) { return summary.first == *index; });
    summaries_.emplace_back(*index, std::move(outcome));
  } else if (outcome.status == pb::OK) {
    note_record(*index, std::move(outcome.record));
  } else if (!note_refusal(*index, outcome.status, outcome.epoch)) {
    replies_.fail(*index);
    if (stage_ == Stage::kPlacing) placed_.fail(*index);
  }
  advance();
}

void GetOperation::on_merge_outcome(NodeId from, const MergeOutcome& outcome) {
  const auto index = index_of(from);
  if (!index || !replies_.agreed(*index)) return;  // nothing was written back there
  heard_from(*index);
  if (outcome.status == pb::OUTDATED && stage_ != Stage::kRepairing) {
    fence_ = std::max(fence_, outcome.stale.hlc);
    restart();
  } else if (stage_ == Stage::kPlacing) {
    // A replica that is STALE stores a newer record, which covers this one.
    if (outcome.status == pb::OK || outcome.status == pb::STALE) {
      placed_.agree(*index);
    } else if (!note_refusal(*index, outcome.status, outcome.epoch)) {
      note_failed_write(*index, outcome.status);
    }
  }
  advance();
}

void GetOperation::restart() {
  if (stage_ == Stage::kRepairing) return finish();
  stage_ = Stage::kAsking;
  read_.clear();
  expires_at_ = 0;
  summaries_.clear();
  closed_ = UINT64_MAX;
  closed_highest_ = 0;
  holders_ = claimed_ = without_time_ = 0;
  expiry_floors_ = {};
  expiry_times_ = {};
  is_atomic_ = false;
  write_back_.clear_message();
}

void GetOperation::resend() {
  if (stage_ == Stage::kExpiring) return ask_expiry();
  if (stage_ != Stage::kReading && stage_ != Stage::kPlacing) return;
  if (!summaries_.empty() && is_source_late()) source_ = summaries_.front().first;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (!reachable(i) || (stage_ == Stage::kReading && !is_compared(i))) continue;
    if (!replies_.agreed(i) && !replies_.failed(i)) {
      const bool has_summary = std::ranges::count(summaries_, i, &Summary::first) > 0;
      if (i == source_ || !has_summary) ask(i, i == source_);
    } else if (stage_ == Stage::kPlacing && !placed_.agreed(i) && !placed_.failed(i) &&
               may_resend(i, read_.size())) {
      write_back(i);
    }
  }
}

void GetOperation::give_up() {
  if (stage_ == Stage::kRepairing) return finish();
  if (stage_ == Stage::kExpiring && !services().expiry.now_ms()) {
    return fail(no_time_error());
  }
  if (stage_ == Stage::kExpiring) {
    return fail(ErrorReply::kTimeout,
                "too few replicas have confirmed whether the lifetime of the value is over: " +
                    who_answered(replies_.agreed_set(), replies_.failed_set(), compared()));
  }
  if (stage_ == Stage::kPlacing && lacks_room(majority())) return fail_for_room(placed_);
  const QuorumTally& tally = stage_ == Stage::kPlacing ? placed_ : replies_;
  ReplicaSet answered = tally.agreed_set();
  for (const auto& [index, summary] : summaries_) {
    if (stage_ == Stage::kReading && index != source_) answered |= 1u << index;
  }
  std::string who =
      who_answered(answered & ~tally.failed_set(), tally.failed_set(), tally.quorum().members());
  if (tally.state() == QuorumTally::State::kLost) {
    fail(ErrorReply::kError, "storage failed: " + who);
  } else {
    if (answered != tally.agreed_set()) who += "; the large value itself has not come";
    fail(ErrorReply::kTimeout, std::move(who));
  }
}

void GetOperation::note_record(uint32_t index, std::string record) {
  if (stage_ != Stage::kReading) return note_late_record(index, std::move(record));
  join_in(index, std::move(record)) ? replies_.agree(index) : replies_.fail(index);
}

void GetOperation::note_holder(uint32_t index) {
  holders_ |= 1u << index;
  replies_.agree(index);
  if (stage_ != Stage::kReading) placed_.agree(index);
}

void GetOperation::ask(uint32_t index, bool whole) {
  pb::ReadRequest& read = *ask_.mutable_read();
  read.set_summary(!whole);
  read.set_expires_at(expires_at_);
  read.set_closed(fence_);
  send_read(index, ask_);
}

bool GetOperation::join_in(uint32_t index, std::string record) {
  const uint32_t bit = 1u << index;
  if (record == read_) {
    holders_ |= bit;
    return true;
  }
  const auto mine = RecordView::parse(read_);
  const auto theirs = RecordView::parse(record);
  assert(mine.has_value());
  if (!theirs) return false;
  std::string siblings;
  const RecordView joined = join_replies(*mine, *theirs, siblings, runtime().config.rules);
  expires_at_ = joined.expires_at();
  if (joined == *mine) {
    if (holds(*theirs, joined)) holders_ |= bit;
  } else if (joined == *theirs) {
    holders_ = (holds(*mine, joined) ? holders_ : 0) | bit;
    read_ = std::move(record);
  } else {
    read_ = storage::encode(joined);
    holders_ = 0;
  }
  return true;
}

bool GetOperation::covers(const std::string& record) const {
  if (record == read_ || read_.empty()) return true;  // those who were compared have nothing
  const auto mine = RecordView::parse(read_);
  const auto theirs = RecordView::parse(record);
  std::string siblings;
  // What was written under a newer ballot may not build on this one.
  return mine && theirs && mine->ballot == theirs->ballot &&
         holds(*theirs, storage::join(*mine, *theirs, siblings));
}

bool GetOperation::may_be_purged() const {
  if (closed_ == closed_highest_ || holders_ == replies_.agreed_set()) return false;
  const auto record = RecordView::parse(read_);
  assert(record.has_value());
  return storage::oldest_hlc(*record) <= closed_highest_ && runtime().keeps(Rule::kFenceRepairs);
}

void GetOperation::ask_leader() {
  if (wanted_ == ValueKind::kCausal) return fail(ErrorReply::kWrongType, wrong_type_text(false));
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::GET);
  command.set_returned_bytes_max(record_bytes_max());
  go_on_as(AtomicTurn::As::kGet, ask_.read().key(), std::move(command));
}

void GetOperation::choose() {
  if (!to_compare(majority()).is_met_by(replies_.agreed_set())) {
    // Below a majority a read promises nothing, so there is nothing to make sure of.
    tell_client();
    finish();
    return;
  }
  if (may_be_purged()) {
    fence_ = closed_highest_;
    return restart();
  }
  if (!RecordView::parse(read_)->lock.empty()) return ask_leader();
  stage_ = Stage::kPlacing;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (replies_.failed(i)) placed_.fail(i);
    if (!replies_.agreed(i)) continue;
    if ((holders_ >> i & 1) != 0) {
      placed_.agree(i);
    } else {
      repair(i);
    }
  }
  if (reads_full_owners_ && holders_ != replies_.agreed_set()) {  // the full ones differ, too
    leave_out({});
    return ask_unheard(reachable());
  }
  const ReplicaSet others = majority().members() & ~compared();
  if (others != 0 && !majority().is_met_by(reachable() & compared())) ask_unheard(others);
}

// The result is already fixed. Before the client's answer, a late record only shows whether one
// more replica stores it; afterwards, newer data in it is passed on to the other replicas too.
void GetOperation::note_late_record(uint32_t index, std::string record) {
  if (!RecordView::parse(record)) {
    replies_.fail(index);
    if (stage_ == Stage::kPlacing) placed_.fail(index);
    return;
  }
  replies_.agree(index);
  if (stage_ != Stage::kRepairing || !is_compared(index)) {
    if (covers(record)) {
      placed_.agree(index);
    } else {
      repair(index);
    }
    return;
  }
  if (record == read_) return;
  const std::string before = read_;
  join_in(index, std::move(record));
  const bool is_news = read_ != before;
  if (is_news) write_back_.clear_message();
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((is_news || i == index) && replies_.agreed(i) && (holders_ >> i & 1) == 0) repair(i);
  }
}

GetReply reply_to_read(const RecordView& record, const Runtime& runtime,
                       const ExpiryClock& expiry) {
  GetReply reply;
  if (record.version != storage::kNeverWritten) reply.version = record.version;
  if (!reply.version) reply.read_at = runtime.clock();
  reply.found = record.is_live(0);
  reply.causal = record.has_siblings();
  reply.is_atomic = bool{record.ballot};
  reply.type = record.type;
  // A lock only holds the expiry off.
  reply.expires_at_ms =
      static_cast<int64_t>(record.lock.empty() ? record.expires_at() : record.expiry.expires_at);
  if (reply.expires_at_ms != 0) reply.now_ms = static_cast<int64_t>(expiry.begin_ms().value_or(0));
  return reply;
}

void GetOperation::tell_client() {
  const auto record = RecordView::parse(read_);
  assert(record.has_value());
  GetReply reply = reply_to_read(*record, runtime(), services().expiry);
  if (expires_at_ != 0) {
    // Below a majority one replica's floor is enough. Its time is not: that promises nothing.
    const Expiry judged = judge_expiry();
    reply.found &= judged.past == 0 || majority().is_blocked_by(judged.ahead);
  }
  if (reply.found && !takes(wanted_, reply.causal)) {
    return fail(ErrorReply::kWrongType, wrong_type_text(reply.causal));
  }
  if (reply.found) reply.value_offset = read_.size() - record->value.size();
  const bool goes_on = awaited() != 0 && go_on_in_background(read_.size());
  if (wanted_ == ValueKind::kCausal) {
    answer(causal_reply(ask_.read().key(), *record));
  } else {
    reply.record = goes_on ? read_ : std::move(read_);
    answer(std::move(reply));
  }
  if (goes_on) {
    stage_ = Stage::kRepairing;
  } else {
    finish();
  }
}

// ---- How a GetOperation gets a large value from one owner, the source, and summaries from the
// others.

using storage::RecordView;

namespace {

// As much of this summary's record as a join with `known` needs, if that is at hand: an older plain
// value is not needed, and the same one, as after an EXPIRE, is in `known`.
std::optional<std::string> completed(const ReadOutcome& summary, const std::string& known) {
  const auto mine = RecordView::parse(known);
  const auto theirs = RecordView::parse(summary.record);
  if (!mine || !theirs || mine->ballot || theirs->ballot) return std::nullopt;
  if (mine->version > theirs->version) return summary.record;
  if (mine->version != theirs->version || mine->value.size() != summary.left_out)
    return std::nullopt;
  return std::string(summary.record).append(mine->value);
}

}  // namespace

bool GetOperation::is_source_late() const {
  if (!source_) return false;
  const Duration silence = silence_of(*source_);
  // This daemon's own reads do not get lost, but wait for others. To read the record elsewhere,
  // too, would make all of them slower.
  if (index_of(cluster().self) == source_) return silence >= kReadWaitMax;
  // It is busy with this record, or with those before it.
  const Instant moved = std::max(moved_at(*source_).value_or(Instant()),
                                 runtime().parcels.moved_at(cluster().address_of(owner(*source_))));
  if (runtime().now.at - moved < kReadWaitMax) return false;
  return silence >= carrying_time(summaries_.front().second.left_out);
}

void GetOperation::choose_source(ReplicaSet asked) {
  const auto self = index_of(cluster().self);
  // This daemon needs no network. Of the others, the first that tells the size is asked.
  source_ = self && (asked >> *self & 1) != 0 ? self : std::nullopt;
}

void GetOperation::use_summaries() {
  if (summaries_.empty()) return;
  for (auto& [index, summary] : std::exchange(summaries_, {})) {
    if (replies_.agreed(index) || replies_.failed(index)) continue;
    if (summary.is_summary_of(read_)) {
      note_holder(index);
    } else if (auto record = completed(summary, read_)) {
      note_record(index, *std::move(record));
    } else if (!has_room_for(summary.record.size() + summary.left_out)) {
      return;
    } else if (awaits_source()) {
      summaries_.emplace_back(index, std::move(summary));
    } else {
      source_ = index;
      ask(index, true);
    }
  }
}

// ---- How a GetOperation finds out whether what it read has expired (expiry_clock.h).

using storage::RecordView;

GetOperation::Expiry GetOperation::judge_expiry() const {
  Expiry judged;
  ReplicaSet reached = 0;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if (!replies_.agreed(i)) continue;
    if (expiry_times_[i] >= expires_at_) reached |= 1u << i;
    if (expiry_floors_[i] >= expires_at_) {
      judged.past |= 1u << i;
    } else if (expiry_times_[i] != 0 && expiry_times_[i] < expires_at_) {
      judged.ahead |= 1u << i;
    }
  }
  if (without_time_ == 0 || reached != 0) return judged;
  // The floors alone keep "expired" final. So an owner without the time counts as ahead if its
  // floor is, and the daemons that know the time all say so.
  const std::optional<uint64_t> own = services().expiry.now_ms();
  if (own ? *own < expires_at_ : judged.ahead != 0)
    judged.ahead |= without_time_ & replies_.agreed_set() & ~judged.past;
  return judged;
}

bool GetOperation::expiry_is_settled() const {
  if (expires_at_ == 0) return true;
  if (time().is_searching) return false;
  const Expiry judged = judge_expiry();
  if (majority().is_met_by(judged.past)) return true;
  // A shed value has expired by some owner's floor, which the time of the others is about to reach.
  return majority().is_blocked_by(judged.ahead) && !RecordView::parse(read_)->is_shed;
}

bool GetOperation::needs_leader() const {
  if (wanted_ == ValueKind::kCausal || expires_at_ == 0) return false;
  // Owners that run an older version do not say it.
  if (!is_atomic_ && !RecordView::parse(read_)->ballot) return false;
  return majority().is_met_by(judge_expiry().past) && runtime().keeps(Rule::kEndByLeader);
}

void GetOperation::ask_expiry() {
  const ReplicaSet past = judge_expiry().past;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((past >> i & 1) == 0 && reachable(i)) ask(i, false);
  }
}

// ---- How a GetOperation writes its result back to owners that lack it.

void GetOperation::repair(uint32_t index) {
  ++runtime().metrics.read_repairs;
  write_back(index);
}

void GetOperation::write_back(uint32_t index) {
  if (!write_back_.has_merge()) write_back_ = repair_of(ask_.read().key(), read_, closed_);
  const pb::ReplicaStatus status = send_repair(index, write_back_);
  if (status == pb::PROMISED || status == pb::DISK_FULL) note_failed_write(index, status);
}

void GetOperation::note_failed_write(uint32_t index, pb::ReplicaStatus status) {
  if (status == pb::PROMISED && storage::RecordView::parse(read_)->has_siblings()) {
    // A claim at a minority of the owners can be one that has lost to these causal values. Its
    // owner takes them when that round is over.
    claimed_ |= 1u << index;
    if (majority().is_met_by(~claimed_ | placed_.agreed_set())) return;
  }
  placed_.fail(index);
  if (status == pb::DISK_FULL) note_full_disks(1u << index);
  if (status == pb::PROMISED) note_promise();
}

bool GetOperation::read_from_full_owners() {
  const bool are_enough = majority().is_met_by(full()) && quorum_of(level_)->is_met_by(full());
  if (!are_enough || std::exchange(reads_full_owners_, true)) return false;
  std::vector<NodeId> others;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((full() >> i & 1) == 0) others.push_back(owner(i));
  }
  leave_out(std::move(others));
  restart();
  return true;
}

void GetOperation::ask_unheard(ReplicaSet owners) {
  owners &= reachable() & ~replies_.agreed_set() & ~replies_.failed_set();
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((owners >> i & 1) != 0) ask(i, false);
  }
}

}  // namespace torc::node
