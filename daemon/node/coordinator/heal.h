// The two ways to make all living owners of a key equal, for repair/. A Heal copies a record that a
// majority holds to the other owners. If no majority holds the newest record, a HealingWrite stores
// it again under a ballot.
#pragma once

#include <utility>

#include "daemon/node/coordinator/key_batch.h"
#include "daemon/node/coordinator/write.h"

namespace torc::node {

class Heal final : public KeyBatch {
 public:
  Heal(Coordinator& coordinator, std::vector<Command> one_command, Attempts earlier)
      : KeyBatch(coordinator, std::move(one_command), Mode::kRead, std::move(earlier)),
        request_(*commands.front().as<HealRequest>()) {}

  const HealRequest* heal() const override { return &request_; }
  void on_setback(Row& row, News news) override;

 private:
  Task<> go() override;
  News judge(Row& row) override;
  News spread_newest(Row& row);
  void finish(Row& row);

  const HealRequest request_;  // The rounds need it even after the command has left.
  ReplicaSet failed_ = 0;      // The storage of these owners has failed, in either round.
};

class HealingWrite final : public Write {
 public:
  HealingWrite(Coordinator& coordinator, std::vector<Command> one_command, Attempts earlier)
      : Write(coordinator, std::move(one_command), std::move(earlier)),
        request_(*commands.front().as<HealRequest>()) {}

  const HealRequest* heal() const override { return &request_; }
  // A heal waits for all living owners, so clients' writes must not queue behind it.
  bool waits_in_queues() const override { return false; }

 private:
  void finish(Row& row) override;

  const HealRequest request_;
};

}  // namespace torc::node
