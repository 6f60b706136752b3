// NodeContext: what the parts of one Node share: the time of the current input, the hybrid clock,
// the timers, the view of the cluster, and Env. Parts reach each other and the outside world only
// through it. One per Node.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/base/cluster_view.h"
#include "daemon/node/base/deadlines.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/env.h"
#include "daemon/node/base/large_records.h"
#include "daemon/node/base/node_config.h"
#include "daemon/node/base/node_metrics.h"
#include "daemon/node/base/part.h"
#include "daemon/node/base/partition_set.h"
#include "daemon/node/base/refusals.h"
#include "daemon/node/base/wall_jumps.h"
#include "membership/gossip.h"
#include "membership/instant.h"
#include "storage/hlc.h"

namespace torc::node {

// How much a disk has made durable, as its daemon tells the others with every message.
struct DiskMark {
  uint64_t stored = 0;  // storage/request.h
  uint32_t start = 0;   // of the daemon: a random number
};

// A floor of the expiry clock, which goes on from when it was seen (expiry_clock.h).
struct RunningFloor {
  static constexpr int64_t kSlowDown = 8;  // it loses one second in so many

  uint64_t ms = 0;         // since the Unix epoch; 0: there is none
  int64_t seen_at_ms = 0;  // monotonic

  uint64_t at(int64_t monotonic_ms) const {
    const int64_t passed_ms = monotonic_ms - seen_at_ms;
    return ms == 0 ? 0 : ms + static_cast<uint64_t>(passed_ms * (kSlowDown - 1) / kSlowDown);
  }
  void raise(uint64_t floor, int64_t monotonic_ms) {
    if (floor > at(monotonic_ms)) *this = {floor, monotonic_ms};
  }
};

// Follows storage::kDamageAdvice.
constexpr const char* kSelfRepairAdvice = ", or as it is without --no-self-repair";

// Why a daemon in doubt has not served a request.
constexpr const char* kDoubtWords = "the disk of this daemon is in doubt (see torc status)";

constexpr const char* kStrayWords =
    "alone, and has met another cluster: is this the right data directory?";

constexpr size_t kAlarmsMax = 32;
// How far ahead another member's clock may be. Clocks that are wrong by decades exist and are
// followed. Beyond this limit the clock is faulty: following it could use up the range of the HLC.
constexpr int64_t kClockLeadMsMax = int64_t{100} * 365 * 24 * 3600 * 1000;
// 2200-01-01. The hybrid clock follows no later time, and other members' clocks up to it are always
// plausible. Else several jumps could take the cluster out of reach of a daemon with a right clock.
constexpr int64_t kClockMsMax = int64_t{7'258'118'400} * 1000;

// Of the keys, records or atomic commands in a message.
size_t value_bytes(const pb::Envelope& message);

// How requests for keys have ended.
struct Outcomes {
  bool has_served = false;  // one at least, without an error
  bool has_timeout = false;
  bool has_quorum_timeout = false;  // of a request that needs no more than a majority
};

class NodeContext {
 public:
  NodeContext(Env& world, const NodeConfig& settings) : env(world), config(settings) {}

  Env& env;
  const NodeConfig& config;
  Now now{};                                  // of the input being handled
  NodeId self{};                              // zero until the identity is read or minted
  std::shared_ptr<const ClusterView> view{};  // null until this daemon is a member
  membership::Gossip* gossip = nullptr;       // null until it has started
  storage::Hlc hlc{};
  Deadlines deadlines{};
  NodeMetrics metrics{};
  std::vector<std::string> alarms{};  // oldest first, each text once
  ClientBytes client_bytes{};
  // Daemons that follow another topology were heard lately. Set by TopologyKeeper.
  bool is_forked = false;
  // Daemons of another cluster have called this one lately. Set by ServiceWatch.
  bool is_called_by_others = false;
  // It has founded its cluster, and its --join names a daemon of another. Likewise.
  bool has_foreign_seed = false;
  // As the members have last told, this one included. Set by ServiceWatch.
  std::map<NodeId, Refusals> refusals{};
  // Where the members were last met, this daemon included; empty unless it has moved. Set by
  // AddressBook.
  std::map<NodeId, Address> last_met{};
  // A newer epoch than that of the view, which no longer names this daemon. Set by Farewell.
  std::shared_ptr<const membership::Topology> dismissal{};
  // Where its members are, as they have told; these count before gossip. Set by Farewell.
  std::map<NodeId, Address> dismissal_addresses{};
  // How far this daemon's wall clock is ahead of its peers', while it is too far. Set by
  // ClockWatch.
  std::optional<int64_t> clock_lead_ms{};
  // The cluster's time, by how much it is ahead of this daemon's monotonic clock; nullopt while it
  // is unknown. Set by ClockWatch.
  std::optional<int64_t> cluster_ahead_ms{};
  // Whether that is more than a guess. Set by ClockWatch.
  bool is_time_sure = false;
  // It is a guess from the clocks of a minority of the members. Set by ClockWatch.
  bool is_time_weak = false;
  // It is a guess, and the median may turn out to be later by more than ClockWatch::kLeadMsMax.
  // Set by ClockWatch.
  bool is_guess_low = false;
  // It is a guess, and may turn out to be behind by so much. Lifetimes of atomic keys are as much
  // longer: a lock may end late, but not early. Set by ClockWatch.
  int64_t guess_margin_ms = 0;
  // So much of it has passed in sleeps since other members last told the same. Set by ClockWatch.
  int64_t unconfirmed_ms = 0;
  WallJumps wall_jumps{};  // Node lets it look before each input
  // For ClockWatch::kSilenceMax it has heard too few clocks to end keys. Set by ClockWatch.
  bool has_no_time = false;
  // Stalls have caused that, and the last one is less than kSilenceMax ago. Set by ClockWatch.
  bool is_stalling = false;
  // Its floor is over kLoneMs ahead of the time and of most floors, or its time is far ahead of
  // another member's. Set by ExpiryClock.
  bool is_time_ahead = false;
  // How far the cluster's time had got, at least, ahead of the monotonic clock. Set by ClockWatch.
  std::optional<int64_t> reached_ahead_ms{};
  // This daemon's floor, and the highest that a majority of the members is known to have. Set by
  // ExpiryClock.
  RunningFloor own_floor{};
  RunningFloor majority_floor{};
  // Members that are alive by their datagrams, and of no use for requests. Set by StreamWatch.
  std::set<NodeId> without_streams{};
  // The same of other members, as their probes have told. No set is empty. Set by StreamWatch.
  std::map<NodeId, std::set<NodeId>> others_without_streams{};
  // Members to which messages are slow by now, or only small ones pass. Set by StreamWatch.
  std::set<NodeId> with_bad_links{};
  std::map<NodeId, std::set<NodeId>> others_with_bad_links{};  // as their probes have told
  // Members that keep restarting or falling silent. Set by FlapWatch.
  std::set<NodeId> flapping{};
  // The same as other members find it. Set by StreamWatch.
  std::map<NodeId, std::set<NodeId>> others_flapping{};
  Outcomes outcomes{};  // since FlapWatch last took them
  // When the streams to members last broke or were refused. Kept by the AtomicDesk.
  std::map<NodeId, Instant> streams_lost_at{};
  // How long requests of clients wait for this daemon's disk, smoothed over the last few dozen, and
  // how many have waited so far. Set by the Replica.
  Duration storage_wait{};
  uint64_t storage_waits = 0;
  // This daemon's disk may have gone back in time: until that is known, it serves no reads, takes
  // no writes, is no source of copies and does not vote. Set by DiskDoubt.
  bool is_doubtful = false;
  // It has: this disk lacks writes that others saw it store. Set by DiskDoubt.
  bool has_lost_writes = false;
  // It has lacked them since its start; they may be those of another process with this node id.
  bool is_behind = false;
  // Other members whose last message said that they are doubtful. Set by ServiceWatch.
  std::set<NodeId> doubtful_members{};
  DiskMark disk_mark{};
  // Partitions of which this daemon could not read something when it last tried.
  PartitionSet unreadable{};
  // The store is damaged, also if all records can still be read. Set by StatusDesk.
  bool is_damaged = false;
  bool awaits_damage_report = false;  // the first one since the start; likewise
  // An operator has given up what cannot be read: copies from here leave it out. Set by DiskDoubt.
  bool skips_damage = false;
  LargeRecords large_records{};
  // No write that this daemon keeps for other owners is older (HLC); 0: it keeps none. Set by
  // Handoff.
  uint64_t kept_hlc = 0;
  // It refuses new values. Set by the Replica.
  bool is_disk_low = false;
  DiskPace disk_pace = DiskPace::kSound;
  // Of the disk that holds the data; nothing until the shell has told.
  std::optional<DiskSpace> disk{};

  bool keeps(Rule rule) const { return config.rules.keeps(rule); }
  bool is_disk_stuck() const { return disk_pace == DiskPace::kStuck; }
  // By what the member has told last.
  bool is_disk_stuck(NodeId id) const;
  // The members with which it has no streams; of another one, as its probes have told.
  const std::set<NodeId>& cuts_of(NodeId id) const;
  // For the alarm, readiness and the other members. Requests go by `has_no_time`.
  bool reports_no_time() const { return has_no_time || is_stalling; }
  // No lifetime begins until an operator acts, so no request waits for that. A weak guess ends no
  // key, and may soon be replaced.
  bool refuses_lifetimes() const { return is_guess_low && !is_time_weak; }
  // It is the only member, and may run on the wrong directory.
  bool is_stray() const {
    return (is_called_by_others || has_foreign_seed) && view->has_one_member();
  }

  int64_t monotonic_ms() const;
  // The cluster's time in ms since the Unix epoch, whatever this daemon's clock says; nullopt until
  // enough clocks are known.
  std::optional<int64_t> cluster_ms() const;
  // How far the time by which keys expire is ahead of that, after a majority of the clocks was
  // ahead; 0 unless it is some seconds.
  int64_t expiry_lead_ms() const;
  // The cluster's time, or the wall clock until that is more than a weak guess.
  int64_t best_time_ms() const {
    return is_time_weak ? now.wall_ms : cluster_ms().value_or(now.wall_ms);
  }
  // The same for the hybrid clock: before that, the wall clock of a daemon that has seen no other;
  // 0 if no plausible time is known.
  int64_t time_ms() const;
  // The newest time that the hybrid clock has given or observed, or the cluster's time when that is
  // newer. One wrong wall clock does not move it, except that of a daemon which has seen no other
  // yet.
  uint64_t clock() const { return hlc.read(time_ms()); }
  // A time above all of these.
  uint64_t tick() { return hlc.tick(time_ms()); }
  // Another clock was seen. False: it is too far ahead to be one, and was not followed.
  bool observe(uint64_t seen);
  // Fills in `from`, `sender` and `hlc`, and sends; false as in Env::send. For kStream it takes
  // the stream that fits the message's value_bytes().
  bool send(const Address& to, Channel channel, pb::Envelope& message);
  Channel stream_for(size_t value_bytes) const;
  Backlog backlog(const Address& to, size_t value_bytes) const {
    return env.backlog(to, stream_for(value_bytes));
  }
  // A member's current address, from gossip; last_address_of() when gossip does not know it.
  Address address_of(NodeId id) const;
  // From `last_met`, or else from the topology or the dismissal; the default address when unknown.
  Address last_address_of(NodeId id) const;
  // The address at which clients reach it.
  Address client_address_of(NodeId id) const;
  // This daemon counts as alive, members that gossip does not know as dead.
  membership::Liveness liveness_of(NodeId id) const;
  bool is_live(NodeId id) const { return membership::is_live(liveness_of(id)); }
  // And streams with it work, as far as is known.
  bool reaches(NodeId id) const { return is_live(id) && !without_streams.contains(id); }
  // False once gossip has told that the member is dead or has left.
  bool may_live(NodeId id) const;
  // The member's name for logs and errors; its id when the topology does not contain it.
  std::string name_of(NodeId id) const;

  // Whether gossip knows the member at another address than this.
  bool is_elsewhere(NodeId id, const Address& address) const;

  // What gossip and the topology know about a member; null when nothing.
  const membership::MemberInfo* heard_of(NodeId id) const;
  const pb::TopologyMember* named_in_topology(NodeId id) const;

  // Logs a warning that any client can cause: one a second, so that other warnings keep their room.
  void warn_of_client(std::string_view text);
  Instant next_client_warning{};

  // Answers a client's request for a key, and counts the outcome. A TIMEOUT counts in `outcomes`
  // only near the request's `deadline`: a race of clients can give one at once. `is_strict`: the
  // request needs more than a majority of the owners.
  void answer(RequestId id, Reply reply, Instant deadline = kNever, bool is_strict = false);
  // Counts the reply in the metrics, if it is an error.
  void count_error(const Reply& reply);

  // Raises an alarm for the operator: logged, counted, and shown by `torc status` until it is
  // withdrawn. Raising the same text again has no effect; beyond kAlarmsMax alarms are only logged.
  void alarm(std::string text);
  // Ends an alarm. Harmless when it was not raised.
  void withdraw(std::string_view text);
  // Replaces the alarm `raised` by `text` and stores the new text in `raised`. Empty means no
  // alarm.
  void restate(std::string& raised, std::string text);

  // Notes in `unreadable` how a read of the partition has ended. What is whole was read to its end.
  void note_read(uint32_t partition, const Status& status, bool is_whole);
  // Whether its stream broke within the last second, so that no answer is likely.
  bool has_just_lost(NodeId member) const;
  // Stops the daemon, because data is lost here that others may have.
  void stop_damaged(const std::string& why);

  // Submits a storage request. Its completion goes to `part` with `cookie`, which must be below
  // 2^kCookieBits.
  static constexpr int kCookieBits = 56;
  template <typename Op>
  void submit(Part& part, uint64_t cookie, Op op) {
    env.submit({tag_of(part) | cookie, std::move(op)});
  }
  // Hands a completion to the part that submitted the request.
  void complete(storage::StorageResult& result);

 private:
  uint64_t tag_of(Part& part);

  std::vector<Part*> askers_{};  // parts that use storage, by first request
};

}  // namespace torc::node
