// Budget: the memory that the sessions of one thread share. A command or an answer above
// node::kSmallBytesMax waits for a permit of its size. Smaller ones are only counted, and while
// they are too many each session runs one at a time. It must outlive its sessions.
#pragma once

#include <cstddef>

#include "daemon/node/base/util/semaphore.h"

namespace torc::resp {

// Of a whole daemon.
struct BudgetLimits {
  size_t command_bytes = 64 << 20;   // large commands and transactions, until they are answered
  size_t answer_bytes = 64 << 20;    // large values, until they are sent
  size_t listing_bytes = 256 << 20;  // elements of large collections, likewise
  size_t report_bytes = 8 << 20;     // answers about the cluster, likewise
  size_t scan_bytes = 8 << 20;       // of SCAN and KEYS, likewise
  size_t running_max = 8192;         // requests, each of which may bring a small answer
  size_t buffer_bytes = 512 << 20;   // all that has no permit, but for backlogs
  // The backlogs of all sessions have what the buffers leave of this. They do not make memory
  // tight, so that one long pipeline slows no other client.
  size_t input_bytes = 512 << 20;
  size_t backlog_bytes = 256 << 20;  // of one session
};

class Budget {
 public:
  // Commands and values up to this size have semaphores of their own, so that a short transaction
  // or an ordinary value does not wait behind megabytes.
  static constexpr size_t kMediumBytesMax = 128 << 10;
  static constexpr size_t kMediumLimit = 8 << 20;
  // Only a listing of a large collection is larger, and no value waits while one is being read.
  static constexpr size_t kValuesBytesMax = 20 << 20;

  // It is one of so many equal shares.
  explicit Budget(const BudgetLimits& limits = {}, size_t shares = 1)
      : commands(limits.command_bytes / shares),
        reports(limits.report_bytes / shares),
        surveys(limits.report_bytes / shares),
        scans(limits.scan_bytes / shares),
        answers(limits.answer_bytes / shares),
        listings(limits.listing_bytes / shares),
        medium_commands(kMediumLimit / shares),
        medium_answers(kMediumLimit / shares),
        running_max_(limits.running_max / shares),
        buffer_bytes_max_(limits.buffer_bytes),
        input_bytes_max_(limits.input_bytes),
        backlog_bytes_max_(limits.backlog_bytes) {}

  // A session takes the first for a command, and the others in the order of its replies.
  node::Semaphore commands;
  node::Semaphore reports;
  node::Semaphore surveys;  // of clients; they can wait for a member, and INFO must not
  node::Semaphore scans;
  node::Semaphore answers;
  node::Semaphore listings;
  node::Semaphore medium_commands;
  node::Semaphore medium_answers;

  node::Semaphore& for_command(size_t bytes) {
    return bytes <= kMediumBytesMax ? medium_commands : commands;
  }
  node::Semaphore& for_answer(size_t bytes) {
    if (bytes > kValuesBytesMax) return listings;
    return bytes <= kMediumBytesMax ? medium_answers : answers;
  }

  size_t running = 0;        // kept by the sessions
  size_t buffer_bytes = 0;   // of all threads: Session::held_bytes() without permits and backlogs
  size_t backlog_bytes = 0;  // of all threads

  bool is_tight() const { return buffer_bytes > buffer_bytes_max_; }
  bool is_exhausted() const { return buffer_bytes / 2 > buffer_bytes_max_; }
  bool is_crowded() const { return running >= running_max_ || is_tight(); }
  bool has_room_for_backlogs() const { return buffer_bytes + backlog_bytes < input_bytes_max_; }
  size_t backlog_bytes_max() const { return backlog_bytes_max_; }  // of one session

  // As node::Semaphore::grant().
  void grant() {
    for (node::Semaphore* const one : {&answers, &listings, &medium_answers, &scans, &reports,
                                       &surveys, &commands, &medium_commands})
      one->grant();
  }

 private:
  const size_t running_max_;
  const size_t buffer_bytes_max_;
  const size_t input_bytes_max_;
  const size_t backlog_bytes_max_;
};

}  // namespace torc::resp
