#include "daemon/node/base/util/semaphore.h"

#include <algorithm>
#include <cassert>

namespace torc::node {

Permit::Claim::~Claim() {
  if (wanted != 0) semaphore.leave_line(*this);
  semaphore.held_ -= std::exchange(bytes, 0);
  wanted = 0;
  semaphore.recount(*this);
}

bool Permit::is_contended() const {
  return claim_ && claim_->semaphore.has_waiters();
}

void Permit::resize(size_t bytes) {
  assert(claim_ && !is_waiting());
  claim_->semaphore.held_ += bytes - std::exchange(claim_->bytes, bytes);
  claim_->semaphore.recount(*claim_);
}

bool Semaphore::acquire(Permit& permit, size_t bytes, uint32_t connection,
                        std::function<void()> on_grant) {
  assert(!permit.is_waiting());
  if (bytes <= permit.bytes()) return true;
  const bool grows = permit.bytes() != 0 && &permit.claim_->semaphore == this;
  if (!grows) {
    permit.claim_ = std::make_unique<Claim>(*this);
    permit.claim_->connection = connection;
  }
  Claim& claim = *permit.claim_;
  if (grows ? fits(claim.bytes, bytes) : has_room(bytes, connection)) {
    permit.resize(bytes);
    return true;
  }
  claim.wanted = bytes;
  claim.on_grant = std::move(on_grant);
  ++arrivals_;
  if (grows) {
    // The newest first: only one of them is then beyond the limit, until it is done.
    enter_line(claim, {0, UINT64_MAX - arrivals_});
  } else {
    claim.is_parked = true;
    claim.place = {0, arrivals_};
    shares_[connection].parked.emplace(claim.place, &claim);
  }
  recount(claim);
  return false;
}

bool Semaphore::is_within_share(size_t bytes, uint32_t connection) const {
  const auto share = shares_.find(connection);
  return share == shares_.end() ||
         (share->second.parked.empty() && share->second.bytes + bytes <= limit_ / 2);
}

void Semaphore::recount(Claim& claim) {
  Share& share = shares_[claim.connection];
  const size_t bytes = claim.is_parked ? 0 : std::max(claim.bytes, claim.wanted);
  share.bytes += bytes - std::exchange(claim.counted, bytes);
  while (!share.parked.empty()) {
    Claim& next = *share.parked.begin()->second;
    if (share.bytes != 0 && share.bytes + next.wanted > limit_ / 2) break;
    leave_line(next);
    share.bytes += next.counted = next.wanted;
    share.last_round = std::max(share.last_round, round_) + 1;
    enter_line(next, {share.last_round, next.place.second});
  }
  if (share.bytes == 0) shares_.erase(claim.connection);
}

bool Semaphore::serve_line() {
  bool has_granted = false;
  while (!line_.empty()) {
    Claim& next = *line_.begin()->second;
    if (held_ - next.bytes + next.wanted > limit_ && held_ != waiters_hold_) break;
    leave_line(next);
    round_ = std::max(round_, next.place.first);
    held_ += next.wanted - next.bytes;
    next.bytes = std::exchange(next.wanted, 0);
    has_granted = true;
    std::exchange(next.on_grant, {})();  // which may end the permit
  }
  return has_granted;
}

void Semaphore::enter_line(Claim& claim, Permit::Place place) {
  claim.place = place;
  line_.emplace(place, &claim);
  waiters_hold_ += claim.bytes;
}

void Semaphore::leave_line(Claim& claim) {
  Line& line = std::exchange(claim.is_parked, false) ? shares_.at(claim.connection).parked : line_;
  line.erase(claim.place);
  waiters_hold_ -= claim.bytes;
}

}  // namespace torc::node
