// Operation: one client request that waits for replicas, and what all kinds of request share: the
// owners addressed, one timer, one answer. It answers its client exactly once, within the deadline,
// which begins anew while a large record of its own is crossing the network. Event handlers only
// record what happened; each kind decides in one place, advance(). Driven by the Coordinator only.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/health_state.h"
#include "daemon/node/base/round_trips.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/slot_table.h"
#include "daemon/node/base/time_state.h"
#include "daemon/node/data/missed_writes.h"
#include "daemon/node/data/quorum_tally.h"
#include "daemon/node/data/redialer.h"
#include "daemon/node/data/replica.h"
#include "daemon/node/data/request_rules.h"
#include "daemon/node/data/topology_hooks.h"
#include "daemon/node/time/clock_keeper.h"
#include "daemon/node/time/expiry_clock.h"
#include "storage/causal.h"

namespace torc::node {

// A replica that does not reply is asked again after the first delay, then after twice that, up to
// the maximum.
constexpr Duration kRetryDelayFirst = std::chrono::milliseconds(250);
constexpr Duration kRetryDelayMax = std::chrono::seconds(1);
// After the first refusal (the replica is catching up, or its queue is full) the request is sent
// again sooner.
constexpr Duration kRetryDelayRefused = std::chrono::milliseconds(20);
// How long a request waits for owners that are considered dead to answer.
constexpr Duration kRedialMax = std::chrono::seconds(1);

// Ends the error of a write that owners have failed to store.
constexpr const char* kDamageWords = "; torc status tells if a store is damaged";

// While data moves, a partition has the owners it moves from and those it moves to.
constexpr uint32_t kReplicasMax = 2 * kOwnersMax;

// Makes the owners of a key equal; not for clients.
struct HealRequest {
  std::string key;
  NodeId member{};  // it must be among them, as long as it is an owner; zero: nobody must
  std::vector<NodeId> left_out{};  // owners that are not asked
};

// Bounds what operations keep after their client's answer, to repair replicas that answer late.
struct RepairBudget {
  size_t bytes_max = 64 * 1024 * 1024;
  size_t bytes = 0;
};

// The writes of one causal key that run here at once. Each builds on those before it, so that the
// last one contains them all.
struct CausalWrites {
  uint32_t count = 0;
  storage::CausalValue newest{};
  std::vector<storage::Version> running{};  // their values
  // What `newest` contains of others was read from replicas that were closed up to here
  // (purge_fence.h).
  uint64_t closed = 0;
};

// The id of one attempt. It changes with every attempt, so that late replies to an earlier attempt
// are ignored.
using OperationId = uint64_t;

// A request that has met an atomic key, and goes on as an atomic command (atomic/atomic_desk.h).
struct AtomicTurn {
  // The reply that is waited for: by the client, or by those who make copies equal.
  enum class As : uint8_t { kAtomic, kGet, kPut, kHandoff, kHeal };
  As as = As::kAtomic;
  RequestId request = 0;
  AtomicRequest command{};
  Instant deadline{};  // for the answer; the default: as long from now as any request has
};

class Operation;
// An operation, and what the Coordinator counts for it.
struct OperationEntry {
  std::unique_ptr<Operation> operation{};
  size_t bytes = 0;     // of the values that it was given
  bool running = true;  // its client waits
};
using OperationTable = SlotTable<OperationEntry, 20>;

// What operations use.
struct OperationServices {
  Runtime& runtime;
  const ClusterState& cluster;
  const TimeState& time;
  const HealthState& health;
  const DiskState& disk;
  ClockKeeper& clock;
  const ExpiryClock& expiry;
  Replica& replica;
  TopologyHooks& hooks;
  MissedWrites& missed;
  Redialer& redialer;
  Part& owner;  // of the timers, whose cookies are slots of the table
  OperationTable& table;
  RepairBudget repairs{};
  RoundTrips round_trips{};
  std::map<std::string, CausalWrites> causal_writes{};  // by key
  std::vector<std::pair<RequestId, Reply>> pages{};     // for the Scanner
  std::vector<std::pair<RequestId, Reply>> healed{};    // for the Healer
  std::vector<AtomicTurn> atomic{};                     // for the AtomicDesk
};

class Operation {
 public:
  Operation(OperationServices& services, RequestId request, uint32_t partition);
  virtual ~Operation();
  Operation(const Operation&) = delete;
  Operation& operator=(const Operation&) = delete;

