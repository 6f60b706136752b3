// FailureDetector: SWIM's probing. Each interval it probes one member: a direct ping, after a
// timeout indirect pings through helpers and one over a stream, and at the end of the interval a
// verdict. It knows neither addresses nor liveness and acts only through ProbeHost. Used only by
// Gossip.
//
// Unlike in SWIM the order is not random. The wall clock numbers the intervals, and in one interval
// all members probe at the same distance in the order of their ids. So each member is probed once
// per interval, where chance would leave some alone for many. A wrong clock only loses that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "membership/instant.h"
#include "membership/node_id.h"

namespace torc::membership {

// A probe without an ack.
struct Silence {
  NodeId target;
  size_t helpers = 0;  // asked
  size_t nacks = 0;    // helpers that got no answer either; the others may be unreachable
};

class ProbeHost {
 public:
  virtual ~ProbeHost() = default;
  // The live member so many places after the next one, in the circle of their ids without this
  // daemon. Zero if there is none.
  virtual NodeId successor(uint64_t places) const = 0;
  // Up to `count` random members that can be asked to ping `target`.
  virtual std::vector<NodeId> helpers(NodeId target, size_t count) = 0;
  // Sends a ping; returns its sequence number.
  virtual uint32_t ping(NodeId target) = 0;
  virtual void ask_to_ping(NodeId helper, NodeId target, uint32_t sequence) = 0;
  // The same ping over a stream, in case datagrams are lost.
  virtual void ping_by_stream(NodeId target, uint32_t sequence) = 0;
  // Has a stream to the member made, unless there is one.
  virtual void connect(NodeId target) = 0;
  // How long a member that is not busy may take to answer a ping, also through a helper.
  virtual Duration prompt_answer_time(NodeId target) const = 0;
  // The probe was answered; `round_trip` is known when that was the direct ping.
  virtual void on_answer(NodeId target, std::optional<Duration> round_trip) = 0;
  virtual void on_silence(const Silence& silence, Instant now) = 0;
  // Interval and timeout of the next probe are this many times as long as usual, at least once.
  virtual uint32_t patience() const = 0;
  virtual uint64_t random() = 0;
};

class FailureDetector {
 public:
  // REQUIRES: timeout < interval, which is at least a millisecond.
  FailureDetector(Duration interval, Duration timeout, size_t helpers_max, ProbeHost& host);

  // The first probe begins at a random moment of the first interval.
  void start(Instant now);
  void set_wall_clock(Now now);
  // A running probe of it ends without a verdict.
  void remove(NodeId id);

  void on_ack(NodeId from, uint32_t sequence, Instant now);
  void on_nack(NodeId from, uint32_t sequence);
  void on_time(Instant now);
  // Drops the running probe without a verdict: this daemon was suspended and could not receive an
  // answer. If that keeps happening no probe would ever fail, so then it goes on for one more
  // interval, or until the next suspension.
  void overslept(Instant now);
  Instant next_deadline() const;

 private:
  void begin(Instant now);
  void ask_helpers();
  NodeId next_target(Instant now);
  bool is_helper(NodeId id) const;

  const Duration interval_;
  const Duration timeout_;
  const size_t helpers_max_;
  ProbeHost& host_;

  Now clock_{};                   // as last set
  uint64_t interval_number_ = 0;  // by the wall clock, of the last probe
  uint64_t places_ = 0;           // to its target

  // The running probe; without target there is none, or it was answered.
  NodeId target_;
  uint32_t sequence_ = 0;
  Instant pinged_at_;
  std::vector<NodeId> helpers_;  // asked, without an answer so far
  size_t helpers_asked_ = 0;
  size_t nacks_ = 0;
  bool is_prolonged_ = false;
  uint32_t drops_ = 0;      // of unanswered probes, since an interval has last ended in time
  Instant overslept_at_{};  // last
  Instant ask_helpers_at_ = kNever;
  Instant interval_ends_at_ = kNever;
};

}  // namespace torc::membership
