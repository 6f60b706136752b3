#include "membership/epoch_agreement.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace torc::membership {

using Phase = Proposer::Phase;
using Holdout = Proposer::Holdout;

bool EpochAgreement::resume(std::string_view bytes) {
  auto acceptor = Acceptor::decode(bytes);
  if (!acceptor) return false;
  acceptor_ = *std::move(acceptor);
  return true;
}

void EpochAgreement::set_topology(TopologyPtr topology, Instant now) {
  now_ = now;
  topology_ = std::move(topology);
  if (acceptor_.epoch() < deciding()) {
    // Promises for a decided epoch no longer matter.
    acceptor_ = Acceptor(deciding());
    dirty_ = false;
  }
  held_.clear();
  in_flight_.clear();
  own_mail_.clear();
  proposer_ = Proposer();
  wake_at_ = kNever;
}

bool EpochAgreement::takes_part(NodeId id) const {
  const pb::TopologyMember* const member = topology_->find(id);
  return member != nullptr && may_vote(*member);
}

bool EpochAgreement::may_propose() const {
  return topology_ != nullptr && !abstaining_ && takes_part(self_) && phase() == Phase::kIdle &&
         acceptor_.epoch() == deciding();
}

bool EpochAgreement::is_unfinished() const {
  return topology_ != nullptr && acceptor_.epoch() == deciding() &&
         (acceptor_.accepted() || acceptor_.must_end());
}

pb::Agreement EpochAgreement::message(pb::Agreement::Kind kind, Ballot ballot) const {
  pb::Agreement result;
  result.set_kind(kind);
  result.set_epoch(deciding());
  result.set_previous_digest(topology_->digest());
  ballot.to(*result.mutable_ballot());
  return result;
}

void EpochAgreement::on_message(NodeId from, const pb::Agreement& message, Instant now) {
  if (topology_ == nullptr || from == self_ || message.epoch() < 2) return;
  if (topology_->find(from) == nullptr) return;  // not a member
  now_ = now;
  const Ballot ballot = Ballot::from(message.ballot());
  if (!ballot || ballot.round > kRoundMax) return;
  const bool is_request =
      message.kind() == pb::Agreement::PREPARE || message.kind() == pb::Agreement::ACCEPT;
  if (message.epoch() != deciding() || message.previous_digest() != topology_->digest()) {
    if (is_request) env_.elsewhere(from, message.epoch() - 1, message.previous_digest());
    return;
  }
  if (!takes_part(from)) return;
  if (is_request) {
    if (ballot.proposer == from) on_request(from, message);
  } else if (ballot == proposer_.ballot()) {
    on_answer(from, message);
  }
  drain_own_mail();
}

// ---- The voter ----

void EpochAgreement::on_request(NodeId from, const pb::Agreement& request) {
  if (!takes_part(self_)) return;
  pb::Agreement answer = vote(request);
  const bool binds =
      answer.kind() == pb::Agreement::PROMISED || answer.kind() == pb::Agreement::ACCEPTED;
  if (binds) {
    answer_when_durable(from, std::move(answer));
  } else {
    deliver(from, answer);
  }
}

pb::Agreement EpochAgreement::vote(const pb::Agreement& request) {
  const Ballot ballot = Ballot::from(request.ballot());
  // The stored votes are for a later epoch than the topology allows: the disk has lost data, and
  // votes for this epoch may be lost too.
  if (abstaining_ || acceptor_.epoch() != deciding()) {
    return message(pb::Agreement::ABSTAINS, ballot);
  }
  const Ballot promised = acceptor_.promised();
  const Ballot accepted = acceptor_.accepted();
  pb::Agreement answer;
  if (request.kind() == pb::Agreement::PREPARE) {
    if (acceptor_.prepare(ballot, request.must_end())) {
      answer = message(pb::Agreement::PROMISED, ballot);
      if (accepted) {
        accepted.to(*answer.mutable_accepted());
        *answer.mutable_record() = acceptor_.record();
      }
    }
  } else {
    if (!fits(request.record())) return message(pb::Agreement::UNFIT, ballot);
    if (acceptor_.accept(ballot, request.record())) {
      answer = message(pb::Agreement::ACCEPTED, ballot);
    }
  }
  if (answer.kind() == pb::Agreement::NONE) {
    answer = message(pb::Agreement::OUTBID, ballot);
    promised.to(*answer.mutable_promised());
  }
  dirty_ = dirty_ || promised != acceptor_.promised() || accepted != acceptor_.accepted();
  return answer;
}

bool EpochAgreement::fits(const pb::TopologyRecord& record) const {
  return decode_next(record) != nullptr;
}

TopologyPtr EpochAgreement::decode_next(const pb::TopologyRecord& record) const {
  if (record.body().size() > kRecordBytesMax) return nullptr;
  auto next = Topology::decode(record);
  if (!next || (*next)->epoch() != deciding() || (*next)->cluster_id() != topology_->cluster_id() ||
      (*next)->body().previous_digest() != topology_->digest()) {
    return nullptr;
  }
  return *std::move(next);
}

void EpochAgreement::answer_when_durable(NodeId to, pb::Agreement message) {
  if (!dirty_ && !persisting_) return deliver(to, message);
  std::vector<Answer>& waiting = dirty_ ? held_ : in_flight_;
  // Only the latest answer to a voter matters.
  std::erase_if(waiting, [to](const Answer& answer) { return answer.to == to; });
  waiting.push_back({to, std::move(message)});
  if (!persisting_) persist();
}

