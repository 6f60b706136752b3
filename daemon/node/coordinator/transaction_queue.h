// TransactionQueue: lets the transactions of this daemon's clients begin, and try again. Those that
// share a key run in the order in which they came, so that only transactions of different daemons
// meet at a lock. Small ones that wait at the same time run together, and so do those of a
// pipeline. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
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

  struct Arrival {
    RequestId id;
    TransactionRequest request;
  };

  explicit TransactionQueue(CoordinatorContext& context)
      : context_(context), runtime_(context.runtime) {}

  // Without a deadline it has the usual time. A large one has more. REQUIRES: the view is set.
  void on_request(RequestId id, TransactionRequest request, Instant deadline);
  // The first ones run as one, in their order. Those that cannot, or fail to, are returned.
  void on_pipeline(std::vector<Arrival> arrivals);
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
  using Lines = std::unordered_map<std::string, Line, KeyHash>;
  using Clients = std::vector<Transaction::Client>;
  // Those that run together.
  struct Batch {
    Numbers numbers;
    size_t keys = 0;
    size_t clients = 0;
    bool with_script = false;
    bool with_strangers = false;  // some have no key in common
  };
  struct Entry {
    Clients clients;  // one, or those of a pipeline
    Sharing sharing = Sharing::kNone;
    bool has_script = false;
    bool locks = false;                       // else it looks without locks
    std::vector<Lines::value_type*> lines{};  // of its keys, if it locks
    bool is_running = false;
    size_t behind = 0;            // in so many lines it is not the first
    Deadlines::Handle timer = 0;  // while it waits
    uint32_t errors = 0;
    std::shared_ptr<Transaction> transaction{};  // of the first of those that run together
  };

  // Nullopt: it is answered.
  std::optional<Transaction::Client> admit(RequestId id, TransactionRequest request,
                                           Instant deadline);
  void enter(Clients clients, Sharing sharing);
  void enter_lines(uint64_t number, Entry& entry);
  void wait(uint64_t number, Entry& entry);
  void start_soon(Duration delay = {});
  // Adds later ones that wait for nothing but these. Those that share no key with them bring the
  // batch to `keys_max` at most.
  void gather(Batch& batch, size_t keys_max) const;
  void start(uint64_t first);
  const Clients& take(uint64_t number);
  void on_end(const Numbers& numbers, const Transaction::End& end);
  Instant last_begin_of(const Entry& entry) const;
  void refuse(uint64_t number, const ErrorReply& error);
  // Returns its clients but for so many of the first.
  void remove(uint64_t number, size_t kept);
  void give_back(RequestId id, TransactionRequest request);

  CoordinatorContext& context_;
  Runtime& runtime_;
  std::map<uint64_t, Entry> entries_;  // by number, in the order in which they came
  Lines lines_;
  std::set<uint64_t> ready_;  // first in all their lines
  uint64_t last_number_ = 0;
  size_t running_keys_ = 0;
  bool is_start_due_ = false;
};

}  // namespace torc::node
