// Interests: the Topics of this daemon, and its copies of those of the other members. A change goes
// to each living member until that has acknowledged it. Used by the Broker.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "daemon/node/pubsub/link.h"
#include "daemon/node/pubsub/topics.h"

namespace torc::node {

class Interests final : public Part {
 public:
  Interests(Runtime& runtime, const ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // Names this start of the daemon; never 0.
  uint64_t start();
  const Topics& own() const { return own_; }
  // Sent by the next call of spread().
  void set(const std::string& topic, uint32_t subscribers);
  void spread();
  uint64_t version() const { return version_; }
  // Whether all members that answer hold this version.
  bool is_spread(uint64_t version) const;

  struct Copy {
    Topics topics{};
    HeardStart of{};
    uint64_t version = 0;
  };
  // Null if none is held.
  const Copy* copy_of(NodeId member) const;
  // That member has told that it holds no copy of the present start.
  void on_unknown_at(NodeId member);

  void on_interests(const pb::Envelope& message);
  void on_ack(const pb::Envelope& message);
  void on_view_changed();
  void on_deadline(uint64_t cookie) override;

 private:
  static constexpr size_t kChangesKept = 4096;  // a member that lacks older ones gets all topics

  struct Follower {
    uint64_t version = 0;  // that it holds
    bool has_asked = false;
    uint64_t incarnation = 0;  // in gossip; with another it may have started anew
    Unacknowledged sent{};
  };

  void send(NodeId member, Follower& follower);

  Runtime& runtime_;
  const ClusterState& cluster_;
  uint64_t start_ = 0;
  Topics own_;
  uint64_t version_ = 1;             // of no topics; each change adds 1
  std::deque<std::string> changes_;  // the last is that of version_
  std::map<NodeId, Follower> followers_;
  std::map<NodeId, Copy> copies_;
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node
