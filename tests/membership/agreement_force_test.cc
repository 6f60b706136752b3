// Stories of the few who are left when a majority is lost.
#include "membership/epoch_agreement.h"

#include "tests/membership/agreement_voter.h"

namespace torc::membership::agreement_force_test {
namespace {

using std::chrono::milliseconds;

TEST_CASE("epoch agreement: by force all who are left decide, and nobody else is asked") {
  Voter a(1, base_of_five()), b(2, base_of_five());
  const TopologyPtr forced = next_of_five("forced", {1, 2}, true);
  a.agreement.propose(forced, a.now);
  a.sync_all();
  CHECK(a.decisions.empty());
  CHECK(a.agreement.holdouts().size() == 1);
  talk({&a, &b});
  CHECK(a.decisions == std::vector<std::string>{"forced"});
  for (const uint64_t lost : {3, 4, 5}) CHECK(a.take_mail(lost).empty());
}

TEST_CASE("epoch agreement: whoever is left and alone decides by force") {
  Voter a(1);
  a.agreement.propose(topology(2, base()->digest(), "forced", {1}, 0xc1, true), a.now);
  a.sync_all();
  CHECK(a.decisions == std::vector<std::string>{"forced"});
}

TEST_CASE("epoch agreement: those who force at once decide the same") {
  Voter a(1, base_of_five()), b(2, base_of_five());
  a.agreement.propose(next_of_five("a", {1, 2}, true), a.now);
  b.agreement.propose(next_of_five("b", {1, 2}, true), b.now);
  for (int i = 0; i < 20 && (a.decisions.empty() || b.decisions.empty()); ++i) {
    talk({&a, &b});
    a.wait(milliseconds(200));
    b.wait(milliseconds(200));
  }
  REQUIRE(a.decisions.size() == 1);
  CHECK(a.decisions == b.decisions);
}

TEST_CASE("epoch agreement: what a majority may have decided is taken over by force as well") {
  Voter a(1, base_of_five()), b(2, base_of_five()), c(3, base_of_five()), d(4, base_of_five());
  c.agreement.propose(next_of_five("voted", {1, 2, 3, 4, 5}, false), c.now);
  talk({&b, &c, &d});
  REQUIRE(c.decisions == std::vector<std::string>{"voted"});
  a.agreement.propose(next_of_five("forced", {1, 2}, true), a.now);
  talk({&a, &b});                         // the others are lost
  a.wait(EpochAgreement::kBackoffFirst);  // b has promised c more
  talk({&a, &b});
  CHECK(a.decisions == std::vector<std::string>{"voted"});
}

TEST_CASE("epoch agreement: what was forced and not finished is taken over by a later majority") {
  Voter a(1, base_of_five()), b(2, base_of_five()), c(3, base_of_five()), d(4, base_of_five());
  a.agreement.propose(next_of_five("forced", {1, 2}, true), a.now);
  talk({&a, &b});
  REQUIRE(a.decisions.size() == 1);
  c.agreement.propose(next_of_five("voted", {1, 2, 3, 4, 5}, false), c.now);
  talk({&b, &c, &d});  // some were not lost after all
  CHECK(c.decisions == std::vector<std::string>{"forced"});
}

}  // namespace
}  // namespace torc::membership::agreement_force_test
