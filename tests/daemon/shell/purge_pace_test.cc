#include "daemon/shell/purge_pace.h"

#include <doctest/doctest.h>

namespace torc::shell::purge_pace_test {
namespace {

using namespace std::chrono_literals;

// A writer that takes a millisecond for each batch of 500 records, beside purges.
struct Writer {
  // Returns the records written in ten seconds, per second.
  double run(uint64_t purged_per_ms, bool is_overdue) {
    const uint64_t before = writes;
    for (const PurgePace::Time end = now + 10s; now < end;) {
      writes += 500;
      const std::chrono::microseconds took = 1ms + pace.pause(writes, now);
      now += took;
      if (purged_per_ms > 0) pace.note_purge(purged_per_ms * took.count() / 1000, is_overdue, now);
    }
    return static_cast<double>(writes - before) / 10;
  }

  PurgePace pace;
  PurgePace::Time now{};
  uint64_t writes = 0;
};

TEST_CASE_FIXTURE(Writer, "purge pace: writes wait only for purges that are overdue and slow") {
  CHECK(run(100, false) == 500'000);
  CHECK(run(1100, true) == 500'000);
  run(100, true);
  CHECK(run(100, true) == doctest::Approx(50'000).epsilon(0.02));
}

TEST_CASE_FIXTURE(Writer, "purge pace: writes go on when purges cannot take place") {
  run(1, true);
  CHECK(run(1, true) > 9'000);
  run(0, false);
  CHECK(run(0, false) == 500'000);
}

}  // namespace
}  // namespace torc::shell::purge_pace_test
