// HealOperation: makes all living owners of one key hold the same record, without a client. It asks
// all of them, joins what they answer, and writes the result to those that lack a part of it. Large
// values are fetched only when an owner lacks them. An owner whose disk is in doubt counts as dead.
// Driven by the Coordinator, answered to the Healer.
#pragma once

#include <array>
#include <string>

#include "daemon/node/data/operation.h"

namespace torc::node {

class HealOperation final : public Operation {
 public:
  HealOperation(OperationServices& services, RequestId request_id, uint32_t partition,
                HealRequest request);

  void on_merge_outcome(NodeId from, const MergeOutcome& outcome) override;
  void on_read_outcome(NodeId from, ReadOutcome outcome) override;

 private:
  enum class Stage {
    kAsking,    // no request has been sent yet
    kReading,   // waits for the records of all, without large values
    kFetching,  // waits for the newest value
    kPlacing,   // waits until all hold the join
  };

  void advance() override;
  void restart() override;
  void resend() override;
  void give_up() override;
  // To the Healer: an IntegerReply with the number of owners that were written to, or an error.
  void answer(Reply reply) override;
  Semaphore& semaphore() const override { return runtime().permits.repairs; }

  ReplicaSet compared() const { return done_ & compared_; }
  bool is_waiting() const { return (asked_ & ~done_ & reachable()) != 0; }
  void ask(uint32_t index, bool whole);
  // Its storage has failed. The others are healed, and then this is the error.
  void go_on_without(uint32_t index);
  // All that took part hold the same.
  void end_equal();
  // Decides what to do once all records are here.
  void compare();
  // An owner of the newest value, this daemon if it is one. REQUIRES: one of those that are
  // compared has answered.
  uint32_t newest() const;
  void place();
  void write_to(uint32_t index);

  const NodeId member_;  // that must take part
  NodeId failed_{};
  Stage stage_ = Stage::kAsking;
  pb::Envelope ask_;  // the key lives in it
  pb::Envelope merge_;
  ReplicaSet asked_ = 0;
  ReplicaSet done_ = 0;      // of those, as the stage goes
  ReplicaSet compared_ = 0;  // whose records make up the join; the others only get it
  uint32_t written_ = 0;
  uint64_t closed_ = UINT64_MAX;  // the lowest fence of the owners that replied (purge_fence.h)
  uint64_t fence_ = 0;            // the highest that has refused the join
  std::array<ReadOutcome, kReplicasMax> records_{};
};

}  // namespace torc::node
