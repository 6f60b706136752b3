// DiskDoubt: whether this daemon's disk may have gone back in time, as when an old copy was put
// back. A member is doubtful from its start until a majority of the voters, itself counted, has
// said that its disk is not behind what they saw. A member that returns later says it then. A
// daemon that has lost data stops with kDataLost, to start again with a copy from the others, as
// soon as enough of them can give it one. Driven by its Node.
//
// A disk mark alone does not tell a loss: the marks go on after one. So each start has a random
// number, which every message carries, and the disk keeps the mark with which each start began.
// Who speaks of a start that this disk knows can have seen no more than the next one began with.
// A start that it does not know was before all of these, or was lost with the rest. A
// machine whose memory goes back with its disk keeps its start; its marks fall behind those seen.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/identity/disk_marks.h"
#include "daemon/node/identity/doubt_alarm.h"
#include "daemon/node/identity/identity.pb.h"
#include "daemon/node/identity/twin.h"

namespace torc::node {

class DiskDoubt final : public Part {
 public:
  static constexpr std::string_view kName = "disk_doubt";  // pb::DiskHistory
  // Between two questions; each interval is twice as long as the one before.
  static constexpr Duration kAskFirst = std::chrono::milliseconds(50);
  static constexpr Duration kAskLast = std::chrono::seconds(1);
  // A member that has not asked, or answered, for so long has nothing to say any more.
  static constexpr Duration kFresh = kAskLast * 3;
  // For the answers of members that may live, once a majority has confirmed the disk: one may have
  // seen more.
  static constexpr Duration kPatience = std::chrono::seconds(2);
  static constexpr Duration kAlarmAfter = std::chrono::seconds(5);
  // For a member to hear that its loss is accepted, to store that, and to say so.
  static constexpr Duration kAcceptTimeout = kFresh + kAskLast;
  static constexpr size_t kAcceptancesMax = 64;  // that wait for it
  // Of a daemon that starts more often while a member is away, starts in the middle are forgotten.
  // A member that was last up during one of those takes the disk for an old one.
  static constexpr int kStartsMax = 1024;
  // After an accepted loss the marks go on so far above all that is known: more batches than the
  // lost disk can have written unseen. Should that disk come back, it is then behind.
  static constexpr uint64_t kMarkLeap = uint64_t{1} << 32;

  DiskDoubt(Runtime& runtime, const ClusterState& cluster, const HealthState& health,
            DiskState& disk, DiskMarks& marks, const Twin& twin)
      : runtime_(runtime),
        cluster_(cluster),
        health_(health),
        disk_(disk),
        marks_(marks),
        twin_(twin) {}

  // What to store under kName, in place of `stored`, when a store has opened without its last
  // writes: its daemon then starts as one whose disk has gone back in time.
  static std::string note_loss(const std::string& stored);

  // Reads how far the disk is. REQUIRES: nothing was written since the start.
  void start();
  // True once, when the daemon may begin to write.
  bool take_ready() { return std::exchange(ready_, false); }

  void on_view_changed();
  // Every message of a member tells how far its disk is.
  void note_mark(const pb::Envelope& message);
  // Whether the sender has taken its disk for sound, and has not yet heard what this daemon knows
  // of another start under its id. That takes one and a half round trips.
  bool is_unjudged(const pb::Envelope& message) const;
  // Whether this disk has been through that start. Old ones that no member needs are forgotten.
  bool knows_start(uint32_t start) const;
  // A member asks this daemon, or answers it.
  void on_message(const pb::Envelope& message);
  // An answer of a daemon that follows another topology. If it has seen more of this disk, this
  // daemon's topology was decided on an old copy.
  void on_answer_across_fork(const pb::Envelope& message);
  // Some data cannot be read here any more. Harmless to repeat.
  void on_damage(const std::string& words);
  // TORC.ACCEPTLOSS: this member, or one that asks this daemon, gives up what its disk has lost
  // or cannot read. Answered when it has; else TIMEOUT after kAcceptTimeout.
  void accept_loss(RequestId client, const std::string& member);

  // After an accepted loss the daemon catches up with each other member (moves/catch_up.h), as soon
  // as it hears of it, and is doubtful meanwhile. This is the next one; none: nothing is to do now.
  NodeId catches_up_with() const;
  // The next source, or a living member from which a whole copy is still due. May be none.
  NodeId awaited_source() const;
  // Until it first serves after the loss. Later a whole copy would stop a daemon that is in use.
  bool wants_all() const { return history_.wants_all(); }
  // Unless it is whole, it begins again when that member next answers.
  void on_caught_up(NodeId source, bool is_whole);

