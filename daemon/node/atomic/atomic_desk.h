// AtomicDesk: carries out clients' commands on atomic keys. It sends them to the first sound owner
// of the key, who leads it (atomic_leader.h): all that wait for a key together, and the next ones
// when these are answered. What is not answered is sent again, to another owner if need be, and is
// still carried out once (atomic_log.h). Driven by its Node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "daemon/node/atomic/atomic_leader.h"
#include "daemon/node/atomic/level_operation.h"
#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/health_state.h"
#include "daemon/node/base/key_hash.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/slot_table.h"
#include "daemon/node/base/time_state.h"
#include "daemon/node/data/coordinator.h"
#include "daemon/node/time/clock_keeper.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class AtomicDesk final : public Part {
 public:
  AtomicDesk(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
             const HealthState& health, const DiskState& disk, ClockKeeper& clock,
             const ExpiryClock& expiry, Coordinator& coordinator)
      : runtime_(runtime),
        cluster_(cluster),
        time_(time),
        health_(health),
        disk_(disk),
        clock_(clock),
        expiry_(expiry),
        coordinator_(coordinator),
        leader_(cluster, coordinator) {}

  // REQUIRES: the view is set.
  void on_request(AtomicTurn turn);
  // A command that has met the lock of a transaction. It comes back by on_request(), or finish().
  struct Locked {
    AtomicTurn turn;
    std::string lock;
    std::optional<Reply> unless_committed;  // of a read
  };
  bool has_locked() const { return !locked_.empty(); }
  std::vector<Locked> take_locked() { return std::exchange(locked_, {}); }
  void finish(const AtomicTurn& turn, Reply reply);
  // From a daemon that sends commands here, or the answer of one that leads.
  void on_bundle(pb::Envelope& message, Permit permit = {});
  void on_reply(pb::Envelope& message) {
    on_reply({message.from()}, *message.mutable_atomic_reply());
  }

  void on_clock_ready();
  void on_liveness_changed();
  // The stream to this address broke or was refused.
  void on_peer_lost(const Address& peer);
  void on_deadline(uint64_t cookie) override;
  // Passes on what has ended since the last call.
  void follow_up();

  size_t running() const { return running_; }
  // As in AtomicLeader.
  void stop_leading() { leader_.stop(); }
  bool leads_keys() const { return leader_.has_rounds(); }

 private:
  static constexpr size_t kBundleCommandsMax = 1024;

  struct Command {
    AtomicTurn::As as{};
    RequestId request = 0;
    Level level{};
    Instant deadline{};
    size_t bytes = 0;  // with the zeros that it may add to the value
    bool is_answered = false;
    bool may_be_done = false;     // it was a plain write first, which some owner may hold
    pb::AtomicCommand command{};  // until it is sent
  };

  // With less time left, a command may go to a leader that is slow.
  static constexpr Duration kLastResortTime = std::chrono::seconds(2);
  // A leader that is alive but does not answer is asked so often before another one is.
  static constexpr uint32_t kTriesMax = 3;

  // The commands on one key.
  struct Queue {
    std::string key;
    std::vector<Command> waiting{};
    std::vector<Command> sent{};
    pb::Envelope bundle{};  // of those; holds them until they are answered
    size_t bytes = 0;       // of those
    // Of the next bundle. Fewer after a leader has left some for later: they would be sent in vain.
    size_t commands_max = kBundleCommandsMax;
    NodeId leader{};
    std::vector<NodeId> without_time{};  // leaders that have given this bundle up for that
    uint32_t tries = 0;
    uint32_t times_sent = 0;  // a try sends nothing while the bundle is on its way
    bool has_reply = false;   // since the last sending; it has decided nothing
    Instant sent_at{};        // to that leader
    Deadlines::Handle timer = 0;
    Instant wakes_at{};  // when that is set
  };
  using Queues = SlotTable<Queue, 20>;

  void go_on(Queues::Id id);
  // Moves the commands of the next bundle from `waiting` to `sent`.
  static void fill_bundle(Queue& queue);
  void send(Queues::Id id);
  // To whom the bundle goes next.
  NodeId choose_leader(const Queue& queue) const;
  void arm(Queues::Id id, Duration delay);
  void wake_at(Queues::Id id, Instant at);
  void on_reply(NodeId from, pb::AtomicReply& reply);
  // That member has said that it lacks the time. False: no other one can lead the key.
  bool pass_on(Queues::Id id, NodeId from);
  // As far as its gossip, or its reply to this bundle, has told.
  bool lacks_time(const Queue& queue, NodeId member) const;
  // Answers the commands that were carried out. The others go first into the
  // next bundle. Does nothing if the outcomes cannot be those of the bundle.
  void take_outcomes(Queue& queue, pb::AtomicReply& reply);
  // Answers those that have waited for too long.
  void expire(Queue& queue);
  // The leader has carried it out. An answer that has to wait for its level goes into `decided`.
  void answer_done(const Queue& queue, Command& command, Reply reply,
                   std::vector<Decided>& decided);
  void await_level(const Queue& queue, Decided decided);
  void answer(Command& command, Reply reply);
  void release(Command& command);
  void answer_all(std::vector<Command>& commands, ErrorReply::Code code, const std::string& why);
  Reply reply_of(const Command& command, int64_t now_ms, pb::AtomicOutcome& outcome) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  const HealthState& health_;
  const DiskState& disk_;
  ClockKeeper& clock_;
  const ExpiryClock& expiry_;
  Coordinator& coordinator_;
  AtomicLeader leader_;
  Queues queues_{};
  std::unordered_map<std::string, Queues::Id, KeyHash> by_key_;
  std::vector<Locked> locked_;
  size_t running_ = 0;
  RoundTrips round_trips_;  // of bundles
};

}  // namespace torc::node
