// EpochAgreement: one voter's part in deciding the next epoch, by single-decree Paxos among the
// voters of the current topology. Two different records are never decided for one epoch, even if
// messages are lost, delayed or duplicated and voters crash: promises and accepted records are
// durable before the voter answers. (The exception is a forced record, if the lost majority comes
// back and decides another one.) Sans-I/O; driven by one Node through AgreementLink.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "membership/acceptor.h"
#include "membership/proposer.h"

namespace torc::membership {

// The outputs. None may call back into the agreement.
class AgreementEnv {
 public:
  virtual ~AgreementEnv() = default;
  // To another voter.
  virtual void send(NodeId to, const pb::Agreement& message) = 0;
  // Makes the bytes durable, replacing the previous ones, then calls on_persisted(). Called for one
  // state at a time; the owner retries after a failure.
  virtual void persist(std::string bytes) = 0;
  virtual uint64_t random() = 0;
  // A voter sent a request about another epoch than this daemon's. The voter holds this epoch with
  // this digest: it is ahead, behind, or on a fork.
  virtual void elsewhere(NodeId who, uint64_t epoch, uint64_t digest) = 0;
  // The next epoch was decided. It is sent to others once this daemon has stored it.
  virtual void decided(TopologyPtr topology) = 0;
};

class EpochAgreement {
 public:
  // A request is repeated after the first delay, then after twice that, up to the maximum.
  static constexpr Duration kResendFirst = std::chrono::milliseconds(300);
  static constexpr Duration kResendMax = std::chrono::seconds(3);
  // A proposer that was outbid waits a random time up to the first value, or to what the lost round
  // had taken, doubled for each lost round up to the maximum. So one of several proposers gets the
  // time that an agreement takes, however slow disks and networks are.
  static constexpr Duration kBackoffFirst = std::chrono::milliseconds(20);
  static constexpr Duration kBackoffMax = std::chrono::seconds(30);
  // The largest body of a record. With the acceptor's state it must still fit a frame.
  static constexpr size_t kRecordBytesMax = 16 * 1024 * 1024;

  EpochAgreement(NodeId self, AgreementEnv& env) : self_(self), env_(env) {}

  // Restores what persist() stored last; false if the bytes are invalid.
  bool resume(std::string_view bytes);
  // This daemon has stored this topology, which is newer than the last one. Ends any proposal for
  // its epoch.
  void set_topology(TopologyPtr topology, Instant now);
  // While set, this voter neither votes nor proposes.
  void set_abstaining(bool abstaining) { abstaining_ = abstaining; }

  // Whether this daemon may propose now: it may vote and does not abstain, and nothing runs.
  bool may_propose() const;
  // Proposes `own` as the next epoch; with null, completes an agreement that another proposer
  // began. Continues until an epoch is decided or withdraw() is called; the topology set next shows
  // the outcome. A forced record is decided by all voters and standbys that it still names, and
  // only they are asked. REQUIRES: may_propose(); `own` follows the current topology and names this
  // daemon.
  void propose(TopologyPtr own, Instant now);
  // Ends the proposal. False: the proposed record may still be decided.
  bool withdraw();

  // `from` is the envelope's. Ignores invalid and old messages, and those of members that may not
  // vote.
  void on_message(NodeId from, const pb::Agreement& message, Instant now);
  void on_persisted(Instant now);
  void on_time(Instant now);
  Instant next_deadline() const { return wake_at_; }

  Proposer::Phase phase() const { return proposer_.phase(); }
  // Voters were asked to accept this daemon's own record, and the proposal is not over.
  bool own_is_out() const { return proposer_.own_is_out(); }
  // The voters whose answers are missing, and why. REQUIRES: a running proposal.
  std::map<NodeId, Proposer::Holdout> holdouts() const { return proposer_.holdouts(); }
  // This voter has accepted a record for the next epoch, or promised one that must end, and does
  // not know whether it was decided.
  bool is_unfinished() const;
  // Whoever completes it needs a record of its own, in case no voter has accepted any.
  bool must_end() const { return acceptor_.must_end(); }

 private:
  struct Answer {
    NodeId to;
    pb::Agreement message;
  };

  bool takes_part(NodeId id) const;
  uint64_t deciding() const { return topology_->epoch() + 1; }
  pb::Agreement message(pb::Agreement::Kind kind, Ballot ballot) const;

  // The voter.
  void on_request(NodeId from, const pb::Agreement& request);
  pb::Agreement vote(const pb::Agreement& request);
  bool fits(const pb::TopologyRecord& record) const;
  TopologyPtr decode_next(const pb::TopologyRecord& record) const;
  void answer_when_durable(NodeId to, pb::Agreement message);
  void persist();

  // The proposer.
  void start_round();
  void ask(bool again);
  void on_answer(NodeId from, const pb::Agreement& answer);
  void advance();

  void deliver(NodeId to, const pb::Agreement& message);
  void drain_own_mail();

  const NodeId self_;
  AgreementEnv& env_;
  Instant now_{};  // of the running call
  TopologyPtr topology_;
  bool abstaining_ = false;

  Acceptor acceptor_;
  bool dirty_ = false;             // the acceptor has changed since the last persist()
  bool persisting_ = false;        // persist() is running
  std::vector<Answer> held_;       // sent after the next persist(); one per voter
  std::vector<Answer> in_flight_;  // sent after the running one

  Proposer proposer_;
  bool is_flush_ = false;     // its own record
  Instant wake_at_ = kNever;  // of the proposer: the next resend or the next round
  Duration resend_delay_ = kResendFirst;
  Instant round_since_{};
  std::vector<pb::Agreement> own_mail_;  // to this daemon itself
};

}  // namespace torc::membership
