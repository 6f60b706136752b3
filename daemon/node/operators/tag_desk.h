// TagDesk: the tags of this daemon, and operators' orders to change those of any member. Only a
// member itself changes its tags. A change outlasts restarts, until the settings give other tags.
// Driven by its Node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class TagDesk final : public Part {
 public:
  TagDesk(Runtime& runtime, const ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // `stored`: DurableState::tags(). REQUIRES for all: gossip has started.
  void start(const std::string& stored);
  void on_request(RequestId id, const TagRequest& request);
  void on_order(const pb::Envelope& message);
  void on_reply(const pb::TagReply& reply);
  void on_deadline(uint64_t cookie) override;

  size_t running() const { return waiting_.size(); }

 private:
  // Gets the error; empty: done.
  using Done = std::function<void(const std::string&)>;

  void change(const std::string& changes, Done done);
  void finish(uint64_t operation, const std::string& error);

  Runtime& runtime_;
  const ClusterState& cluster_;
  std::map<uint64_t, RequestId> waiting_;  // by operation
};

}  // namespace torc::node
