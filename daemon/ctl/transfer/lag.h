// Lag: how far the target of a follower is behind its source, and which keys hold it back. The lag
// is the time since the last moment of which the target has all changes, so it also grows while the
// follower is stuck. One thread, but any may call metrics().
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <map>
#include <string>

#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

class Lag {
 public:
  using Clock = std::chrono::steady_clock;

  void note_caught_up(Clock::time_point at) {
    caught_up_at_ = at;
    has_caught_up_ = true;
  }
  void note_waiting(size_t keys) { waiting_keys_ = keys; }
  void note_full_copy() { ++full_copies_; }
  // A round copies the keys that have changed during the one before.
  void begin_round();
  void note_copied(const KeyPiece& piece);

  // From a second of lag on, it names the largest keys of this round and of the one before.
  std::string text() const;
  // In the text format of Prometheus.
  std::string metrics() const;

 private:
  using KeySizes = std::map<std::string, size_t>;  // bytes, by key_text()

  std::chrono::milliseconds time() const;

  std::atomic<Clock::time_point> caught_up_at_ = Clock::now();
  std::atomic<bool> has_caught_up_ = false;  // Until then, the target may be of any age.
  std::atomic<size_t> waiting_keys_ = 0;
  std::atomic<size_t> full_copies_ = 0;
  KeySizes largest_;
  KeySizes earlier_largest_;
};

}  // namespace torc::ctl
