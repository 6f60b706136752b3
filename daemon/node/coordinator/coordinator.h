// Coordinator: runs the commands of this daemon's clients on single keys, each in an Attempt. The
// writes of one key wait in one line, and those that wait together run together. Driven by its
// Node, which sets the view before the first command and limits their number.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <unordered_map>
#include <utility>
#include <vector>

#include "daemon/node/base/topology_hooks.h"
#include "daemon/node/coordinator/attempt.h"

namespace torc::node {

class Coordinator final : public Part {
 public:
  Coordinator(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
              const HealthState& health, const DiskState& disk, ClockKeeper& clock,
              const ExpiryClock& expiry, Links& links, Redialer& redialer, StandIns& stand_ins,
              TopologyHooks& hooks, MissedWrites& missed);

  // Without a deadline it has as long as any request. REQUIRES: fewer than 2^19 are running.
  void run(Command&& command);
  // Runs as many of the first ones as can happen in their order at once, and returns the others.
  void run_pipeline(std::vector<Command>& commands);
  CoordinatorContext& context() { return context_; }
  // Passes on what its parts have begun, and what has come of it. False: there was nothing.
  bool serve_requesters();

  void on_reply(const pb::Envelope& message);
  // This daemon stores it as an owner.
  void on_page(std::string_view key, std::string_view bytes);
  void on_deadline(uint64_t cookie) override;
  void on_view_changed() { for_each(&Attempt::on_view_changed); }
  void on_doubt_changed() { for_each(&Attempt::on_doubt_changed); }
  void on_clock_ready() { for_each(&Attempt::on_clock_ready); }
  void on_liveness_changed();
  void on_peer_lost(const Address& peer);

  size_t running() const { return context_.commands; }
  // A reply of this round is still of use.
  bool awaits(RoundId round) { return attempt_of(round) != nullptr; }

 private:
  // Apart from the attempts, so that a look at all timers is quick.
  struct Slot {
    Instant wake_at = kNever;
    uint64_t line = 0;  // its key in lines_; 0: it is no line
    bool is_used = false;
  };

  // False: it has its answer.
  bool admit(Command& command);
  // Each returns how many of the commands it has begun.
  size_t run_weak(std::span<Command> commands);
  size_t run_reads(std::span<Command> commands);
  size_t run_writes(std::span<Command> commands);
  void advance(WriteGroup& group);
  uint64_t line_of(Command& command) const;
  Attempt::Mode mode_of(const Command& command) const;
  // Nullopt: it may run.
  std::optional<ErrorReply> refusal_of(const Command& command) const;
  void add(Command&& command, Attempt::Mode mode);
  uint32_t take_slot();
  Attempt* attempt_of(RoundId round);
  // To be called after an attempt has had an event.
  void settle(uint32_t slot);
  void look_at(uint32_t slot);
  void follow_up();
  void wake_at(Instant time);
  template <typename Event>
  void for_each(Event event) {
    for (uint32_t slot = 0; slot < slots_.size(); ++slot) {
      if (!slots_[slot].is_used) continue;
      std::invoke(event, attempts_[slot]);
      settle(slot);
    }
  }

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  TopologyHooks& hooks_;
  CoordinatorContext context_;
  std::vector<Command> beginning_;  // both keep their memory
  std::vector<CoordinatorContext::Finished> finishing_;
  std::deque<Attempt> attempts_;  // by slot; they are used again
  std::vector<Slot> slots_;
  std::vector<uint32_t> free_;
  std::unordered_map<uint64_t, uint32_t> lines_;  // slots, by a hash of the key
  uint32_t last_pipeline_ = 0;
  bool is_following_up_ = false;
  Deadlines::Handle timer_ = 0;  // one for all
  Instant timer_at_ = kNever;
};

}  // namespace torc::node
