// LongRun: a run on another thread, which pauses where it lacks something instead of beginning
// again. It owns all that it touches. A job resumes it; between two jobs its Execution looks at its
// wish, and fulfils it.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/fiber.h"
#include "daemon/node/coordinator/run.h"

namespace torc::node {

class LongRun final : public Waiter {
 public:
  enum class Wish : uint8_t {
    kNothing,  // it has ended
    kTurn,
    kRoom,       // `wanted_bytes`
    kReceivers,  // of `publication`, into `receivers`
    kPages,      // the wanted ones
    kRecord,     // of `key`, into `record`
    kAnswer,     // to `question`, into the last of Run::answers
  };

  LongRun(std::span<const Command> all_commands, Run first, PageSet first_pages);
  ~LongRun() { drop(); }
  LongRun(const LongRun&) = delete;
  LongRun& operator=(const LongRun&) = delete;

  // Begins a run, or goes on with the one that has paused.
  void resume();
  // Brings that to an end. What has come of it is void, and needs a thread.
  void drop();

  // ---- For the run

  bool await_pages() override;
  void await_each_page(bool awaits) override;
  bool await_turn() override { return await(Wish::kTurn); }
  bool await_room(size_t more_bytes) override;
  int64_t await_receivers(const pb::Publication& asked) override;
  const Reply* await_answer(std::string_view words, Request asked) override;
  // For a guess: this daemon's record, if `may_be_own` and it has one. Else that of the owners, if
  // `may_ask`. Else nothing. It counts in the footprint.
  std::string await_record(std::string_view name, bool may_be_own, bool may_ask);

  const std::vector<Command> commands;
  Run run;
  PageSet pages;
  std::atomic<bool> has_begun = false;
  Wish wish = Wish::kNothing;
  size_t room_bytes = 0;    // that it may have, with its pages
  size_t wanted_bytes = 0;  // that it has asked for last, without them
  const pb::Publication* publication = nullptr;
  int64_t receivers = 0;
  std::string key;
  std::string record;
  Request question;

 private:
  bool await(Wish wanted);
  std::string find_record(std::string_view name, bool may_be_own, bool may_ask);

  Fiber fiber_{[this] { run.run(commands, pages, true, this); }};
  bool is_dropped_ = false;
  size_t questions_ = 0;  // of this run
  // By whether the channel is sharded, and its name. Each would take a pause otherwise.
  std::map<std::pair<bool, std::string>, int64_t> known_receivers_;
};

// For pages. A lone command does not: it names them all in a few runs, and so in a few rounds.
bool may_wait(std::span<const Command> commands);

}  // namespace torc::node
