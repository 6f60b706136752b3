// ClockWatch: compares this daemon's wall clock with its peers' clocks, which their gossip carries,
// and keeps the cluster's time, which is their median. A daemon whose clock is too far ahead of the
// median raises an alarm and coordinates no writes until the clock is right again; a slow clock
// only raises an alarm. Driven by its Node.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/time_state.h"

namespace torc::node {

// How far the clock at `own_ms` is ahead of the median of its peers' clocks; negative when it is
// behind, nullopt without peers. With an even number of peers the later of the two middle clocks
// counts, so one slow clock makes no other clock look fast. The slowest clock is never ahead, so
// some member can always write.
std::optional<int64_t> lead_over_median(int64_t own_ms, std::vector<int64_t> peers_ms);

// Between which times the median of the clocks of so many members is, of which these are known,
// whatever the others are; nullopt while the known ones are no majority.
// REQUIRES: known.size() <= members.
struct MedianBounds {
  int64_t low;
  int64_t high;
};
std::optional<MedianBounds> median_of(std::vector<int64_t> known, size_t members);

inline constexpr const char* kNoClocksWords =
    "this daemon hears the clocks of too few members, so lifetimes and atomic commands can fail: "
    "are they down, is UDP blocked on the peer port, does this machine stall, or do clocks keep "
    "jumping?";

inline constexpr const char* kLowGuessWords =
    "the time by which keys expire is a guess, and may be far behind, so no lifetime can begin: "
    "compare the members' clocks with a right one and correct them, or start the members that are "
    "down";

class ClockWatch final : public Part {
 public:
  static constexpr int64_t kLeadMsMax = WallJumps::kJumpMs;
  static constexpr Duration kInterval = std::chrono::seconds(1);
  // Older samples do not count.
  static constexpr Duration kSampleAgeMax = std::chrono::seconds(30);
  // A daemon that was suspended for at least this long finds old samples in its sockets. It drops
  // all samples and accepts none for a while. If its own clock has jumped meanwhile, the others'
  // may have as well, and it finds the cluster's time anew. If it cannot, the old one goes on,
  // unless it hears no clock of members that are alive.
  static constexpr Duration kOversleptMin = std::chrono::seconds(1);
  static constexpr Duration kDeafAfterSleep = std::chrono::seconds(2);
  // A longer sleep counts as a restart. The others may have corrected their time meanwhile, and a
  // machine measures a suspension by its hardware clock, which can be wrong by any amount. After a
  // shorter one the daemon waits, up to kDeafAfterSleep, for a member that tells the same time and
  // has not slept, or for a majority. If one tells an earlier time first, this sleep counts as a
  // restart, too.
  static constexpr Duration kSleepMax = std::chrono::milliseconds(kLeadMsMax);
  // So long it takes to read what has waited in the sockets, and to hear the others again.
  static constexpr Duration kWaking = std::chrono::milliseconds(500);
  // Then it pings the others so often, for up to kPatience, while it is not sure of the time.
  static constexpr Duration kAskInterval = std::chrono::milliseconds(200);
  // In a larger cluster the clocks that are heard stand for all, as soon as they are a majority of
  // so many. Gossip probes one member a second, so it hears more within kSampleAgeMax.
  static constexpr size_t kMembersEnough = 31;
  // Up to so many members, a daemon that starts counts only clocks that it has heard together. With
  // more, that would take many probes, and so many clocks are not wrong by the same amount.
  static constexpr size_t kMembersTogetherMax = 7;
  // A daemon that starts takes the median for the cluster's time once it is known this closely, or
  // else the time that another member is sure of. After a while it guesses from the clocks that it
  // has heard. Of those that can be the median it takes the closest to the time that the cluster
  // had reached before, and goes on from there if that clock is behind it.
  static constexpr int64_t kClocksAgreeMs = 1000;
  static constexpr Duration kPatience = std::chrono::seconds(3);
  // The guess also goes on from the old time if that clock is ahead by more than this, which a slow
  // reboot takes. The clock may be wrong, and a key that has expired by it is gone for good.
  static constexpr int64_t kGuessStepMsMax = 300'000;
  // After so long without a time that keys may expire by, an alarm says so.
  static constexpr Duration kSilenceMax = std::chrono::seconds(10);
  static constexpr int64_t kSlowDown = 2;
  // So often it keeps on its disk how far the time has got, under this name, as a durable_counter.
  static constexpr Duration kKeepInterval = std::chrono::seconds(10);
  static constexpr std::string_view kReachedName = "cluster_time";
  // Fewer clocks do not tell which of them is wrong. When a cluster grows to so many members, all
  // of them find the time anew, like daemons that start.
  static constexpr size_t kClocksMin = 3;

