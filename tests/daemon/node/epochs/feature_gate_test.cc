#include "daemon/node/epochs/feature_gate.h"

#include <doctest/doctest.h>

#include "daemon/node/base/needed_level.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::feature_gate_test {
namespace {

EpochChange raise_by(std::initializer_list<uint32_t> supporters) {
  EpochChange::Raise raise{.level = kFeatureLevelMax};
  for (const uint32_t i : supporters) raise.supporters.insert(id_of(i));
  return {.raise = raise};
}

TEST_CASE("feature level: it rises only if no member has joined beside its supporters") {
  const auto three = joined(*founded(), {2, 3});
  const auto raised = view_of(next_epoch(*three, raise_by({1, 2, 3})));
  CHECK(level_of(raised->topology()) == kFeatureLevelMax);
  CHECK(level_of(joined(*raised, {4})->topology()) == kFeatureLevelMax);
  CHECK(plan_digest(*raised) == plan_digest(*three));  // plans stay valid
  CHECK_FALSE(next_epoch(*raised, raise_by({1, 2, 3})));

  const auto moving = joining(*three, {4});
  CHECK(next_epoch(*moving, raise_by({1, 2, 3})).error().starts_with("n4 is not known"));
  CHECK(view_of(next_epoch(*moving, raise_by({1, 2, 3, 4})))->transition_id() ==
        moving->transition_id());
}

TEST_CASE("feature level: a message above it is not sent") {
  Bench bench;
  bench.context.cluster.view = joined(*founded(), {2});
  pb::Envelope message;
  message.mutable_atomic_bundle()->add_commands()->add_steps()->set_kind(pb::AtomicStep::SET_RANGE);
  CHECK_FALSE(bench.context.runtime.send(peer_of(2), Channel::kStream, message));
  CHECK(bench.env.take_sent().empty());
  bench.context.cluster.view = view_of(next_epoch(*bench.context.cluster.view, raise_by({1, 2})));
  CHECK(bench.context.runtime.send(peer_of(2), Channel::kStream, message));
}

}  // namespace
}  // namespace torc::node::feature_gate_test
