// ReadTransaction: transactions that only read, as an optimistic read without locks. They run only
// on values that are a snapshot: each value is steady, or has the version that the read before has
// found. If three reads give no snapshot, they go on as a WriteTransaction, which takes locks.
#pragma once

#include <cstdint>
#include <utility>

#include "daemon/node/coordinator/quorum_read.h"
#include "daemon/node/coordinator/transaction_batch.h"

namespace torc::node {

class ReadTransaction final : public TransactionBatch {
 public:
  ReadTransaction(Coordinator& coordinator, std::vector<Command> transactions, Attempts earlier)
      : TransactionBatch(coordinator, std::move(transactions), Mode::kRead, std::move(earlier)) {}

 private:
  Task<> go() override;
  News judge(Row& row) override { return reader_.judge(row, key_of(row)); }
  void on_base(Row& row) override;
  void read_again();

  QuorumRead reader_{context_, rounds_, attempts};
  uint32_t failed_reads_ = 0;
  bool has_changed_ = false;  // A key may have been written during the present read.
};

}  // namespace torc::node
