// Cutover: finds out when the new owners of partitions can take over, and has it agreed on. A
// partition may be settled when every member that had to copy it holds its copy durably. Many are
// settled in one epoch, so a transition is a short chain of epochs. Driven by its Node, on every
// voter.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/partition_set.h"
#include "daemon/node/epochs/proposal.h"

namespace torc::node {

class Cutover final : public Part {
 public:
  // An epoch settles at least this share of what moves, unless so much time has passed or it is the
  // rest.
  static constexpr uint32_t kShare = 8;
  static constexpr Duration kWait = std::chrono::seconds(5);
  // The first of the living voters, by id, proposes at once, each later one so much later.
  static constexpr Duration kStep = std::chrono::seconds(1);
  static constexpr Duration kLookInterval = std::chrono::milliseconds(500);
  // No client waits for the outcome, and slow disks may need so long.
  static constexpr Duration kPatience = std::chrono::seconds(30);

  // `propose` has the change put to the vote; its outcome shows in the next view.
  Cutover(Runtime& runtime, const ClusterState& cluster, Propose propose)
      : runtime_(runtime), cluster_(cluster), propose_(std::move(propose)) {}

  void on_view_changed();
  void on_progress(const pb::Envelope& message);
  // This member durably holds what it had to copy of these partitions.
  void note(NodeId member, uint64_t transition, const PartitionSet& copied);
  void on_deadline(uint64_t cookie) override;

 private:
  // Partitions that can be settled and are not.
  PartitionSet ready() const;
  void look();
  Duration turn() const;  // how long to leave it to voters before this one

  Runtime& runtime_;
  const ClusterState& cluster_;
  const Propose propose_;
  uint64_t transition_ = 0;
  std::map<NodeId, PartitionSet> copied_;
  uint32_t moving_ = 0;              // when the transition was first seen
  std::optional<Instant> ready_at_;  // since when something can be settled
  Instant proposed_until_;           // a proposal is under way
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node
