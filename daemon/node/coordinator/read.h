// Read: one command that only reads its key, or a pipeline of such commands. It takes one round,
// and no locks. The commands of a pipeline that it answers have seen one snapshot.
#pragma once

#include "daemon/node/coordinator/key_batch.h"
#include "daemon/node/coordinator/quorum_read.h"

namespace torc::node {

class Read final : public KeyBatch {
 public:
  Read(Coordinator& coordinator, std::vector<Command> commands, Attempts attempts);

 private:
  Task<> go() override;
  void prepare_rows();
  News judge(Row& row) override;
  void cut_behind_snapshot();

  QuorumRead reader_{context_, rounds_, attempts};
};

}  // namespace torc::node
