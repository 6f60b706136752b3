// Batch: commands that go through the protocol together, with a row for each of their keys. Each
// kind of batch is a subclass, whose go() tells its steps in order (README.md). This class has what
// they share: it runs the commands, watches their deadlines, and lets them leave.
// Each command is answered once, by its deadline. The Coordinator owns all batches.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "daemon/node/coordinator/attempts.h"
#include "daemon/node/coordinator/execution.h"

namespace torc::node {

class Coordinator;

class Batch {
 public:
  // With the type of the commands, the mode selects the subclass.
  enum class Mode : uint8_t {
    kRead,   // The batch asks without a ballot.
    kWeak,   // The batch stores without asking.
    kWrite,  // The batch asks for promises, and then stores.
  };

  Batch(Coordinator& coordinator, std::vector<Command> commands, Mode mode, Attempts attempts);
  virtual ~Batch() = default;

  // ---- For the Coordinator

  // Begins the batch, which is now the first in the queues of all its keys.
  void start();
  // Called while other batches are ahead on its keys. Fails the commands that run out of time.
  void wait();
  // Keeps the first `size` commands. The others go on in a new batch, or return to their session.
  virtual void cut(size_t size);
  // Ends a batch whose commands another batch has taken before it began.
  void give_up_commands();

  // Adds to each command's TimeSpent how long the batch has waited for a key since the last call.
  // It must be called before commands join or leave.
  void count_key_wait();

  bool has_begun() const { return stage_ != Stage::kWaiting; }
  virtual bool waits_in_queues() const { return false; }
  virtual bool is_transaction() const { return false; }
  // Returns null unless the batch is a heal.
  virtual const HealRequest* heal() const { return nullptr; }
  // The batches behind this one get time until then, if it runs long or waits for one that does.
  virtual Instant runs_long_until() const;

  std::vector<Command> commands;
  const Mode mode;
  Attempts attempts;

  // The Coordinator keeps these.
  std::vector<uint64_t> queues;  // The batch stands in these queues; 0 marks one that it has left.
  size_t behind = 0;             // In so many of them it is not the first.
  size_t counted_keys = 0;       // So many of its keys count against the limit for transactions.
  bool has_strangers = false;    // Some of its transactions have no key in common.
  size_t index = 0;              // This is its place among all batches.

  // ---- For subclasses and their Proposer. A row may be gone after any of these but forget().

  // Releases the row's lock and drops its record, so that the next ask() asks for it again.
  virtual void forget(Row& row);
  // Called when the ask of a row has ended without a record to build on.
  virtual void on_setback(Row& row, News news) = 0;
  // Called when a row has trouble that may not concern all commands. Returns true if the batch has
  // let commands leave for that reason, and false if the trouble concerns all of them.
  virtual bool separate_from(Row& /*row*/) { return false; }
  // Fails a lone command. Several commands try again apart, since only some may deserve the error.
  void fail_alone(const ErrorReply& error);

 protected:
  enum class Stage : uint8_t { kWaiting, kAsking, kRunning, kStoring, kCommitting, kEnded };
  using Ballot = Rounds::Terms::Ballot;

  // Takes the commands through the protocol. All of them have left when it returns.
  virtual Task<> go() = 0;

  // ---- Ask

  void set_terms(Ballot ballot, Level level, bool needs_majority);
  void add_row(std::string_view key);
  void watch_deadlines();
  // Asks the owners for all rows that have no answer, until each has its base or has left.
  Task<> ask();
  void begin_asking();
  void on_asked(Row& row, News news);
  // Called when enough owners have answered. Returns kEnough once the row has its base, which is
  // the record on which the commands run, and kNone while it waits for more. Other news is a
  // setback.
  virtual News judge(Row& row) = 0;
  virtual void on_base(Row& /*row*/) {}
  // Returns the error for the commands of a row whose ask has failed.
  static ErrorReply error_of(const Row& row);

  // ---- Run

  // Runs these commands on the bases. Returns false if the batch has to ask for more keys, or if
  // its commands have left. With a `generation`, even the first run can make a large collection.
  Task<bool> run(std::span<const Command> due, std::optional<uint64_t> generation = {});
  // Called before a run waits for pages or a thread. Returns false if commands have left instead.
  virtual bool prepare_long_run() { return true; }
  virtual void on_lacking_keys() { carry_over(Mode::kWrite); }
  // Returns true if the run counts. Otherwise it reopens the rows whose promise is outdated, whose
  // value the run has lacked, or whose new record has no memory permit yet.
  bool are_rows_ready();
  // Returns the bytes for which the row needs a permit to keep the record that the run has made.
  virtual size_t needed_room_of(const Row& /*row*/) { return 0; }

  // ---- How commands leave. A row may be gone after any of these.

  void answer(Command& command, Outcome&& outcome);
  // Answers each command with its outcome of the run.
  void answer_all();
  void fail(Command& command, const ErrorReply& error);
  void fail(const ErrorReply& error);
  // Moves the commands into a new batch, which is the next in the queues of their keys.
  virtual void carry_over(Mode next_mode);
  void try_again(Duration pause = {});
  // Moves each command into a batch of its own.
  void split();
  void move_on(std::span<Command> leaving, Mode next_mode, Attempts next_attempts);
  // REQUIRES: all commands are answered, or have moved on.
  void drop_commands();
  virtual void on_commands_gone() { rounds_.truncate(0); }

  // ---- Deadlines

  virtual void on_timer_in_queue() = 0;
  // Fails the commands that have waited in a queue for too long to begin.
  void expire_waiting(std::string_view why);
  virtual void on_timer_after_start();
  // Fails the commands that have reached their deadline. Returns true if there were any.
  bool drop_overdue();
  // Called when some commands have reached their deadline, and others have time left.
  virtual void go_on_without_overdue() = 0;
  // Lets commands leave that wait too long for keys which are not their own.
  virtual void check_slow_keys() = 0;
  virtual ErrorReply overdue_error(const Command& command) const;
  virtual Instant deadline_of(const Command& command) const;
  virtual Instant deadline_in_next_batch(const Command& command, Mode next_mode,
                                         const Attempts& next_attempts) const;
  // While long work makes progress, no command of the batch times out before this.
  Instant extended_until() const;
  const Command& most_urgent() const;
  // Destroys the running coroutine, wherever it waits, and runs `rest` in its place.
  void replace_task(Task<> rest);
  // Destroys the running coroutine, and ends the batch.
  void cancel();
  void end();

  KeyRun& key_of(const Row& row) { return run_.keys[rounds_.index_of(row)]; }
  Instant now() const { return runtime_.now.at; }

  Coordinator& coordinator_;
  CoordinatorContext& context_;
  Runtime& runtime_;
  Stage stage_ = Stage::kWaiting;
  Rounds rounds_;
  std::vector<Row>& rows_ = rounds_.rows;
  Run run_;  // Its keys correspond to the rows.
  Instant extended_until_{};

 private:
  Task<> pause_and_go();
  void configure_run();
  // Tells the run the limits of the databases, and reports which keys of caches it reads.
  void apply_limits();
  // Returns false if the commands have left, since the run must begin again in another batch.
  Task<bool> complete_run(std::span<const Command> due, PageSet pages);
  bool judge_run();
  void on_lacking_time();
  bool is_storing_change_of(const Command& command) const;
  void on_timer();
  Instant last_begin_of(const Command& command) const;
  void count_time(Duration TimeSpent::* part, Duration time);

  Instant uncounted_since_ = kNever;  // The batch may have waited for a key since then.
  std::unique_ptr<Execution> execution_;
  Task<> task_;
};

}  // namespace torc::node
