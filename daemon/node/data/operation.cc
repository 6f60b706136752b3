#include "daemon/node/data/operation.h"

#include <algorithm>
#include <bit>
#include <cassert>
#include <span>
#include <utility>

#include "daemon/node/base/owners.h"
#include "storage/record.h"

namespace torc::node {

Operation::Operation(OperationServices& services, RequestId request, uint32_t partition)
    : services_(services), request_(request), partition_(partition) {}

Operation::~Operation() {
  services_.repairs.bytes -= kept_bytes_;
}

void Operation::start(OperationId id, Instant began) {
  id_ = id;
  deadline_ = began + time_limit();
  arm(runtime().now.at + kRetryDelayFirst);
  go_on();
}

bool Operation::make_room(size_t bytes) {
  if (waits_for_room()) return false;
  // Twice as much if the record has grown, or one that keeps growing would never fit.
  const size_t wanted = std::min(std::max(bytes, 2 * permit_.bytes()), kRecordBytesMax);
  return semaphore().acquire(permit_, wanted, connection_of(request_), [this] {
    retry_delay_ = kRetryDelayFirst / 2;
    wake_after({});
  });
}

void Operation::on_large(size_t bytes) {
  if (has_room_for(bytes)) wake_after({});
}

void Operation::follow_parcels() {
  for (uint32_t i = 0; i < owner_count_; ++i) {
    const std::optional<Instant> moved = is_awaited(i) && !is_self(i) ? moved_at(i) : std::nullopt;
    const ReplicaSet owner = 1u << i;
    if (!moved) {
      carried_ |= carrying_ & owner;
      continue;
    }
    carrying_ |= owner;
    sent_at_[i] = runtime().now.at;
    if (may_outlast_limit() && (carried_ & owner) == 0)
      deadline_ = std::max(deadline_, *moved + time_limit());
  }
}

void Operation::on_timer() {
  timer_ = 0;
  const Instant now = runtime().now.at;
  follow_parcels();
  if (now >= deadline_) return redialled_for_ ? fail_unreachable() : give_up();
  retry_delay_ = std::min(retry_delay_ * 2, kRetryDelayMax);
  arm(now + retry_delay_);
  is_resending_ = true;
  resend();
  is_resending_ = false;
  go_on();
}

void Operation::on_view_changed() {
  if (has_other_owners()) restart();
  go_on();
}

void Operation::on_doubt_changed() {
  // Also when it ends: until then this daemon did not know which starts of the others count.
  if (epoch_ != 0) restart();
  go_on();
}

bool Operation::has_other_owners() const {
  return epoch_ != 0 && view().changed_at(partition_) > epoch_;
}

void Operation::on_peer_lost(const Address& peer) {
  for (uint32_t waiting = awaited_; waiting != 0; waiting &= waiting - 1) {
    const auto index = static_cast<uint32_t>(std::countr_zero(waiting));
    if (!is_self(index) && cluster().address_of(owners_[index]) == peer) {
      stream_lost_ |= 1u << index;
    }
  }
  if ((awaited_ & stream_lost_) != 0 || redialled_for_) advance();
}

void Operation::on_liveness_changed() {
  if (redialled_for_) advance();
}

void Operation::address_owners(Rule joint) {
  owner_count_ = 0;
  stand_ins_ = 0;
  const auto add = [this](std::span<const NodeId> group) {
    ReplicaSet members = 0;
    for (const NodeId id : group) {
      const uint32_t index = index_of(id).value_or(owner_count_);
      assert(index < owners_.size());
      if (index == owner_count_) owners_[owner_count_++] = id;
      members |= 1u << index;
    }
    return members;
  };
  from_ = add(view().owners(partition_));
  const bool is_joint = !view().is_settled(partition_) && runtime().keeps(joint);
  to_ = is_joint ? add(view().next_owners(partition_)) : from_;
  // Replies to the former owners' requests would count if the id stayed the same.
  if (!has_other_owners() || runtime().keeps(Rule::kFreshTally)) id_ = services_.table.renew(id_);
  epoch_ = view().epoch();
  awaited_ = 0;
  full_ = 0;
  refused_ = 0;
  stream_lost_ = 0;
  sent_at_ = {};
}

// From a member on that depends on the partition, so that all get their share.
void Operation::address_stand_ins(ReplicaSet away) {
  const auto& members = view().topology().body().members();
  int wanted = std::popcount(away & (from_ | to_));
  for (int i = 0; i < members.size() && owner_count_ < owners_.size(); ++i) {
    if (std::popcount(stand_ins_) == wanted) return;
    const auto at = (partition_ + static_cast<uint32_t>(i)) % static_cast<uint32_t>(members.size());
    const NodeId id{members[static_cast<int>(at)].id()};
    const pb::TopologyMember& member = members[static_cast<int>(at)];
    // No purge waits for the writes that a member keeps while it is out.
    if (!membership::takes_data(member) || index_of(id) || !cluster().is_live(id)) continue;
    stand_ins_ |= 1u << owner_count_;
    wanted += away >> owner_count_ & 1;
    owners_[owner_count_++] = id;
  }
}

std::expected<Quorum, std::string> Operation::quorum_of(Level level) const {
  Quorum::Group groups[] = {{.members = from_}, {.members = to_}};
  for (Quorum::Group& group : groups) {
    const auto needed = replicas_needed(level, group.size());
    if (!needed) return std::unexpected(needed.error());
    group.needed = *needed;
    group.members |= stand_ins_;
  }
  return Quorum(groups[0], groups[1]);
}

std::optional<uint32_t> Operation::index_of(NodeId id) const {
  for (uint32_t i = 0; i < owner_count_; ++i) {
    if (owners_[i] == id) return i;
  }
  return std::nullopt;
}

bool Operation::reachable(uint32_t index) const {
  return cluster().is_live(owners_[index]) && !contains(left_out_, owners_[index]);
}

ReplicaSet Operation::reachable() const {
  ReplicaSet found = 0;
  for (uint32_t i = 0; i < owner_count_; ++i) {
    if (reachable(i)) found |= 1u << i;
  }
  return found;
}

bool Operation::check_reachable(const Quorum& quorum) {
  const ReplicaSet found = reachable();
  redialled_for_.reset();
  if (quorum.is_met_by(found)) return true;

  redialled_for_ = quorum;
  const Instant now = runtime().now.at;
  if (redialling_until_ == Instant{}) redialling_until_ = now + kRedialMax;
  ReplicaSet hopeful = 0;
  for (uint32_t i = 0; i < owner_count_; ++i) {
    if ((found >> i & 1) != 0) continue;
    const bool may_answer = now < redialling_until_ && services_.redialer.redial(owners_[i]);
    if (may_answer || may_yet_be_heard(runtime(), cluster(), owners_[i])) hopeful |= 1u << i;
  }
  if (!quorum.is_met_by(found | hopeful)) {
    fail_unreachable();
  } else if (now < redialling_until_ && retry_at_ > redialling_until_) {
    arm(redialling_until_);
  }
  return false;
}

void Operation::note_round_trip(uint32_t index) {
  const Instant now = runtime().now.at;
  const Duration took = now - sent_at_[index];
  services_.round_trips.note(owners_[index], took, now);
  runtime().metrics.replica_round_trips.add(
      static_cast<uint64_t>(took / std::chrono::microseconds(1)), 1);
}

void Operation::fail_unreachable() {
  const ReplicaSet found = reachable();
  // One may have come to life since.
  const Quorum::Group& group = redialled_for_->missed_by(found);
  fail(too_few_replicas_error(group.needed, group.size(), names(group.members & ~found)));
}

bool Operation::note_refusal(uint32_t index, pb::ReplicaStatus status, uint64_t epoch) {
  switch (status) {
    case pb::BEHIND:
    case pb::AHEAD:
    case pb::NOT_OWNER:
    case pb::BUSY:
      break;
    default:
      return false;
  }
  if (status == pb::BUSY && !waits_for_room()) refused_ |= 1u << index;
  if (epoch > view().epoch()) {
    services_.hooks.behind(cluster().address_of(owners_[index]), epoch);
  }
  if (!hurried_) sent_at_[index] = {};  // allows an early retry
  hurry();
  return true;
}

void Operation::hurry() {
  const Instant soon = runtime().now.at + kRetryDelayRefused;
  if (hurried_ || retry_at_ <= soon) return;
  hurried_ = true;
  retry_delay_ = kRetryDelayFirst / 2;
  arm(soon);
}

void Operation::send(uint32_t index, pb::Envelope& message) {
  const Instant now = runtime().now.at;
  // To repeat a message that is still in the queue would make a slow link slower.
  if (is_resending_ && (expected() >> index & 1) != 0 &&
      now - sent_at_[index] <
          std::min(services_.round_trips.limit(owners_[index], now), time_limit() / 2)) {
    return;
  }
  await(index);
  if (runtime().send(cluster().address_of(owners_[index]), Channel::kStream, message)) {
    note_sent(index, now);
  } else {
    stream_lost_ |= 1u << index;
    sent_at_[index] = {};
  }
}

pb::ReplicaStatus Operation::send_read(uint32_t index, pb::Envelope& message) {
  pb::ReadRequest& read = *message.mutable_read();
  if (waits_for_room() && !read.summary()) return pb::OK;
  read.set_bytes_max(static_cast<uint32_t>(record_bytes_max()));
  read.set_operation(id_);
  read.set_epoch(epoch_);
  read.set_partition(partition_);
  tell_times(index, read);
  if (!is_self(index)) return send(index, message), pb::OK;
  if (is_awaited(index)) return pb::OK;  // storage always answers
  const pb::ReplicaStatus status = services_.replica.read_local(id_, epoch_, partition_,
                                                                {.key = read.key(),
                                                                 .expires_at = read.expires_at(),
                                                                 .closed = read.closed(),
                                                                 .ballot = read.ballot(),
                                                                 .yields = read.yields(),
                                                                 .summary = read.summary(),
                                                                 .bytes_max = read.bytes_max()});
  if (status == pb::PROMISED) return status;
  if (!note_refusal(index, status, view().epoch())) await(index);
  return pb::OK;
}

pb::Envelope Operation::repair_of(const std::string& key, std::string record,
                                  uint64_t closed) const {
  pb::Envelope message;
  pb::MergeRequest& merge = *message.mutable_merge();
  merge.set_operation(id_);
  merge.set_epoch(epoch_);
  merge.set_partition(partition_);
  merge.set_key(key);
  merge.set_record(std::move(record));
  merge.set_closed(closed);
  return message;
}

pb::ReplicaStatus Operation::send_repair(uint32_t index, pb::Envelope& message) {
  if (!is_self(index)) return send(index, message), pb::OK;
  if (is_awaited(index)) return pb::OK;  // storage always answers
  const pb::MergeRequest& merge = message.merge();
  const auto record = storage::RecordView::parse(merge.record());
  assert(record.has_value());
  MergeCommand command{.closed = merge.closed(), .key = merge.key(), .record = merge.record()};
  command.describe(*record);
  const pb::ReplicaStatus status =
      services_.replica.merge_local(id_, epoch_, partition_, std::move(command));
  if (status == pb::PROMISED || status == pb::DISK_FULL) return status;
  if (!note_refusal(index, status, view().epoch())) await(index);
  return pb::OK;
}

bool Operation::may_resend(uint32_t index, size_t bytes) const {
  // Messages on a broken stream are lost, so sending again duplicates nothing.
  if ((stream_lost_ >> index & 1) != 0 || sent_at_[index] == Instant{}) return true;
  return runtime().now.at - sent_at_[index] >= carrying_time(bytes);
}

Duration Operation::silence_of(uint32_t index) const {
  return is_awaited(index) ? runtime().now.at - awaited_since_[index] : Duration(0);
}

bool Operation::are_silent_for(Duration time) const {
  const ReplicaSet coming = expected() & reachable();
  for (uint32_t i = 0; i < owner_count(); ++i) {
    if ((coming >> i & 1) != 0 && silence_of(i) < time) return false;
  }
  return true;
}

std::string Operation::who_answered(ReplicaSet answered, ReplicaSet failed,
                                    ReplicaSet wanted) const {
  // Before the deadline, the answers of others may be on their way.
  const ReplicaSet coming = runtime().now.at < deadline_ ? expected() & reachable() : 0;
  const ReplicaSet silent = (from_ | to_) & wanted & ~coming & ~answered & ~failed;
  std::string text;
  const auto add = [&](ReplicaSet owners, const char* did) {
    if (owners == 0) return;
    if (!text.empty()) text += ", ";
    text += names(owners) + did;
  };
  add(answered, " answered");
  add(failed & ~full_, " failed");
  add(failed & full_, " had no room on the disk");
  add(silent & refused_,
      " refused (busy, behind a slow link, without the time, or a disk that is full or in doubt)");
  const char* const silence = text.ends_with(" answered") ? " did not" : " did not answer";
  add(silent & ~refused_,
      waits_for_room() ? " could not be read: no room for the record" : silence);
  return text;
}

void Operation::go_on_as(AtomicTurn::As as, std::string key, pb::AtomicCommand command,
                         Level level) {
  services_.atomic.push_back(
      {as, request_, {std::move(key), std::move(command), level}, deadline_});
  finish();
}

void Operation::answer(Reply reply) {
  const bool is_strict =
      std::holds_alternative<ErrorReply>(reply) && exceeds_majority(asked_level(), view());
  runtime().answer(request_, std::move(reply), deadline_, is_strict);
}

void Operation::fail(ErrorReply error) {
  answer(std::move(error));
  finish();
}

void Operation::fail_for_room(const QuorumTally& replies) {
  fail(ErrorReply::kDiskFull, "too few replicas have room on their disks: " +
                                  who_answered(replies.agreed_set(), replies.failed_set()));
}

bool Operation::go_on_in_background(size_t bytes) {
  const size_t kept = bytes + sizeof(*this);
  if (kept > services_.repairs.bytes_max - services_.repairs.bytes) return false;
  services_.repairs.bytes += kept;
  kept_bytes_ = kept;
  return true;
}

void Operation::finish() {
  finished_ = true;
  permit_ = {};
  runtime().deadlines.cancel(std::exchange(timer_, 0));
}

void Operation::arm(Instant at) {
  runtime().deadlines.cancel(timer_);
  retry_at_ = std::min(at, deadline_);
  timer_ = runtime().deadlines.set(retry_at_, services_.owner, OperationTable::slot_of(id_));
}

std::string Operation::names(ReplicaSet owners) const {
  std::string text;
  for (; owners != 0; owners &= owners - 1) {
    if (!text.empty()) text += ' ';
    const NodeId id = owners_[static_cast<size_t>(std::countr_zero(owners))];
    const std::string name = cluster().name_of(id);
    const pb::TopologyMember* const heir = view().topology().find(name);
    text += heir != nullptr && heir->id() != id.value ? name + " (replaced)" : name;
  }
  return text;
}

}  // namespace torc::node
