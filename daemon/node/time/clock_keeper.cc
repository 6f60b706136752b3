#include "daemon/node/time/clock_keeper.h"

#include <algorithm>
#include <cassert>
#include <limits>
#include <string>

#include "daemon/node/base/util/durable_counter.h"

namespace torc::node {

void ClockKeeper::start(uint64_t stored_ceiling) {
  // This daemon may have used every time up to the ceiling before its restart.
  runtime_.hlc.observe(stored_ceiling);
  ceiling_ = stored_ceiling;
  started_at_ms_ = runtime_.monotonic_ms();
  if (stored_ceiling != 0 || !runtime_.config.joins()) raise_ceiling();
}

std::optional<uint64_t> ClockKeeper::mint(bool is_weak) {
  if (disk_.is_doubtful) return std::nullopt;  // the ceiling may be an old one
  // The result is at most two above this, which includes the wall clock.
  const uint64_t latest = runtime_.clock();
  if (latest >= ceiling_ || ceiling_ - latest < 2) {
    raise_ceiling();
    return std::nullopt;
  }
  keep_ahead();
  uint64_t hlc = runtime_.tick();
  if ((hlc % 2 == 1) != is_weak) runtime_.hlc.observe(++hlc);
  return hlc;
}

bool ClockKeeper::covers(uint64_t hlc) {
  if (hlc <= ceiling_) return true;
  if (runtime_.observe(hlc)) raise_ceiling();
  return false;
}

void ClockKeeper::keep_ahead() {
  const uint64_t latest = runtime_.clock();
  if (ceiling_ <= latest || ceiling_ - latest < room() / 2) raise_ceiling();
}

void ClockKeeper::keep_moving() {
  moved_ = runtime_.clock();
  runtime_.deadlines.set(runtime_.now.at + std::chrono::milliseconds(kMoveIntervalMs), *this, 0);
}

void ClockKeeper::on_deadline(uint64_t /*cookie*/) {
  runtime_.hlc.observe(moved_ + storage::Hlc::from_ms(kMoveIntervalMs / 2));
  keep_moving();
}

uint64_t ClockKeeper::room() const {
  const int64_t lead_ms = storage::Hlc::to_ms(runtime_.clock()) - runtime_.time_ms();
  const int64_t uptime_ms = runtime_.monotonic_ms() - started_at_ms_;
  return storage::Hlc::from_ms(
      std::max(kCeilingAheadMs - lead_ms, std::clamp(uptime_ms / 4, kRoomMsMin, kRoomMsMax)));
}

void ClockKeeper::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  assert(proposed_ != 0);
  const uint64_t proposed = std::exchange(proposed_, 0);
  if (!result.status.ok()) return;
  ceiling_ = proposed;
  raised_ = true;
}

void ClockKeeper::raise_ceiling() {
  if (proposed_ != 0) return;
  const uint64_t latest = runtime_.clock();
  const uint64_t ahead = room();
  constexpr uint64_t kEndOfTime = std::numeric_limits<uint64_t>::max();
  proposed_ = latest > kEndOfTime - ahead ? kEndOfTime : latest + ahead;
  runtime_.submit(*this, 0,
                  storage::WriteMeta{{{std::string(kCeilingName), encode_counter(proposed_)}}});
}

}  // namespace torc::node
