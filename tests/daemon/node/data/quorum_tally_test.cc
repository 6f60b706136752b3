#include "daemon/node/data/quorum_tally.h"

#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <string>

namespace torc::node::quorum_tally_test {
namespace {

using State = QuorumTally::State;

// So many of the first replicas, in one group.
Quorum quorum(uint32_t replicas, uint32_t needed) {
  const Quorum::Group group{(1u << replicas) - 1, needed};
  return {group, group};
}

// Plays a story: digits agree, letters (a = 0) fail.
QuorumTally play(const Quorum& quorum, const std::string& story) {
  QuorumTally tally(quorum);
  for (const char word : story) {
    if (word >= 'a') {
      tally.fail(static_cast<uint32_t>(word - 'a'));
    } else {
      tally.agree(static_cast<uint32_t>(word - '0'));
    }
  }
  return tally;
}

TEST_CASE("quorum tally: it is met by enough replicas and lost when too few are left") {
  struct Row {
    uint32_t replicas;
    uint32_t needed;
    const char* story;
    State state;
  };
  const Row rows[] = {
      {3, 2, "", State::kPending},
      {3, 2, "0", State::kPending},
      {3, 2, "02", State::kMet},
      {3, 2, "a", State::kPending},
      {3, 2, "ab", State::kLost},
      {3, 2, "0b", State::kPending},
      {3, 2, "0bc", State::kLost},
      {3, 2, "0b2", State::kMet},
      {3, 3, "a", State::kLost},
      {3, 1, "ab", State::kPending},
      {3, 1, "abc", State::kLost},
      {1, 1, "0", State::kMet},
      {2, 3, "", State::kLost},
      {0, 1, "", State::kLost},
      {5, 3, "01cd4", State::kMet},
      {3, 2, "00", State::kPending},
      {3, 2, "aa", State::kPending},
      {3, 2, "a0", State::kPending},  // a later word replaces nothing:
      {3, 2, "a01", State::kPending},
      {3, 2, "0ab", State::kPending},
      {3, 2, "01ab", State::kMet},
  };
  for (const Row& row : rows) {
    CAPTURE(row.replicas);
    CAPTURE(row.needed);
    CAPTURE(row.story);
    CHECK(play(quorum(row.replicas, row.needed), row.story).state() == row.state);
  }
}

TEST_CASE("quorum tally: it tells who agreed and who failed") {
  const QuorumTally tally = play(quorum(4, 2), "0c0");
  CHECK(tally.agreed(0));
  CHECK(tally.failed(2));
  CHECK_FALSE(tally.agreed(1));
  CHECK_FALSE(tally.failed(1));
  CHECK(tally.agreed_set() == 0b0001);
  CHECK(tally.failed_set() == 0b0100);
}

TEST_CASE("quorum tally: while data moves it is met by both groups and lost with either") {
  struct Row {
    const char* story;
    State state;
  };
  // n0 n1 n2 own the partition, n1 n2 n3 will: two of each are needed.
  const Quorum replaced({0b0111, 2}, {0b1110, 2});
  const Row rows[] = {
      {"01", State::kPending},  // enough of the old owners only
      {"13", State::kPending},  // enough of the new owners only
      {"12", State::kMet},      // who stays counts for both
      {"013", State::kMet},     {"0a1", State::kPending},
      {"ad", State::kPending},  // one of each group is missing, and the two who stay are left
      {"adb", State::kLost},    {"bc", State::kLost},
      {"03b", State::kPending}, {"03b2", State::kMet},
  };
  for (const Row& row : rows) {
    CAPTURE(row.story);
    CHECK(play(replaced, row.story).state() == row.state);
  }
}

TEST_CASE("quorum tally: it never goes back from met or lost") {
  CHECK(rc::check([] {
    const auto replicas = *rc::gen::inRange<uint32_t>(1, 8);
    const auto group = [&] {
      return Quorum::Group{*rc::gen::inRange<ReplicaSet>(0, 1u << replicas),
                           *rc::gen::inRange<uint32_t>(0, 8)};
    };
    const Quorum::Group from = group();
    QuorumTally tally(Quorum(from, group()));
    State last = tally.state();
    for (int i = 0; i < 20; ++i) {
      const auto replica = *rc::gen::inRange<uint32_t>(0, replicas);
      if (*rc::gen::arbitrary<bool>()) {
        tally.agree(replica);
      } else {
        tally.fail(replica);
      }
      if (last != State::kPending) RC_ASSERT(tally.state() == last);
      last = tally.state();
    }
  }));
}

}  // namespace
}  // namespace torc::node::quorum_tally_test
