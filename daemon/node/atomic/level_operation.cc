#include "daemon/node/atomic/level_operation.h"

#include <algorithm>
#include <span>

#include "storage/record.h"

namespace torc::node {
namespace {

// Those that its data moves from, and to; at rest they are the same.
std::array<std::span<const NodeId>, 2> owners_of(const ClusterView& view, const std::string& key) {
  const uint32_t partition = view.partition_of(key);
  const auto owners = view.owners(partition);
  return {owners, view.is_settled(partition) ? owners : view.next_owners(partition)};
}

}  // namespace

bool LevelOperation::is_needed(const ClusterView& view, const std::string& key, Level level) {
  if (level.kind != Level::kAll && level.kind != Level::kCount) return false;
  return std::ranges::any_of(owners_of(view, key), [level](std::span<const NodeId> owners) {
    const auto needed = replicas_needed(level, static_cast<uint32_t>(owners.size()));
    return !needed || *needed > membership::majority_of(owners.size());
  });
}

std::optional<ErrorReply> LevelOperation::refusal_of(const Runtime& runtime,
                                                     const ClusterState& cluster,
                                                     const std::string& key, Level level) {
  for (const auto owners : owners_of(*cluster.view, key)) {
    const auto size = static_cast<uint32_t>(owners.size());
    const auto needed = replicas_needed(level, size);
    if (!needed) return ErrorReply{ErrorReply::kError, needed.error()};
    uint32_t living = 0;
    std::string missing;
    for (const NodeId owner : owners) {
      if (cluster.is_live(owner) || may_yet_be_heard(runtime, cluster, owner)) {
        ++living;
      } else {
        missing += (missing.empty() ? "" : " ") + cluster.name_of(owner);
      }
    }
    if (living < *needed) return too_few_replicas_error(*needed, size, missing);
  }
  return std::nullopt;
}

LevelOperation::LevelOperation(OperationServices& services, std::string key, Decided decided)
    : Operation(services, 0, services.cluster.view->partition_of(key)),
      time_limit_(decided.deadline - services.runtime.now.at),
      decided_(std::move(decided)) {
  ask_.mutable_read()->set_key(std::move(key));
  ask_.mutable_read()->set_summary(true);
}

void LevelOperation::advance() {
  if (!quorum_) {
    address_owners(Rule::kJointWrites);
    const auto quorum = quorum_of(decided_.level);
    if (!quorum) return fail(ErrorReply::kTimeout, "outcome unknown: now it is " + quorum.error());
    quorum_ = *quorum;
    answered_ = 0;
    ask(reachable());
  }
  const Quorum deciders = to_compare(majority());
  if (!wanted_ && deciders.is_met_by(answered_)) {
    wanted_.emplace();
    for (uint32_t i = 0; i < owner_count(); ++i) {
      if ((answered_ & deciders.members()) >> i & 1) wanted_ = std::max(*wanted_, held_[i]);
    }
  }
  if (!wanted_) return;
  if (quorum_->is_met_by(holders()) || has_written_nothing()) {
    for (auto& [id, reply] : decided_.answers) runtime().answer(id, std::move(reply));
    return finish();
  }
  // Mostly the leader's write is about to be synced there.
  if (!is_pausing_ && behind() != 0) {
    is_pausing_ = true;
    pause_ = std::max(pause_, carrying_time(record_bytes_) / 16);  // each look reads the record
    wake_after(std::exchange(pause_, std::min(2 * pause_, kRetryDelayFirst)));
  }
}

void LevelOperation::on_read_outcome(NodeId from, ReadOutcome outcome) {
  const auto index = index_of(from);
  if (!quorum_ || !index) return;
  heard_from(*index);
  const auto record = storage::RecordView::parse(outcome.record);
  if (outcome.status == pb::OK && record) {
    answered_ |= 1u << *index;
    held_[*index] = {record->ballot, record->version};
    record_bytes_ = std::max<size_t>(record_bytes_, outcome.record.size() + outcome.left_out);
  } else {
    note_refusal(*index, outcome.status, outcome.epoch);
  }
  advance();
}

void LevelOperation::resend() {
  is_pausing_ = false;
  if (!quorum_) return;
  const bool is_behind = wanted_ && behind() != 0;
  if (is_behind && age() >= rewrite_after_ + carrying_time(record_bytes_)) ask_leader();
  ask(reachable() & ~(wanted_ ? holders() : answered_));
}

void LevelOperation::give_up() {
  const ReplicaSet missing = quorum_->members() & ~(wanted_ ? holders() : answered_);
  fail(ErrorReply::kTimeout,
       "a majority has decided the command, but too few replicas are known to store it; missing: " +
           names(missing));
}

void LevelOperation::answer(Reply reply) {
  for (const auto& decided : decided_.answers) runtime().answer(decided.first, reply);
}

// A change makes the key atomic. But a plain write may have been found done as it was.
bool LevelOperation::has_written_nothing() const {
  return !wanted_->first && std::ranges::all_of(decided_.answers, [](const auto& decided) {
    return std::holds_alternative<AtomicReply>(decided.second);
  });
}

ReplicaSet LevelOperation::holders() const {
  ReplicaSet holders = 0;
  for (uint32_t i = 0; i < owner_count(); ++i) holders |= ReplicaSet{held_[i] >= *wanted_} << i;
  return holders & answered_;
}

void LevelOperation::ask(ReplicaSet owners) {
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((owners >> i & 1) != 0) send_read(i, ask_);
  }
}

// Nobody waits for the answer.
void LevelOperation::ask_leader() {
  rewrite_after_ = 2 * age();
  pause_ = kRetryDelayRefused;
  services().atomic.push_back(
      {.as = AtomicTurn::As::kHeal, .command = {.key = ask_.read().key(), .command = {}}});
}

}  // namespace torc::node
