// Requester: a part of this room that runs commands on many keys, and is told what comes of each.
// That is never before the call that has begun the command returns.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "daemon/node/coordinator/run.h"

namespace torc::node {

// What the owners have answered to an AskRequest.
struct Grant {
  Copy base{};  // an intent is resolved
  RunFacts facts{};
  uint64_t epoch = 0;
  bool is_steady = false;  // of a read, as in ReadGroup
};

class Requester : public std::enable_shared_from_this<Requester> {
 public:
  virtual ~Requester() = default;
  virtual void on_outcome(uint32_t place, Outcome& outcome) = 0;
  virtual void on_grant(uint32_t /*place*/, Grant& /*grant*/) {}
  // False: its asks need fetch no large value any more.
  virtual bool wants_values() const { return true; }
};

// Counts the commands that are under way, so that many take neither all memory nor a whole turn.
class Window {
 public:
  static constexpr size_t kCommandsMax = 1024;
  static constexpr size_t kBytesMax = 32 << 20;

  bool has_room() const { return running_ < kCommandsMax && bytes_ < kBytesMax; }
  bool is_empty() const { return running_ == 0; }
  void begin(size_t bytes = 0) {
    ++running_;
    bytes_ += bytes;
  }
  void end() {
    if (--running_ == 0) bytes_ = 0;
  }

 private:
  size_t running_ = 0;
  size_t bytes_ = 0;  // since it was last empty
};

}  // namespace torc::node
