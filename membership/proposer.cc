#include "membership/proposer.h"

#include <algorithm>
#include <utility>

namespace torc::membership {

void Proposer::begin(std::vector<NodeId> voters, Quorum quorum, TopologyPtr own) {
  voters_ = std::move(voters);
  quorum_ = quorum;
  own_ = std::move(own);
  own_is_out_ = false;
}

void Proposer::start_round(Ballot ballot) {
  phase_ = Phase::kPreparing;
  ballot_ = ballot;
  seen_ = std::max(seen_, ballot);
  yes_.clear();
  refused_.clear();
  value_ballot_ = {};
  value_ = nullptr;
}

bool Proposer::on_promised(NodeId from, Ballot accepted, TopologyPtr value) {
  if (phase_ != Phase::kPreparing || !is_asked(from)) return false;
  yes_.insert(from);
  if (accepted > value_ballot_) {
    value_ballot_ = accepted;
    value_ = std::move(value);
  }
  if (!has_quorum()) return false;
  if (value_ == nullptr) {
    value_ = own_;
    own_is_out_ = own_ != nullptr;
  }
  phase_ = value_ != nullptr ? Phase::kAccepting : Phase::kIdle;
  yes_.clear();
  refused_.clear();
  return true;
}

bool Proposer::on_accepted(NodeId from) {
  if (phase_ != Phase::kAccepting || !is_asked(from)) return false;
  yes_.insert(from);
  if (!has_quorum()) return false;
  phase_ = Phase::kDecided;
  return true;
}

bool Proposer::on_outbid(Ballot promised) {
  if ((phase_ != Phase::kPreparing && phase_ != Phase::kAccepting) || promised <= ballot_) {
    return false;
  }
  seen_ = std::max(seen_, promised);
  ++rounds_lost_;
  phase_ = Phase::kBackingOff;
  return true;
}

void Proposer::on_refused(NodeId from, Holdout why) {
  refused_[from] = why;
}

std::map<NodeId, Proposer::Holdout> Proposer::holdouts() const {
  std::map<NodeId, Holdout> result;
  for (const NodeId voter : voters_) {
    if (yes_.contains(voter)) continue;
    const auto refused = refused_.find(voter);
    result[voter] = refused != refused_.end() ? refused->second : Holdout::kSilent;
  }
  return result;
}

bool Proposer::has_quorum() const {
  const auto votes =
      static_cast<size_t>(std::ranges::count_if(yes_, [this](NodeId id) { return is_voter(id); }));
  return votes >= (quorum_ == Quorum::kAll ? voters_.size() : majority_of(voters_.size()));
}

bool Proposer::is_voter(NodeId id) const {
  return std::binary_search(voters_.begin(), voters_.end(), id);
}

}  // namespace torc::membership
