#include <doctest/doctest.h>

#include "tests/daemon/node/identity/doubt_bench.h"

namespace torc::node::doubt_alarm_test {
namespace {

TEST_CASE("disk doubt: a daemon at the address of another member is first told to correct that") {
  DoubtBench bench;
  bench.config.peer = peer_of(2);
  bench.advance(DiskDoubt::kAlarmAfter * 2);
  REQUIRE(bench.context.runtime.conditions.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms().front().contains(
      "where n2 was last heard. If that one listens there, only another --advertise-peer helps"));
}

}  // namespace
}  // namespace torc::node::doubt_alarm_test
