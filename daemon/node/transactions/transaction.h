// Transaction: the requests of one or more clients under one decision, in the steps that README.md
// describes. An attempt that an older transaction has aborted is followed by another, until the
// deadline. Driven by its inner requests; it must live until it has called `on_end`.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/transactions/steps_run.h"
#include "daemon/node/transactions/window.h"

namespace torc::node {

class Transaction {
 public:
  struct Client {
    RequestId id;
    RequestPointer request;
    Instant deadline;
  };

  // `name` lacks the nonce and the slot. REQUIRES: all have one level, and one that watches keys
  // is alone.
  Transaction(TransactionServices& services, std::vector<Client> clients, pb::Lock name);

  // `on_end` is called last, when the keys are let go. So many of the first clients are answered.
  // For the others nothing has happened: there was too much work, or an error that may not be
  // theirs.
  void start(std::function<void(size_t answered)> on_end);

 private:
  enum class Held : uint8_t { kNo, kPerhaps, kYes };
  struct Part {
    const TransactionRequest::Key* key;
    bool needs_value;
    Held held = Held::kNo;
    std::optional<pb::Written> written{};
  };

  void open();
  // Calls `then` if the decision is still this attempt's.
  void decide(pb::Decide::Verb verb, void (Transaction::*then)());
  void lock_all();
  void lock(size_t index, size_t bytes_max);
  void on_locked(size_t index, Reply& reply);
  void run();
  void on_run(StepsRun& run);
  void stage();
  void commit();
  void unlock_all();
  void drop_staged();
  // All that this attempt has asked for is answered.
  void end_attempt();

  // The attempt will not commit, and this is the answer. The first one counts.
  void fail(Reply reply);
  // The same, but another attempt may follow.
  void fail_for_now(ErrorReply error);
  bool is_failure_of_all() const;
  void answer();

  TransactionServices& services_;
  Runtime& runtime_;
  const std::vector<Client> clients_;
  const Instant deadline_;
  Instant locking_until_{};
  bool are_alike_ = false;   // all clients have the same keys
  std::vector<Part> parts_;  // by name
  std::function<void(size_t)> on_end_;
  pb::Lock name_;  // of the attempt
  uint32_t errors_ = 0;
  size_t answered_ = 0;

  // Of the attempt.
  std::string lock_;  // name_, encoded
  Slots::Slot slot_;
  std::vector<Key> keys_;
  pb::Decision decision_;
  Window window_;
  ReadBytes bytes_;
  std::vector<Reply> replies_;
  std::optional<Reply> failure_;
  bool may_retry_ = false;
  bool may_have_happened_ = false;
  bool is_staged_ = false;
  bool is_clean_ = false;  // nothing of it stands in any key, once it has unlocked
};

}  // namespace torc::node
