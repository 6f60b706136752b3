#include "daemon/node/identity/twin_relay.h"

#include <algorithm>

namespace torc::node {

void TwinRelay::note_sender(const pb::Envelope& message) {
  const NodeId from{message.from()};
  const Address sender = Address::from_bytes(message.sender());
  if (cluster_.named_in_topology(from) == nullptr) return;
  if (!cluster_.is_elsewhere(from, sender)) {
    const auto at = std::find(last_heard_.begin(), last_heard_.end() - 1, from);
    *at = from;
    std::rotate(last_heard_.begin(), at, at + 1);
  }
  if (!addresses_.contains(from)) {
    std::erase_if(addresses_, [this](const auto& entry) {
      return cluster_.named_in_topology(entry.first) == nullptr;
    });
  }
  auto& addresses = addresses_[from];
  if (addresses[0] != sender) addresses = {sender, addresses[0]};
}

void TwinRelay::send(const Address& to, pb::Envelope& message) {
  message.mutable_duplicate_identity()->set_sequence(++sent_);
  runtime_.send(to, Channel::kStream, message);
  pb::Envelope detour;
  pb::RelayedIdentity& relayed = *detour.mutable_relayed_identity();
  relayed.set_member(cluster_.self.value);
  relayed.set_origin(runtime_.config.peer.to_bytes());
  relayed.set_to(to.to_bytes());
  *relayed.mutable_word() = message.duplicate_identity();
  send_to_last_heard(detour);
}

void TwinRelay::send_to_last_heard(pb::Envelope& message) {
  for (const NodeId id : last_heard_) {
    if (id.value != message.relayed_identity().member() &&
        cluster_.named_in_topology(id) != nullptr)
      runtime_.send(cluster_.address_of(id), Channel::kStream, message);
  }
}

bool TwinRelay::take_first(const pb::DuplicateIdentity& word) {
  if (word.sequence() == 0) return true;
  if (received_.size() == kStartsMax && !received_.contains(word.start())) received_.clear();
  uint64_t& highest = received_[word.start()];
  if (word.sequence() <= highest) return false;
  highest = word.sequence();
  return true;
}

void TwinRelay::pass_on(const pb::Envelope& message) {
  const pb::RelayedIdentity& relayed = message.relayed_identity();
  const NodeId member{relayed.member()};
  const Address to = Address::from_bytes(relayed.to());
  if (cluster_.named_in_topology(member) == nullptr || !to || relayed.word().sequence() == 0)
    return;
  if (!take_first(relayed.word())) return;
  pb::Envelope onward;
  *onward.mutable_relayed_identity() = relayed;
  if (has_heard(member, to)) runtime_.send(to, Channel::kStream, onward);
  // Even then: this daemon may no longer reach the receiver.
  if (message.from() != member.value) return send_to_last_heard(onward);
  for (const pb::TopologyMember& other : cluster_.view->topology().body().members()) {
    const NodeId id{other.id()};
    if (id != member && id != cluster_.self && cluster_.is_live(id))
      runtime_.send(cluster_.address_of(id), Channel::kStream, onward);
  }
}

bool TwinRelay::has_heard(NodeId member, const Address& address) const {
  const auto heard = addresses_.find(member);
  return heard != addresses_.end() && std::ranges::count(heard->second, address) != 0;
}

}  // namespace torc::node
