// EpochProposer: what this daemon wants of the next epoch: proposals of operators and of the
// transition that runs, newcomers that asked it, and the end of an agreement that others began and
// left. One thing is put to the vote at a time; whatever loses against another value is made anew
// for the epoch that won. Driven by its Node, on every member.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/epochs/agreement_link.h"
#include "daemon/node/epochs/join_desk.h"
#include "daemon/node/epochs/next_epoch.h"
#include "daemon/node/epochs/proposal.h"
#include "daemon/node/epochs/topology_keeper.h"

namespace torc::node {

class EpochProposer final : public Part {
 public:
  // An agreement that takes longer than this raises an alarm.
  static constexpr Duration kStuckAfter = std::chrono::seconds(3);
  // The proposer of an unfinished agreement may have failed. The live voter with the lowest id
  // completes it after this long; each further one waits one step more, so that it normally has
  // nothing to do.
  static constexpr Duration kFinishAfter = std::chrono::seconds(1);
  static constexpr Duration kFinishStep = std::chrono::milliseconds(500);
  // How often the time limits are checked.
  static constexpr Duration kLookInterval = std::chrono::milliseconds(250);

  EpochProposer(Runtime& runtime, const ClusterState& cluster, const HealthState& health,
                const DiskState& disk, TopologyKeeper& keeper, AgreementLink& agreement)
      : runtime_(runtime),
        cluster_(cluster),
        disk_(disk),
        keeper_(keeper),
        agreement_(agreement),
        joins_(runtime, cluster, health, disk, keeper, *this) {}

  // All methods below REQUIRE that the view is set. A change that an operator asked of this daemon;
  // its outcome comes later. Proposals are tried one at a time, in order.
  void propose(Proposal proposal);
  // The outcomes since the last call. The Node takes them after every input.
  std::vector<ProposalOutcome> take_outcomes() { return std::exchange(outcomes_, {}); }
  void on_join(const pb::Envelope& message);

  // The agreement has handled a message, or its state was stored.
  void on_agreement() { look_later(); }
  void on_liveness_changed() { drop_stale_joins(); }
  // Whether this daemon's vote is in doubt has changed.
  void on_doubt_changed() {
    agreement_.on_doubt_changed();
    advance();
  }
  // REQUIRES: the agreement has been told before.
  void on_view_changed();
  // The newest epoch does not name this daemon, so it will not become the view.
  void on_dismissed(const membership::Topology& topology);
  void on_deadline(uint64_t cookie) override;

 private:
  enum Timer : uint64_t { kWindowTimer = JoinDesk::kWindowTimer, kLookTimer };
  enum class Run { kNone, kProposal, kJoins, kFinishing };
  struct Waiting {
    Proposal proposal;
    Instant until;
  };

  // The only place that begins a proposal.
  void advance();
  void give_way_to_force();
  // While they wait for a majority, a newcomer may end, or the member it would replace return.
  void drop_stale_joins();
  // The record of the next epoch with the change. Checks liveness again, since the change may have
  // waited.
  SealedTopology make(const EpochChange& change) const;
  void begin_proposal();
  void begin_joins();
  void begin(Run run, membership::TopologyPtr topology);

  void look();
  void look_later();
  void expire_proposals();
  void finish_what_others_began();
  void show_what_is_stuck();
  size_t voters_before_self() const;  // alive, as far as is known

  void conclude_proposal();
  void conclude(size_t which, ProposalOutcome::Kind kind, std::string words, uint64_t epoch = 0);
  std::string who_is_missing() const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  const DiskState& disk_;
  TopologyKeeper& keeper_;
  AgreementLink& agreement_;

  std::vector<Waiting> proposals_;
  std::vector<ProposalOutcome> outcomes_;
  JoinDesk joins_;
  uint64_t layout_epoch_ = 0;  // that it was told of last

  Run run_ = Run::kNone;
  Instant run_since_;
  uint64_t own_epoch_ = 0;   // the epoch being proposed
  uint64_t own_digest_ = 0;  // 0: completing another proposer's agreement
  std::optional<Instant> finish_at_;
  Deadlines::Handle look_timer_ = 0;
};

}  // namespace torc::node
