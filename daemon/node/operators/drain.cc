#include "daemon/node/operators/drain.h"

#include <algorithm>
#include <utility>

namespace torc::node {

void Drain::begin(Instant now) {
  if (stage_ != Stage::kServing) return;
  stage_ = Stage::kAnswering;
  began_at_ = now;
  ends_at_ = now + kDrainMax;
}

void Drain::advance(Instant now, const Facts& facts) {
  const bool has_served =
      std::exchange(replica_requests_, facts.replica_requests) != facts.replica_requests;
  if (has_served || facts.has_commands) quiet_at_ = now + kQuiet;
  if (stage_ == Stage::kServing) return;
  if (facts.lacks_majority) ends_at_ = std::min(ends_at_, now + kWithoutMajorityMax);
  if (stage_ == Stage::kAnswering && now >= next_deadline()) stage_ = Stage::kPassingOn;
  const bool is_idle = !has_clients_ && !facts.has_commands && !facts.has_messages;
  if (stage_ == Stage::kPassingOn && (is_idle || now >= ends_at_)) stage_ = Stage::kDrained;
}

Instant Drain::next_deadline() const {
  if (stage_ == Stage::kPassingOn) return ends_at_;
  if (stage_ != Stage::kAnswering) return kNever;
  return has_clients_ ? ends_at_ - kPassingOnMin : std::min(quiet_at_, began_at_ + kOthersMax);
}

}  // namespace torc::node
