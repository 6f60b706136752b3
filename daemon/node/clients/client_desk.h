// ClientDesk: has each living member list, close or unblock the connections that an order selects,
// and joins their answers. An order is sent once; a member that does not answer in time is left
// out. Driven by its Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class ClientDesk final : public Part {
 public:
  static constexpr Duration kPatience = std::chrono::seconds(1);
  static constexpr size_t kListBytesMax = 32 << 20;

  ClientDesk(Runtime& runtime, const ClusterState& cluster)
      : runtime_(runtime), cluster_(cluster) {}

  // A daemon that is no member answers for itself.
  void on_request(RequestId id, ClientsRequest request);
  void on_order(const pb::Envelope& message);
  // Of a member, or of this daemon's shell.
  void on_reply(NodeId from, const pb::ClientsReply& reply);
  // What has come of Env::select_clients().
  void on_selected(NodeId asker, pb::ClientsReply reply);
  void on_deadline(uint64_t cookie) override;

  size_t running() const { return surveys_.size(); }

 private:
  struct Survey {
    RequestId id;
    pb::ClientsOrder::Verb verb;
    bool needs_one;
    Instant began;
    std::set<NodeId> awaited{};
    uint64_t count = 0;
    size_t bytes = 0;
    std::map<NodeId, std::string> lines{};  // incomplete beyond kListBytesMax
  };

  static Reply reply_of(const Survey& survey);
  void finish_if_complete(uint64_t operation);

  Runtime& runtime_;
  const ClusterState& cluster_;
  std::map<uint64_t, Survey> surveys_;  // by operation
  // Members that were late, and have not answered since. Orders take turns, so those that have
  // queued meanwhile do not wait for them again.
  std::map<NodeId, Instant> silent_until_;
};

}  // namespace torc::node
