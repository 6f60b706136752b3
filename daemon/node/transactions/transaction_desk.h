// TransactionDesk: lets the transactions of this daemon's clients begin. Those that share a key run
// in the order in which they came, so that only transactions of different daemons meet at a lock.
// Small ones that wait at the same time run together. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/transactions/snapshot.h"
#include "daemon/node/transactions/transaction.h"

namespace torc::node {

class TransactionDesk {
 public:
  static constexpr size_t kRunningMax = kSlots / 4;
  // That are being read at one time. Each brings a value of up to kSmallBytesMax.
  static constexpr size_t kRunningKeysMax = 4 * Window::kSize;

  TransactionDesk(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
                  const ExpiryClock& expiry, Coordinator& coordinator)
      : runtime_(runtime),
        cluster_(cluster),
        services_{runtime, time, expiry, coordinator, {runtime, cluster}} {}

  // Without a deadline it has the usual time. A large one has more. REQUIRES: the view is set.
  void on_request(RequestId id, TransactionRequest request, Instant deadline);
  size_t running() const { return entries_.size(); }

 private:
  using Numbers = std::vector<uint64_t>;
  // With which others it may run. Each failure takes it one step down.
  enum class Sharing : uint8_t { kNone, kSameKeys, kAny };
  struct Entry {
    Transaction::Client client;
    uint64_t age = 0;
    Sharing sharing = Sharing::kNone;
    bool is_in_lines = false;  // else it needs no locks
    bool is_running = false;
    size_t behind = 0;            // on so many keys it is not the first
    Deadlines::Handle timer = 0;  // while it waits
    std::unique_ptr<Snapshot> snapshot{};
    std::unique_ptr<Transaction> transaction{};  // of the first of those that run together
  };

  void enter_lines(uint64_t number);
  void wait(uint64_t number);
  void start_soon();
  void start_snapshot(uint64_t number);
  void start_transaction(uint64_t first);
  // That one, and later ones that wait for nothing but these.
  Numbers gather(uint64_t first) const;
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
  bool is_start_due_ = false;
};

}  // namespace torc::node
