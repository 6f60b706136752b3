#include "daemon/shell/disk_watch.h"

#include <doctest/doctest.h>

namespace torc::shell {
namespace {

using Counters = StorageQueue::Counters;

TEST_CASE("disk watch: a disk is stuck when reads or writes hang, and sound a while after") {
  for (const auto lane :
       {&Counters::writes, &Counters::reads, &Counters::large_reads, &Counters::scans}) {
    DiskWatch watch;
    Counters counters;
    const auto ticks = [&](int count, uint64_t batches_of_tick) {
      for (int i = 0; i < count; ++i) {
        (counters.*lane).batches += batches_of_tick;
        watch.on_tick(counters);
      }
      return watch.is_stuck();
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

}  // namespace
}  // namespace torc::shell
