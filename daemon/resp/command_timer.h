// CommandTimer: times the commands of one connection, and adds the slow and the large ones to the
// CommandLogs. There the time of a command runs from its arrival, or from the answer before it if
// that is later, to its own answer; so one delay is logged once, and not for a whole pipeline. Its
// duration for the CommandCounts begins with that of the first command of its batch, since all of a
// batch have waited. Owned by a Session.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/resp/connection.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

class CommandTimer {
 public:
  // It does nothing for a connection without a SlowLog.
  explicit CommandTimer(const Connection& connection) : connection_(connection) {}

  struct Timing {
    bool is_timed;   // not if it waits for an element, or is only queued
    bool is_secret;  // it is in no log
  };
  void on_command(const Arguments& arguments, size_t request_bytes, Timing timing);
  // A batch begins with the oldest command.
  void on_batch() { batch_since_us_ = since_us_; }
  // Of the oldest command. Returns its duration in microseconds, if it is timed.
  std::optional<uint64_t> on_answer(size_t reply_bytes);
  // The oldest command has waited for its own client until now, which does not count.
  void restart();

  size_t held_bytes() const { return words_.capacity(); }
  void trim();

 private:
  struct Word {
    std::string_view kept;
    size_t bytes;  // of the whole
  };
  uint32_t take_number();
  Word take_word();
  SlowCommand take_command(size_t words);

  const Connection& connection_;
  // Of each command without an answer: its Timing; unless it is secret, its bytes, its number of
  // words, and the size and the beginning of the first ones. In one buffer, so that a command
  // allocates nothing.
  std::string words_;
  size_t taken_ = 0;  // of words_
  uint64_t since_us_ = 0;
  uint64_t batch_since_us_ = 0;
};

}  // namespace torc::resp
