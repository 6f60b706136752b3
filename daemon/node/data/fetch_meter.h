// FetchMeter: how fast huge records (turns.h) come from other members. One of them can take seconds
// on a slow link. If several share it, or one is asked for twice or too late, none comes in time.
// Used by the Coordinator and its reads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "membership/instant.h"

namespace torc::node {

class FetchMeter {
 public:
  // After so long without a fetch the rate is unknown again.
  static constexpr Duration kMemory = std::chrono::seconds(60);

  // Any such record, also one that nobody waits for any more.
  void on_arrival(Instant now, size_t bytes);
  // The last one was asked for so long ago.
  void on_fetched(Instant now, Duration took);
  // A read that had so much time has ended without its record.
  void on_failed(Instant now, size_t bytes, Duration time);

  // Whether so many bytes may be on their way at once: they take a second at most.
  bool carries(Instant now, size_t bytes) const;
  // What a record of that size should be given, with a margin; 0 while the rate is unknown.
  Duration time_for(Instant now, size_t bytes) const;
  // Whether one that was asked for so long ago should be here, even behind those that have come
  // since. It is after `quiet_max` in which none has come.
  bool is_overdue(Instant now, size_t bytes, Duration waited, Duration quiet_max) const;

 private:
  struct Arrival {
    Instant at;
    size_t bytes;
  };
  static constexpr size_t kArrivalsMax = 128;

  uint64_t bytes_per_ms(Instant now) const;
  // The rate falls by half at most: one stall, or one slow member, says little about the link.
  void note_rate(Instant now, uint64_t sample);

  std::deque<Arrival> arrivals_;
  uint64_t bytes_per_ms_ = 0;
  Instant known_until_{};
};

}  // namespace torc::node
