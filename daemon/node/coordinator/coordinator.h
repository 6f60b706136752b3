// Coordinator: forms the commands of this daemon's clients into batches, and gives these their
// turn. The writes of a key wait in one queue, and so do its transactions; those that wait together
// run together. Driven by its Node, which sets the view before the first command and limits their
// number.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <vector>

#include "daemon/node/base/shared/topology_hooks.h"
#include "daemon/node/coordinator/batch.h"
#include "daemon/node/coordinator/recovery.h"
#include "daemon/node/coordinator/write_brake.h"

namespace torc::node {

class Coordinator final : public Part {
 public:
  Coordinator(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
              const HealthState& health, const DiskState& disk, ClockKeeper& clock,
              const ExpiryClock& expiry, Links& links, Redialer& redialer, StandIns& stand_ins,
              TopologyHooks& hooks, MissedWrites& missed);

  // Without a deadline it has as long as any request. It begins at the end of this turn.
  void run(Command&& command);
  // Runs as many of the first ones as can happen in their order at once, and returns the others.
  void run_pipeline(std::vector<Command> commands);
  // Lets the batches go on that have had news. False: there were none.
  bool follow_up();

  void on_reply(const pb::Envelope& message);
  // This daemon stores it as an owner.
  void on_page(std::string_view key, std::string_view bytes);
  void on_deadline(uint64_t cookie) override;
  void on_view_changed() { for_each_row(&Rounds::on_view_changed); }
  // What this daemon's disk has answered so far counts no more, or others count now.
  void on_doubt_changed();
  void on_clock_ready() { for_each_row(&Rounds::on_clock_ready); }
  void on_liveness_changed();
  void on_peer_lost(const Address& peer);

  // Commands without an answer, or batches that still have work; but for heals.
  size_t running() const { return std::max(commands_, batches_.size() - heals_); }
  // A reply of this round is still of use.
  bool awaits(RoundId round) { return context_.open_rows.find(round) != nullptr; }

  Recovery& recovery() { return recovery_; }

  // ---- For its batches

  CoordinatorContext& context() { return context_; }
  // A new one. In the queues of `ahead` it stands right behind that.
  void enter(std::vector<Command> commands, Batch::Mode mode, Attempts attempts = {},
             const Batch* ahead = nullptr);
  // Moves to it the commands of those that wait for nothing else.
  void gather(Batch& batch);
  void leave_queue(Batch& batch, size_t index);
  void leave_queues(Batch& batch, size_t from);
  // As Batch::runs_long_until(), of the first ones in its queues.
  Instant runs_long_before(const Batch& batch) const;
  void on_answered(Command& command);
  void on_ended(Batch& batch);
  // Further transactions may soon have to wait for those that run to end.
  bool is_crowded() const;

 private:
  struct Queue {
    Batch* first;
    uint32_t row = 0;  // of the key in that
    std::list<Batch*> waiting{};
  };

  // False: it has its answer.
  bool admit(Command& command);
  Batch::Mode mode_of(const Command& command) const;
  // Nullopt: it may run.
  std::optional<ErrorReply> refusal_of(const Command& command) const;
  // How many of the first can be one batch, or batches side by side.
  size_t count_alike(std::span<const Command> commands) const;
  void enter_queues(Batch& batch, const Batch* ahead);
  void stand_in_queue(Batch& batch, uint64_t name, const Batch* ahead);
  bool take_over(Batch& batch, Batch& other);
  void make_ready(Batch& batch);
  void start_soon();
  template <typename Event>
  void for_each_row(Event event) {
    for (size_t slot = 0; slot < context_.open_rows.slots(); ++slot) {
      if (const auto* const open = context_.open_rows.at(slot))
        std::invoke(event, *open->rounds, *open->row);
    }
  }

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  TopologyHooks& hooks_;
  CoordinatorContext context_;
  Recovery recovery_{context_};
  WriteBrake brake_{cluster_};
  std::vector<std::unique_ptr<Batch>> batches_;
  absl::flat_hash_map<uint64_t, Queue, std::identity> queues_;  // by a hash of the key
  std::vector<Batch*> ready_;      // first in all their queues, and not begun
  std::vector<Batch*> held_back_;  // of these: too many keys are being read
  std::vector<Batch*> ended_;
  size_t commands_ = 0;
  size_t heals_ = 0;
  size_t transaction_keys_ = 0;  // that are being read
  bool is_start_due_ = false;
};

}  // namespace torc::node
