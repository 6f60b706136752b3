// TwinRelay: carries the messages between two processes with one node id (twin.h) that may not
// reach each other. Each message also goes to the members that its sender heard last, from there to
// all others, and on to those that these heard last. Each member that has heard the receiver
// delivers it. Driven by its Twin.
#pragma once

#include <array>
#include <map>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class TwinRelay {
 public:
  TwinRelay(Runtime& runtime, const ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // Gossip has come, also of a process that is not counted. REQUIRES, as all below: a view is set.
  void note_sender(const pb::Envelope& message);
  // Sends a DuplicateIdentity directly, and through the members.
  void send(const Address& to, pb::Envelope& message);
  // False if this message, or a later one of its sender, has come another way.
  bool take_first(const pb::DuplicateIdentity& word);
  // A RelayedIdentity of another member.
  void pass_on(const pb::Envelope& message);

 private:
  static constexpr size_t kStartsMax = 4096;

  void send_to_last_heard(pb::Envelope& message);
  bool has_heard(NodeId member, const Address& address) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  std::array<NodeId, 3> last_heard_;                    // the latest first
  std::map<NodeId, std::array<Address, 2>> addresses_;  // of each member, the latest first
  uint64_t sent_ = 0;
  std::map<uint64_t, uint64_t> received_;  // the highest sequence of each start
};

}  // namespace torc::node
