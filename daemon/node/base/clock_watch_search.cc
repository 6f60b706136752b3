// How a ClockWatch finds the cluster's time while it is in doubt.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "daemon/node/base/clock_watch.h"

namespace torc::node {

void ClockWatch::forget_before_jump(const Sample& sample) {
  const bool has_jumped = sample.steady_since == context_.now.at;
  if (!has_jumped || context_.is_time_sure || members() > kMembersEnough) return;
  std::erase_if(samples_,
                [this](const auto& one) { return one.second.heard_at < context_.now.at; });
}

void ClockWatch::find_time() {
  // Keys expire by such a guess, so a median that is far from it must be confirmed (see steer()).
  const std::optional<int64_t> guess = may_end_keys() ? context_.cluster_ahead_ms : std::nullopt;
  const bool may_move = !guess || next_step();
  const std::optional<MedianBounds> median = median_for_all(clocks());
  const bool is_close = may_move && median && median->high - median->low <= kClocksAgreeMs;
  std::optional<int64_t> known = is_close ? median->low : told_ahead_ms();
  if (!known && context_.now.at >= deaf_until_ + kPatience) known = before_sleep_ms_;
  if (known) {
    before_sleep_ms_.reset();
    context_.cluster_ahead_ms = std::exchange(before_doubt_ms_, std::nullopt).value_or(*known);
    move_time(*known - *context_.cluster_ahead_ms);
    context_.is_time_sure = true;
    context_.is_time_weak = false;
  } else if (may_move && !before_sleep_ms_ && context_.now.at - doubted_at_ >= kPatience) {
    guess_time(median);
  }
  if (guess) tell_of_step_from(*guess);
}

void ClockWatch::tell_of_step_from(int64_t guess_ms) {
  const int64_t step_ms = *context_.cluster_ahead_ms - guess_ms;
  if (std::abs(step_ms) <= kLeadMsMax) return;
  context_.env.log(LogLevel::kWarning,
                   "the guess of the time was " + std::to_string(std::abs(step_ms) / 1000) +
                       (step_ms < 0 ? " s ahead: keys can live longer by as much"
                                    : " s behind: keys can end earlier by as much"));
}

void ClockWatch::guess_time(const std::optional<MedianBounds>& median) {
  const std::vector<int64_t> clocks = this->clocks();
  // The clocks of a minority may all be wrong.
  const bool is_backed = median || hears_most_voters();
  const bool was_backed = is_guess_backed_;
  is_guess_backed_ |= is_backed;
  context_.is_time_weak = context_.is_doubtful || !is_guess_backed_;
  // After a pause, or when another member has stopped, the wrong clock may be the one that is left.
  if (was_backed && !is_backed) return;
  if (was_backed == is_backed && clocks.size() < guessed_from_) return;
  guessed_from_ = clocks.size();
  const auto [earliest, latest] = std::ranges::minmax(clocks);
  const MedianBounds bounds = median.value_or(MedianBounds{earliest, latest});
  const int64_t reached = context_.reached_ahead_ms.value_or(bounds.low);
  int64_t closest = bounds.low;
  for (const int64_t clock : clocks) {
    const int64_t candidate = std::clamp(clock, bounds.low, bounds.high);
    if (std::abs(candidate - reached) < std::abs(closest - reached)) closest = candidate;
  }
  context_.cluster_ahead_ms = std::clamp(reached, closest, bounds.high);
}

bool ClockWatch::hears_most_voters() const {
  const std::vector<NodeId> voters = membership::voters(context_.view->topology());
  const auto heard = std::ranges::count_if(voters, [this](NodeId voter) {
    return voter == context_.self || (samples_.contains(voter) && context_.is_live(voter));
  });
  return static_cast<size_t>(heard) >= membership::majority_of(voters.size());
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
  return median_of(std::move(told), count)->low;
}

}  // namespace torc::node