  // Before a damaged store is given up, the others get what it can read and they lack. True once,
  // when all its partitions are to be compared; on_compared() says that they were.
  bool take_wants_comparison();
  void on_compared();

  // Whether the doubt has ended, or begun again, since the last call.
  bool take_changed() { return std::exchange(changed_, false); }
  // A full member on a sound disk, and no data moves to it.
  bool has_its_data() const;
  // Another member has a newer one.
  bool lacks_epoch() const;

  void on_deadline(uint64_t cookie) override;

 private:
  enum Timer : uint64_t { kAskTimer, kAcceptTimer, kStoreTimer };
  enum class Comparison { kNone, kDue, kRuns, kDone };
  struct Answer {
    DiskMark seen{};
    bool is_sound = false;
    bool skips_damage = false;
    Instant at{};
    uint64_t epoch = 0;
    std::set<NodeId> unreached{};
  };
  // A member in doubt, or else with damage.
  struct Asker {
    uint64_t start = 0;
    bool is_doubtful = false;
    Instant at{};
    Instant forgiven_until{};
  };
  // A TORC.ACCEPTLOSS that waits for its member.
  struct Acceptance {
    RequestId client;
    NodeId member;
    uint64_t start;
    Instant until;
  };

  void on_read(const storage::StorageResult& result);
  void on_question(const pb::Envelope& message);
  void on_answer(const pb::Envelope& message);
  // Tells the sender what this daemon saw of its disk. `asker` is its present start.
  void tell(const pb::Envelope& message, uint64_t asker, bool is_unasked);
  bool is_sound() const { return !disk_.is_doubtful && lost_.empty(); }
  // How far the disk had got at the end of that start, or of all that it does not know.
  uint64_t held_of(uint32_t start) const;
  // Whether this disk lacks what another daemon has seen of it.
  bool is_behind(const DiskMark& seen) const;
  // Ends the doubt, or finds the loss, if the answers are enough.
  void judge();
  void set_confirmed(bool is_confirmed);
  void update_doubt();
  // Its disk has lost no writes, or that was accepted (pb::DiskHistory).
  void end_sparing(NodeId member);
  // The member was heard of.
  void catch_up_with(NodeId member);
  // Once nobody speaks of an earlier start.
  void forget_starts();
  void lose(std::string words);
  // Stops, if the others can replace what is lost.
  void repair();
  // Lately, and since the loss: an earlier answer may be of a member that is about to stop, too.
  bool answers(NodeId member) const;
  // Whether the other voters could admit an empty daemon in this one's place.
  enum class Majority { kMissing, kCut, kLinked };
  Majority others_majority() const;
  // A copy would wait: for room on this disk, or until the moves are resumed.
  bool would_copy_wait() const {
    return disk_.is_disk_low || cluster_.view->topology().body().parameters().migration_paused();
  }
  bool is_damaged() const { return is_confirmed_ && !lost_.empty() && !disk_.skips_damage; }
  bool has_loss_to_accept() const { return !is_confirmed_ || (is_damaged() && !disk_.is_doubtful); }
  void accept();
  void give_up_writes();
  void store_acceptance();
  void confirm_acceptances(NodeId member, uint64_t start);
  void expire_acceptances();
  void ask();
  // Unless a question is under way, and with it the next one.
  void keep_asking();
  void ask(NodeId member);
  void show();
  DoubtFindings findings() const;
  void show_catch_up();
  void store(Runtime::Stored then = {});

  Runtime& runtime_;
  const ClusterState& cluster_;
  const HealthState& health_;
  DiskState& disk_;
  DiskMarks& marks_;
  const Twin& twin_;
  bool ready_ = false;
  bool changed_ = false;
  // With what was lost: those who know may be down at the next start.
  pb::DiskHistory history_;
  Instant since_{};  // when the doubt, or the search for a copy, began
  std::map<NodeId, Answer> answers_;
  std::string lost_;  // what this daemon has lost, in words; empty: nothing
  std::map<NodeId, Asker> askers_;
  std::deque<Acceptance> acceptances_;
  bool is_storing_acceptance_ = false;
  uint64_t disk_mark_min_ = 0;    // since a loss was accepted
  bool has_told_damage_ = false;  // then the others have to hear when it is gone
  bool is_confirmed_ = false;     // by the others, or by an operator
  bool was_confirmed_ = false;    // at any time since the start
  std::set<NodeId> sources_;      // to catch up with now
  std::set<NodeId> silent_;       // that did not answer then
  Comparison comparison_ = Comparison::kNone;
  Instant compared_at_{};
  Duration interval_ = kAskFirst;
  Deadlines::Handle timer_ = 0;  // 0: nothing is asked
};

}  // namespace torc::node
