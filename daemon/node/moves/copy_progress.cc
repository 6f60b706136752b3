// The progress of the CopyReceiver: when a partition is copied, how that becomes durable, and who
// is told.
#include <algorithm>

#include "daemon/node/base/text.h"
#include "daemon/node/moves/copy_receiver.h"
#include "daemon/node/moves/copy_state.pb.h"

namespace torc::node {

bool CopyReceiver::may_live(NodeId member) const {
  return context_.is_live(member) || (context_.now.at < hears_all_at_ && context_.may_live(member));
}

bool CopyReceiver::is_stalled(const Source& source) const {
  return context_.without_streams.contains(source.id) || context_.is_disk_stuck(source.id);
}

size_t CopyReceiver::quorum_of(const Move& move) const {
  if (!context_.keeps(Rule::kMergeSources)) return 1;
  const auto staying = std::ranges::count_if(move.from, [this](NodeId owner) {
    return context_.named_in_topology(owner)->role() != pb::LEAVING || may_live(owner);
  });
  // The replication may have been lowered since force was used, and a shrink drops copies for good.
  const bool shrinks = move.to.size() < move.from.size();
  return sources_needed(move.from.size(), static_cast<size_t>(staying),
                        shrinks ? SIZE_MAX : context_.view->source_ring().replication());
}

bool CopyReceiver::has_copied(uint32_t partition) const {
  const Move move = move_of(partition);
  const std::vector<NodeId> copied = copied_from(partition);
  if (!is_copied(move, context_.self, copied, quorum_of(move))) return false;
  std::vector<NodeId> able;
  for (const Source& source : sources_) {
    if (may_live(source.id) && !source.failed.contains(partition)) able.push_back(source.id);
  }
  return sources_left_out(move, context_.self, copied, able).empty();
}

void CopyReceiver::note_if_copied(uint32_t partition) {
  if (!context_.view->is_settled(partition) && has_copied(partition)) copied_.insert(partition);
}

void CopyReceiver::confirm_soon(Duration delay) {
  if (copied_ == confirmed_ || confirming_ || confirm_timer_ != 0) return;
  confirm_timer_ = context_.deadlines.set(context_.now.at + delay, *this, cookie(kConfirm));
}

void CopyReceiver::confirm() {
  if (confirming_ || copied_ == confirmed_) return;
  // The store may yet be given up, and the sources would drop their copies.
  if (context_.is_doubtful) return confirm_soon(kConfirmInterval);
  const std::optional<uint64_t> floor = expiry_.share_of(floors_);
  if (!floor) return confirm_soon(kConfirmInterval);
  if (expiry_.floor() < *floor) {
    expiry_.raise(*floor);
    return confirm_soon(kNotYet);
  }
  confirming_ = copied_;
  pb::CopyState state;
  state.set_transition(transition_);
  state.set_copied(confirming_->bytes());
  context_.submit(*this, cookie(kConfirm),
                  storage::WriteMeta{{{std::string(kConfirmedName), state.SerializeAsString()}}});
}

void CopyReceiver::on_confirmed(const storage::StorageResult& result) {
  const PartitionSet confirmed = *std::exchange(confirming_, std::nullopt);
  if (result.status.ok()) {
    confirmed_ = confirmed;
    tell();
  }
  confirm_soon(kConfirmInterval);
}

bool CopyReceiver::needs_dead() const {
  return std::ranges::any_of(wanted_.partitions(), [this](uint32_t partition) {
    if (context_.view->is_settled(partition) || copied_.contains(partition)) return false;
    std::vector<NodeId> able;
    for (const Source& source : sources_) {
      if (is_live(source) || source.stored.copied.contains(partition)) able.push_back(source.id);
    }
    const Move move = move_of(partition);
    return !is_copied(move, context_.self, able, quorum_of(move));
  });
}

void CopyReceiver::describe(pb::StatusReply& reply) const {
  if (transition_ == 0) return;
  reply.set_copies(wanted_.size());
  reply.set_copied(confirmed_.size());
  reply.set_copied_bytes(bytes_);
  reply.set_copy_rate(bytes_per_second());
  if (confirmed_.size() >= wanted_.size()) return;
  std::vector<std::string> streams;
  std::vector<std::string> dead;
  bool advances = false;
  for (const Source& source : sources_) {
    const bool lives = context_.is_live(source.id);
    const bool fails =
        lives && std::ranges::any_of(source.failed.partitions(), [this](uint32_t partition) {
          return !copied_.contains(partition);
        });
    advances |= !fails && source.stream;
    if (source.stream || fails)
      streams.push_back(context_.name_of(source.id) + (fails ? " (damaged)" : ""));
    if (!lives) dead.push_back(context_.view->distinct_name(source.id) + " (dead)");
  }
  // What is read again and again up to the same damage gives no time of arrival.
  if ((!advances && !streams.empty()) || context_.is_doubtful) reply.set_copy_rate(0);
  reply.set_copy_waits_for(list_of(std::move(streams.empty() && needs_dead() ? dead : streams)));
}

void CopyReceiver::tell() {
  context_.deadlines.cancel(tell_timer_);
  tell_timer_ = context_.deadlines.set(context_.now.at + kTellInterval, *this, cookie(kTell));
  if (context_.is_doubtful) return;
  pb::Envelope message;
  message.mutable_copy_progress()->set_transition(transition_);
  message.mutable_copy_progress()->set_copied(confirmed_.bytes());
  size_t told = 0;
  for (const NodeId voter : membership::voters(context_.view->topology())) {
    if (told == kListenersMax) return;
    if (!context_.is_live(voter)) continue;
    // One with cut links may find no majority.
    told += context_.reaches(voter) && context_.cuts_of(voter).empty();
    if (voter == context_.self) {
      cutover_.note(voter, transition_, confirmed_);
      continue;
    }
    context_.send(context_.address_of(voter), Channel::kStream, message);
  }
}

}  // namespace torc::node
