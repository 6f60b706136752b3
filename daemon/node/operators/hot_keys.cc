#include "daemon/node/operators/hot_keys.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

namespace torc::node {

void HotKeys::end_second(Instant now) {
  constexpr Duration kSecond = std::chrono::seconds(1);
  if (now < ends_at_) return;
  last_ = std::exchange(counters_, {});
  const bool follows = now < ends_at_ + kSecond;
  if (!follows) last_.clear();
  ends_at_ = (follows ? ends_at_ : now) + kSecond;
  samples_ = 0;
  until_sample_ = 1;
}

void HotKeys::sample(const std::string& key, uint32_t commands, Instant now) {
  end_second(now);
  const uint32_t gap = 1u << std::min(samples_++ / kSamplesPerGap, 16u);
  // At random around the gap, or a client that uses its keys in turn would show only some.
  dice_ = dice_ * 6364136223846793005 + 1442695040888963407;
  until_sample_ = 1 + static_cast<uint32_t>(dice_ >> 33) % (2 * gap - 1);
  uint64_t weight = uint64_t{gap} * commands;
  if (const auto known = std::ranges::find(counters_, key, &Counter::key);
      known != counters_.end()) {
    known->count += weight;
    ++known->samples;
    return;
  }
  if (counters_.size() == kCounters) {
    const uint64_t taken =
        std::min(weight, std::ranges::min_element(counters_, {}, &Counter::count)->count);
    for (Counter& counter : counters_) counter.count -= taken;
    std::erase_if(counters_, [](const Counter& counter) { return counter.count == 0; });
    weight -= taken;
  }
  if (weight > 0) counters_.push_back({key, weight, 1});
}

HotKeysReply HotKeys::reply_to(const HotKeysRequest& request, Instant now) {
  constexpr uint32_t kSamplesMin = 3;  // fewer may be chance
  end_second(now);
  std::ranges::stable_sort(last_, std::greater(), &Counter::count);
  HotKeysReply reply;
  uint64_t steps = 0;
  for (const Counter& counter : last_) {
    if (reply.keys.size() == kShownMax || steps > kUserStepsMax) break;
    if (counter.samples < kSamplesMin) continue;
    if (!request.visible || any_matches(*request.visible, storage::plain_name(counter.key), steps))
      reply.keys.emplace_back(counter.key, counter.count);
  }
  return reply;
}

}  // namespace torc::node
