#include "daemon/node/time/clock_watch.h"

#include <algorithm>
#include <cassert>
#include <cstdlib>
#include <set>
#include <string>
#include <utility>

#include "daemon/node/base/durable_counter.h"

namespace torc::node {
namespace {

constexpr int64_t kWallMsMax = (int64_t{1} << 48) - 1;  // as far as the HLC reaches

bool is_time(int64_t ms) {
  return ms > 0 && ms <= kWallMsMax;
}

std::string alarm_text() {
  return "this daemon's clock runs more than " + std::to_string(ClockWatch::kLeadMsMax / 1000) +
         " s ahead of its peers': it coordinates no plain writes until it is right again";
}

}  // namespace

std::optional<int64_t> lead_over_median(int64_t own_ms, std::vector<int64_t> peers_ms) {
  if (peers_ms.empty()) return std::nullopt;
  const auto middle = peers_ms.begin() + static_cast<ptrdiff_t>(peers_ms.size() / 2);
  std::nth_element(peers_ms.begin(), middle, peers_ms.end());
  return own_ms - *middle;
}

std::optional<MedianBounds> median_of(std::vector<int64_t> known, size_t members) {
  assert(known.size() <= members);
  const size_t unknown = members - known.size();
  if (known.size() <= members / 2) return std::nullopt;
  std::ranges::sort(known);
  return MedianBounds{known[(members - 1) / 2 - unknown], known[members / 2]};
}

void ClockWatch::start() {
  end_silence();
  arm();
  runtime_.submit(*this, kRead, storage::ReadMeta{{std::string(kReachedName)}});
  doubt_time();
  keep_moving();
}

void ClockWatch::on_view_changed(const ClusterView& before) {
  const auto members_before = static_cast<size_t>(before.topology().body().members_size());
  if (members_before < kClocksMin && members() >= kClocksMin) doubt_time();
}

void ClockWatch::doubt_time() {
  // A weak guess has ended no key, and may be one wrong clock.
  if (may_end_keys()) time_.reached_ahead_ms = time_.cluster_ahead_ms;
  if (time_.reached_ahead_ms) *time_.reached_ahead_ms -= time_.unconfirmed_ms;
  end_unconfirmed();
  if (time_.is_time_sure) before_doubt_ms_ = time_.cluster_ahead_ms;
  time_.cluster_ahead_ms.reset();
  time_.is_time_sure = false;
  time_.guess_margin_ms = 0;
  guessed_from_ = 0;
  is_guess_backed_ = time_.is_guess_low = false;
  samples_.clear();
  disagrees_since_.reset();
  doubted_at_ = runtime_.now.at;
  if (!time_.has_no_time) waits_since_ = doubted_at_;
  doubted_in_ = cluster_.view->epoch();
  steer();  // a cluster of one needs no other clock
}

size_t ClockWatch::members() const {
  return static_cast<size_t>(cluster_.view->topology().body().members_size());
}

void ClockWatch::arm() {
  judge_at_ = runtime_.now.at + kInterval;
  runtime_.deadlines.set(judge_at_, *this, kJudge);
}

void ClockWatch::on_sample(NodeId from, int64_t wall_ms, int64_t cluster_ms, uint64_t epoch,
                           bool is_fresh, uint32_t jumps) {
  notice_sleep();
  if (!is_time(wall_ms) || runtime_.now.at < deaf_until_) return;
  if (cluster_.named_in_topology(from) == nullptr) return;
  const int64_t ahead_ms = wall_ms - runtime_.monotonic_ms();
  const auto known = samples_.find(from);
  const Sample* const before = known == samples_.end() ? nullptr : &known->second;
  if (!is_fresh && may_be_late(ahead_ms, before)) {
    // If it is not late, that clock has gone back.
    if (before != nullptr && before->ahead_ms - ahead_ms > kClocksAgreeMs) samples_.erase(known);
    return;
  }
  const std::optional<int64_t> fresh_ms = is_fresh            ? ahead_ms
                                          : before != nullptr ? before->fresh_ahead_ms
                                                              : std::nullopt;
  end_silence();
  Sample& sample = samples_[from] = next_sample(before, ahead_ms, jumps);
  sample.fresh_ahead_ms = fresh_ms;
  if (before != nullptr) forget_before_jump(sample);
  if (is_time(cluster_ms) && epoch >= doubted_in_) {
    sample.cluster_ahead_ms = cluster_ms - runtime_.monotonic_ms();
  }
  if (time_.is_time_sure) {
    if (sample.cluster_ahead_ms > *time_.cluster_ahead_ms + kClocksAgreeMs) catch_up();
    return;
  }
  steer();
  if (time_.is_time_sure) judge_own_clock(own_ahead_ms() - *time_.cluster_ahead_ms);
}

bool ClockWatch::may_be_late(int64_t ahead_ms, const Sample* before) const {
  // By the cluster's time alone, a delay that grows slowly would take that time along.
  int64_t expected_ms = own_ahead_ms();
  if (time_.is_time_sure && std::abs(expected_ms - *time_.cluster_ahead_ms) > kLeadMsMax) {
    expected_ms = *time_.cluster_ahead_ms;
  }
  if (before != nullptr)
    expected_ms = std::min(expected_ms, before->fresh_ahead_ms.value_or(expected_ms));
  return ahead_ms < expected_ms - kClocksAgreeMs;
}

ClockWatch::Sample ClockWatch::next_sample(const Sample* before, int64_t ahead_ms,
                                           uint32_t jumps) const {
  const bool is_steady = before != nullptr && WallJumps::is_steady(before->jumps, jumps) &&
                         std::abs(ahead_ms - before->ahead_ms) <= kClocksAgreeMs;
  return with_peaks({.ahead_ms = ahead_ms,
                     .jumps = jumps,
                     .heard_at = runtime_.now.at,
                     .steady_since = is_steady ? before->steady_since : runtime_.now.at},
                    is_steady ? before : nullptr);
}

void ClockWatch::on_absurd_clock(NodeId from) {
  // A daemon that waits to join knows no members yet.
  if (cluster_.view && cluster_.named_in_topology(from) == nullptr) return;
  std::string text = "the clock of " + (cluster_.view ? cluster_.name_of(from) : "the cluster") +
                     " is more than a century ahead: its messages are ignored";
  runtime_.alarm(text);
  absurd_.insert_or_assign(std::move(text), runtime_.now.at);
}

void ClockWatch::forget_absurd_clocks() {
  std::erase_if(absurd_, [this](const auto& seen) {
    if (runtime_.now.at - seen.second <= kSampleAgeMax) return false;
    runtime_.withdraw(seen.first);
    return true;
  });
}

void ClockWatch::on_deadline(uint64_t cookie) {
  if (cookie == kAsk) return ask_for_clocks();
  notice_sleep();
  arm();
  forget_absurd_clocks();
  forget_old_samples();
  steer();
  const bool is_deaf = notice_silence();
  keep_reached();
  keep_moving();
  // One sleep, however long, is no lack of the time; to wake again and again is.
  const bool stalls = std::exchange(had_woken_, has_just_woken()) && had_woken_;
  if ((may_end_keys() && !stalls) || disk_.is_doubtful) waits_since_ = runtime_.now.at;
  // Clocks come by datagrams. Streams alone keep members alive, and plain requests going.
  time_.has_no_time = runtime_.now.at - waits_since_ >= kSilenceMax;
  // Not every stall is noticed: a second without one does not end the alarm.
  if (stalls && (time_.has_no_time || time_.is_stalling))
    stalls_until_ = runtime_.now.at + kSilenceMax;
  time_.is_stalling = runtime_.now.at < stalls_until_;
  const bool is_guess = !time_.is_time_sure && may_end_keys();
  runtime_.restate(guess_alarm_,
                   time_.refuses_lifetimes() ? kLowGuessWords
                   : is_guess
                       ? "the time by which keys expire is a guess: too few clocks of members agree"
                   : time_.reports_no_time() ? kNoClocksWords
                   : is_deaf && may_end_keys()
                       ? "this daemon hears no other clock, and goes on with the time that it "
                         "knew: are the others down, is UDP blocked on the peer port, or does this "
                         "machine stall?"
                       : "");
  judge_own_clock(lead_ms());
  compare_times();
}

void ClockWatch::compare_times() {
  std::optional<Instant> heard_at;  // last, of a member that is sure of another time
  NodeId other;                     // the first of them
  bool is_ahead = false;
  for (const auto& [id, sample] : samples_) {
    if (!time_.is_time_sure || !sample.cluster_ahead_ms || !cluster_.is_live(id)) continue;
    const int64_t lead_ms = *time_.cluster_ahead_ms - *sample.cluster_ahead_ms;
    if (std::abs(lead_ms) <= kLeadMsMax) continue;
    if (!heard_at) other = id;
    heard_at = std::max(heard_at, std::optional(sample.heard_at));
    is_ahead |= lead_ms > kLeadMsMax;
  }
  if (!heard_at || !split_since_) split_since_ = heard_at;
  const bool is_split = heard_at && *heard_at - *split_since_ >= kSilenceMax;
  is_ahead_of_peer_ = is_split && is_ahead;
  runtime_.restate(split_alarm_, is_split ? "this daemon and " + cluster_.name_of(other) +
                                                " go by times that differ by more "
                                                "than 10 s: lifetimes can be wrong by as much"
                                          : "");
}

void ClockWatch::judge_own_clock(std::optional<int64_t> ahead) {
  runtime_.metrics.clock_ahead_ms =
      may_end_keys() ? own_ahead_ms() - *time_.cluster_ahead_ms : ahead.value_or(0);
  // After a pause, until it hears clocks again, a verdict stays while the cluster's time agrees.
  if (!ahead && time_.clock_lead_ms && runtime_.now.at < deaf_until_ + kPatience)
    ahead = runtime_.metrics.clock_ahead_ms;
  // A guess does not tell which clock is wrong.
  if (ahead && *ahead > kLeadMsMax && time_.is_time_sure) {
    time_.clock_lead_ms = ahead;
    runtime_.alarm(alarm_text());
  } else if (time_.clock_lead_ms) {
    time_.clock_lead_ms.reset();
    runtime_.withdraw(alarm_text());
  }
  // The time of a cluster of one follows its clock within seconds.
  const int64_t off_ms = time_.is_time_sure && members() > 1 ? runtime_.metrics.clock_ahead_ms : 0;
  runtime_.restate(
      off_alarm_,
      std::abs(off_ms) <= kLeadMsMax || time_.clock_lead_ms
          ? ""
          : std::string("this daemon's clock is more than 10 s ") +
                (off_ms < 0 ? "behind the cluster's time" : "ahead of the cluster's time") +
                ": that alone stops no request, but the cluster bears one wrong clock less");
}

void ClockWatch::end_silence() {
  silent_since_ = runtime_.now.at;
  silent_for_ = {};
}

bool ClockWatch::notice_silence() {
  const auto is_other = [this](const pb::TopologyMember& member) {
    const NodeId id{member.id()};
    return id != cluster_.self && cluster_.liveness_of(id) == membership::Liveness::kAlive;
  };
  if (std::ranges::none_of(cluster_.view->topology().body().members(), is_other)) end_silence();
  // A sleep counts as one interval, however long it was.
  silent_for_ = std::min(silent_for_ + kInterval, kSilenceMax + kInterval);
  if (silent_for_ <= kSilenceMax) return false;
  // The clocks of the others may have jumped with its own.
  if (time_.is_time_sure && own_.steady_since > silent_since_) {
    doubt_time();
    waits_since_ = runtime_.now.at - kSilenceMax;
  }
  return true;
}

void ClockWatch::keep_reached() {
  // After a guess the next start is likely to guess, too, and to go on from here.
  const Duration interval = time_.is_time_sure ? kKeepInterval : kInterval;
  if (!may_end_keys() || runtime_.now.at - kept_at_ < interval) return;
  const std::optional<int64_t> ms = time_.cluster_ms();
  kept_at_ = runtime_.now.at;
  runtime_.submit(*this, kKeep,
                  storage::WriteMeta{
                      {{std::string(kReachedName), encode_counter(static_cast<uint64_t>(*ms))}}});
}

void ClockWatch::on_reached(int64_t ms) {
  if (!is_time(ms)) return;
  time_.reached_ahead_ms =
      std::max(time_.reached_ahead_ms, std::optional(ms - runtime_.monotonic_ms()));
}

void ClockWatch::forget_old_samples() {
  std::erase_if(samples_, [this](const auto& sample) {
    return runtime_.now.at - sample.second.heard_at > kSampleAgeMax ||
           cluster_.named_in_topology(sample.first) == nullptr;
  });
}

int64_t ClockWatch::own_ahead_ms() const {
  return runtime_.now.wall_ms - runtime_.monotonic_ms();
}

bool ClockWatch::has_own_jumped() const {
  return own_.heard_at != Instant{} && std::abs(own_ahead_ms() - own_.ahead_ms) > kClocksAgreeMs;
}

std::vector<int64_t> ClockWatch::peers_ahead_ms() const {
  std::vector<int64_t> peers;
  for (const auto& [id, sample] : samples_) {
    if (cluster_.is_live(id)) peers.push_back(sample.ahead_ms);
  }
  return peers;
}

std::vector<int64_t> ClockWatch::clocks() const {
  std::vector<int64_t> all = peers_ahead_ms();
  all.push_back(own_ahead_ms());
  return all;
}

std::vector<int64_t> ClockWatch::clocks_at(Instant at) const {
  std::vector<int64_t> clocks;
  // In a large cluster few members are heard twice within kSampleAgeMax.
  const bool is_large = members() > kMembersEnough;
  const auto add = [&](const Sample& sample) {
    // What was read right then may have waited in the socket through a short pause.
    if ((is_large || sample.steady_since <= at) && at + kWaking <= sample.heard_at)
      clocks.push_back(sample.ahead_ms);
  };
  add(own_);
  for (const auto& [id, sample] : samples_) {
    if (cluster_.is_live(id)) add(sample);
  }
  return clocks;
}

std::optional<MedianBounds> ClockWatch::median_for_all(std::vector<int64_t> clocks) const {
  const size_t count = std::max(clocks.size(), std::min(members(), kMembersEnough));
  return median_of(std::move(clocks), count);
}

std::optional<int64_t> ClockWatch::lead_ms() const {
  const auto lead = lead_over_median(own_ahead_ms(), peers_ahead_ms());
  if (!lead || !time_.cluster_ahead_ms) return lead;
  return std::min(*lead, own_ahead_ms() - *time_.cluster_ahead_ms);
}

void ClockWatch::steer() {
  if (!time_.is_time_sure && has_own_jumped()) {
    // After a short pause, even what is heard just now may be from before.
    samples_.clear();
    deaf_until_ = std::max(deaf_until_, runtime_.now.at + kWaking);
  }
  own_ = next_sample(&own_, own_ahead_ms(), time_.wall_jumps.count(runtime_.now.at));
  if (!time_.is_time_sure) return find_time();
  if (const std::optional<int64_t> step = next_step()) move_time(without_delay(*step));
}

std::optional<int64_t> ClockWatch::next_step() {
  int64_t step = step_to(clocks());
  if (std::abs(step) > kClocksAgreeMs) {
    step = disagrees_since_ ? confirmed_step() : 0;
    disagrees_since_ = disagrees_since_.value_or(runtime_.now.at);
    if (step == 0) return std::nullopt;
  }
  disagrees_since_.reset();
  return step;
}

void ClockWatch::move_time(int64_t step_ms) {
  disagrees_since_.reset();
  *time_.cluster_ahead_ms += step_ms;
  tell_of_jump(step_ms);
}

void ClockWatch::tell_of_jump(int64_t step_ms) {
  if (std::abs(step_ms) <= kLeadMsMax) return;
  runtime_.env.log(LogLevel::kWarning,
                   "the clocks of a majority have jumped " +
                       std::to_string(std::abs(step_ms) / 1000) +
                       (step_ms < 0 ? " s back: keys can live longer by as much, unless it is this "
                                      "machine that has woken with a wrong time"
                                    : " s ahead: keys end earlier by as much, unless it is this "
                                      "machine that has stood still"));
}

int64_t ClockWatch::confirmed_step() const {
  std::set<Instant> instants{std::max(*disagrees_since_, own_.steady_since)};
  for (const auto& [peer, sample] : samples_) {
    instants.insert(std::max(*disagrees_since_, sample.steady_since));
  }
  for (const Instant instant : instants) {
    if (const int64_t step = step_to(clocks_at(instant)); step != 0) return step;
  }
  return 0;
}

int64_t ClockWatch::step_to(std::vector<int64_t> clocks) const {
  const std::optional<MedianBounds> median = median_for_all(std::move(clocks));
  const int64_t time = *time_.cluster_ahead_ms;
  return median ? std::clamp(time, median->low, median->high) - time : 0;
}

void ClockWatch::catch_up() {
  const int64_t step = std::min(step_to(clocks()), step_to(told_times()));
  if (step > kClocksAgreeMs) move_time(step);
}

void ClockWatch::keep_moving() {
  const int64_t passed_ms = runtime_.monotonic_ms() - moved_at_ms_;
  if (moved_clock_ != 0) {
    runtime_.hlc.observe(moved_clock_ + storage::Hlc::from_ms(passed_ms / kSlowDown));
  }
  moved_at_ms_ = runtime_.monotonic_ms();
  moved_clock_ = runtime_.clock();
}

}  // namespace torc::node
