// Execution: repeats a run until it has the pages that it needs, on another thread if it takes
// long, and then stores the pages that it has made or copies. For attempts and transactions whose
// first run was not enough.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "daemon/node/coordinator/context.h"

namespace torc::node {

class Execution final : public Requester {
 public:
  enum class End : uint8_t {
    kDone,
    kOvertaken,  // a later write has replaced a page: the record is to be read again
    kBusy,       // the other threads are
    kFailed,
  };
  struct Work {
    // Owns all that it touches, and keeps its result. It is told whether it may take long.
    std::function<Run::Need(PageSet&, bool)> run;
    bool has_script = false;
    RequestId client = 0;
    Instant deadline{};
    std::function<storage::Version(std::string_view key)> ballot_of;
    // Not before start() returns. The error is that of kFailed; nothing has happened.
    std::function<void(End, const ErrorReply&)> then;
  };

  // `pages` are those of the first run.
  Execution(CoordinatorContext& context, Work work, PageSet pages);

  // `need` is what the first run has lacked.
  void start(Run::Need need);
  // No function of the work is called any more, but for a run that has begun.
  void cancel();
  // The deadline of large work begins anew with each page; else it is zero.
  Instant extended_until() const;

  void on_outcome(uint32_t place, Outcome& outcome) override;

 private:
  // What another thread works on.
  struct Shared {
    std::function<Run::Need(PageSet&, bool)> run;
    PageSet pages;
    Run::Need need = Run::Need::kNothing;
  };

  // What it does with `pages_`.
  enum class Stage : uint8_t { kFetching, kStoring, kReadingCopied };

  void go_on();
  void run();
  void fetch_wanted();
  void fetch(Stage stage, std::vector<PageSet::Page> pages, size_t bytes);
  void store_all(std::vector<PageSet::Page> pages);
  void copy_next();
  void store_copied();
  void fill();
  void keep(uint32_t place, PageBytes bytes);
  bool caches() const;
  void read(uint32_t place, Level level);
  void store(uint32_t place);
  void begin(uint32_t place, Command&& command, size_t bytes);
  std::string key_of(const PageSet::Page& page) const;
  void on_read(uint32_t place, GetReply& reply);
  void end(End how, const ErrorReply& error = {});

  CoordinatorContext& context_;
  Work work_;
  const std::shared_ptr<Shared> shared_;
  bool takes_long_ = false;
  Stage stage_ = Stage::kFetching;
  bool has_ended_ = false;
  Jobs::Id job_ = 0;
  Permit permit_;
  std::vector<PageSet::Page> pages_;  // that are being read, or stored
  std::vector<bool> is_missed_;       // by the first owner
  uint32_t next_ = 0;
  Window window_;
  std::vector<PageSet::TreeCopy> copies_;  // the last one is under way
  size_t moved_bytes_ = 0;
  Instant moved_at_{};
};

}  // namespace torc::node