  ClockWatch(Runtime& runtime, const ClusterState& cluster, TimeState& time, const DiskState& disk)
      : runtime_(runtime), cluster_(cluster), time_(time), disk_(disk) {}

  // This daemon has just become a member.
  void start();
  void on_view_changed(const ClusterView& before);
  // A peer that holds this epoch sent a message at this wall time, and this was the cluster's time
  // for it (ms since the Unix epoch; 0: unknown). Unless `is_fresh`, it may have been under way for
  // any time. `jumps` is its WallJumps::count().
  void on_sample(NodeId from, int64_t wall_ms, int64_t cluster_ms = 0, uint64_t epoch = 0,
                 bool is_fresh = true, uint32_t jumps = 0);
  // The cluster's time had got so far (0: unknown). Members that guess tell this to each other, so
  // that all guess the same.
  void on_reached(int64_t ms);
  // The time in a datagram, before on_sample() gets its clock.
  void on_told_time(const pb::Envelope& datagram, bool is_fresh);
  // Before an input that comes so long after the one before, by the monotonic clock.
  void on_sleep(Duration slept);
  // A message was ignored because its clock is implausibly far ahead.
  void on_absurd_clock(NodeId from);
  // Compares the clocks, once per interval.
  void on_deadline(uint64_t cookie) override;
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

  // Whether a key may expire by the cluster's time. A guess from the clocks of a minority is not
  // enough: after a blackout the first daemons up may be those whose clocks are wrong.
  bool may_end_keys() const { return time_.cluster_ahead_ms && !time_.is_time_weak; }
  bool has_just_woken() const { return runtime_.now.at + kDeafAfterSleep < deaf_until_ + kWaking; }
  bool awaits_confirmation() const { return runtime_.now.at < awaits_until_; }  // of a sleep
  // For kSilenceMax a living member has been sure of a much earlier time.
  bool is_ahead_of_peer() const { return is_ahead_of_peer_; }

 private:
  enum Request : uint64_t { kRead, kKeep };
  enum Timer : uint64_t { kJudge, kAsk };

  // How far a peer's wall clock, and the cluster's time that it told, are ahead of this daemon's
  // monotonic clock, which never jumps.
  struct Sample {
    int64_t ahead_ms = 0;
    uint32_t jumps = 0;
    std::optional<int64_t> cluster_ahead_ms{};
    std::optional<int64_t> fresh_ahead_ms{};  // by the last datagram that cannot have been late
    Instant heard_at;
    Instant steady_since;  // it has not jumped since it was heard then
    // The greatest ahead_ms of each of the last seconds in which it was heard; the latest first.
    std::array<int64_t, 4> peaks_ms{};
  };

  void arm();
  // Drops the samples if the last comparison is long ago.
  void notice_sleep();
  // Whether the time that another member tells confirms the sleeps, or shows them to be too long.
  void check_sleep(const pb::Envelope& datagram, bool is_fresh);
  void end_unconfirmed();
  // One probe a second would leave it with few clocks when it has to guess.
  void ask_for_clocks();
  void keep_reached();
  // Whether other members are alive, and none has told its clock for kSilenceMax.
  bool notice_silence();
  void end_silence();
  // Raises or withdraws the alarm that it is ahead, by so many ms.
  void judge_own_clock(std::optional<int64_t> ahead);
  // Raises an alarm while members stay sure of different times, as too few clocks are heard.
  void compare_times();
  // Forgets the cluster's time, and begins to look for it. Sleeps that nobody has confirmed do not
  // count for the time that it had reached.
  void doubt_time();
  size_t members() const;
  void forget_absurd_clocks();
  void forget_old_samples();
  // Since the last steer().
  bool has_own_jumped() const;
  // By how much wall clocks are ahead of this daemon's monotonic one: its own, those of the living
  // peers, and both.
  int64_t own_ahead_ms() const;
  std::vector<int64_t> peers_ahead_ms() const;
  std::vector<int64_t> clocks() const;
  // Those of them that were the same before and after this instant.
  std::vector<int64_t> clocks_at(Instant at) const;
  std::optional<MedianBounds> median_for_all(std::vector<int64_t> clocks) const;
  // A datagram that comes late looks like one from a clock that is behind. `before` may be null.
  bool may_be_late(int64_t ahead_ms, const Sample* before) const;
  // The sample that follows `before`, which may be null.
  Sample next_sample(const Sample* before, int64_t ahead_ms, uint32_t jumps) const;
  // Sets peaks_ms; `before` is null unless the clock is steady.
  static Sample with_peaks(Sample sample, const Sample* before);
  // How far this daemon's clock is ahead of its peers' or of the cluster's time, whichever is less:
  // when few peers are left, theirs may be slow.
  std::optional<int64_t> lead_ms() const;

