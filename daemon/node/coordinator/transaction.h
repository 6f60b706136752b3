// Transaction: one try to run requests on several keys at one moment, under one decision
// (README.md, "Transactions"). Each step is a command on each key. Driven by their outcomes.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/coordinator/context.h"
#include "daemon/node/coordinator/execution.h"
#include "daemon/node/coordinator/transaction_run.h"

namespace torc::node {

class Transaction final : public Requester {
 public:
  struct Client {
    RequestId id;
    RequestPointer request;
    Instant deadline;

    bool runs_script() const;
  };
  // So many of the first clients are answered. For the others nothing has happened.
  struct End {
    size_t answered = 0;
    std::optional<ErrorReply> error{};  // none: it has met other writes, or had enough work
    bool may_pass = false;              // the error
    Instant deadline{};      // later than its clients', if it has gone through many pages
    bool is_shared = false;  // it may not be each client's
  };

  // A large one has so much more time.
  static constexpr Duration kTimePerKey = std::chrono::microseconds(200);

  // REQUIRES: all clients have one level.
  Transaction(CoordinatorContext& context, std::vector<Client> clients,
              std::function<void(const End&)> on_end);
  ~Transaction() override { context_.transaction_bytes -= bytes_; }

  // One of the two. `on_end` follows once, and may do so at once.
  // Reads the keys without locks. REQUIRES: the requests write and watch nothing.
  void look();
  // `on_locked` is called before the run, and may have more clients join.
  void lock(std::function<void()> on_locked);
  // REQUIRES: it has their level.
  void join(Client client);

  void on_outcome(uint32_t place, Outcome& outcome) override;
  void on_grant(uint32_t place, Grant& grant) override;
  bool wants_values() const override { return !has_failed_; }

 private:
  enum class Step : uint8_t { kLook, kLock, kRun, kStore, kValidate, kCommit, kResolve };
  struct Part {
    std::string_view key;
    bool needs_value;
    bool is_locked = false;
    bool is_intended = false;  // an intent may be stored
    storage::Version ballot{};
    uint64_t epoch = 0;
    storage::Version seen{};  // in the last look
    size_t bytes = 0;
  };

  // Takes the keys from `from` up to `to` through the step.
  void begin(Step step, size_t from, size_t to);
  void begin(Step step) { begin(step, 0, parts_.size()); }
  void fill();
  void begin_part(uint32_t place);
  void send(uint32_t place, Command&& command, size_t bytes = 0);
  void send_store(uint32_t place, RequestHead head, std::string record = {}, Level level = {});
  void end_step();

  void end_look();
  void end_locking();
  // Those of clients that have joined, and those that a run has found it needs.
  void lock_others();
  void extend(Duration more);
  void count(Part& part, size_t bytes);
  void release(Part& part);
  void forget(size_t place);
  void renew_later();
  void run();
  void await_execution();
  void on_executed(Execution::End how, const ErrorReply& error);
  void on_run(Run::Need need);
  void commit();
  std::string written_keys() const;
  void on_committed(Outcome& outcome);
  void resolve(uint32_t place);
  void on_resolved(uint32_t place, const Outcome& outcome);
  void end_resolving();

  // It will not commit. The first error that is final counts.
  void fail(std::optional<ErrorReply> error = {}, bool may_pass = false);
  // Answers the clients unless it has failed.
  void end();
  Level level() const { return clients_.front().request->level; }

  CoordinatorContext& context_;
  Runtime& runtime_;
  std::vector<Client> clients_;
  Instant deadline_;
  std::function<void()> on_locked_;
  std::function<void(const End&)> on_end_;
  std::vector<Part> parts_;  // by key
  std::shared_ptr<TransactionRun> run_;
  Duration lease_{};
  Instant locking_until_{};
  Deadlines::Handle renewal_ = 0;
  Deadlines::Handle run_timer_ = 0;

  Step step_ = Step::kLook;
  size_t next_ = 0;
  size_t last_ = 0;
  Window window_;

  std::shared_ptr<ReadGroup> reads_;
  uint32_t looks_ = 0;
  bool has_changed_ = false;  // a key, during this look
  bool waits_ = false;        // for the one key that it asks for
  size_t asked_ = 0;          // the keys before this one
  size_t busy_ = SIZE_MAX;    // the first key that another has locked
  size_t bytes_ = 0;          // of the records that it has read
  size_t needed_bytes_ = 0;   // of these
  std::shared_ptr<Execution> execution_;
  bool lacks_keys_ = false;  // of clients that have joined
  bool has_intents_ = false;
  bool has_failed_ = false;
  bool is_in_doubt_ = false;  // whether it has committed
  bool is_resolved_ = true;   // on all keys, once that step has ended
  End end_;
};

}  // namespace torc::node
