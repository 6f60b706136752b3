// Execution: completes the run of a batch whose first try was not enough. It repeats a short run
// until the run has the pages that it needs, and fetches whatever a long run waits for. Then it
// stores the pages that the run has made or copied. It gets a permit for all this memory before the
// memory is used.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "daemon/node/coordinator/rounds.h"
#include "daemon/node/coordinator/run.h"

namespace torc::node {

// Runs the commands on this thread, and returns how long that has taken.
Duration run_timed(Env& env, Run& run, std::span<const Command> commands, PageSet& pages);

class Execution {
 public:
  enum class End : uint8_t {
    kDone,
    kOvertaken,  // A later write has replaced a page, so the records must be read again.
    kBusy,       // The other threads, or the memory for runs, are taken by other work.
    kFailed,     // Run::error has the reason. No command has taken effect.
    kOversized,  // The run must wait for the one place of oversized runs. go() never returns this.
  };

  // `pages` are those of the first run.
  Execution(CoordinatorContext& context, std::span<const Command> commands, uint32_t connection,
            Run& run, PageSet pages)
      : context_(context),
        commands_(commands),
        connection_(connection),
        run_(run),
        pages_(std::move(pages)) {}
  // Cancels the work. The Run must not be used afterwards, since another thread may still have it.
  ~Execution();

  // Returns true if a first run that has ended like this needs an Execution.
  static bool is_needed(const Run& run, const PageSet& pages) {
    return run.need == Run::Need::kThread || run.need == Run::Need::kPages ||
           (run.need == Run::Need::kNothing && !run.error && pages.has_changes());
  }
  Task<End> go();
  // Returns the extended deadline of large work, which begins anew with each page and each turn on
  // a thread. It returns zero for other work.
  Instant extended_until() const;
  // Returns the time since the last call that counts as TimeSpent::running.
  Duration take_running_time();

 private:
  using Pages = std::vector<PageSet::Page>;

  Task<> run_until_complete();
  // Gives up all memory of the run, and waits for the one place of oversized runs.
  Task<> queue_as_oversized();
  // `may_repeat` is false once the run has been void so often that it must be able to pause
  // instead.
  Task<> run_on_thread(bool may_repeat);
  Task<> run_job(void (LongRun::*function)());
  // Waits for news of a job, a place or memory. That time counts as running.
  Task<> await_own_work();
  Task<> fulfil_wish();
  bool lacks_place() const;
  Task<> take_place();
  // Returns false, and fails the run, if it has waited too long for records and answers.
  bool may_wait_longer();
  // Waits until the run has a permit for so many bytes in all. Fails the run if no run may have
  // that many.
  Task<> reserve(size_t bytes);
  Task<> await_memory(size_t bytes);
  Semaphore& semaphore_for(size_t bytes) const;
  size_t room_bytes() const;
  // Returns the memory that a long run uses apart from its pages.
  size_t other_bytes() const;
  Task<> read_guess();
  Task<> answer_question();
  Task<> fetch_wanted(PageSet& set);
  Task<> copy(PageSet::TreeCopy tree);
  // Fills in the bytes of the pages, which are expected to total `likely_bytes`. The run already
  // has `earlier_bytes` of other pages.
  Task<> fetch(Pages& pages, size_t earlier_bytes, size_t likely_bytes, bool caches);
  // Reads the missing pages from the owners. Returns 0, or else the total bytes for which the run
  // needs a permit before it can fetch the large pages that were left out.
  Task<size_t> read(Pages& pages, size_t earlier_bytes, Level level, bool caches);
  Task<> store(Pages pages, bool caches, bool may_use_reserve);
  void add_rows(Rounds& rounds, const Pages& pages) const;
  void note_progress(size_t bytes);
  void fail(ErrorReply error);
  void fail(Rounds& rounds, ErrorReply error);

  CoordinatorContext& context_;
  const std::span<const Command> commands_;
  const uint32_t connection_;
  Run& run_;
  PageSet pages_;
  End end_ = End::kDone;
  Signal signal_{context_.scheduler};
  Jobs::Id job_ = 0;
  std::shared_ptr<LongRun> long_run_;  // While this exists, it owns the run and its pages.
  bool has_script_ = false;
  bool is_storing_ = false;  // Pages are being stored, so the run cannot begin again.
  RunMemory memory_;
  Permit place_;  // A script needs this permit, its *place*, to pause.
  bool awaits_answer_ = false;
  size_t moved_bytes_ = 0;
  Instant moved_at_{};
  Duration running_time_{};
  Instant working_since_ = kNever;  // This is set during await_own_work().
};

}  // namespace torc::node
