#include "daemon/node/base/backlog.h"

#include <doctest/doctest.h>

namespace torc::node::backlog_test {
namespace {

using std::chrono::milliseconds;

Instant at_ms(int ms) {
  return Instant(milliseconds(ms));
}

TEST_CASE("backlog: the age is that of the oldest bytes that have not arrived") {
  BacklogMeter meter;
  CHECK_FALSE(meter.is_stale(at_ms(1000)));
  meter.add(at_ms(1000), 100);
  CHECK_FALSE(meter.is_stale(at_ms(1049)));
  REQUIRE(meter.is_stale(at_ms(1300)));
  meter.note_left(at_ms(1300), 150);  // with what encryption adds
  meter.add(at_ms(1300), 100);
  meter.note_left(at_ms(1500), 101);
  CHECK(meter.at(at_ms(1500)).age == milliseconds(500));
  meter.note_left(at_ms(1600), 100);
  CHECK(meter.at(at_ms(1600)).age == milliseconds(300));
  meter.note_left(at_ms(1700), 0);
  CHECK(meter.at(at_ms(9000)).age == Duration(0));
}

TEST_CASE("backlog: the wait follows from the rate, once that has been seen for a second") {
  BacklogMeter meter;
  meter.add(at_ms(0), 4'000'000);
  meter.note_left(at_ms(900), 3'100'000);
  CHECK(meter.at(at_ms(900)).wait == Duration(0));
  meter.note_left(at_ms(1000), 3'000'000);
  CHECK(meter.at(at_ms(1000)).wait == milliseconds(3000));
  meter.add(at_ms(1000), 500'000);
  CHECK(meter.at(at_ms(1000)).wait == milliseconds(3500));
}

TEST_CASE(
    "backlog: the rate holds for the next burst, until a far higher one is seen or it is old") {
  BacklogMeter meter;
  meter.add(at_ms(0), 2'000'000);
  meter.note_left(at_ms(1000), 1'000'000);
  meter.note_left(at_ms(9000), 0);
  meter.add(at_ms(9000), 2'000'000);
  CHECK(meter.at(at_ms(9000)).wait == milliseconds(2000));
  SUBCASE("faster") {
    meter.note_left(at_ms(9100), 1'000'000);
    CHECK(meter.at(at_ms(9100)).wait == Duration(0));
  }
  SUBCASE("old") {
    meter.note_left(at_ms(11'000), 0);
    meter.add(at_ms(60'999), 2'000'000);
    CHECK(meter.at(at_ms(60'999)).wait == milliseconds(2000));
    CHECK(meter.at(at_ms(61'000)).wait == Duration(0));
  }
}

TEST_CASE("backlog: a few bytes may wait in a stream that stands still") {
  BacklogMeter meter;
  meter.add(at_ms(0), 6400);
  meter.note_left(at_ms(3000), 6400);
  CHECK(meter.at(at_ms(3000)).wait == milliseconds(100));
}

}  // namespace
}  // namespace torc::node::backlog_test
