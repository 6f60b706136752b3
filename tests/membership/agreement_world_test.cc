// The agreement on epochs under every fault at once; `agreement_soak` runs the same for longer.
#include "tests/membership/agreement_world.h"

#include <doctest/doctest.h>

namespace torc::membership::agreement_world_test {
namespace {

TEST_CASE("agreement world: no epoch is decided twice, and every change ends, whatever breaks") {
  AgreementFigures sum;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    const AgreementResult result = run_agreement_world({.seed = seed, .steps = 10'000});
    CHECK_MESSAGE(result.violation.empty(), result.violation);
    sum.add(result.figures);
  }
  MESSAGE(sum.to_string());
  CHECK(sum.epochs > 50);
  CHECK(sum.crashes > 10);
  CHECK(sum.disks_lost > 0);
  CHECK(sum.majorities_lost > 0);
  CHECK(sum.repeated > 50);
  CHECK(sum.members_removed > 5);
}

TEST_CASE("agreement world: a bug in it is found") {
  for (const AgreementBug bug : {AgreementBug::kForgetsPromise, AgreementBug::kAnswersUnsynced,
                                 AgreementBug::kCountsVotesTwice}) {
    CAPTURE(static_cast<int>(bug));
    bool found = false;
    for (uint64_t seed = 1; seed <= 100 && !found; ++seed) {
      found = !run_agreement_world({.seed = seed, .steps = 20'000, .bug = bug}).violation.empty();
    }
    CHECK(found);
  }
}

}  // namespace
}  // namespace torc::membership::agreement_world_test
