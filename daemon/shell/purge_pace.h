// PurgePace: slows writes down while purging is behind, to half as many records as purges drop. It
// follows only purges that take place, so garbage that waits for a member slows nothing. Used by
// the thread that writes; pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace torc::shell {

class PurgePace {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // Purging counts as behind for so long after an overdue purge.
  static constexpr std::chrono::seconds kMemory{2};
  // Writes may be so many records ahead, since purges come in bursts. From there the pause grows,
  // and is longest at twice as many.
  static constexpr uint64_t kLeadRecords = 200'000;
  static constexpr std::chrono::microseconds kPauseMax{50'000};

  void note_purge(uint64_t records, bool is_overdue, Time now) {
    lead_ -= std::min(lead_, records / 2);
    if (is_overdue) behind_until_ = now + kMemory;
  }

  // How long to wait before the next batch. `writes` is the number of all records written so far.
  std::chrono::microseconds pause(uint64_t writes, Time now) {
    const uint64_t written = writes - std::exchange(writes_, writes);
    lead_ = now < behind_until_ ? std::min(lead_ + written, 2 * kLeadRecords) : 0;
    if (written == 0 || lead_ <= kLeadRecords) return {};
    return kPauseMax * static_cast<int64_t>(lead_ - kLeadRecords) / int64_t{kLeadRecords};
  }

 private:
  Time behind_until_{};
  uint64_t writes_ = 0;
  uint64_t lead_ = 0;  // records written beyond half of those purged
};

}  // namespace torc::shell
