// CommandTimer: times the commands of one connection, and adds the slow ones to the SlowLog. The
// time of a command runs from its arrival, or from the answer before it if that is later, to its
// own answer; so one delay is logged once, and not for a whole pipeline. Owned by a Session.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "daemon/resp/connection.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

class CommandTimer {
 public:
  // It does nothing for a connection without a SlowLog.
  explicit CommandTimer(const Connection& connection) : connection_(connection) {}

  void on_command(const Arguments& arguments, bool may_be_logged);
  // Of the oldest command.
  void on_answer();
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
  void log(size_t words, uint64_t duration_us);

  const Connection& connection_;
  // Of each command without an answer: its number of words, or 0 if it is not to be logged; then
  // the size and the beginning of the first ones. In one buffer, so that a command allocates
  // nothing.
  std::string words_;
  size_t taken_ = 0;  // of words_
  uint64_t since_us_ = 0;
};

}  // namespace torc::resp
