#include "daemon/node/values/decision.h"

#include <doctest/doctest.h>

namespace torc::node::decision_test {
namespace {

bool passes(pb::Decide::Verb verb, Key& slot) {
  pb::Decide step;
  step.set_verb(verb);
  step.mutable_decision()->set_lock("lock");
  return decide(step, slot).is_done();
}

TEST_CASE("decision: an attempt that was swept up can neither name staged keys nor commit") {
  Key slot;
  REQUIRE(passes(pb::Decide::OPEN, slot));
  CHECK(passes(pb::Decide::AMEND, slot));
  REQUIRE(passes(pb::Decide::ABORT, slot));
  CHECK_FALSE(passes(pb::Decide::AMEND, slot));
  REQUIRE(passes(pb::Decide::FREE, slot));
  CHECK_FALSE(passes(pb::Decide::AMEND, slot));
  CHECK_FALSE(passes(pb::Decide::COMMIT, slot));
}

}  // namespace
}  // namespace torc::node::decision_test
