// Comparer: keeps the copies of each partition equal, and drops deleted and expired records. The
// first living owner of a partition that reaches all others compares its copies now and then, one
// partition after the other, at a limited rate; several at once while there is garbage. A member
// whose disk is in doubt counts as dead here: the others must not wait for it to find their own
// damage. Driven by its Node.
//
// A round, for one partition:
//   1. every living owner sends the digest of its copy;
//   2. where digests differ, they are read again in leaves, the keys of the differing leaves are
//      compared, and each key that differs is healed;
//   3. where all owners live and hold the same old records, they purge the garbage, a moment later
//      (purge_fence.h).
//
// A large partition goes through steps 1 and 2 slice by slice, so no deadline and no second read
// grows with it. The owners never read at the same moment, so the digests of a partition in which
// old keys are overwritten all the time always differ. Each leaf that differs is therefore compared
// again by itself, which takes too short a time for that. Step 3 needs only that each key was found
// equal at some time after the owners closed.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/shared/throttle.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/base/state/partition_set.h"
#include "daemon/node/base/util/token_bucket.h"
#include "daemon/node/repair/comparison.h"
#include "daemon/node/repair/digest_desk.h"
#include "daemon/node/repair/healer.h"
#include "daemon/node/repair/purge_hold.h"
#include "daemon/node/time/expiry_clock.h"

namespace torc::node {

class Comparer {
 public:
  static constexpr Duration kAskAgain = std::chrono::milliseconds(100);
  static constexpr Duration kRoundMax = std::chrono::seconds(30);  // for each slice
  static constexpr uint32_t kSlicesMax = 1 << 18;  // so that each leaf of one is a slice again
  static constexpr int kSliceTriesMax = 3;
  static constexpr Duration kOwnPatience = std::chrono::minutes(10);
  // At once, while there is garbage: on busy members a round mostly waits in their queues.
  static constexpr size_t kRoundsMax = 8;
  static constexpr uint32_t kRecordsPerLeaf = 32;
  // Every so many passes look at all partitions; the others leave out those that were equal and
  // have not been written here since. An unchanged one costs its owners a message, and no read.
  static constexpr uint32_t kWholePass = 10;
  // After a pass it rests at least so many times as long as the pass took: on a busy cluster with
  // much data, comparing takes a small part of the machines. A pass that took far longer than the
  // one before has mostly waited, as for members in trouble: it counts for twice that one and a
  // short pass, or for as long as the bytes that it has read here take at the cluster's rate.
  static constexpr int kRest = 9;
  // The rest shrinks with the share of deleted and expired bytes, to none at this one.
  static constexpr double kWasteMax = 0.125;
  static constexpr Duration kShortPass = std::chrono::seconds(2);
  static constexpr size_t kHealingMax = 64;  // keys at once
  // Fences and expiry floors rise in steps of this, so that those of all owners are mostly the
  // same, and few rounds have to wait for a disk.
  static constexpr uint64_t kFenceStepMs = 1000;

  Comparer(Runtime& runtime, const ClusterState& cluster, const HealthState& health,
           const DiskState& disk, ExpiryClock& expiry, const Replica& replica, DigestDesk& desk,
           Healer& healer, Throttle& throttle)
      : runtime_(runtime),
        cluster_(cluster),
        health_(health),
        disk_(disk),
        expiry_(expiry),
        replica_(replica),
        desk_(desk),
        healer_(healer),
        throttle_(throttle),
        hold_(runtime, cluster, health, disk) {}

  void start();
  void on_view_changed();
  // Members that were away, or may have died while they coordinated writes: their partitions are
  // compared again.
  void on_liveness_changed();
  // Likewise if a link was cut or mended: other owners then compare some partitions.
  void on_links_probed();
  // Some copies of this partition may differ.
  void suspect(uint32_t partition);
  void suspect_all();
  // Gives each partition that this daemon owns a round, whoever is its first owner. Then
  // take_compared_own() is true once, also if some could not be read. Where an operator has
  // accepted the damage, it gives up when no round has succeeded for kOwnPatience.
  // A partition with a bad block here has no digest. If another owner cannot read it either, a copy
  // from the others may lack keys, so each key that can be read here is healed.
  void compare_own();
  bool take_compared_own() {
    return compares_own_ && own_.empty() && std::exchange(compares_own_, false);
  }
  // An operator wants to know now; the other members are told.
  void on_request(RequestId id, const RepairRequest& request);
  void on_order(const pb::RepairOrder& order);

  void on_gossip(const pb::Envelope& message) { hold_.on_gossip(message); }
  void on_reply(const pb::Envelope& message);

  // Partitions that this daemon has not found equal since they were suspected; all of them while
  // its disk is in doubt.
  uint32_t waiting() const;

 private:
  // kUnequal: the copies may differ, but the round has done what it could.
  enum class Outcome { kEqual, kUnequal, kFailed };
  // Of the copies in a slice. With kOldEqual, only records above the round's mark differ.
  enum class Likeness { kUnequal, kOldEqual, kEqual };
  struct Round {
    explicit Round(Runtime& runtime) : timer(runtime) {}

