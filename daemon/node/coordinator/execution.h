// Execution: repeats a short run until it has the pages that it needs, fetches what a long one
// waits for, and then stores the pages that the run has made or copies. It charges the memory of
// all this to the daemon first. For a batch whose first run was not enough.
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
    kOvertaken,  // a later write has replaced a page: the records are to be read again
    kBusy,       // the other threads are
    kFailed,     // see Run::error; nothing has happened
    kOversized,  // it has to wait for the place of such runs; go() never ends so
  };

  // `pages` are those of the first run.
  Execution(CoordinatorContext& context, std::span<const Command> commands, uint32_t connection,
            Run& run, PageSet pages)
      : context_(context),
        commands_(commands),
        connection_(connection),
        run_(run),
        pages_(std::move(pages)) {}
  // The run is then of no use, since another thread may have it.
  ~Execution();

  // Whether one has to follow a first run.
  static bool is_needed(const Run& run, const PageSet& pages) {
    return run.need == Run::Need::kThread || run.need == Run::Need::kPages ||
           (run.need == Run::Need::kNothing && !run.error && pages.has_changes());
  }
  Task<End> go();
  // The deadline of large work begins anew with each page or turn; else it is zero.
  Instant extended_until() const;
  // Returns the time since the last call that counts as TimeSpent::running.
  Duration take_running_time();

 private:
  using Pages = std::vector<PageSet::Page>;

  Task<> run_until_complete();
  // Gives up all that the run has, and waits for the place of oversized runs.
  Task<> queue_as_oversized();
  // `may_repeat`: it has not been void so often that it must be able to pause.
  Task<> run_on_thread(bool may_repeat);
  Task<> run_job(void (LongRun::*function)());
  // Waits for news of a job, a place or memory. That time counts as running.
  Task<> await_own_work();
  Task<> fulfil_wish();
  bool lacks_place() const;
  Task<> take_place();
  // Fails the run if it has waited too long for records and answers.
  bool may_wait_longer();
  // Waits until the run may have so many bytes in all. Fails it if no run may.
  Task<> reserve(size_t bytes);
  Task<> await_memory(size_t bytes);
  Semaphore& semaphore_for(size_t bytes) const;
  size_t room_bytes() const;
  // What a long run has beside its pages.
  size_t other_bytes() const;
  Task<> read_guess();
  Task<> answer_question();
  Task<> fetch_wanted(PageSet& set);
  Task<> copy(PageSet::TreeCopy tree);
  // Fills in their bytes, which are likely so many. The run has `held_bytes` of other pages.
  Task<> fetch(Pages& pages, size_t held_bytes, size_t likely_bytes, bool caches);
  // Returns 0, or the bytes that the run needs in all for the large pages that it has left out.
  Task<size_t> read(Pages& pages, size_t held_bytes, Level level, bool caches);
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
  std::shared_ptr<LongRun> long_run_;  // it has the run and the pages meanwhile
  bool has_script_ = false;
  bool is_storing_ = false;  // so the run cannot begin again
  RunMemory memory_;
  Permit place_;  // of a script that pauses
  bool awaits_answer_ = false;
  size_t moved_bytes_ = 0;
  Instant moved_at_{};
  Duration running_time_{};
  Instant working_since_ = kNever;  // This is set during await_own_work().
};

}  // namespace torc::node
