// Transaction: one transaction at its coordinator, in the steps that README.md describes. An
// attempt that an older transaction has aborted is followed by another, until the deadline. Driven
// by its inner requests; it must live until it has called `on_end`.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/time_state.h"
#include "daemon/node/time/expiry_clock.h"
#include "daemon/node/transactions/slots.h"
#include "daemon/node/values/keyspace.h"

namespace torc::node {

struct TransactionServices {
  Runtime& runtime;
  const TimeState& time;
  const ExpiryClock& expiry;
  Slots slots;
  size_t large_bytes = 0;  // of values above kSmallBytesMax, that all transactions hold
};

class Transaction {
 public:
  // Of the values that one transaction reads, and likewise of those that it writes.
  static constexpr size_t kBytesMax = kValueBytesMax;

  Transaction(TransactionServices& services, RequestId id, TransactionRequest request,
              pb::Lock lock, Instant deadline);

  // `on_end` is called last: the client has its answer, and the keys are let go.
  void start(std::function<void()> on_end);
  // Instead of start().
  void refuse(std::string why);
  const std::vector<TransactionRequest::Key>& keys() const { return request_.keys; }

 private:
  void open();
  void on_opened(Reply& reply);
  void lock(size_t index, size_t bytes_max);
  void on_locked(size_t index, size_t bytes_max, Reply& reply);
  // All keys are locked, or the attempt has failed.
  void go_on();
  // On another thread if they take long.
  void run_steps();
  void on_run(const Keyspace& keyspace, pb::AtomicOutcome outcome);
  void conclude();
  void commit();
  void on_committed(Reply& reply);
  void unlock_all();
  // All that this attempt has asked for is answered.
  void end_attempt(bool is_unlocked);

  // The attempt will not commit, and this is the answer. The first one counts.
  void fail(Reply reply);
  // The same, but another attempt may follow.
  void fail_for_now(ErrorReply error);
  void answer();

  TransactionServices& services_;
  Runtime& runtime_;
  const RequestId id_;
  const TransactionRequest request_;
  const Instant deadline_;
  std::function<void()> on_end_;
  pb::Lock name_;  // of the attempt
  uint32_t errors_ = 0;
  bool is_answered_ = false;

  // Of the attempt.
  enum class Held : uint8_t { kNo, kPerhaps, kYes };
  std::string lock_;  // name_, encoded
  Slots::Slot slot_;
  std::vector<Key> keys_;
  std::vector<Held> held_;
  pb::Decision decision_;
  Deadlines::Handle job_timer_ = 0;
  size_t awaited_ = 0;
  size_t large_bytes_ = 0;
  Reply reply_;
  bool has_failed_ = false;
  bool may_retry_ = false;
};

}  // namespace torc::node
