// How a ClockWatch finds the cluster's time while it is in doubt.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "daemon/node/base/durable_counter.h"
#include "daemon/node/time/clock_watch.h"

namespace torc::node {

void ClockWatch::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (cookie != kRead || !result.status.ok()) return;
  const auto& kept = std::get<storage::ReadMetaResult>(result.value).values[0];
  const auto ms = static_cast<int64_t>(decode_counter(kept.value_or("")).value_or(0));
  on_reached(ms);
  // As in a cluster of one, which has found its time at once.
  if (time_.is_time_sure && *time_.cluster_ms() < ms) tell_of_jump(*time_.cluster_ms() - ms);
}

void ClockWatch::forget_before_jump(const Sample& sample) {
  // One that keeps jumping would leave no time to hear the others.
  const bool has_jumped =
      sample.steady_since == runtime_.now.at && sample.jumps != WallJumps::kFlapping;
  if (!has_jumped || time_.is_time_sure || members() > kMembersEnough) return;
  std::erase_if(samples_,
                [this](const auto& one) { return one.second.heard_at < runtime_.now.at; });
}

std::vector<NodeId> ClockWatch::heard_together() const {
  const auto heard_around = [this](std::optional<Instant> at) {
    std::vector<NodeId> peers;
    for (const auto& [id, sample] : samples_) {
      const bool counts =
          at ? sample.steady_since <= *at && *at <= sample.heard_at
             : sample.jumps != WallJumps::kFlapping || sample.heard_at == runtime_.now.at;
      if (counts && cluster_.is_live(id)) peers.push_back(id);
    }
    return peers;
  };
  if (members() > kMembersTogetherMax) return heard_around(std::nullopt);
  std::pair<size_t, Instant> best;  // of equally many, the latest
  for (const auto& [id, sample] : samples_) {
    best = std::max(best, {heard_around(sample.heard_at).size(), sample.heard_at});
  }
  return heard_around(best.second);
}

std::vector<int64_t> ClockWatch::clocks_with(const std::vector<NodeId>& peers) const {
  std::vector<int64_t> clocks{own_ahead_ms()};
  for (const NodeId peer : peers) clocks.push_back(samples_.at(peer).ahead_ms);
  return clocks;
}

void ClockWatch::find_time() {
  // Keys expire by such a guess, so a median that is far from it must be confirmed (see steer()).
  const bool had_guess = may_end_keys();
  const int64_t guess_ms = time_.cluster_ahead_ms.value_or(0);
  const bool may_move = !had_guess || next_step();
  const std::vector<NodeId> peers = heard_together();
  const std::vector<int64_t> clocks = clocks_with(peers);
  const std::optional<MedianBounds> median = median_for_all(clocks);
  const bool is_close = may_move && median && median->high - median->low <= kClocksAgreeMs;
  std::optional<int64_t> known = is_close ? median->low : told_ahead_ms();
  // Who tells a much later time may have been paused while most clocks were corrected.
  const bool may_hear_more = !is_close && runtime_.now.at - doubted_at_ < kPatience;
  if (may_hear_more && known > own_ahead_ms() + kLeadMsMax) known.reset();
  // Who tells an earlier one than this daemon knew before its sleep may have been frozen.
  const bool is_earlier = known && before_doubt_ms_ &&
                          *known < std::min(*before_doubt_ms_, own_ahead_ms()) - kClocksAgreeMs;
  if (is_earlier && !is_close && runtime_.now.at < deaf_until_ + kDeafAfterSleep) return;
  if (!known && runtime_.now.at >= deaf_until_ + kPatience) known = before_sleep_ms_;
  if (known) {
    before_sleep_ms_.reset();
    // Nobody knows how long a daemon was down, so only a jump back shows at its start.
    const int64_t reached = had_guess ? *known : time_.reached_ahead_ms.value_or(*known);
    tell_of_jump(*known - std::exchange(before_doubt_ms_, {}).value_or(std::max(*known, reached)));
    disagrees_since_.reset();
    time_.cluster_ahead_ms = known;
    time_.is_time_sure = true;
    time_.is_time_weak = time_.is_guess_low = false;
    time_.guess_margin_ms = 0;
  } else if (may_move && !before_sleep_ms_ && runtime_.now.at - doubted_at_ >= kPatience) {
    // The clocks of a minority may all be wrong.
    guess_time(clocks, median, median || are_most_voters(peers));
  }
  if (had_guess) tell_of_step_from(guess_ms);
}

