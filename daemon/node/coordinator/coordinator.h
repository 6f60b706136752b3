// Coordinator: forms the commands of this daemon's clients into batches, and gives each batch its
// turn. The writes of a key wait in one queue, and its transactions in another. Commands that wait
// together run together. Driven by its Node, which sets the view before the first command, and
// limits the number of commands.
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
              const ExpiryClock& expiry, Links& links, Redialer& redialer,
              HandoffSender& handoff_sender, TopologyHooks& hooks, MissedWrites& missed);

  // Accepts a command, which begins at the end of this turn of the event loop at the earliest. A
  // command without a deadline gets the usual timeout of a request.
  void run(Command&& command);
  // Runs as many of the first commands as can take effect together in their order, and returns the
  // others to their session.
  void run_pipeline(std::vector<Command> commands);
  // Resumes the batches that have had news, and deletes those that have ended. Returns false if
  // there was nothing to do.
  bool follow_up();

  void on_reply(const pb::Envelope& message);
  // Offers the page cache a page that this daemon stores as an owner.
  void on_page(std::string_view key, std::string_view bytes);
  void on_deadline(uint64_t cookie) override;
  void on_view_changed() { for_each_row(&Rounds::on_view_changed); }
  // Called when the answers that this daemon's disk has given so far count no more, or when other
  // answers begin to count.
  void on_doubt_changed();
  void on_clock_ready() { for_each_row(&Rounds::on_clock_ready); }
  void on_liveness_changed();
  void on_peer_lost(const Address& peer);

  // Returns the number of unanswered commands or that of unfinished batches, whichever is larger.
  // Heals do not count.
  size_t running() const { return std::max(commands_, batches_.size() - heals_); }
  // Returns true if a reply for this round is still of use.
  bool awaits(RoundId round) { return context_.open_rows.find(round) != nullptr; }

  Recovery& recovery() { return recovery_; }

  // ---- For batches

  CoordinatorContext& context() { return context_; }
  // Makes a new batch of the commands. In the queues in which `ahead` is the first, the new batch
  // stands right behind it.
  void enter(std::vector<Command> commands, Batch::Mode mode, Attempts attempts = {},
             const Batch* ahead = nullptr);
  // Moves into `batch` the commands of the batches that wait only for it.
  void gather(Batch& batch);
  void leave_queue(Batch& batch, size_t index);
  void leave_queues(Batch& batch, size_t from);
  // Returns the latest Batch::runs_long_until() of the batches that `batch` waits for.
  Instant runs_long_before(const Batch& batch) const;
  void on_answered(Command& command);
  void on_ended(Batch& batch);
  // Returns true if so many transactions are running that further ones may soon have to wait.
  bool is_crowded() const;

 private:
  struct Queue {
    Batch* first;
    uint32_t row = 0;  // This is the key's row in the first batch.
    std::list<Batch*> waiting{};
  };

  // Checks a command and sets its deadline. Returns false if it has been answered with an error.
  bool admit(Command& command);
  Batch::Mode mode_of(const Command& command) const;
  // Returns nullopt if the command may run.
  std::optional<ErrorReply> refusal_of(const Command& command) const;
  // Returns how many of the first commands can run as one batch, or as batches side by side.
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
  // A queue is found by a hash of its key.
  absl::flat_hash_map<uint64_t, Queue, std::identity> queues_;
  // These batches are the first in all their queues, and have not begun.
  std::vector<Batch*> ready_;
  // These batches are ready too, but wait because transactions are reading too many keys.
  std::vector<Batch*> deferred_;
  std::vector<Batch*> ended_;
  size_t commands_ = 0;
  size_t heals_ = 0;
  size_t transaction_keys_ = 0;  // The running transactions are reading so many keys.
  bool is_start_due_ = false;
};

}  // namespace torc::node