  // `id` is its current id in the table. Its time counts from `began`.
  void start(OperationId id, Instant began);
  // One replica's answer to the current attempt.
  virtual void on_merge_outcome(NodeId from, const MergeOutcome& outcome) = 0;
  virtual void on_read_outcome(NodeId from, ReadOutcome outcome) = 0;
  virtual void on_page_outcome(NodeId /*from*/, PageOutcome&& /*outcome*/) {}
  // The one timer fired: a resend is due, or the deadline has come.
  void on_timer();
  void on_view_changed();
  void on_clock_ready() { go_on(); }
  // When the doubt begins, what this daemon's disk has answered so far counts no more.
  void on_doubt_changed();
  // What was sent there may be lost; the next resend is not brought forward, since the peer may be
  // down.
  void on_peer_lost(const Address& peer);
  // A member was found alive or dead.
  void on_liveness_changed();

  // Of a record that it may be sent.
  size_t record_bytes_max() const {
    return std::max({runtime().config.summary_bytes_min, permitted_bytes_, permit_.bytes()});
  }
  // An owner has a larger one, and is asked again when there is room for it.
  void on_large(size_t bytes);

  OperationId id() const { return id_; }
  RequestId request() const { return request_; }
  // The client has its answer, and the operation goes on within the repair budget.
  bool in_background() const { return kept_bytes_ != 0; }
  // The operation has ended; the Coordinator erases it.
  bool finished() const { return finished_; }

 protected:
  // Decides the next step from the current state; may be called at any time.
  virtual void advance() = 0;
  // The partition's owners changed: replies to earlier attempts no longer count.
  virtual void restart() = 0;
  virtual void resend() = 0;
  virtual void give_up() = 0;
  virtual Duration time_limit() const { return request_timeout(view()); }
  virtual bool may_outlast_limit() const { return true; }  // for a record that is on its way
  Duration age() const { return runtime().now.at + time_limit() - deadline_; }

  // Whether it may hold a record of this size. If not, it waits for a permit, or has ended.
  bool has_room_for(size_t bytes) {
    return std::min(bytes, kRecordBytesMax) <= record_bytes_max() || make_room(bytes);
  }
  // By default it takes a permit of `semaphore()`, and resend() follows a wait for that.
  virtual bool make_room(size_t bytes);
  virtual Semaphore& semaphore() const { return runtime().permits.records; }
  // Its client has a permit for so many bytes.
  void set_permitted_bytes(size_t bytes) { permitted_bytes_ = bytes; }
  bool waits_for_room() const { return permit_.is_waiting(); }

  Runtime& runtime() const { return services_.runtime; }
  const ClusterState& cluster() const { return services_.cluster; }
  const TimeState& time() const { return services_.time; }
  const HealthState& health() const { return services_.health; }
  const DiskState& disk() const { return services_.disk; }
  OperationServices& services() const { return services_; }
  const ClusterView& view() const { return *services_.cluster.view; }
  uint32_t partition() const { return partition_; }
  // The epoch that this attempt's requests are stamped with.
  uint64_t epoch() const { return epoch_; }

