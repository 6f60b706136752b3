#include "daemon/node/data/get_operation.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/data/causal_context.h"
#include "storage/reconcile.h"

namespace torc::node {

using storage::RecordView;

GetOperation::GetOperation(OperationServices& services, RequestId request_id, uint32_t partition,
                           GetRequest request)
    : Operation(services, request_id, partition), level_(request.level), wanted_(request.wanted) {
  ask_.mutable_read()->set_key(std::move(request.key));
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
  if (outcome.expiry_time != 0) {  // it can be corrected
    expiry_times_[*index] = outcome.expiry_time;
    weak_times_ &= ~(1u << *index);
    if (outcome.is_time_weak) weak_times_ |= 1u << *index;
  }
  is_atomic_ |= outcome.is_atomic;
  if (replies_.agreed(*index) || replies_.failed(*index)) {
    if (stage_ != Stage::kExpiring) return;  // a duplicated reply
    heard_from(*index);
    if (!expiry_is_settled()) hurry();  // the owner's clock is slightly behind
    return advance();
  }
  heard_from(*index);
  no_room_ |= outcome.no_room;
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
  no_room_ = false;
  closed_ = UINT64_MAX;
  closed_highest_ = 0;
  holders_ = claimed_ = weak_times_ = 0;
  expiry_floors_ = {};
  expiry_times_ = {};
  is_atomic_ = false;
  write_back_.clear_message();
}

void GetOperation::resend() {
  if (stage_ == Stage::kExpiring) return ask_expiry();
  if (stage_ != Stage::kReading && stage_ != Stage::kPlacing) return;
  no_room_ = stage_ == Stage::kReading && waits_for_room();
  if (!summaries_.empty() && is_source_late()) set_source(summaries_.front().first);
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
  if (no_room_) return fail(no_room_error());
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
  const RecordView joined = storage::join(*mine, *theirs, siblings);
  expires_at_ = joined.expires_at();
  if (joined == *mine) {
    if (joined == *theirs) holders_ |= bit;
  } else if (joined == *theirs) {
    read_ = std::move(record);
    holders_ = bit;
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
         storage::join(*mine, *theirs, siblings) == *theirs;
}

bool GetOperation::may_be_purged() const {
  if (closed_ == closed_highest_ || holders_ == replies_.agreed_set()) return false;
  const auto record = RecordView::parse(read_);
  assert(record.has_value());
  return storage::oldest_hlc(*record) <= closed_highest_ && context().keeps(Rule::kFenceRepairs);
}

void GetOperation::ask_leader() {
  if (wanted_ == ValueKind::kCausal) return fail(ErrorReply::kWrongType, wrong_type_text(false));
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::GET);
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
  if (is_news) {
    write_back_.clear_message();
    has_changed_result_ = true;
    services().shared_repairs.forget(id());
  }
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((is_news || i == index) && replies_.agreed(i) && (holders_ >> i & 1) == 0) repair(i);
  }
}

void GetOperation::tell_client() {
  const auto record = RecordView::parse(read_);
  assert(record.has_value());
  GetReply reply;
  if (record->version != storage::kNeverWritten) reply.version = record->version;
  if (!reply.version) reply.read_at = context().clock();
  reply.found = storage::is_key(*record);
  reply.causal = record->has_siblings();
  reply.is_atomic = bool{record->ballot};
  if (expires_at_ != 0) {
    // Below a majority one replica's floor is enough. Its time is not: that may be a guess.
    const Expiry judged = judge_expiry();
    reply.found = judged.past == 0 || majority().is_blocked_by(judged.ahead);
    reply.expires_at_ms = static_cast<int64_t>(expires_at_);
    reply.now_ms = static_cast<int64_t>(services().expiry.now_for(partition()).value_or(0));
  }
  if (reply.found && !takes(wanted_, reply.causal)) {
    return fail(ErrorReply::kWrongType, wrong_type_text(reply.causal));
  }
  if (reply.found) reply.value_offset = read_.size() - record->value.size();
  const bool goes_on = awaited() != 0 && go_on_in_background(read_.size());
  if (wanted_ == ValueKind::kCausal) {
    CausalReply causal = causal_reply(ask_.read().key(), *record);
    causal.record_bytes = read_.size();
    answer(std::move(causal));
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

}  // namespace torc::node
