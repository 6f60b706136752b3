#include "placement/grouped_limits.h"

#include <algorithm>

namespace torc::placement {
namespace {

constexpr uint64_t kOwnedTolerancePercent = 10;
constexpr uint64_t kLedTolerancePercent = 20;

// The whole numbers within `percent` of the share, and at least those of `narrowest`.
Limits around(const Share& share, uint64_t percent, const Limits& narrowest) {
  const Share least{share.numerator * (100 - percent), share.denominator * 100};
  const Share most{share.numerator * (100 + percent), share.denominator * 100};
  return {std::min(least.ceil(), narrowest.least), std::max(most.floor(), narrowest.most)};
}

}  // namespace

Limits owned_limits(const Share& share) {
  return around(share, kOwnedTolerancePercent, {share.floor(), share.ceil()});
}

Limits led_limits(const Share& share, uint32_t width) {
  const Limits owned = owned_limits(share);
  return around({share.numerator, share.denominator * width}, kLedTolerancePercent,
                {owned.least / width, (owned.most + width - 1) / width});
}

Sharing sharing_limits(std::span<const RingMember> members, uint32_t width) {
  const auto owners = static_cast<uint64_t>(
      std::ranges::count_if(members, [](const RingMember& member) { return member.weight > 0; }));
  const uint64_t partners = (uint64_t{width} * (width - 1) * 7 + 5) / 6;
  const uint64_t sets = 2 * owners;
  // With two owners in a row, a pair is a set, and a tighter limit would often force a new table.
  return {.sets = sets, .pairs = std::max(sets, owners * partners / 2)};
}

}  // namespace torc::placement