  // Begins an attempt at the owners as the view has them now; while the partition's data moves, at
  // those it moves from and those it moves to, by the rule `joint`.
  void address_owners(Rule joint);
  // To be called after that: other living members take part, one for each owner in `away`, and for
  // each of themselves that is in it. They count like owners; nobody reads what they keep.
  void address_stand_ins(ReplicaSet away);
  ReplicaSet stand_ins() const { return stand_ins_; }
  bool is_stand_in(uint32_t index) const { return (stand_ins_ >> index & 1) != 0; }
  uint32_t owner_count() const { return owner_count_; }
  NodeId owner(uint32_t index) const { return owners_[index]; }
  // What a level needs of the addressed owners, of both groups alike while data moves; the error
  // says why it cannot be.
  std::expected<Quorum, std::string> quorum_of(Level level) const;
  Quorum majority() const { return *quorum_of({}); }
  // Of a quorum, the part whose records a read compares: while data moves, the old owners. What was
  // acknowledged is there; a new owner may have only a write that failed.
  Quorum to_compare(const Quorum& quorum) const {
    return runtime().keeps(Rule::kReadOldOwners) ? quorum.of_old() : quorum;
  }
  bool is_self(uint32_t index) const { return owners_[index] == cluster().self; }
  // nullopt: not one of the addressed owners.
  std::optional<uint32_t> index_of(NodeId id) const;
  // The owner is not considered dead. A suspect counts as reachable.
  bool reachable(uint32_t index) const;
  // These count as dead for this operation.
  void leave_out(std::vector<NodeId> members) { left_out_ = std::move(members); }
  ReplicaSet reachable() const;
  // False when too few owners are reachable: the dead are redialled, and UNAVAILABLE is answered
  // when that cannot help. While it may, nothing is answered yet.
  bool check_reachable(const Quorum& quorum);

  // Owners that were sent something and have not answered.
  ReplicaSet awaited() const { return awaited_; }
  bool is_awaited(uint32_t index) const { return (awaited_ >> index & 1) != 0; }
  void await(uint32_t index) {
    if ((expected() >> index & 1) == 0) awaited_since_[index] = runtime().now.at;
    awaited_ |= 1u << index;
  }
  void heard_from(uint32_t index) {
    if (is_awaited(index) && sent_at_[index] != Instant{}) note_round_trip(index);
    awaited_ &= ~(1u << index);
  }
  // Awaited; the message was sent, and their streams have not broken since.
  ReplicaSet expected() const { return awaited_ & ~stream_lost_; }
  // Brings the next resend forward, once.
  void hurry();
  // The next resend comes then.
  void wake_after(Duration delay) { arm(runtime().now.at + delay); }
  // BEHIND, AHEAD, NOT_OWNER and BUSY are refusals: the owner has done nothing and may be asked
  // again. Asks for a newer view where there is one, and retries soon; false for any other status.
  bool note_refusal(uint32_t index, pb::ReplicaStatus status, uint64_t epoch);
  // The owner is awaited from now on. A resend() leaves out one whose answer is not late yet.
  void send(uint32_t index, pb::Envelope& message);
  // As after a send() at that time.
  void note_sent(uint32_t index, Instant at) {
    await(index);
    stream_lost_ &= ~(1u << index);
    sent_at_[index] = at;
  }
  // As in Parcels::moved_at(), with this owner.
  std::optional<Instant> moved_at(uint32_t index) const {
    return runtime().parcels.moved_at(cluster().address_of(owners_[index]), id_);
  }
  // Sends a ReadRequest of this attempt. This daemon's own replica is asked directly; PROMISED: it
  // refuses for good, and anything else is OK.
  pb::ReplicaStatus send_read(uint32_t index, pb::Envelope& message);
  // A MergeRequest for owners that lack the record. `closed` as in pb::MergeRequest.
  pb::Envelope repair_of(const std::string& key, std::string record, uint64_t closed) const;
  // As send_read(); it can also return DISK_FULL.
  pb::ReplicaStatus send_repair(uint32_t index, pb::Envelope& message);
  // False while the last message to this owner, of so many bytes, may still be on its way.
  bool may_resend(uint32_t index, size_t bytes) const;
  // How long the owner has owed a reply; 0 when it owes none.
  Duration silence_of(uint32_t index) const;
  // Whether each owner whose reply is expected has owed it for so long.
  bool are_silent_for(Duration time) const;
  // Into a ReadRequest or PageRequest, so that the owner sends nothing twice.
  template <typename Question>
  void tell_times(uint32_t index, Question& question) const {
    constexpr std::chrono::milliseconds kMs(1);
    const bool was_asked = (expected() >> index & 1) != 0;
    question.set_waited_ms(was_asked ? static_cast<uint32_t>(silence_of(index) / kMs) : 0);
  }

