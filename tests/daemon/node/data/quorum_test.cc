#include "daemon/node/data/quorum.h"

#include <doctest/doctest.h>

namespace torc::node::quorum_test {
namespace {

TEST_CASE("quorum: it needs enough of the old owners and enough of the new ones") {
  struct Row {
    const char* what;
    Quorum quorum;
    ReplicaSet set;
    bool is_met;
  };
  // Replicas 0, 1 and 2 own the partition.
  const Quorum rest({0b000111, 2}, {0b000111, 2});
  const Quorum replace({0b000111, 2}, {0b001011, 2});  // 3 for 2
  const Quorum moved({0b000111, 2}, {0b111000, 2});    // to others altogether
  const Quorum grown({0b000111, 2}, {0b011111, 3});    // to five
  const Quorum shrunk({0b000111, 2}, {0b000001, 1});   // to one
  const Row rows[] = {
      {"two of three", rest, 0b011, true},
      {"one of three", rest, 0b100, false},
      {"those who stay count on both sides", replace, 0b0011, true},
      {"one who stays and each other", replace, 0b1101, true},
      {"old owners alone", replace, 0b0101, false},
      {"new owners alone", replace, 0b1010, false},
      {"nobody stays: two of each", moved, 0b011011, true},
      {"all old owners and one new", moved, 0b001111, false},
      {"all new owners and one old", moved, 0b111001, false},
      {"more copies need a larger majority", grown, 0b00011, false},
      {"of which the old owners may be all", grown, 0b00111, true},
      {"or two", grown, 0b10011, true},
      {"but not one", grown, 0b11001, false},
      {"the one that stays must be among them", shrunk, 0b110, false},
      {"with another old one", shrunk, 0b011, true},
      {"and is not enough by itself", shrunk, 0b001, false},
      {"strangers count for nothing", rest, 0b111001, false},
      {"nothing needs nothing", Quorum(), 0, true},
  };
  for (const Row& row : rows) {
    CAPTURE(row.what);
    CHECK(row.quorum.is_met_by(row.set) == row.is_met);
  }
}

TEST_CASE("quorum: it says which group is short") {
  const Quorum moved({0b000111, 2}, {0b111000, 2});
  CHECK(moved.missed_by(0b111001).members == 0b000111);
  CHECK(moved.missed_by(0b001111).members == 0b111000);
  CHECK(moved.missed_by(0).members == 0b000111);
  CHECK(moved.missed_by(0).size() == 3);
  CHECK(moved.members() == 0b111111);
}

}  // namespace
}  // namespace torc::node::quorum_test
