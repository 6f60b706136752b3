// MemberEvents: one line of JSON for each change that this daemon sees in the members, the epoch
// and the moving of data. It compares the present with what it has told last, so the events always
// add up to what TORC.STATUS shows. Driven by its Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class MemberEvents final : public Part {
 public:
  // Gossip knows the tags of a new member, and that it lives, only once it has heard from it. Its
  // event waits for that, at most so long.
  static constexpr Duration kUnheardMax = std::chrono::seconds(2);

  MemberEvents(Runtime& runtime, const ClusterState& cluster, std::function<void(std::string)> tell)
      : runtime_(runtime), cluster_(cluster), tell_(std::move(tell)) {}

  // After each change of the view; the first tells nothing. REQUIRES: the view is set.
  void look();
  // After gossip has changed what is known of the member.
  void look_at(NodeId member);
  void on_deadline(uint64_t /*cookie*/) override { look(); }

 private:
  struct Member {
    std::string name;
    std::string state;
    membership::Liveness liveness = membership::Liveness::kDead;
    std::string peer;
    std::string client;
    membership::Tags tags;
    std::optional<Instant> joins_by{};  // while its first event waits
  };

  Member present(const pb::TopologyMember& member) const;
  void follow(NodeId id, Member& told, Member now);
  void tell(const char* event);
  void tell(const char* event, NodeId id, const Member& member);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const std::function<void(std::string)> tell_;
  std::map<NodeId, Member> told_;
  uint64_t epoch_ = 0;
  bool is_moving_ = false;
};

}  // namespace torc::node
