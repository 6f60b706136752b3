// Batch: commands that go through ask, run and store together, and the keys of these (README.md).
// It is the commands on one key, a pipeline, or transactions. Whatever is irregular has one remedy:
// the commands that it concerns leave, and go on in another batch, or back to their session.
// Each command is answered once, by its deadline. Owned by the Coordinator.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "daemon/node/coordinator/execution.h"

namespace torc::node {

class Coordinator;

class Batch {
 public:
  enum class Mode : uint8_t {
    kRead,  // it asks without a ballot, and stores nothing
    kWeak,  // it does not ask
    kWrite,
  };
  // A store with an effect. It may count, whatever the owners have answered.
  struct Sent {
    uint64_t ballot;
    std::vector<Outcome> outcomes;
  };
  // What commands bring along from their earlier batches.
  struct Past {
    uint32_t tries = 0;
    uint32_t overtaken = 0;  // executions
    bool lacked_time = false;
    Duration pause{};  // before it asks
    // Once a store was sent, the commands of its key stay together until their outcome is known.
    std::vector<Sent> sent{};
    uint64_t flush = 0;             // the last one of the key's database before that
    uint64_t hold = 0;              // the ballot under which their pipeline has happened
    std::vector<NodeId> holders{};  // of that
    std::vector<NodeId> keepers{};  // those holders that have taken its store

    bool is_bound() const { return !sent.empty() || hold != 0; }
  };

  // A large transaction has so much more time.
  static constexpr Duration kTimePerKey = std::chrono::microseconds(200);

  Batch(Coordinator& coordinator, std::vector<Command> commands, Mode mode, Past past);
  ~Batch() {
    context_.transaction_bytes -= read_bytes_;
    context_.transaction_keys -= large_keys_;
  }

  // It has its turn on all its keys.
  void start();
  // It has not, and gives up in time.
  void wait();
  // The commands from this one on leave.
  void cut(size_t size);
  // Another batch has taken them before it began.
  void give_up_commands();

  bool is_transaction() const { return is_transaction_; }
  bool is_heal() const { return heal_ != nullptr; }
  const ProbeRequest* probe() const { return commands.front().as<ProbeRequest>(); }
  // Those that wait for it have time until then, since it runs long or waits for one that does.
  Instant runs_long_until() const;
  bool has_begun() const { return stage_ != Stage::kWaiting; }

  // ---- Of the Coordinator, until it begins
  std::vector<Command> commands;
  const Mode mode;
  Past past;
  std::vector<uint64_t> lines;  // in which it stands; 0: not any more
  size_t behind = 0;            // in so many it is not the first
  size_t counted_keys = 0;
  bool has_strangers = false;  // some of its transactions have no key in common
  std::list<Batch>::iterator self;

 private:
  enum class Stage : uint8_t {
    kWaiting,
    kAsking,
    kRunning,
    kStoring,    // records, each of which counts for its commands
    kIntending,  // intents, which count for nothing yet
    kStaging,    // intents and their list, which are a commit once all are stored
    kDeciding,   // nobody here knows the outcome
    kResolving,
    kEnded,
  };
  static constexpr uint32_t kNoCommand = UINT32_MAX;

  // ---- The path (batch.cc)
  Task<> go();
  void set_terms();
  void add_key(std::string_view name);
  void begin_look();
  Task<> ask();
  void on_asked(Row& row, News news);
  // False: it has to ask for more, or its commands have left.
  Task<bool> run();
  bool is_one_moment();
  bool judge_run();
  // False: the owners may lack the room for its records. It runs again, or its commands have left.
  bool is_admitted();
  bool has_room_for_intents();
  // The transactions of this daemon hold too much together, and this one is not small.
  bool must_wait_for_memory() const;
  Task<> store();
  void on_stored(Row& row, News news);
  void answer_row(Row& row);

  // ---- The store of transactions (batch_commit.cc)
  Task<> commit();
  void intend(Row& row);
  Task<> commit_at_once();
  // Not all intents may be stored. Without an error, it can try again.
  void stop_staging(std::optional<ErrorReply> error);
  Task<> commit_in_turn();
  std::string intended_keys() const;
  // False: nobody can tell what the decision is.
  Task<bool> decide(bool commits, const std::string& keys);
  Task<> finish();
  Task<bool> resolve();
  Task<bool> resolve_passed();
  Task<> delete_decision();
  Task<> await_company();

