// Repairer: the parts of this room together, as their Node drives them.
#pragma once

#include <string>

#include "daemon/node/repair/comparer.h"
#include "daemon/node/repair/damage_survey.h"
#include "daemon/node/repair/digest_desk.h"
#include "daemon/node/repair/handoff.h"
#include "daemon/node/repair/healer.h"
#include "daemon/node/repair/hints.h"
#include "daemon/node/repair/merge_healer.h"

namespace torc::node {

class Repairer {
 public:
  Repairer(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
           const HealthState& health, DiskState& disk, ExpiryClock& expiry, PurgeFence& fence,
           const Replica& replica, const Healer& healer, Throttle& throttle, TopologyHooks& hooks)
      : healer_(healer),
        leftovers_(runtime, cluster, healer_),
        digests_(runtime, cluster, disk, expiry, fence, replica, leftovers_, hooks),
        comparer_(runtime, cluster, health, disk, expiry, replica, digests_, healer_, throttle),
        hints_(runtime, cluster, time, healer_, comparer_),
        handoff_(runtime, cluster, disk, healer_),
        merge_healer_(runtime, cluster, health, healer_),
        survey_(runtime, cluster, disk) {}

  // Called once, when this daemon has become a member.
  void start();
  void on_view_changed();
  void on_liveness_changed();
  // Of this daemon's disk, or another member's.
  void on_doubt_changed() { comparer_.on_liveness_changed(); }
  void on_links_probed() { comparer_.on_links_probed(); }
  // Records have changed without the Replica, or some cannot be read any more.
  void read_all_again();
  void survey_damage() { survey_.start(); }
  bool surveys_damage() const { return survey_.is_running(); }
  // As the Comparer tells.
  void compare_own() { comparer_.compare_own(); }
  bool take_compared_own() { return comparer_.take_compared_own(); }
  void on_peer_lost(const Address& peer) { hints_.on_peer_lost(peer); }
  void on_gossip(const pb::Envelope& message) { comparer_.on_gossip(message); }
  void on_message(const pb::Envelope& message);
  void on_request(RequestId id, const RepairRequest& request) { comparer_.on_request(id, request); }
  MergeHealer& merge_healer() { return merge_healer_; }
  Handoff& handoff() { return handoff_; }
  // To be called after every input.
  void follow_up();
  // As Handoff tells.
  bool finish() { return handoff_.finish(); }

  // As MissedWrites tells.
  void missed(NodeId owner, const std::string& key) { hints_.missed(owner, key); }
  void unanswered(uint32_t partition) { hints_.unanswered(partition); }
  void describe(pb::StatusReply& reply) const;
  void describe(NodeMetrics& metrics) const;

 private:
  Healer healer_;
  LeftoverCollector leftovers_;
  DigestDesk digests_;
  Comparer comparer_;
  Hints hints_;
  Handoff handoff_;
  MergeHealer merge_healer_;
  DamageSurvey survey_;
};

}  // namespace torc::node
