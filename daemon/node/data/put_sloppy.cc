// How a PutOperation at level sloppy lets other members stand in for owners.
#include "daemon/node/data/put_operation.h"

namespace torc::node {

// What a stand-in keeps can come back after a deletion, so none is asked without need.
void PutOperation::choose_stand_ins() {
  const ReplicaSet away = (majority().members() & ~reachable()) | silent_ | without_room_;
  if (majority().is_met_by(~away)) return;
  address_stand_ins(away);
  if (const ReplicaSet asked = stand_ins() & ~without_room_) asked_to_keep_ = names(asked);
}

std::string PutOperation::kept_by() const {
  const ReplicaSet keepers = tally_.agreed_set() & stand_ins();
  return keepers != 0 ? names(keepers) : asked_to_keep_;
}

bool PutOperation::replace_silent() {
  const ReplicaSet members = reachable() & ~tally_.agreed_set() & ~stale_ & ~without_room_;
  if (level_.kind != Level::kSloppy || (members & ~silent_) == 0) return false;
  silent_ |= members;
  stage_ = Stage::kAddressing;
  return true;
}

bool PutOperation::replace_full() {
  const ReplicaSet members = full() & ~without_room_;
  if (level_.kind != Level::kSloppy || members == 0 || !lacks_room(quorum_)) return false;
  without_room_ |= members;
  stage_ = Stage::kAddressing;
  return true;
}

void PutOperation::send_to_stand_in(uint32_t index) {
  note_sent();
  if (!is_self(index)) {
    pb::Envelope message;
    *message.mutable_handoff() = merge_.merge();
    return send(index, message);
  }
  if (is_awaited(index)) return;  // storage always answers
  const pb::ReplicaStatus status = services().missed.keep(merge_.merge());
  if (status == pb::OK) return await(index);
  if (note_refusal(index, status, view().epoch())) return;
  tally_.fail(index);
  if (status == pb::DISK_FULL) note_full_disks(1u << index);
}

}  // namespace torc::node
