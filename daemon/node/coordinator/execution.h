// Execution: repeats a run until it has the pages that it needs, on another thread if it takes
// long, and then stores the pages that it has made or copies. For a batch whose first run was not
// enough.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "daemon/node/coordinator/rounds.h"
#include "daemon/node/coordinator/run.h"

namespace torc::node {

class Execution {
 public:
  enum class End : uint8_t {
    kDone,
    kOvertaken,  // a later write has replaced a page: the records are to be read again
    kBusy,       // the other threads are
    kFailed,     // see Run::error; nothing has happened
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
  ~Execution() { context_.runtime.jobs.cancel(job_); }

  // Whether one has to follow a first run.
  static bool is_needed(const Run& run, const PageSet& pages) {
    return run.need == Run::Need::kThread || run.need == Run::Need::kPages ||
           (run.need == Run::Need::kNothing && !run.error && pages.has_changes());
  }
  Task<End> go();
  // The deadline of large work begins anew with each page; else it is zero.
  Instant extended_until() const;

 private:
  using Pages = std::vector<PageSet::Page>;

  Task<> run_on_thread();
  Task<> copy(PageSet::TreeCopy tree);
  // Fills in their bytes, under a permit for so many.
  Task<> fetch(Pages& pages, size_t bytes, bool caches);
  Task<> read(Pages& pages, Level level, bool caches);
  Task<> store(Pages pages, bool caches);
  void add_rows(Rounds& rounds, const Pages& pages) const;
  void note_progress(size_t bytes);
  void fail(Rounds& rounds, ErrorReply error);

  CoordinatorContext& context_;
  const std::span<const Command> commands_;
  const uint32_t connection_;
  Run& run_;
  PageSet pages_;
  End end_ = End::kDone;
  Signal signal_{context_.scheduler};
  Jobs::Id job_ = 0;
  Permit permit_;
  size_t fetched_bytes_ = 0;  // and not yet added to `pages_`
  size_t moved_bytes_ = 0;
  Instant moved_at_{};
};

}  // namespace torc::node
