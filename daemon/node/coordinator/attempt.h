// Attempt: takes commands on one key through the write path: ask, run, store (README.md). A read is
// an attempt that asks without a ballot and stores nothing; a weak write one that does not ask.
// Transactions and pages have it take single steps (requests.h).
// Each command is answered once, by its deadline, unless a large record of it is still crossing the
// network then. Events only record what has happened; advance() decides. Driven by the Coordinator.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "daemon/node/coordinator/context.h"
#include "daemon/node/coordinator/execution.h"
#include "daemon/node/coordinator/request_rules.h"

namespace torc::node {

class Attempt {
 public:
  enum class Mode : uint8_t { kRead, kWrite, kWeak, kStore };
  static constexpr int kSlotBits = 20;  // the low bits of a RoundId

  Attempt(CoordinatorContext& context, uint32_t slot)
      : context_(context),
        runtime_(context.runtime),
        slot_(slot),
        round_(context.runtime, context.cluster, context.links, context.redialer) {}

  // The first command begins it. Further ones wait for their turn; REQUIRES: they are on the same
  // key, and both modes are kWrite.
  void add(Command&& command, Mode mode);
  // Likewise, but an idle one waits for begin_in(); `group` may be null.
  void enqueue(Command&& command);
  void begin_in(std::shared_ptr<WriteGroup> group);
  // It has no commands left.
  bool is_idle() const { return stage_ == Stage::kIdle; }
  const std::string& key() const { return commands_.front().key(); }
  RoundId round_id() const { return round_id_; }
  Instant wake_at() const { return wake_at_; }

  // REQUIRES, for all of these: !is_idle().
  void on_answer(NodeId from, const ReplyHead& head, std::string_view record,
                 const pb::BatchReply& reply);
  void on_wake();
  void on_view_changed();
  // What this daemon's disk has answered so far counts no more, or others count now.
  void on_doubt_changed();
  void on_clock_ready();
  void on_liveness_changed();
  void on_peer_lost(const Address& peer);

  // ---- In a group
  bool is_in(const WriteGroup& group) const { return group_.get() == &group; }
  bool is_holding() const { return stage_ == Stage::kHolding; }
  uint32_t first_place() const { return commands_.front().place; }
  // Returns its commands from this place on.
  void cut_group(uint32_t size, bool goes_alone);
  // All members hold their keys.
  void store_held();

 private:
  enum class Stage : uint8_t {
    kIdle,
    kWaiting,  // for enough owners to be reachable, or for the clock
    kAsking,   // for promises and records, or for the value of the newest
    kRunning,  // it waits for an Execution, or for the decision on an intent
    kHolding,  // until the others of its group have run
    kStoring,
  };
  // A store with an effect. It may count, whatever the owners have answered.
  struct Sent {
    uint64_t ballot;
    std::vector<Outcome> outcomes;
  };

  // ---- From round to round
  void begin();
  // Lets commands join that have come meanwhile.
  void take_more();
  bool are_all_blind() const;
  void start_round();
  bool has_enough_owners();
  bool take_ballot();
  void next_round(Stage stage);
  void retry();
  void advance();
  // A heal waits for all that live.
  bool is_enough(ReplicaSet owners) const;

  // ---- Ask
  void ask_first(storage::Wanted wanted);
  void ask(ReplicaSet owners);
  void take_record(uint32_t owner, const ReplyHead& head, std::string_view record,
                   const pb::BatchReply& reply);
  void advance_asking();
  // False: nobody is left who is worth the wait.
  bool hears_others();
  // Whether its holders would know of a pipeline that holds the key.
  bool rules_out_hold(const Copy& copy) const;
  void conclude_read();
  void conclude_heal();
  // As in RunFacts.
  uint64_t closed_by_all() const;
  void conclude_ask();
  // Goes on from the record that its decision makes of it.
  void pass_intent(const Copy& intent, RunFacts facts);
  void grant(Copy&& base, const RunFacts& facts);
  void fetch_value(const Copy& copy);
  void fetch(uint32_t owner);
  // False: it waits for a permit, or has ended.
  bool has_room_for(size_t bytes);
  void wait_for_time();
  void tell_owners(Verb verb, Duration lease = {});
  void hold_locks();
  void release();

  // ---- Run
  RunFacts facts() const;
  // A key has two lines at each daemon, by the level.
  NodeId writer() const { return {context_.cluster.self.value ^ uint64_t{level_ != Level()}}; }
  // False: it has ended, since nobody can tell whether an earlier store counts.
  bool look_up_sent(const storage::RecordView& base);
  void run(const Copy& base, RunFacts facts);
  void execute(std::span<const Command> commands, const Copy& base, RunFacts facts, Run first);
  void on_executed(Execution::End how, const ErrorReply& error, Run& run);
  void stop_running();
  void on_run(Run run);
  void take_run(Run run);

