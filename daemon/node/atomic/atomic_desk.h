// AtomicDesk: carries out clients' commands on atomic keys. It sends them to the first sound owner
// of the key, who leads it (atomic_leader.h): all that wait for a key together, and the next ones
// when these are answered. What is not answered is sent again, to another owner if need be, and is
// still carried out once (atomic_log.h). Driven by its Node.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <unordered_map>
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
#include "daemon/node/base/turns.h"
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
  // Those of its commands that need a turn wait apart from the others.
  void on_hang_up(uint32_t connection);
  // From a daemon that sends commands here, or the answer of one that leads.
  void on_bundle(pb::Envelope& message);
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
    size_t bytes = 0;               // with the zeros that it may add to the value
    size_t held_bytes = 0;          // with the copies of its key
    size_t returned_bytes_max = 0;  // as its client wants it
    size_t work_bytes = 0;          // that it needs a turn for, beside its record; 0: none
    bool is_answered = false;
    bool may_be_done = false;     // it was a plain write first, which some owner may hold
    pb::AtomicCommand command{};  // until it is sent
  };

  // A large command with less time left does not begin: its outcome would stay unknown. A read
  // needs half of it, since it seldom writes.
  static constexpr Duration kLargeRoundTime = std::chrono::seconds(2);
  // A leader that is alive but does not answer is asked so often before another one is.
  static constexpr uint32_t kTriesMax = 3;

  // The commands on one key.
  struct Queue {
    std::string key;
    std::vector<Command> waiting{};
    std::vector<Command> sent{};
    pb::Envelope bundle{};   // of those; holds them until they are answered
    size_t bytes = 0;        // of those
    size_t large_bytes = 0;  // of the turn that they have
    // Of the next bundle. Fewer after a leader has left some for later: they would be sent in vain.
    size_t commands_max = kBundleCommandsMax;
    size_t line_bytes = 0;  // of the turn that it waits for; 0: it is in no line
    Place place = 0;        // in that line
    NodeId leader{};
    std::vector<NodeId> without_time{};  // leaders that have given this bundle up for that
    uint32_t tries = 0;
    uint32_t times_sent = 0;  // a try sends nothing while the bundle waits in the stream
    bool has_reply = false;   // since the last sending; it has decided nothing
    Instant sent_at{};        // to that leader
    Deadlines::Handle timer = 0;
    Instant wakes_at{};  // when that is set
  };
  using Queues = SlotTable<Queue, 20>;

  // `is_called`: its turn has come, and it has just left its line.
  void go_on(Queues::Id id, bool is_called = false);
  // Moves the commands of the next bundle from `waiting` to `sent`.
  void fill_bundle(Queue& queue) const;
  // What the values and steps of a command count for in a turn; 0: they need none.
  size_t work_bytes_of(const Command& command) const;
  // The turn that it needs; 0: none. A round reads and writes the whole record.
  size_t large_bytes_of(const Queue& queue, const Command& command) const;
  // False: it is in a line now. REQUIRES: a command waits.
  bool take_turn(Queues::Id id, bool is_called);
  void note_record(size_t bytes);
  void leave_line(Queue& queue);
  Client client_of(const Command& command) const;
  // Its commands run together, so in the earliest round that one of them has.
  Client first_client_of(const Queue& queue) const;
  static void limit_answer(const Queue& queue, Command& command);
  // Whether it was refused for that limit alone; notes what it needs.
  static bool needs_turn(Command& command, const pb::AtomicOutcome& outcome);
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
  // Those without time left, and large ones with less than they need.
  void refuse_waiting(Queue& queue, Duration large_needs);
  // The leader has carried it out. An answer that has to wait for its level goes into `decided`.
  void answer_done(const Queue& queue, Command& command, Reply reply,
                   std::vector<Decided>& decided);
  void await_level(const Queue& queue, Decided decided);
  void answer(Command& command, Reply reply);
  void release(Command& command);
  void answer_all(std::vector<Command>& commands, ErrorReply::Code code, const std::string& why);
  Reply reply_of(const Command& command, int64_t now_ms, size_t record_bytes,
                 pb::AtomicOutcome& outcome) const;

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
  size_t running_ = 0;
  HeldBytes held_;
  Turns<Queues::Id> turns_;
  size_t recent_record_bytes_ = kSmallBytesMax;  // in this burst; rises at once, and falls slowly
  std::set<uint32_t> hung_up_;  // recent connections, whose commands may yet need a turn
};

}  // namespace torc::node
