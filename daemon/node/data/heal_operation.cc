#include "daemon/node/data/heal_operation.h"

#include <algorithm>
#include <bit>
#include <tuple>
#include <utility>

#include "storage/reconcile.h"
#include "storage/record.h"

namespace torc::node {

using storage::RecordView;

HealOperation::HealOperation(OperationServices& services, RequestId request_id, uint32_t partition,
                             HealRequest request)
    : Operation(services, request_id, partition), member_(request.member) {
  ask_.mutable_read()->set_key(std::move(request.key));
  // They serve no reads, for as long as it takes an operator to decide.
  for (const NodeId doubtful : health().doubtful_members) {
    if (doubtful != member_) request.left_out.push_back(doubtful);
  }
  leave_out(std::move(request.left_out));
}

void HealOperation::advance() {
  while (!finished()) {
    if (stage_ == Stage::kAsking) {
      address_owners(Rule::kJointReads);
      asked_ = reachable();
      compared_ = to_compare(majority()).members();
      stage_ = Stage::kReading;
      for (uint32_t i = 0; i < owner_count(); ++i) {
        if ((asked_ >> i & 1) != 0) ask(i, false);
      }
    }
    if (is_promised()) {
      // Without steps, the leader writes the record again.
      return go_on_as(AtomicTurn::As::kHeal, ask_.read().key(), {});
    }
    if (full() != 0) return fail(ErrorReply::kDiskFull, "this daemon has no room on its disk");
    if (is_waiting()) return;
    if (stage_ == Stage::kPlacing) return end_equal();
    compare();
  }
}

void HealOperation::on_read_outcome(NodeId from, ReadOutcome outcome) {
  const auto index = index_of(from);
  if (!index || (stage_ != Stage::kReading && stage_ != Stage::kFetching)) return;
  heard_from(*index);
  if (outcome.status == pb::OK && RecordView::parse(outcome.record)) {
    if (stage_ == Stage::kFetching && outcome.left_out > 0) return;  // a late summary
    if ((compared_ >> *index & 1) != 0) closed_ = std::min(closed_, outcome.closed);
    records_[*index] = std::move(outcome);
    done_ |= 1u << *index;
  } else if (!note_refusal(*index, outcome.status, outcome.epoch)) {
    go_on_without(*index);
  }
  advance();
}

void HealOperation::on_merge_outcome(NodeId from, const MergeOutcome& outcome) {
  const auto index = index_of(from);
  if (!index || stage_ != Stage::kPlacing) return;
  heard_from(*index);
  if (outcome.status == pb::OK || outcome.status == pb::STALE) {
    written_ += (done_ >> *index & 1) == 0;
    done_ |= 1u << *index;
  } else if (outcome.status == pb::PROMISED) {
    note_promise();
  } else if (outcome.status == pb::OUTDATED) {
    fence_ = std::max(fence_, outcome.stale.hlc);
    restart();
  } else if (!note_refusal(*index, outcome.status, outcome.epoch)) {
    go_on_without(*index);
  }
  advance();
}

void HealOperation::go_on_without(uint32_t index) {
  failed_ = owner(index);
  asked_ &= ~(1u << index);
  done_ &= ~(1u << index);
}

void HealOperation::restart() {
  stage_ = Stage::kAsking;
  done_ = 0;
  failed_ = {};
  closed_ = UINT64_MAX;
  records_ = {};
}

void HealOperation::resend() {
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((asked_ & ~done_ & reachable()) >> i & 1) {
      if (stage_ == Stage::kPlacing) {
        if (may_resend(i, merge_.merge().record().size())) write_to(i);
      } else {
        ask(i, stage_ == Stage::kFetching);
      }
    }
  }
}

void HealOperation::give_up() {
  fail(ErrorReply::kTimeout, who_answered(done_, 0));
}

void HealOperation::answer(Reply reply) {
  services().healed.emplace_back(request(), std::move(reply));
}

void HealOperation::ask(uint32_t index, bool whole) {
  ask_.mutable_read()->set_summary(!whole);
  ask_.mutable_read()->set_closed(fence_);
  send_read(index, ask_);
}

void HealOperation::end_equal() {
  if (failed_) return fail(ErrorReply::kError, "storage failed: " + cluster().name_of(failed_));
  const auto index = index_of(member_);
  if (index && (done_ >> *index & 1) == 0) {
    return fail(ErrorReply::kUnavailable, cluster().name_of(member_) + " does not answer");
  }
  answer(IntegerReply{written_});
  finish();
}

uint32_t HealOperation::newest() const {
  uint32_t newest = static_cast<uint32_t>(std::countr_zero(compared()));
  for (uint32_t i = newest + 1; i < owner_count(); ++i) {
    if ((compared() >> i & 1) == 0) continue;
    const auto best = RecordView::parse(records_[newest].record);
    const auto other = RecordView::parse(records_[i].record);
    const auto order = std::tuple(best->ballot, best->version, !best->is_shed) <=>
                       std::tuple(other->ballot, other->version, !other->is_shed);
    if (order < 0 || (order == 0 && is_self(i))) newest = i;
  }
  return newest;
}

void HealOperation::compare() {
  if (compared() == 0 && failed_) return end_equal();
  if (compared() == 0) return fail(ErrorReply::kUnavailable, "no owner answers");
  const uint32_t source = newest();
  const ReadOutcome& best = records_[source];
  bool is_equal = true;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((done_ >> i & 1) == 0) continue;
    const ReadOutcome& other = records_[i];
    const bool is_same = other.left_out == best.left_out ? other.record == best.record
                         : other.left_out > 0            ? other.is_summary_of(best.record)
                                                         : best.is_summary_of(other.record);
    is_equal = is_equal && is_same;
  }
  if (is_equal) return end_equal();
  if (best.left_out == 0) return place();
  stage_ = Stage::kFetching;
  done_ &= ~(1u << source);
  asked_ = done_ | 1u << source;
  if (has_room_for(best.record.size() + best.left_out)) ask(source, true);
}

void HealOperation::place() {
  RecordView joined;
  std::string siblings;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((compared() >> i & 1) == 0) continue;
    // The whole value comes from the newest; an older one is gone with the join.
    joined = storage::join(joined, *RecordView::parse(records_[i].record), siblings);
  }
  if (joined == RecordView()) return end_equal();  // a new owner has what failed elsewhere
  merge_ = repair_of(ask_.read().key(), storage::encode(joined), closed_);
  const std::string& record = merge_.merge().record();
  stage_ = Stage::kPlacing;
  ReplicaSet lacking = 0;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    const bool holds = records_[i].left_out == 0 ? records_[i].record == record
                                                 : records_[i].is_summary_of(record);
    if ((done_ >> i & 1) != 0 && !holds) lacking |= 1u << i;
  }
  done_ &= ~lacking;
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((lacking >> i & 1) != 0) write_to(i);
  }
}

void HealOperation::write_to(uint32_t index) {
  ++runtime().metrics.healed_records;
  const pb::ReplicaStatus status = send_repair(index, merge_);
  if (status == pb::PROMISED) note_promise();
  if (status == pb::DISK_FULL) note_full_disks(1u << index);
}

}  // namespace torc::node