  // ---- In a group
  void note_group();
  // The commands from this place on cannot happen at the group's moment.
  void give_way(uint32_t place);
  void hold(Run run);
  void stop_holding();
  void leave_group();
  // False: the owners have changed so far that reads can have missed it.
  bool has_kept_hold();
  // Those that must take the store, too, to show that they have kept the hold.
  ReplicaSet doubted_holders() const;
  void fail_in_order();

  // ---- Store
  void store_given();
  void begin_storing(Verb verb, uint64_t time, ReplicaSet owners, uint16_t lease_ms = 0);
  void store(ReplicaSet owners);
  void advance_storing();
  bool is_store_hopeful() const;
  bool leaves_to_stand_ins();
  pb::KeptWrite take_kept_write();
  void note_missed();

  // ---- The end
  void deliver(std::vector<Outcome>& outcomes);
  void deliver(Command& command, Outcome&& outcome);
  void end_heal(ReplicaSet equal);
  void go_on_with_ballot();
  void give_back();
  void fail(const ErrorReply& error);
  // For an error that only some of the commands may deserve: each is first tried by itself.
  void fail_alone(const ErrorReply& error);
  ErrorReply failure_of(const Command& command, const ErrorReply& error) const;
  // Removes the first commands, and begins with the others.
  void end(size_t count);
  // False: it has ended, or begun anew.
  bool drop_overdue();
  ErrorReply overdue_error(const Command& command) const;

  void wake_after(Duration delay);
  Duration usual(Duration Link::* limit, ReplicaSet owners) const;
  // When bytes of this round's large message last passed; Instant(): there is none.
  Instant moved_at(uint32_t owner) const;
  const HealRequest* heal() const { return commands_.front().as<HealRequest>(); }
  const AskRequest* asked() const { return commands_.front().as<AskRequest>(); }
  uint64_t last_flush() const { return context_.cluster.newest_view().last_flush_of(key()); }
  Instant now() const { return runtime_.now.at; }

  CoordinatorContext& context_;
  Runtime& runtime_;
  const uint32_t slot_;
  Stage stage_ = Stage::kIdle;
  bool is_beginning_ = false;
  Mode mode_ = Mode::kRead;
  Level level_{};
  std::vector<Command> commands_;
  size_t taken_ = 0;  // the first so many are under way; they stay the same once a store was sent
  size_t alone_ = 0;  // the first so many are taken one by one
  size_t early_ = 0;  // of these: they had come before the owners were asked
  uint32_t tries_ = 0;
  Instant began_{};
  Instant wake_at_ = kNever;
  Instant extended_until_{};  // the deadline, for a large record

  Round round_;
  RoundId round_id_ = 0;
  Quorum quorum_{};
  Instant sent_at_{};
  Duration retry_delay_{};
  bool is_late_ = false;  // the owners have had their usual time

  storage::Version ballot_{};
  ReplicaSet locked_ = 0;  // were asked under it, and sent no store
  Instant renewed_at_{};   // Instant(): their locks have the short lease
  storage::Wanted wanted_{};
  bool must_read_ = false;
  bool lacks_time_ = false;
  ReplicaSet whole_ = 0;     // are asked for the value, and the others for the head
  ReplicaSet fetching_ = 0;  // of those: their answer is waited for
  ReplicaSet fetched_ = 0;   // of those, ever
  Instant fetching_since_{};
  size_t room_ = 0;  // for a record
  Permit permit_;
  Copies copies_;
  ReplicaSet were_absent_ = 0;  // had no record in an earlier round of this ballot
  // Of the owners that have answered:
  uint64_t closed_lowest_ = 0;
  uint64_t closed_highest_ = 0;
  uint64_t floor_lowest_ = 0;
  uint64_t time_lowest_ = 0;  // UINT64_MAX: none knows the time

  ReplicaSet unsteady_ = 0;   // as their ReplyHead says
  ReplicaSet restarted_ = 0;  // as their BatchReply says
  bool is_steady_ = false;    // its read

  std::shared_ptr<WriteGroup> group_;  // until its moment has come
  Run held_run_;
  uint64_t hold_ = 0;            // from then on: the ballot of that moment
  ReplicaSet held_by_ = 0;       // in its round
  std::vector<NodeId> holders_;  // the same, in later ones

  std::shared_ptr<Execution> execution_;
  uint64_t runs_ = 0;       // that have ended; a decision that comes later is not waited for
  uint32_t overtaken_ = 0;  // executions of these commands
  bool needs_checkpoint_ = false;
  std::vector<Sent> sent_;
  uint64_t flush_ = 0;  // the last one of the key's database before these, or before the hold
  std::vector<Outcome> unsent_;               // of a run without an effect
  std::vector<Outcome>* outcomes_ = nullptr;  // either; for the clients, once this round is done
  RequestHead store_{};
  std::string record_;
};

}  // namespace torc::node
