// Acceptor: what one voter has promised and accepted for one epoch, as in single-decree Paxos
// (Lamport 2001, "Paxos Made Simple", section 2.2). It never accepts a ballot below its promise,
// and a promise only rises. Pure; EpochAgreement makes each change durable before it answers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "membership/ballot.h"

namespace torc::membership {

class Acceptor {
 public:
  explicit Acceptor(uint64_t epoch = 0) : epoch_(epoch) {}

  // The inverse of encode(); nullopt for anything else.
  static std::optional<Acceptor> decode(std::string_view bytes);
  std::string encode() const;

  // False, without a change, if a higher ballot was promised. Repeating the same ballot succeeds.
  bool prepare(Ballot ballot, bool must_end = false);
  bool accept(Ballot ballot, const pb::TopologyRecord& record);

  uint64_t epoch() const { return epoch_; }
  Ballot promised() const { return promised_; }
  Ballot accepted() const { return accepted_; }  // round 0: nothing yet
  const pb::TopologyRecord& record() const { return record_; }
  bool must_end() const { return must_end_; }  // as in pb::Agreement

 private:
  uint64_t epoch_;
  Ballot promised_;
  Ballot accepted_;
  pb::TopologyRecord record_;
  bool must_end_ = false;
};

}  // namespace torc::membership
