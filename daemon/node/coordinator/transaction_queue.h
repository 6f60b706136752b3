// TransactionQueue: lets the transactions of this daemon's clients begin, and try again. Those that
// share a key run in the order in which they came, so that only transactions of different daemons
// meet at a lock. Small ones that wait at the same time run together. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "daemon/node/base/key_hash.h"
#include "daemon/node/coordinator/transaction.h"

namespace torc::node {

class TransactionQueue final : public Part {
 public:
  // That are being read at one time. Each brings a value of up to kSmallBytesMax.
  static constexpr size_t kRunningKeysMax = 4 * Window::kCommandsMax;

  explicit TransactionQueue(CoordinatorContext& context)
      : context_(context), runtime_(context.runtime) {}

  // Without a deadline it has the usual time. A large one has more. REQUIRES: the view is set.
  void on_request(RequestId id, TransactionRequest request, Instant deadline);
  // Takes the commands on one key that have found that they need more. False: there were none.
  bool take_over();
  void on_deadline(uint64_t cookie) override;
  size_t running() const { return entries_.size(); }

 private:
  using Numbers = std::vector<uint64_t>;
  // With which others it may run. Each error takes it one step down.
  enum class Sharing : uint8_t { kNone, kSameKeys, kAny };
  // The numbers of those that want a key, ascending.
  using Line = std::vector<uint64_t>;
  // Those that run together.
  struct Batch {
    Numbers numbers;
    size_t keys = 0;
    bool with_script = false;
    bool with_strangers = false;  // some have no key in common
  };
  struct Entry {
    Transaction::Client client;
    Sharing sharing = Sharing::kNone;
    bool locks = false;          // else it looks without locks
    std::vector<Line*> lines{};  // of its keys, if it locks
    bool is_running = false;
    size_t behind = 0;            // in so many lines it is not the first
    Deadlines::Handle timer = 0;  // while it waits
    uint32_t errors = 0;
    std::shared_ptr<Transaction> transaction{};  // of the first of those that run together
  };

  void enter_lines(uint64_t number, Entry& entry);
  void wait(uint64_t number, Entry& entry);
  void start_soon(Duration delay = {});
  // Adds later ones that wait for nothing but these, up to so many keys in all.
  void gather(Batch& batch, size_t keys_max) const;
  void start(uint64_t first);
  Transaction::Client take(uint64_t number);
  void on_end(const Numbers& numbers, const Transaction::End& end);
  Instant last_begin_of(const Entry& entry) const;
  void refuse(uint64_t number, const ErrorReply& error);
  void remove(uint64_t number);

  CoordinatorContext& context_;
  Runtime& runtime_;
  std::map<uint64_t, Entry> entries_;  // by number, in the order in which they came
  std::unordered_map<std::string, Line, KeyHash> lines_;
  std::set<uint64_t> ready_;  // first in all their lines
  uint64_t last_number_ = 0;
  size_t running_keys_ = 0;
  bool is_start_due_ = false;
};

}  // namespace torc::node
