#include "daemon/node/time/interval_clock.h"

#include <algorithm>
#include <cassert>
#include <ranges>

namespace torc::node {
namespace {

constexpr size_t kFewVoters = 16;

bool is_time(int64_t ms) {
  constexpr int64_t kMsMax = (int64_t{1} << 48) - 1;  // as far as the HLC reaches
  return ms > 0 && ms <= kMsMax;
}

// `time`, which is sure, within the span of those clocks of a majority that are not plainly wrong:
// one of them is right. Else the end that faces a wrong clock would widen for ever.
TimeInterval narrowed(const TimeInterval& time, std::span<const TimeInterval> clocks) {
  TimeInterval span{INT64_MAX, INT64_MIN};
  for (const TimeInterval& clock : clocks) {
    if (clock.earliest_ms > time.latest_ms + kClockErrorMsMax ||
        clock.latest_ms < time.earliest_ms - kClockErrorMsMax) {
      continue;
    }
    span = {std::min(span.earliest_ms, clock.earliest_ms),
            std::max(span.latest_ms, clock.latest_ms)};
  }
  return span.earliest_ms <= span.latest_ms ? span.clamp(time) : time;
}

}  // namespace

std::optional<TimeInterval> median_of(std::span<const TimeInterval> known, size_t count) {
  assert(known.size() <= count);
  if (known.size() < membership::majority_of(count)) return std::nullopt;
  std::vector<int64_t> earliest;
  std::vector<int64_t> latest;
  for (const TimeInterval& clock : known) {
    earliest.push_back(clock.earliest_ms);
    latest.push_back(clock.latest_ms);
  }
  // A majority reads no less than the first result, and a majority no more than the second.
  std::ranges::sort(earliest, std::greater());
  std::ranges::sort(latest);
  return TimeInterval{earliest[count / 2], latest[count / 2]};
}

void tell_time(const TimeState& time, const Now& now, pb::Envelope& datagram) {
  datagram.set_wall_ms(now.wall_ms);
  const TimeInterval told = time.is_sure() ? *time.interval() : TimeInterval{};
  datagram.set_earliest_ms(told.earliest_ms);
  datagram.set_cluster_width_ms(static_cast<uint32_t>(told.width_ms()));
  datagram.set_expiry_floor(std::max(time.floor_ms, time.majority_floor.at(ms_of(now.at))));
}

void IntervalClock::start() {
  time_.cluster_ahead.reset();
  rounds_.clear();
  started_at_ = widened_at_ = runtime_.now.at;
  if (!time_.has_no_time) silent_since_ = runtime_.now.at;
  runtime_.deadlines.cancel(timer_);
  on_deadline(0);
}

void IntervalClock::on_view_changed() {
  const std::vector<NodeId> members = membership::electorate(cluster_.view->topology());
  if (!rounds_.empty() && rounds_.back().members == members) return;
  // While many join, each daemon would ping all of them with each epoch.
  if (members.size() > kFewVoters && time_.is_sure()) return;
  begin_round();
  publish();
}

void IntervalClock::on_deadline(uint64_t /*cookie*/) {
  widen();
  if (!time_.is_sure()) fall_back_on_voters();
  if (!time_.is_sure() || runtime_.now.at >= next_round_at_) begin_round();
  publish();
  const Duration tick = time_.is_sure() ? kTick : kSearchTick;
  timer_ = runtime_.deadlines.set(runtime_.now.at + tick, *this, 0);
}

void IntervalClock::begin_round() {
  const Instant now = runtime_.now.at;
  std::erase_if(rounds_, [now](const Round& round) { return now - round.began > kRoundMax; });
  Round& round = rounds_.emplace_back(static_cast<uint32_t>(runtime_.env.random()), now,
                                      membership::electorate(cluster_.view->topology()));
  next_round_at_ = now + kPingGap * (std::ssize(round.members) - 1);
  for (const NodeId voter : round.members) {
    if (voter == cluster_.self) {
      const int64_t ahead_ms = runtime_.now.wall_ms - runtime_.monotonic_ms();
      round.clocks[voter] = {ahead_ms, ahead_ms};
    } else if (cluster_.may_live(voter)) {
      ping(voter, round.sequence);
    }
  }
  clamp_to_median(round);  // the only voter needs no ack
}

// A rack can hold most of the clocks, but not of the votes. Without it a daemon must still start.
void IntervalClock::fall_back_on_voters() {
  Round of_voters{0, {}, membership::voters(cluster_.view->topology()), {}};
  for (const Round& round : rounds_) {
    if (2 * round.clocks.size() > round.members.size()) return;
    const Duration age = runtime_.now.at - round.began;
    if (age < kTick || age > kRoundMax || round.members == of_voters.members) continue;
    of_voters.clocks = round.clocks;
  }
  std::erase_if(of_voters.clocks,
                [&](const auto& clock) { return !contains(of_voters.members, clock.first); });
  if (!of_voters.clocks.empty()) clamp_to_median(of_voters);
}

void IntervalClock::ping(NodeId voter, uint32_t sequence) {
  pb::GossipPacket packet;
  packet.set_topology_epoch(cluster_.view->epoch());
  packet.set_topology_digest(cluster_.view->digest());
  packet.set_local_health(cluster_.gossip->local_health());
  packet.mutable_ping()->set_sequence(sequence);
  packet.mutable_ping()->set_target(voter.value);
  gossip_.send_packet(cluster_.address_of(voter), packet);
}

void IntervalClock::on_gossip(const pb::Envelope& message) {
  if (!message.gossip().has_ack() || !is_time(message.wall_ms())) return;
  const NodeId from{message.from()};
  const auto round =
      std::ranges::find(rounds_, message.gossip().ack().sequence(), &Round::sequence);
  if (round == rounds_.end() || runtime_.now.at - round->began > kRoundMax) return;
  if (!contains(round->members, from) || round->clocks.contains(from)) return;

  const auto ahead_of = [&](int64_t ms, int64_t width_ms) {
    return TimeInterval{ms - runtime_.monotonic_ms(), ms + width_ms - ms_of(round->began)};
  };
  round->clocks[from] = ahead_of(message.wall_ms(), 0);
  // This clock may have been set since the ping: it counts with both of its readings.
  if (const auto self = round->clocks.find(cluster_.self); self != round->clocks.end()) {
    const int64_t ahead_ms = runtime_.now.wall_ms - runtime_.monotonic_ms();
    self->second = {std::min(self->second.earliest_ms, ahead_ms),
                    std::max(self->second.latest_ms, ahead_ms)};
  }
  // A voter that has kept the time knows more than the clocks that are left can tell.
  std::optional<TimeInterval>& own = time_.cluster_ahead;
  const int64_t told_ms = message.earliest_ms();
  if (is_time(told_ms) && (!own || own->width_ms() > kClocksAgreeMs)) {
    const TimeInterval told = ahead_of(told_ms, message.cluster_width_ms());
    own = own.value_or(told).clamp(told);
  }
  // Among many voters, a median for each answer would take long.
  const size_t heard = round->clocks.size();
  const size_t voters = round->members.size();
  if (heard % (voters / kFewVoters + 1) == 0 || heard == membership::majority_of(voters) ||
      heard == voters) {
    clamp_to_median(*round);
  }
  publish();
}

void IntervalClock::clamp_to_median(const Round& round) {
  const auto heard = std::views::values(round.clocks);
  const std::vector clocks(heard.begin(), heard.end());
  const std::optional<TimeInterval> median = median_of(clocks, round.members.size());
  if (!median) return;
  confirmed_until_ = next_round_at_ + kSilenceMax;
  const TimeInterval before = time_.cluster_ahead.value_or(*median);
  const TimeInterval after = median->clamp(time_.is_sure() ? narrowed(before, clocks) : before);
  time_.cluster_ahead = after;

  const int64_t jump_ms = after.earliest_ms - before.closest_to(after.earliest_ms);
  if (std::abs(jump_ms) <= kClockErrorMsMax) return;
  runtime_.env.log(LogLevel::kWarning, "the clocks of a majority have jumped " +
                                           std::to_string(std::abs(jump_ms) / 1000) +
                                           (jump_ms < 0 ? " s back: keys can live longer by as much"
                                                        : " s ahead: keys end earlier by as much"));
}

void IntervalClock::widen() {
  const int64_t drift_ms = (runtime_.now.at - widened_at_) / kDriftPeriod;
  widened_at_ += drift_ms * kDriftPeriod;
  if (!time_.cluster_ahead) return;
  time_.cluster_ahead->earliest_ms -= drift_ms;
  time_.cluster_ahead->latest_ms += drift_ms;
}

void IntervalClock::publish() {
  const Instant now = runtime_.now.at;
  // A daemon whose disk is in doubt has a better reason to give for what it refuses.
  if (time_.cluster_ahead || disk_.is_doubtful) silent_since_ = now;
  time_.is_searching = !time_.cluster_ahead && now - started_at_ < kSearchMax;
  time_.has_no_time = now - silent_since_ >= kSilenceMax;

  const int64_t ahead_ms = runtime_.now.wall_ms - time_.best_time_ms();
  runtime_.metrics.clock_ahead_ms = ahead_ms;
  // Without a majority, the clocks of all others may have been set as well.
  const bool is_ahead = ahead_ms > kClockErrorMsMax && now < confirmed_until_;
  time_.clock_lead_ms = is_ahead ? std::optional(ahead_ms) : std::nullopt;
  // Readiness follows these two at once.
  runtime_.conditions.set(Symptom::kClockAhead, is_ahead);
  runtime_.conditions.set(Symptom::kNoTime, time_.has_no_time);
}

}  // namespace torc::node
