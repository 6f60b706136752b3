// TransactionDesk: lets the transactions of this daemon's clients begin. Those that share a key run
// one after the other, in the order in which they came, so that only transactions of different
// daemons meet at a lock. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "daemon/node/transactions/transaction.h"

namespace torc::node {

class TransactionDesk {
 public:
  static constexpr size_t kRunningMax = kSlots / 4;
  // Of those that run. Each brings a value of up to kSmallBytesMax.
  static constexpr size_t kRunningKeysMax = 4 * TransactionRequest::kKeysMax;

  TransactionDesk(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                  const ExpiryClock& expiry)
      : runtime_(runtime),
        cluster_(cluster),
        services_{runtime, time, expiry, {runtime, cluster}} {}

  // Without a deadline it has the usual time. REQUIRES: the view is set.
  void on_request(RequestId id, TransactionRequest request, Instant deadline);
  size_t running() const { return entries_.size(); }

 private:
  struct Entry {
    std::unique_ptr<Transaction> transaction;
    size_t behind = 0;            // on so many keys it is not the first
    Deadlines::Handle timer = 0;  // while it waits
  };

  void start_ready();
  void remove(uint64_t number);

  Runtime& runtime_;
  const ClusterState& cluster_;
  TransactionServices services_;
  std::map<uint64_t, Entry> entries_;  // by number, in the order in which they came
  std::map<std::string, std::set<uint64_t>, std::less<>> lines_;  // by key
  std::set<uint64_t> ready_;                                      // first in all their lines
  uint64_t last_number_ = 0;
  size_t running_ = 0;
  size_t running_keys_ = 0;
};

}  // namespace torc::node
