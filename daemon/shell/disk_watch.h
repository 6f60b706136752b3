// DiskWatch: tells from the counters of the StorageQueue whether the disk is slow or hangs. A plain
// value of the EventLoop.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "daemon/node/base/interface/disk_space.h"
#include "daemon/shell/storage_queue.h"

namespace torc::shell {

class DiskWatch {
 public:
  // A disk is stuck when one batch has taken so many ticks, until none has for so many.
  static constexpr int kStuckTicks = 3;
  static constexpr int kSoundTicks = 10;
  // A batch of reads can wait for the disk a thousand times.
  static constexpr int kStuckReadTicks = 15;
  // It is slow when so many batches of writes have taken longer than this, until none has for
  // kSoundTicks. A transaction waits for several in a row.
  static constexpr uint64_t kSlowBatches = 5;
  static constexpr uint64_t kSlowUs = 500'000;
  // Likewise it is stuck beyond this: a write can wait for four syncs, two of them for the
  // clock's ceiling, and has 5 s.
  static constexpr uint64_t kStuckUs = 1'500'000;

  // Once a second. Scans are not looked at: they can take long on a sound disk. Nor are
  // reads that fail: that is damage.
  void on_tick(const StorageQueue::Counters& counters) {
    const int writes = lanes_[0].wait(counters.writes, counters.writes.has_failed);
    const int reads =
        std::max({lanes_[1].wait(counters.reads), lanes_[2].wait(counters.large_reads),
                  lanes_[3].wait(counters.huge_reads)});
    const bool hangs = writes >= kStuckTicks || reads >= kStuckReadTicks;
    ticks_left_ = hangs ? kSoundTicks : std::max(ticks_left_ - 1, 0);

    slow_.on_tick(counters.write_batches.count_above(kSlowUs));
    stuck_.on_tick(counters.write_batches.count_above(kStuckUs));
  }

  node::DiskPace pace() const {
    if (ticks_left_ > 0 || stuck_.are_many()) return node::DiskPace::kStuck;
    return slow_.are_many() ? node::DiskPace::kSlow : node::DiskPace::kSound;
  }

 private:
  struct Lane {
    uint64_t batches = 0;  // at the last tick
    int ticks = 0;         // in a row, at which it had made no progress

    int wait(const StorageQueue::LaneCounters& now, bool has_failed = false) {
      const bool stands = std::exchange(batches, now.batches) == now.batches && now.queued > 0;
      return ticks = stands || has_failed ? ticks + 1 : 0;
    }
  };

  // Batches of writes that took longer than some limit.
  struct LateBatches {
    uint64_t ever = 0;
    uint64_t forgotten = 0;  // of these
    int quick_ticks = 0;     // since the last one

    void on_tick(uint64_t now) {
      quick_ticks = std::exchange(ever, now) == now ? std::min(quick_ticks + 1, kSoundTicks) : 0;
      if (quick_ticks == kSoundTicks) forgotten = ever;
    }
    bool are_many() const { return ever - forgotten >= kSlowBatches; }
  };

  std::array<Lane, 4> lanes_{};
  int ticks_left_ = 0;  // until the disk counts as sound again
  LateBatches slow_;
  LateBatches stuck_;
};

}  // namespace torc::shell