  // Follows the median, or goes on with the monotonic clock while it is not known. Within the
  // bounds the time stays what it is: of two clocks that differ the one that was right so far is
  // believed.
  //
  // A sample can be old. A clock that was wrong when it was last heard, and is right again, would
  // make a majority with others that are wrong since. So a larger step must be confirmed by clocks
  // that called for it at one and the same instant, and not before it was first called for. Beyond
  // kMembersEnough members only the latter holds.
  void steer();
  // How far the time is to move; nullopt while a larger step is not confirmed.
  std::optional<int64_t> next_step();
  // A datagram that has waited, as through a short pause, shows its clock behind, and beside a slow
  // clock nothing would raise the time again. So a step back of up to kClocksAgreeMs goes by the
  // least delayed of each peer's last samples, like the clock filter of NTP (RFC 5905).
  int64_t without_delay(int64_t step_ms) const;
  void move_time(int64_t step_ms);
  // Logs it, unless it is small.
  void tell_of_jump(int64_t step_ms);
  // How far the time is from the median of these clocks; 0 while that is not known.
  int64_t step_to(std::vector<int64_t> clocks) const;
  int64_t confirmed_step() const;
  // The clocks of a machine that was frozen have stood still, the monotonic one too, so it cannot
  // notice a sleep. If the clocks of a majority, and the times that they are sure of, are ahead,
  // that needs no confirmation; and until this daemon follows, its lifetimes are too short.
  void catch_up();
  // While the time is in doubt, a peer's clock that has just jumped makes no majority with what was
  // heard before.
  void forget_before_jump(const Sample& sample);
  // In place of steer() while the time is in doubt.
  void find_time();
  // Logs it if the time is now far from the guess before.
  void tell_of_step_from(int64_t guess_ms);
  // The most living peers whose clocks are known for one and the same instant. An old sample must
  // not make a majority with a new one (see steer()).
  std::vector<NodeId> heard_together() const;
  // Their clocks and this daemon's.
  std::vector<int64_t> clocks_with(const std::vector<NodeId>& peers) const;
  // From these clocks, which may tell a median. `is_backed`: a majority's are among them.
  void guess_time(const std::vector<int64_t>& clocks, std::optional<MedianBounds> median,
                  bool is_backed);
  // With this daemon. These can run the cluster, while members that join are down.
  bool are_most_voters(const std::vector<NodeId>& peers) const;
  // The cluster's time as those tell it who are sure.
  std::vector<int64_t> told_times() const;
  // Their median; of two middle ones the earlier, unless this daemon's clock confirms the later.
  std::optional<int64_t> told_ahead_ms() const;
  // A hybrid clock that is ahead of the time, since some clock was wrong, goes on at a part of its
  // speed until the time has caught up. If it stood still, nothing would grow old enough to be
  // purged. All members together are no faster than one.
  void keep_moving();

  Runtime& runtime_;
  const ClusterState& cluster_;
  TimeState& time_;
  const DiskState& disk_;
  std::map<NodeId, Sample> samples_;  // of the topology's members only
  Sample own_;                        // as of the last steer()
  // The alarms about implausible clocks, and when each was last confirmed.
  std::map<std::string, Instant> absurd_;
  size_t guessed_from_ = 0;       // so many clocks
  bool is_guess_backed_ = false;  // by those of a majority
  std::string guess_alarm_;       // empty when there is none
  std::string off_alarm_;         // likewise
  std::string split_alarm_;       // likewise
  std::optional<Instant> split_since_;
  bool is_ahead_of_peer_ = false;
  uint64_t moved_clock_ = 0;  // the hybrid clock when it was last moved
  int64_t moved_at_ms_ = 0;   // and when that was, monotonic
  Instant doubted_at_;
  Instant waits_since_;      // for enough clocks
  uint64_t doubted_in_ = 0;  // the epoch; what members of earlier ones say of the time is older
  Instant kept_at_;
  std::optional<Instant> disagrees_since_;  // the median with the time
  Instant judge_at_ = kNever;
  Instant deaf_until_;
  Deadlines::Handle ask_timer_ = 0;
  Instant stalls_until_;  // the end of TimeState::is_stalling
  Instant awaits_until_;
  std::set<NodeId> slept_alike_;            // members that tell the same time, unconfirmed as well
  bool had_woken_ = false;                  // just before the last comparison
  Instant silent_since_;                    // when it last heard a clock, or there was none to hear
  Duration silent_for_{};                   // since then, in whole intervals
  std::optional<int64_t> before_doubt_ms_;  // the last time that it was sure of, while it is not
  std::optional<int64_t> before_sleep_ms_;  // the time then, while it is found anew
};

}  // namespace torc::node
