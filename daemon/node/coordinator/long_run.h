// LongRun: a run on another thread, which pauses when it lacks something instead of beginning
// again. It owns all the data that it touches. A job resumes it, and between two jobs its Execution
// fulfils the wish for which it has paused.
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
    kNothing,  // The run has ended.
    kTurn,
    kRoom,       // The run needs a permit for `wanted_bytes`.
    kReceivers,  // The run needs the number of receivers of `publication`, in `receivers`.
    kPages,      // The run needs the pages that its PageSet wants.
    kRecord,     // The run needs the record of `key`, in `record`.
    kAnswer,     // The run needs the answer to `question`, in the last of Run::answers.
  };

  LongRun(std::span<const Command> all_commands, Run first, PageSet first_pages);
  ~LongRun() { drop(); }
  LongRun(const LongRun&) = delete;
  LongRun& operator=(const LongRun&) = delete;

  // Begins the run, or continues it if it has paused.
  void resume();
  // Ends a run that has paused. Its result is void, and Run::need asks for a thread.
  void drop();

  // ---- Called from within the run

  bool await_pages() override;
  void await_each_page(bool awaits) override;
  bool await_turn() override { return await(Wish::kTurn); }
  bool await_room(size_t more_bytes) override;
  int64_t await_receivers(const pb::Publication& asked) override;
  const Reply* await_answer(std::string_view words, Request asked) override;
  // Returns the record from which to guess a key's state. That is this daemon's copy if
  // `may_be_own` and it has one, or else the owners' record if `may_ask`, or else nothing. The
  // record counts in the footprint.
  std::string await_record(std::string_view name, bool may_be_own, bool may_ask);

  const std::vector<Command> commands;
  Run run;
  PageSet pages;
  std::atomic<bool> has_begun = false;
  Wish wish = Wish::kNothing;
  size_t room_bytes = 0;    // The run may use so much memory, including its pages.
  size_t wanted_bytes = 0;  // The run has last asked for so much, not counting its pages.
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
  size_t questions_ = 0;  // The present run has asked so many questions.
  // This caches the counts of receivers, each of which would otherwise cost a pause. Its key is
  // whether the channel is sharded, and the channel's name.
  std::map<std::pair<bool, std::string>, int64_t> known_receivers_;
};

// Returns true if a run of these commands may pause for pages. A lone command does not, since it
// names all its pages in a few void runs, and so gets them in a few rounds.
bool may_wait(std::span<const Command> commands);

}  // namespace torc::node
