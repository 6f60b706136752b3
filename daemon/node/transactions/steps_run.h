// Runs the steps of transactions on the values of their keys; on another thread if that takes long.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <vector>

#include "daemon/node/base/time_state.h"
#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/time/expiry_clock.h"
#include "daemon/node/transactions/slots.h"
#include "daemon/node/values/keyspace.h"

namespace torc::node {

struct TransactionServices {
  // Of the values that all transactions hold.
  static constexpr size_t kBytesMax = 2 * TransactionRequest::kBytesMax;

  Runtime& runtime;
  const TimeState& time;
  const ExpiryClock& expiry;
  Coordinator& coordinator;
  Slots slots;
  size_t bytes = 0;
};

// Counts the values that one transaction has read, until it ends.
class ReadBytes {
 public:
  explicit ReadBytes(TransactionServices& services) : services_(services) {}
  ReadBytes(const ReadBytes&) = delete;
  ReadBytes& operator=(const ReadBytes&) = delete;
  ~ReadBytes() { clear(); }

  // TOOBIG, or UNAVAILABLE while others hold too much.
  std::optional<ErrorReply> add(size_t bytes);
  void clear() { services_.bytes -= std::exchange(bytes_, 0); }

 private:
  TransactionServices& services_;
  size_t bytes_ = 0;
};

using RequestPointer = std::shared_ptr<const TransactionRequest>;

struct StepsRun {
  std::vector<RequestPointer> requests;  // one after the other, each on its own keys only
  std::vector<Key> keys;                 // by name, which is a view into a request
  std::vector<Reply> replies{};          // of the first; the work of one script is enough
  bool has_read_time = false;
  bool has_begun_lifetime = false;
};

ErrorReply too_large_error(const std::string& verb);

// `then` may be called at once. After an error nothing may be stored.
using StepsThen = std::function<void(std::expected<StepsRun, ErrorReply>)>;
void run_steps(TransactionServices& services, StepsRun run, Instant until, const StepsThen& then);

}  // namespace torc::node
