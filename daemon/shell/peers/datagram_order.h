// DatagramOrder: refuses genuine datagrams that somebody recorded and sends again. Each datagram
// carries the hybrid clock of its sender, which rises with every one. So only those are new that
// are above the last of their sender, and not from before this process began. A datagram that was
// overtaken counts as lost. Clocks that are wrong do not matter: a sender whose clock is behind is
// refused only until it has heard any message of this daemon, which moves its clock up. Used by
// GossipSocket, for datagrams that are known to be genuine.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>

#include "daemon/node/base/proto/peer.pb.h"

namespace torc::shell {

class DatagramOrder {
 public:
  // More senders than a cluster has. Then it begins anew, and each may repeat one old datagram.
  static constexpr size_t kSendersMax = 65'536;

  // This daemon sends a datagram.
  void note_sent(const pb::Envelope& message) {
    if (begin_ == 0) begin_ = message.hlc();
  }

  // Whether a datagram of another one is new.
  bool take(const pb::Envelope& message) {
    if (message.hlc() < begin_) return false;
    // Two processes may run under one node id, until one of them stops.
    std::string sender = message.sender() + std::to_string(message.from());
    if (last_.size() >= kSendersMax && !last_.contains(sender)) last_.clear();
    uint64_t& last = last_[std::move(sender)];
    if (message.hlc() <= last) return false;
    last = message.hlc();
    return true;
  }

 private:
  uint64_t begin_ = 0;
  std::unordered_map<std::string, uint64_t> last_;
};

}  // namespace torc::shell
