// Proposer: one proposal for the next epoch: rounds in which it asks the voters to promise, then to
// accept, until a quorum has accepted. If a quorum may already have accepted another record, the
// proposer adopts that record, so all proposals for one epoch decide the same one. A new epoch gets
// a new Proposer. Pure: EpochAgreement sends the messages and passes the time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "membership/ballot.h"
#include "membership/instant.h"
#include "membership/topology.h"

namespace torc::membership {

using TopologyPtr = std::shared_ptr<const Topology>;

class Proposer {
 public:
  enum class Phase : uint8_t {
    kIdle,
    kBackingOff,  // outbid; waits before the next round, so that proposers do not block each other
    kPreparing,   // asks for promises
    kAccepting,   // asks to accept value()
    kDecided,     // a quorum has accepted value()
  };
  // How many voters have to agree.
  enum class Quorum : uint8_t {
    kMajority,
    kAll,  // where the voters are those who are left when a majority is given up. It meets every
           // quorum but those of the given up alone, and that of any other such run.
  };
  // Why a voter has not agreed.
  enum class Holdout : uint8_t { kSilent, kAbstains, kUnfit };

  // Begins a proposal of `own`, unless another record was accepted before; null only completes
  // another proposer's agreement. REQUIRES: voters is not empty.
  void begin(std::vector<NodeId> voters, Quorum quorum, TopologyPtr own);
  // REQUIRES: the ballot is above all that were used or seen.
  void start_round(Ballot ballot);
  void end() { phase_ = Phase::kIdle; }

  // A voter's answer to ballot(); repeated answers are harmless. True if the phase has changed.
  bool on_promised(NodeId from, Ballot accepted, TopologyPtr value);
  bool on_accepted(NodeId from);
  bool on_outbid(Ballot promised);
  void on_refused(NodeId from, Holdout why);

  Phase phase() const { return phase_; }
  Ballot ballot() const { return ballot_; }
  // REQUIRES: kAccepting or kDecided.
  const TopologyPtr& value() const { return value_; }
  // The highest ballot seen.
  Ballot seen() const { return seen_; }
  // In all proposals for the epoch.
  uint32_t rounds_lost() const { return rounds_lost_; }
  bool said_yes(NodeId voter) const { return yes_.contains(voter); }
  const std::vector<NodeId>& voters() const { return voters_; }
  std::map<NodeId, Holdout> holdouts() const;
  // Voters were asked to accept `own`, so it may be decided even if this proposal ends.
  bool own_is_out() const { return own_is_out_; }

 private:
  bool has_quorum() const;
  bool is_voter(NodeId id) const;
  // A standby that proposes answers itself, too, though that is no vote.
  bool is_asked(NodeId id) const { return is_voter(id) || id == ballot_.proposer; }

  Phase phase_ = Phase::kIdle;
  std::vector<NodeId> voters_;  // ordered
  Quorum quorum_ = Quorum::kMajority;
  TopologyPtr own_;
  bool own_is_out_ = false;

  Ballot ballot_;  // of the round
  Ballot seen_;
  uint32_t rounds_lost_ = 0;
  std::set<NodeId> yes_;
  std::map<NodeId, Holdout> refused_;
  Ballot value_ballot_;  // of the record adopted from a promise
  TopologyPtr value_;
};

}  // namespace torc::membership
