#include "daemon/node/moves/flow_rate.h"

#include <doctest/doctest.h>

namespace torc::node::flow_rate_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Instant kStart{seconds(100)};

TEST_CASE("flow rate: a steady flow is told as it is, from its second window on") {
  FlowRate rate;
  CHECK(rate.per_second(kStart) == 0);
  Instant now = kStart;
  for (int i = 0; i < 30; ++i) rate.add(1000, now += milliseconds(100));
  CHECK(rate.per_second(now) == 10'000);
  CHECK(rate.per_second(now + milliseconds(50)) == 10'000);
}

TEST_CASE("flow rate: blocks that come more seldom than once in a window count too") {
  FlowRate rate;
  rate.add(1000, kStart);
  rate.add(8000, kStart + seconds(4));
  CHECK(rate.per_second(kStart + seconds(4)) == 2000);
}

TEST_CASE("flow rate: a flow that has ended fades away") {
  FlowRate rate;
  rate.add(0, kStart);
  rate.add(1000, kStart + milliseconds(500));
  CHECK(rate.per_second(kStart + seconds(2)) == 500);
  CHECK(rate.per_second(kStart + seconds(6)) == 0);
}

}  // namespace
}  // namespace torc::node::flow_rate_test
