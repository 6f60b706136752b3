#include "daemon/node/tracking/tally.h"

#include <algorithm>
#include <array>
#include <bit>

namespace torc::node {

// A key stays in its generation, so that one which is written all the time is told as well.
Tally::Count& Tally::count_of(std::string_view key) {
  if (young_bytes_ > kBytesMax) on_tick();
  if (const auto found = old_.find(key); found != old_.end()) return found->second;
  const auto [at, is_new] = young_.try_emplace(std::string(key));
  if (is_new) young_bytes_ += kCountBytes + key.size();
  return at->second;
}

bool Tally::add(const ClusterView& view, NodeId owner, const ChangeHead& change,
                std::string_view key, uint32_t author) {
  const uint32_t partition = view.partition_of(key);
  const std::span<const NodeId> owners = view.owners(partition);
  Count& count = count_of(key);
  const auto has_majority = [&] {
    return std::cmp_greater(std::popcount(count.holders), owners.size() / 2);
  };
  const std::pair version(uint64_t{change.hlc}, uint64_t{change.node});
  if (change.stamp <= count.majority_stamp || (version == count.version && has_majority()))
    return false;
  count.author = !count.is_untold || count.author == author ? author : 0;
  count.is_untold = true;
  const auto place = std::ranges::find(owners, owner);
  if (change.hlc == 0 || version < count.version || place == owners.end() ||
      !view.is_settled(partition)) {
    return true;
  }
  if (std::exchange(count.version, version) != version) count.holders = 0;
  count.holders |= 1U << (place - owners.begin());
  if (!has_majority()) return true;
  if (change.stamp != kUnorderedStamp) count.majority_stamp = change.stamp;
  count.is_untold = false;
  tell_(key, count.author);
  return true;
}

bool Tally::is_outdated(std::string_view key, uint64_t stamp) const {
  return std::ranges::any_of(std::array{&young_, &old_}, [&](const Counts* counts) {
    const auto found = counts->find(key);
    return found != counts->end() && stamp < found->second.majority_stamp;
  });
}

void Tally::on_tick() {
  for (const auto& [key, count] : std::exchange(old_, std::exchange(young_, {}))) {
    if (count.is_untold) tell_(key, count.author);
  }
  young_bytes_ = 0;
}

}  // namespace torc::node
