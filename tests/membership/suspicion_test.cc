#include "membership/suspicion.h"

#include <doctest/doctest.h>

namespace torc::membership::suspicion_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("suspicion: the times grow with the logarithm of the cluster, from ten members on") {
  struct Case {
    uint32_t multiplier;
    size_t members;
    int64_t interval_ms;
    int64_t base_ms;
    size_t confirmations_wanted;
  };
  const Case cases[] = {
      {4, 0, 1000, 4000, 0},   {4, 1, 1000, 4000, 0},     {4, 3, 1000, 4000, 0},
      {4, 4, 1000, 4000, 2},   {4, 10, 1000, 4000, 2},    {4, 50, 1000, 6796, 2},
      {4, 100, 1000, 8000, 2}, {4, 1000, 1000, 12000, 2}, {5, 100, 2000, 20000, 3},
      {3, 500, 1000, 8097, 1}, {2, 100, 1000, 4000, 0},   {1, 100, 1000, 2000, 0},
  };
  for (const Case& c : cases) {
    CAPTURE(c.members);
    CAPTURE(c.multiplier);
    const SuspicionTimes times =
        suspicion_times(c.multiplier, 6, c.members, milliseconds(c.interval_ms));
    CHECK(times.base == milliseconds(c.base_ms));
    CHECK(times.longest == 6 * times.base);
    CHECK(times.confirmations_wanted == c.confirmations_wanted);
  }
}

TEST_CASE("suspicion: each further accuser shortens it, the first ones most") {
  constexpr Instant kStart{seconds(100)};
  const SuspicionTimes times{seconds(2), seconds(30), 3};
  Suspicion suspicion(times, NodeId{1}, kStart);
  CHECK(suspicion.dead_at() == kStart + seconds(30));
  CHECK_FALSE(suspicion.confirm(NodeId{1}));
  CHECK(suspicion.dead_at() == kStart + seconds(30));
  CHECK(suspicion.confirm(NodeId{2}));
  CHECK(suspicion.dead_at() == kStart + seconds(16));  // log 2 / log 4 is a half
  CHECK_FALSE(suspicion.confirm(NodeId{2}));
  CHECK(suspicion.confirm(NodeId{3}));
  CHECK(suspicion.dead_at() == kStart + milliseconds(7824));  // log 3 / log 4, to thousandths
  CHECK(suspicion.confirm(NodeId{4}));
  CHECK(suspicion.dead_at() == kStart + milliseconds(1600));
  CHECK_FALSE(suspicion.confirm(NodeId{5}));
  suspicion.postpone(seconds(5));
  CHECK(suspicion.dead_at() == kStart + milliseconds(6600));
}

TEST_CASE("suspicion: where nobody could confirm it, the base counts at once") {
  const Suspicion suspicion({seconds(4), seconds(24), 0}, NodeId{1}, Instant{});
  CHECK(suspicion.dead_at() == Instant{} + seconds(4));
}

}  // namespace torc::membership::suspicion_test