  // ---- What the owners' records say (batch_records.cc)
  void judge_read(Row& row);
  Task<> heal();
  void end_heal(Row& row, ReplicaSet failed);
  void judge_promise(Row& row);
  void judge_probe(Row& row, Copy& base);
  // False: some decisions must be stored first.
  bool take_proofs(Row& row, const storage::RecordView& locked, bool can_keep);
  Task<> await_decisions();
  // False: the row waits for more answers, or has left.
  bool judge_doubt(Row& row, const storage::RecordView& base);
  bool builds_on_records() const;
  Task<> write_back();
  // Null: it is not known to be stored.
  const CoordinatorContext::Decision* decision_of(const std::string& name) const;
  bool look_up_sent(const Row& row, const storage::RecordView& base);
  void take_time(const Row& row);
  void grant(Row& row, Copy& base);
  // False: they are too few to count.
  bool count(Row& row, size_t bytes);
  void forget(Row& row);
  // False: there are no new ones.
  bool add_keys_of_transactions();
  // False: its commands have left.
  bool has_room_for_keys(size_t keys, size_t bytes);

  // ---- How commands leave (batch_cut.cc). A row may be gone after any of these.
  void answer(Command& command, Outcome&& outcome);
  void answer_all();
  void fail(Command& command, const ErrorReply& error);
  void fail(Row& row, const ErrorReply& error);
  void fail(const ErrorReply& error);
  // For an error that only some of the commands may deserve.
  void fail_alone(const ErrorReply& error);
  void leave(Row& row);
  void drop_commands();
  void end();
  void move_on(std::span<Command> leaving, Mode next_mode, Past next_past);
  // Cuts a pipeline before this key. True: it is the first, and the pipeline is cut behind it.
  bool isolate(const Row& row);
  // All go on in another batch; of a pipeline, those on its first key.
  void carry_over(Mode next_mode);
  void try_again(Duration pause = {});
  // Those of a key whose store was refused.
  void store_again(Row& row);
  // Each client goes on by itself.
  void split();
  bool are_alike() const;
  void on_wake();
  Task<> abort();
  bool drop_overdue();
  void look_at_late_keys();
  ErrorReply overdue_error(const Command& command) const;
  Instant extended_until() const;
  Instant deadline_of(const Command& command) const;
  Instant last_begin_of(const Command& command) const;

  template <typename Visit>
  void for_each_on(const Row& row, Visit visit) const {
    for (uint32_t i = next_on_key_[commands.size() + rounds_.index_of(row)]; i != kNoCommand;
         i = next_on_key_[i]) {
      visit(i);
    }
  }
  bool are_all_blind() const { return std::ranges::all_of(commands, &Command::is_blind); }
  bool locks_keys() const { return is_transaction_ && mode == Mode::kWrite; }
  KeyRun& key_of(const Row& row) { return run_.keys[rounds_.index_of(row)]; }
  // Its name in the logs. A key has two lines of writes at each daemon, by the level.
  NodeId writer() const {
    return {context_.cluster.self.value ^ uint64_t{rounds_.terms.level != Level()}};
  }
  Instant now() const { return runtime_.now.at; }

  Coordinator& coordinator_;
  CoordinatorContext& context_;
  Runtime& runtime_;
  const bool is_transaction_;
  std::unique_ptr<HealRequest> heal_;
  Stage stage_ = Stage::kWaiting;
  Rounds rounds_;
  std::vector<Row>& rows_ = rounds_.rows;
  Run run_;  // its keys are those of the rows
  std::optional<uint64_t> now_ms_;
  Instant timed_at_{};                        // for that
  std::vector<Outcome>* happened_ = nullptr;  // in `past`: the outcomes of a store that counts
  std::vector<uint32_t> next_on_key_;         // by command; then by row, the first
  Instant granted_at_ = kNever;               // its first key
  bool has_gathered_ = false;
  Instant extended_until_{};  // the deadline, by executions

  std::map<std::string, bool> undecided_;  // their keys, and whether they are known to commit
  size_t undecided_row_ = 0;               // the last one that has met one
  std::map<std::string, CoordinatorContext::Decision> decided_;  // by those waits

  // Of transactions:
  size_t busy_ = SIZE_MAX;  // the first row that another has locked
  uint32_t looks_ = 0;
  bool has_changed_ = false;  // a key, during this look
  bool has_committed_ = false;
  bool has_noticed_ = false;
  Duration usual_store_{};
  std::unique_ptr<ErrorReply> staging_error_;
  size_t large_keys_ = 0;  // as the context counts them
  size_t read_bytes_ = 0;
  size_t needed_bytes_ = 0;  // of these
  Duration more_time_{};     // for many keys, or large ones
  Instant resolving_until_{};

  std::unique_ptr<Execution> execution_;
  Task<> task_;
};

inline ErrorReply passed_pipeline_error() {
  return {ErrorReply::kTimeout, "other commands have passed its pipeline on this key"};
}
inline ErrorReply undecided_error() {
  return {ErrorReply::kTimeout,
          "outcome unknown: the transaction's decision has too few replicas that answer; see torc "
          "status"};
}
inline ErrorReply unresolved_error() {
  return {ErrorReply::kTimeout,
          "the transaction has happened, but too few replicas are known to store it"};
}

}  // namespace torc::node