void EpochAgreement::persist() {
  dirty_ = false;
  persisting_ = true;
  in_flight_ = std::exchange(held_, {});
  env_.persist(acceptor_.encode());
}

void EpochAgreement::on_persisted(Instant now) {
  now_ = now;
  persisting_ = false;
  for (const Answer& answer : std::exchange(in_flight_, {})) deliver(answer.to, answer.message);
  if (dirty_) persist();
  drain_own_mail();
}

// ---- The proposer ----

void EpochAgreement::propose(TopologyPtr own, Instant now) {
  assert(may_propose());
  assert(own == nullptr || fits(own->record()));
  now_ = now;
  is_flush_ = own != nullptr && own->body().flush_epochs() != 0;
  if (own != nullptr && own->body().forced()) {
    std::vector<NodeId> left = survivors(electorate(*topology_), *own);
    proposer_.begin(std::move(left), Proposer::Quorum::kAll, std::move(own));
  } else {
    proposer_.begin(voters(*topology_), Proposer::Quorum::kMajority, std::move(own));
  }
  start_round();
  drain_own_mail();
}

bool EpochAgreement::withdraw() {
  const bool is_out = phase() != Phase::kIdle && proposer_.own_is_out();
  if (phase() != Phase::kDecided) {
    proposer_.end();
    wake_at_ = kNever;
  }
  return !is_out;
}

// The daemon promises a ballot itself before it sends it to others, so that after a restart it
// never uses the same ballot for another value.
void EpochAgreement::start_round() {
  const uint64_t round = std::max(proposer_.seen().round, acceptor_.promised().round) + 1;
  proposer_.start_round({round, self_});
  round_since_ = now_;
  resend_delay_ = kResendFirst;
  ask(false);
}

void EpochAgreement::ask(bool again) {
  const bool accepting = phase() == Phase::kAccepting;
  pb::Agreement request =
      message(accepting ? pb::Agreement::ACCEPT : pb::Agreement::PREPARE, proposer_.ballot());
  if (accepting) *request.mutable_record() = proposer_.value()->record();
  request.set_must_end(is_flush_);
  if (!proposer_.said_yes(self_)) deliver(self_, request);
  if (accepting || proposer_.said_yes(self_)) {
    for (const NodeId voter : proposer_.voters()) {
      if (voter != self_ && !proposer_.said_yes(voter)) env_.send(voter, request);
    }
  }
  if (again) resend_delay_ = std::min(resend_delay_ * 2, kResendMax);
  wake_at_ = now_ + resend_delay_;
}

void EpochAgreement::on_answer(NodeId from, const pb::Agreement& answer) {
  switch (answer.kind()) {
    case pb::Agreement::PROMISED: {
      TopologyPtr value;
      const Ballot accepted = Ballot::from(answer.accepted());
      if (phase() != Phase::kPreparing) return;
      if (accepted) {
        value = decode_next(answer.record());
        if (value == nullptr) return;
      }
      const bool first_own = from == self_ && !proposer_.said_yes(self_);
      if (proposer_.on_promised(from, accepted, std::move(value))) return advance();
      if (first_own) ask(false);
      return;
    }
    case pb::Agreement::ACCEPTED:
      if (proposer_.on_accepted(from)) advance();
      return;
    case pb::Agreement::OUTBID: {
      const Ballot promised = Ballot::from(answer.promised());
      if (promised.round <= kRoundMax && proposer_.on_outbid(promised)) advance();
      return;
    }
    case pb::Agreement::ABSTAINS:
      return proposer_.on_refused(from, Holdout::kAbstains);
    case pb::Agreement::UNFIT:
      return proposer_.on_refused(from, Holdout::kUnfit);
    default:
      return;  // of a later minor version
  }
}

// Begins the new phase.
void EpochAgreement::advance() {
  switch (phase()) {
    case Phase::kIdle:
      wake_at_ = kNever;
      return;
    case Phase::kBackingOff: {
      const uint32_t doublings = std::min(proposer_.rounds_lost() - 1, 10u);
      const Duration first = std::max(kBackoffFirst, now_ - round_since_);
      const Duration most = std::min(first * (1 << doublings), kBackoffMax);
      const auto half = static_cast<uint64_t>(most.count() / 2);
      wake_at_ = now_ + Duration(half + env_.random() % half);
      return;
    }
    case Phase::kPreparing:
      return;  // begins in start_round()
    case Phase::kAccepting:
      resend_delay_ = kResendFirst;
      return ask(false);
    case Phase::kDecided:
      wake_at_ = kNever;
      return env_.decided(proposer_.value());
  }
}

void EpochAgreement::on_time(Instant now) {
  if (now < wake_at_) return;
  now_ = now;
  if (phase() == Phase::kBackingOff) {
    start_round();
  } else {
    ask(true);
  }
  drain_own_mail();
}

// ---- Messages to this daemon itself ----

void EpochAgreement::deliver(NodeId to, const pb::Agreement& message) {
  if (to != self_) return env_.send(to, message);
  own_mail_.push_back(message);
}

void EpochAgreement::drain_own_mail() {
  for (size_t i = 0; i < own_mail_.size(); ++i) {
    const pb::Agreement mail = std::move(own_mail_[i]);
    if (mail.kind() == pb::Agreement::PREPARE || mail.kind() == pb::Agreement::ACCEPT) {
      on_request(self_, mail);
    } else if (Ballot::from(mail.ballot()) == proposer_.ballot()) {
      on_answer(self_, mail);
    }
  }
  own_mail_.clear();
}

}  // namespace torc::membership