void ClockWatch::tell_of_step_from(int64_t guess_ms) {
  const int64_t step_ms = *time_.cluster_ahead_ms - guess_ms;
  if (std::abs(step_ms) <= kLeadMsMax) return;
  runtime_.env.log(
      LogLevel::kWarning,
      "the guess of the time was " + std::to_string(std::abs(step_ms) / 1000) +
          (step_ms < 0
               ? " s ahead: keys may have ended early by as much, and newer ones can live longer"
               : " s behind: keys can end earlier by as much"));
}

void ClockWatch::guess_time(const std::vector<int64_t>& clocks, std::optional<MedianBounds> median,
                            bool is_backed) {
  const bool was_backed = is_guess_backed_;
  is_guess_backed_ |= is_backed;
  time_.is_time_weak = disk_.is_doubtful || !is_guess_backed_;
  const auto [earliest, latest] = std::ranges::minmax(clocks);
  MedianBounds bounds = median.value_or(MedianBounds{earliest, latest});
  // How far the guess may be behind. The clocks of a minority can only add to that.
  const auto note_lag = [&](bool only_adds) {
    const int64_t lag_ms = bounds.high - *time_.cluster_ahead_ms;
    time_.is_guess_low = lag_ms > kLeadMsMax || (only_adds && time_.is_guess_low);
    time_.guess_margin_ms = std::clamp(lag_ms, only_adds ? time_.guess_margin_ms : 0, kLeadMsMax);
  };
  // After a pause, or when another member has stopped, the wrong clock may be the one that is left.
  const bool has_fewer = was_backed == is_backed ? clocks.size() < guessed_from_ : was_backed;
  if (has_fewer && !median) {
    if (was_backed) note_lag(!is_backed);
    return;
  }
  const int64_t reached = time_.reached_ahead_ms.value_or(bounds.low);
  // The only voter has no second clock to show that so much time has passed.
  if (is_backed && !median && clocks.size() == 1 && bounds.low - reached > kGuessStepMsMax)
    bounds.low = reached;
  int64_t closest = bounds.low;
  // Only more clocks choose anew, or one could pull the guess along step by step.
  if (!was_backed || clocks.size() > guessed_from_) {
    guessed_from_ = clocks.size();
    for (const int64_t clock : clocks) {
      const int64_t candidate = std::clamp(clock, bounds.low, bounds.high);
      if (std::abs(candidate - reached) < std::abs(closest - reached)) closest = candidate;
    }
    if (closest - reached > kGuessStepMsMax) closest = bounds.low;
  }
  time_.cluster_ahead_ms = std::clamp(reached, closest, bounds.high);
  note_lag(false);
  // Keys expire by it, so later guesses go on from here, also those of the others. What a majority
  // has taken back does not count any more, or one clock could bring it back.
  if (is_backed) time_.reached_ahead_ms = time_.cluster_ahead_ms;
}

bool ClockWatch::are_most_voters(const std::vector<NodeId>& peers) const {
  return membership::holds_for_most_voters(cluster_.view->topology(), [&](NodeId voter) {
    return voter == cluster_.self || contains(peers, voter);
  });
}

std::vector<int64_t> ClockWatch::told_times() const {
  std::vector<int64_t> told;
  for (const auto& [id, sample] : samples_) {
    if (sample.cluster_ahead_ms) told.push_back(*sample.cluster_ahead_ms);
  }
  return told;
}

std::optional<int64_t> ClockWatch::told_ahead_ms() const {
  std::vector<int64_t> told = told_times();
  if (told.empty()) return std::nullopt;
  const size_t count = told.size();
  const auto [low, high] = *median_of(std::move(told), count);
  return std::abs(high - own_ahead_ms()) <= kClocksAgreeMs ? high : low;
}

}  // namespace torc::node
