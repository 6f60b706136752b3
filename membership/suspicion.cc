#include "membership/suspicion.h"

#include <algorithm>
#include <cmath>

namespace torc::membership {
namespace {

// longest - (longest - base) * log(confirmations + 1) / log(wanted + 1). Shares are rounded to
// thousandths, so that the last bit of a logarithm cannot differ between machines.
Duration timeout_after(size_t confirmations, const SuspicionTimes& times) {
  if (times.confirmations_wanted == 0) return times.base;
  if (confirmations >= times.confirmations_wanted) return times.base * 4 / 5;
  const double share = std::log(static_cast<double>(confirmations) + 1) /
                       std::log(static_cast<double>(times.confirmations_wanted) + 1);
  const auto thousandths = static_cast<Duration::rep>(std::round(share * 1000));
  return times.longest - (times.longest - times.base) * thousandths / 1000;
}

}  // namespace

SuspicionTimes suspicion_times(uint32_t multiplier, uint32_t longest_factor, size_t members,
                               Duration probe_interval) {
  const double magnitude = std::log10(static_cast<double>(std::max<size_t>(members, 1)));
  const auto scale = static_cast<Duration::rep>(std::round(std::max(1.0, magnitude) * 1000));
  const Duration base = probe_interval * multiplier * scale / 1000;
  const size_t wanted = multiplier > 2 ? multiplier - 2 : 0;
  const bool are_enough = members >= wanted + 2;  // beside the suspect and its first accuser
  return {base, base * longest_factor, are_enough ? wanted : 0};
}

Suspicion::Suspicion(const SuspicionTimes& times, NodeId accuser, Instant now)
    : times_(times), accusers_{accuser}, began_(now), timeout_(timeout_after(0, times)) {}

bool Suspicion::confirm(NodeId accuser) {
  if (accusers_.size() > times_.confirmations_wanted) return false;
  if (std::find(accusers_.begin(), accusers_.end(), accuser) != accusers_.end()) return false;
  accusers_.push_back(accuser);
  timeout_ = timeout_after(accusers_.size() - 1, times_);
  return true;
}

}  // namespace torc::membership
