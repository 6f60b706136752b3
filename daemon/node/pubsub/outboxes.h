// Outboxes: the publications that wait for each member. They go in batches, the next when the last
// is acknowledged, so they arrive in order and once, whatever their sizes. Those for a member that
// is dead, or too far behind, are dropped. Used by the Broker.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>

#include "daemon/node/pubsub/interests.h"
#include "daemon/node/pubsub/link.h"

namespace torc::node {

class Outboxes final : public Part {
 public:
  static constexpr size_t kBatchBytes = 1 << 20;  // beyond its first publication
  static constexpr size_t kBytesMax = 32 << 20;   // for one member that does not acknowledge

  Outboxes(Runtime& runtime, const ClusterState& cluster, Interests& interests)
      : runtime_(runtime), cluster_(cluster), interests_(interests) {}

  void add(NodeId member, std::shared_ptr<const pb::Publication> publication);
  // A member that acknowledges has more than a batch waiting: publishers are to wait.
  bool is_behind() const;
  // Each publication was acknowledged, or dropped.
  bool is_empty() const { return outboxes_.empty(); }
  size_t bytes_for(NodeId member) const;

  // Acknowledges a batch. False: it has been here before.
  bool take(const pb::Envelope& message);
  void on_ack(const pb::Envelope& message);
  void on_deadline(uint64_t cookie) override;

 private:
  struct Outbox {
    std::deque<std::shared_ptr<const pb::Publication>> waiting{};
    size_t bytes = 0;
    size_t batch = 0;  // so many of the first are under way
    uint64_t sequence = 0;
    Unacknowledged sent{};
  };
  struct Inbox {
    HeardStart of{};
    uint64_t sequence = 0;
  };

  void send(NodeId member, Outbox& outbox);
  bool is_silent(NodeId member, const Outbox& outbox) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  Interests& interests_;
  std::map<NodeId, Outbox> outboxes_;  // none is empty
  std::map<NodeId, Inbox> inboxes_;
  uint64_t last_sequence_ = 0;
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node