    uint32_t partition = 0;
    uint64_t epoch = 0;
    bool purges = false;
    std::vector<NodeId> owners;    // that live
    std::vector<NodeId> left_out;  // others that live, and cannot read the partition
    std::vector<uint64_t> starts;  // of the owners' processes, when it began
    storage::PurgeMark mark;       // none: nothing is purged
    storage::PurgeMark swept;      // by some owners only; the others leave that garbage out
    uint32_t writes = 0;           // of the partition here, when it began
    uint32_t slices = 1;
    // What the owners are asked for.
    storage::Slice slice;
    uint32_t leaves = 1;
    bool is_from_memory = false;
    std::optional<uint64_t> question;  // its number, while answers are awaited
    Comparison comparison;             // these answers
    NodeId refuser;                    // or an owner that has refused
    uint64_t close = 0;                // up to here before anything is purged
    Findings findings;
    uint32_t old_equal_slices = 0;  // in which all owners were found to hold the same old records
    bool is_given_up = false;       // for an owner that cannot read the partition
    Instant began;
    bool is_damaged = false;    // here; then this daemon is not among `owners`
    bool is_suspected = false;  // anew, since it began
    Instant ends_at;
    Timer timer;
    Task<> task;
  };

  // Begins the rounds that are due, whenever the timer says.
  Task<> begin_rounds();
  bool has_room() const;
  // False: no round is due, or it has to wait for another one.
  bool begin_next();
  void give_up_if(const std::function<bool(const Round&)>& holds);
  // After pass_delay, or after the pass that runs.
  void pass_soon();
  // The next partition that this daemon has to compare; none: the pass is over, or waits for the
  // rounds of large partitions.
  std::optional<uint32_t> next_partition();
  bool takes_part(NodeId member) const;
  // This daemon is the first living owner that reaches all others, or else the first.
  bool is_mine(uint32_t partition) const;
  std::vector<NodeId> living_owners(uint32_t partition) const;
  std::vector<uint64_t> starts_of(const std::vector<NodeId>& owners) const;
  uint32_t slices_of(uint32_t partition) const;
  void begin(uint32_t partition);
  Task<> run(Round& round);
  pb::Envelope message_of(const Round& round) const;
  // Until all owners have answered, or one has refused. False: the round's time is up.
  Task<bool> ask(Round& round);
  // The previous release takes no notice of slices.
  bool knows_slices() const { return cluster_.view->version() >= 12; }
  Task<Outcome> compare(Round& round);
  // Whether all owners remember the same digest, so that none has to read.
  Task<bool> is_remembered_equal(Round& round);
  Task<Outcome> compare_slice(Round& round, storage::Slice slice);
  Task<Likeness> compare_leaf(Round& round, storage::Slice leaf);
  // Leaves the refuser out. False: the round cannot go on without it.
  bool goes_on_without_refuser(Round& round);
  // Heals the keys that are left of the partition here.
  Task<Outcome> salvage(Round& round);
  // Whether differences in its newest records can only be writes on their way.
  bool is_routine(const Round& round);
  // Whether it has found garbage that may go if the owners hold the same old records.
  static bool can_purge(const Round& round);
  // Its garbage goes a moment later.
  void queue_purge(const Round& round);
  // The keys that differ in the leaves that the owners have just told.
  Task<Outcome> heal(Round& round);
  // False: that has failed, or the round's time is up.
  Task<bool> heal_leaf(Round& round, storage::Slice leaf);
  // The time up to which garbage may go, and owners close.
  uint64_t purge_hlc();
  Task<Outcome> purge(Round& round);
  void note_compared(uint32_t partition);
  // It counts for compare_own() if enough other owners took part.
  void note_round(const Round& round);
  void finish(const Round& round, Outcome outcome);

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  const DiskState& disk_;
  ExpiryClock& expiry_;
  const Replica& replica_;
  DigestDesk& desk_;
  Healer& healer_;
  Throttle& throttle_;
  PurgeHold hold_;

  std::list<Round> rounds_;    // of different partitions
  std::list<Round> to_purge_;  // until the fences can rise above those that were compared
  std::list<Round> ended_;     // a task cannot destroy itself
  uint64_t last_number_ = 0;
  PartitionSet suspects_;  // to be compared first
  PartitionSet failed_;    // whose last round did not find them equal
  Instant retry_at_{};     // when these are compared again
  uint32_t next_ = 0;      // of the pass
  uint32_t passes_ = 0;
  Instant pass_began_{};
  uint64_t pass_bytes_ = 0;        // that this pass has read
  uint64_t pass_waste_bytes_ = 0;  // of them
  uint64_t read_before_pass_ = 0;  // the metric compared_bytes, when it began
  Duration pass_took_{};           // the last one; as far as it counts
  Instant pass_at_{};              // when the next pass may begin
  bool is_next_due_ = false;       // it begins at once: what this pass has left behind is suspected
  // For each partition: the count of its writes when its copies were last equal, plus one; 0:
  // unknown.
  std::vector<uint64_t> equal_at_;
  std::vector<uint64_t> first_expiry_ms_;  // then; from that time on it has garbage
  PartitionSet found_equal_;               // since they were suspected
  PartitionSet unproven_;                  // suspected one by one, here, and not found equal since
  // Partitions that were healed since they were suspected, and the count of their writes then.
  std::map<uint32_t, uint32_t> healed_at_;
  std::optional<uint32_t> healed_;  // compared again at once, to see that it is equal
  bool compares_own_ = false;
  // What is left of that: partitions, and the last key of each that was salvaged.
  std::map<uint32_t, std::optional<std::string>> own_;
  Instant own_advanced_at_{};
  std::vector<NodeId> living_;
  std::map<NodeId, std::set<NodeId>> cuts_;  // HealthState::cuts_of, at the last probe
  TokenBucket bucket_{};
  Timer timer_{runtime_};
  TaskGroup tasks_{runtime_};
};

}  // namespace torc::node
