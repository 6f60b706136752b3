// WriteTransaction: transactions that lock their keys, run, and commit under one decision. They
// store an intent in each key, which has its old and its new value; the decision says which of the
// two counts (README.md). The batch outlives its answers, to replace the intents and to delete the
// decision.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "daemon/node/coordinator/proposer.h"
#include "daemon/node/coordinator/transaction_batch.h"

namespace torc::node {

class WriteTransaction final : public TransactionBatch {
 public:
  WriteTransaction(Coordinator& coordinator, std::vector<Command> transactions, Attempts earlier)
      : TransactionBatch(coordinator, std::move(transactions), Mode::kWrite, std::move(earlier)) {}

  bool waits_in_queues() const override { return true; }
  void on_setback(Row& row, News news) override;

 private:
  // How far the commit has come. That decides what a deadline may still do.
  enum class Phase : uint8_t {
    kNone,
    kIntending,  // Intents may be stored, but they do not count, so the batch can still abort.
    kStaging,    // The intents and their list are a commit as soon as all of them are stored.
    kDeciding,   // This daemon does not know the outcome.
    kResolving,  // The outcome is known, and the intents are being replaced.
  };
  static constexpr size_t kNoRow = SIZE_MAX;

  Task<> go() override;

  // ---- Lock and run
  void on_keys_added() override;
  Task<> lock_keys();
  News judge(Row& row) override { return proposer_.judge(row, true); }
  // Returns true if the newcomers have brought keys that must be locked first.
  bool gather();
  Task<bool> run_transactions();
  bool prepare_long_run() override;
  void on_lacking_keys() override { add_new_keys(); }
  bool is_run_ready();
  bool has_memory_for_intents();

  // ---- Commit
  Task<> commit();
  void intend(Row& row);
  std::string intended_keys() const;
  Task<> commit_at_once();
  Task<> stage_intents(const std::string& keys);
  // Gives up on storing all intents. Without an error, the transactions may try again.
  void stop_staging(std::optional<ErrorReply> error);
  Task<> commit_in_turn();
  void check_promise(Row& row);
  void on_intended(Row& row, News news);
  // Stores this decision, or learns the one that is stored. Returns false if it can do neither.
  Task<bool> decide(bool commits, const std::string& keys);

  // ---- Clean up
  Task<> finish();
  // These two return false if an intent may be left.
  Task<bool> resolve();
  Task<bool> resolve_passed();
  Task<> delete_decision();
  Task<> await_piggyback();

  // ---- Deadlines
  void on_commands_gone() override;
  void on_timer_after_start() override;
  void check_staging_deadline();
  void check_resolving_deadline();
  Task<> abort();
  void go_on_without_overdue() override;
  ErrorReply overdue_error(const Command& command) const override;
  Instant deadline_of(const Command& command) const override;

  Proposer proposer_{*this, context_, rounds_, run_};
  size_t busy_row_ = kNoRow;  // This is the first row that another batch has locked.
  bool has_gathered_ = false;
  Phase phase_ = Phase::kNone;
  bool has_committed_ = false;
  bool has_noticed_ = false;  // The clients are answered, and the owners have their notice.
  Duration usual_store_{};
  std::unique_ptr<ErrorReply> staging_error_;
  Instant resolving_until_{};
};

}  // namespace torc::node
