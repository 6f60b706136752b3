// CommandTimer: times the commands of one connection, and adds the slow and the large ones to the
// CommandLogs. There the time of a command runs from its arrival, or from the answer before it if
// that is later, to its own answer; so one delay is logged once, and not for a whole pipeline. Its
// duration for the CommandCounts begins with that of the first command of its batch, since all of a
// batch have waited. Owned by a Session.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/node/base/interface/time_spent.h"
#include "daemon/resp/connection.h"
#include "daemon/resp/slow_log.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

class CommandTimer {
 public:
  // It does nothing for a connection without a SlowLog.
  explicit CommandTimer(const Connection& connection) : connection_(connection) {}

  struct Timing {
    bool is_timed;   // not if it waits for an element, or is only queued
    bool is_secret;  // it is in no log
    bool is_local;   // The session answers it without the Node, so all its time counts as running.
  };
  void on_command(const Arguments& arguments, size_t request_bytes, Timing timing);
  // A batch begins with the oldest command.
  void on_batch() {
    batch_since_us_ = since_us_;
    earlier_spent_ = uncounted_spent();
    batch_spent_ = counted_spent_ = {};
  }
  // Called when a request of the batch is answered. The requests of a batch run side by side, so
  // the longest time of each kind counts.
  void on_reply(const node::TimeSpent& spent) {
    batch_spent_.waiting_for_key = std::max(batch_spent_.waiting_for_key, spent.waiting_for_key);
    batch_spent_.running = std::max(batch_spent_.running, spent.running);
  }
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
  // Returns the time that replies have told of since the last answer.
  node::TimeSpent uncounted_spent() const {
    return {earlier_spent_.waiting_for_key + batch_spent_.waiting_for_key -
                counted_spent_.waiting_for_key,
            earlier_spent_.running + batch_spent_.running - counted_spent_.running};
  }
  SlowTimes divide(uint64_t duration_us, bool is_local) const;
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
  node::TimeSpent batch_spent_;    // The replies of the present batch have told of this time.
  node::TimeSpent counted_spent_;  // This part of it belongs to commands that are answered.
  node::TimeSpent earlier_spent_;  // The oldest command has spent this time in earlier batches.
};

}  // namespace torc::resp
