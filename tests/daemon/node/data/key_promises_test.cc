#include "daemon/node/data/key_promises.h"

#include <doctest/doctest.h>

#include <string>

namespace torc::node::key_promises_test {
namespace {

using storage::Version;

constexpr Version at(uint64_t hlc, uint64_t node = 1) {
  return {hlc, NodeId{node}};
}

TEST_CASE("key promises: the newest ballot has the key, and plain writes do not") {
  KeyPromises promises;
  CHECK(promises.let_pass("k", at(1000)));
  CHECK(promises.promise("k", at(10)));
  CHECK_FALSE(promises.let_pass("k", at(1000)));
  CHECK(promises.let_pass("other", at(1000)));
  CHECK(promises.promise("k", at(10)));
  CHECK(promises.accept("k", at(10), at(11)));
  CHECK(promises.promise("k", at(20, 2)));
  CHECK_FALSE(promises.accept("k", at(10), at(12)));
  CHECK_FALSE(promises.promise("k", at(15)));
  CHECK(promises.accept("k", at(20, 2), at(21, 2)));
  CHECK(promises.newest() == 20);
}

TEST_CASE("key promises: a claim is remembered under newer ballots, and a mere promise is none") {
  KeyPromises promises;
  REQUIRE(promises.promise("k", at(10)));
  CHECK_FALSE(promises.has_accepted("k", 0));
  REQUIRE(promises.accept("k", at(10), {}));
  REQUIRE(promises.promise("k", at(20)));
  CHECK(promises.has_accepted("k", 0));
}

TEST_CASE("key promises: one that yields lets newer plain writes pass, until the key is claimed") {
  KeyPromises promises;
  REQUIRE(promises.promise("k", at(10), true));
  CHECK_FALSE(promises.let_pass("k", at(9)));
  CHECK(promises.pass_on("k", {}, at(11)));
  CHECK_FALSE(promises.let_pass("k", at(9)));
  CHECK_FALSE(promises.accept("k", at(10), {}));
  REQUIRE(promises.promise("k", at(20), true));
  CHECK(promises.accept("k", at(20), {}));
  CHECK_FALSE(promises.let_pass("k", at(21)));
}

TEST_CASE(
    "key promises: a causal write may pass until the claim, a repair also after a round "
    "without a write") {
  KeyPromises promises;
  REQUIRE(promises.promise("k", at(10)));
  constexpr Instant kRoundEnds{std::chrono::seconds(5)};
  CHECK(promises.accept("k", at(10), {}, kRoundEnds));  // it only claims the key
  CHECK_FALSE(promises.give_way("k", true, kRoundEnds - std::chrono::seconds(1), 0));
  CHECK_FALSE(promises.give_way("k", false, kRoundEnds, 0));
  CHECK(promises.give_way("k", true, kRoundEnds, 0));
  CHECK(promises.give_way("k", false, kRoundEnds, 0));
  CHECK_FALSE(promises.accept("k", at(10), at(11)));
  CHECK_FALSE(promises.promise("k", at(10)));
  REQUIRE(promises.promise("k", at(20)));
  CHECK(promises.accept("k", at(20), at(21)));
  CHECK_FALSE(promises.give_way("k", true, kRoundEnds, 0));
  CHECK_FALSE(promises.let_pass("k", at(1000)));
  CHECK_FALSE(promises.give_way("k", false, kRoundEnds, 20));
  CHECK(promises.give_way("k", false, kRoundEnds, 21));
}

TEST_CASE("key promises: a leader's late message does not replace its newer one") {
  KeyPromises promises;
  REQUIRE(promises.promise("k", at(10)));
  CHECK(promises.accept("k", at(10), at(12)));
  CHECK(promises.accept("k", at(10), at(12)));
  CHECK_FALSE(promises.accept("k", at(10), at(11)));
}

TEST_CASE("key promises: what others pass on may not be older than the promise") {
  KeyPromises promises;
  CHECK(promises.pass_on("k", {}, at(5)));
  CHECK(promises.pass_on("k", at(10), at(11)));
  CHECK_FALSE(promises.pass_on("k", {}, at(50)));
  CHECK_FALSE(promises.pass_on("k", at(9), at(50)));
  // The leader of that ballot may go on here.
  CHECK(promises.accept("k", at(10), at(12)));
  CHECK(promises.pass_on("k", at(10), at(11)));
  CHECK_FALSE(promises.accept("k", at(10), at(11)));
}

TEST_CASE("key promises: after a restart no ballot counts that may have been refused before") {
  KeyPromises promises;
  promises.start(100);
  CHECK_FALSE(promises.promise("k", at(100)));
  CHECK_FALSE(promises.pass_on("k", at(99), at(200)));
  CHECK_FALSE(promises.accept("k", at(99), at(200)));
  CHECK(promises.let_pass("k", at(1000)));
  CHECK(promises.promise("k", at(101)));
}

TEST_CASE("key promises: what is forgotten is refused") {
  KeyPromises promises;
  constexpr uint64_t kMany = 400'000;
  for (uint64_t i = 1; i <= kMany; ++i) REQUIRE(promises.promise(std::to_string(i), at(i)));
  CHECK_FALSE(promises.accept("1", at(1), at(kMany + 1)));
  CHECK_FALSE(promises.promise("1", at(1)));
  CHECK_FALSE(promises.promise("unknown", at(2)));
  CHECK(promises.accept(std::to_string(kMany), at(kMany), at(kMany + 1)));
  CHECK(promises.promise("1", at(kMany + 1)));
}

TEST_CASE(
    "key promises: one that a look at other keys has pushed out is not given to an older ballot") {
  constexpr int kGeneration = 128 * 1024;
  KeyPromises promises;
  REQUIRE(promises.promise("k", at(20)));
  REQUIRE(promises.accept("k", at(20), {}));
  for (int i = 0; i < 2 * kGeneration - 1; ++i) promises.promise(std::to_string(i), at(20));
  REQUIRE(promises.has_accepted("k", 0));
  CHECK_FALSE(promises.let_pass("0", at(1000)));
  REQUIRE_FALSE(promises.has_accepted("k", 0));
  CHECK_FALSE(promises.promise("k", at(10)));
}

}  // namespace
}  // namespace torc::node::key_promises_test