  // "n2 n3 answered, n1 failed, n4 did not". Only those of `wanted` count as silent.
  std::string who_answered(ReplicaSet answered, ReplicaSet failed,
                           ReplicaSet wanted = ~ReplicaSet{0}) const;
  std::string names(ReplicaSet owners) const;

  // These have no room on their disks for the record of this attempt.
  void note_full_disks(ReplicaSet replicas) { full_ |= replicas; }
  ReplicaSet full() const { return full_; }
  // Without those, no quorum can take the record.
  bool lacks_room(const Quorum& quorum) const {
    return full_ != 0 && !quorum.is_met_by(reachable() & ~full_);
  }
  // Ends it in DISKFULL.
  void fail_for_room(const QuorumTally& replies);

  // An owner has refused something, since it has promised the key to the leader of an atomic key.
  void note_promise() { is_promised_ = true; }
  bool is_promised() const { return is_promised_; }
  // Ends this operation; what it was asked for is done atomically.
  void go_on_as(AtomicTurn::As as, std::string key, pb::AtomicCommand command, Level level = {});

  // Answers the client. Called once.
  virtual void answer(Reply reply);
  virtual Level asked_level() const { return {}; }
  void fail(ErrorReply error);
  void fail(ErrorReply::Code code, std::string message) { fail({code, std::move(message)}); }
  // Continues in the background with so many bytes; false when the repair budget does not allow it.
  bool go_on_in_background(size_t bytes);
  void finish();

 private:
  void go_on() {
    if (!finished_) advance();
  }
  void follow_parcels();
  // Than when this attempt began.
  bool has_other_owners() const;
  void arm(Instant at);
  void fail_unreachable();
  void note_round_trip(uint32_t index);

  OperationServices& services_;
  const RequestId request_;
  OperationId id_ = 0;
  const uint32_t partition_;
  bool finished_ = false;
  bool is_promised_ = false;
  bool is_resending_ = false;
  bool hurried_ = false;                   // a refusal has brought a retry forward
  std::optional<Quorum> redialled_for_{};  // while too few owners are reachable: what is needed
  uint32_t owner_count_ = 0;
  ReplicaSet from_ = 0;  // of the addressed owners; at rest both groups are the same
  ReplicaSet to_ = 0;
  ReplicaSet stand_ins_ = 0;
  uint64_t epoch_ = 0;  // 0: no owner is addressed yet
  ReplicaSet awaited_ = 0;
  ReplicaSet full_ = 0;
  ReplicaSet refused_ = 0;  // with BUSY, in this attempt
  ReplicaSet stream_lost_ = 0;
  // Only the first parcel to or from an owner extends the deadline: it may be refused each time.
  ReplicaSet carrying_ = 0;
  ReplicaSet carried_ = 0;
  std::array<NodeId, kReplicasMax> owners_{};
  std::vector<NodeId> left_out_;
  std::array<Instant, kReplicasMax> sent_at_{};        // the latest message to each
  std::array<Instant, kReplicasMax> awaited_since_{};  // the first that is unanswered
  Instant redialling_until_{};
  Instant deadline_{};
  Instant retry_at_{};
  Duration retry_delay_ = kRetryDelayFirst;
  size_t kept_bytes_ = 0;  // of the repair budget
  size_t permitted_bytes_ = 0;
  Permit permit_;
  Deadlines::Handle timer_ = 0;
};

}  // namespace torc::node
