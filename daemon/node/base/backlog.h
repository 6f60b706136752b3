// Backlog: how far a stream is behind its sender. BacklogMeter finds that from the bytes that go in
// and those that the receiver has not acknowledged yet; the shell and the simulator have one for
// each stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "membership/instant.h"

namespace torc::node {

struct Backlog {
  // How long the oldest message has been on its way, too long by up to two BacklogMeter::kStep.
  Duration age{};
  // How long a new message would wait for those before it; 0 unless the stream has lately been
  // BacklogMeter::kAgeMin behind, which shows its rate.
  Duration wait{};
};

class BacklogMeter {
 public:
  static constexpr Duration kStep = std::chrono::milliseconds(50);
  // A shorter delay says nothing about the rate: TCP takes 0.2 s to repeat one lost packet.
  static constexpr Duration kAgeMin = std::chrono::seconds(1);
  // So long that rate is kept, since the next burst would be in the queue before it showed again.
  static constexpr Duration kMemory = std::chrono::seconds(60);
  // Assumed for a stream that stands still, so that a few messages may wait until it goes on.
  static constexpr uint64_t kBytesPerMsMin = 64;

  // Whether note_left() is due before add() or at().
  bool is_stale(Instant now) const { return !marks_.empty() && now - noted_at_ >= kStep; }
  // So many of the bytes that were added have not arrived yet; 0 also when the stream is lost.
  void note_left(Instant now, size_t bytes);
  void add(Instant now, size_t bytes);
  Backlog at(Instant now) const;

 private:
  // The counts at the first add() of a step.
  struct Mark {
    Instant at;
    uint64_t added;
    uint64_t arrived;
  };

  // Since the oldest mark.
  uint64_t bytes_per_ms(Instant now) const;

  uint64_t added_ = 0;
  uint64_t arrived_ = 0;
  Instant noted_at_{};
  uint64_t bytes_per_ms_ = kBytesPerMsMin;  // when it was last behind
  Instant known_until_{};
  std::deque<Mark> marks_{};  // of the steps whose bytes have not all arrived
};

}  // namespace torc::node
