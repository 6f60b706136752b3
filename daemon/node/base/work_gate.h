// WorkGate: scripts and commands on large collections run on the thread that serves all else. After
// a stretch of such work the gate closes for a while, so that other requests and gossip have their
// turn. Part of the Runtime.
#pragma once

#include <chrono>
#include <cstdint>

#include "daemon/node/base/deadlines.h"
#include "daemon/node/base/part.h"

namespace torc::node {

class WorkGate final : public Part {
 public:
  // Who finds it closed looks again after so long.
  static constexpr Duration kRetry = std::chrono::milliseconds(5);

  WorkGate(Deadlines& deadlines, const Now& now) : deadlines_(deadlines), now_(now) {}

  bool is_open() const { return is_open_; }
  // In the units of values/keyspace.h.
  void note(uint64_t work) {
    work_ = (since_ == now_.at ? work_ : 0) + work;
    since_ = now_.at;
    if (work_ < kStretchWork || !is_open_) return;
    is_open_ = false;
    deadlines_.set(now_.at + std::chrono::milliseconds(1), *this, kRest);
  }

  // The rest begins with the next input, since only that tells the time after the work.
  void on_deadline(uint64_t cookie) override {
    is_open_ = cookie == kOpen;
    if (!is_open_) deadlines_.set(now_.at + Duration(work_ / kWorkPerMicrosecond), *this, kOpen);
  }

 private:
  static constexpr uint64_t kStretchWork = 4'000'000;
  static constexpr uint64_t kWorkPerMicrosecond =
      1000;  // of rest: about a fifth of the work's time
  static constexpr uint64_t kRest = 0;
  static constexpr uint64_t kOpen = 1;

  Deadlines& deadlines_;
  const Now& now_;
  Instant since_{};
  uint64_t work_ = 0;
  bool is_open_ = true;
};

}  // namespace torc::node
