#include "daemon/shell/disk_watch.h"

#include <doctest/doctest.h>

namespace torc::shell::disk_watch_test {
namespace {

using node::DiskPace;
using Counters = StorageQueue::Counters;

TEST_CASE("disk watch: a disk is stuck when reads or writes hang, and sound a while after") {
  for (const auto lane : {&Counters::writes, &Counters::reads, &Counters::large_reads,
                          &Counters::huge_reads, &Counters::scans}) {
    DiskWatch watch;
    Counters counters;
    const auto ticks = [&](int count, uint64_t batches_of_tick) {
      for (int i = 0; i < count; ++i) {
        (counters.*lane).batches += batches_of_tick;
        watch.on_tick(counters);
      }
      return watch.pace() == DiskPace::kStuck;
    };
    CHECK_FALSE(ticks(20, 0));
    (counters.*lane).queued = 5;
    CHECK_FALSE(ticks(20, 1));
    CHECK_FALSE(ticks(
        (lane == &Counters::writes ? DiskWatch::kStuckTicks : DiskWatch::kStuckReadTicks) - 1, 0));
    CHECK(ticks(1, 0) == (lane != &Counters::scans));
    CHECK(ticks(DiskWatch::kSoundTicks - 1, 1) == (lane != &Counters::scans));
    CHECK_FALSE(ticks(1, 1));
  }
}

TEST_CASE("disk watch: a disk is slow when writes take over half a second again and again") {
  DiskWatch watch;
  Counters counters;
  // One batch takes so long, and then so many ticks pass.
  const auto batch = [&](uint64_t us, int ticks) {
    counters.write_batches.add(us, 1);
    for (int i = 0; i < ticks; ++i) watch.on_tick(counters);
    return watch.pace();
  };
  for (int i = 0; i < 9; ++i) CHECK(batch(DiskWatch::kSlowUs, 1) == DiskPace::kSound);
  for (int i = 0; i < 9; ++i) CHECK(batch(600'000, DiskWatch::kSoundTicks + 1) == DiskPace::kSound);
  for (int i = 0; i < 4; ++i) CHECK(batch(600'000, 2) == DiskPace::kSound);
  CHECK(batch(600'000, 1) == DiskPace::kSlow);
  CHECK(batch(100, DiskWatch::kSoundTicks - 1) == DiskPace::kSlow);
  CHECK(batch(100, 1) == DiskPace::kSound);
}

TEST_CASE("disk watch: a disk is stuck, too, when no write hangs and all take two seconds") {
  DiskWatch watch;
  Counters counters;
  for (uint64_t batch = 0; batch < DiskWatch::kSlowBatches; ++batch) {
    CHECK(watch.pace() == DiskPace::kSound);
    counters.write_batches.add(2'000'000, 1);
    watch.on_tick(counters);
  }
  CHECK(watch.pace() == DiskPace::kStuck);
  for (int i = 0; i < DiskWatch::kSoundTicks; ++i) watch.on_tick(counters);
  CHECK(watch.pace() == DiskPace::kSound);
}

}  // namespace
}  // namespace torc::shell::disk_watch_test
