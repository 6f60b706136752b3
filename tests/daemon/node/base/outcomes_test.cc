#include <doctest/doctest.h>

#include "tests/daemon/node/data_env.h"

namespace torc::node::outcomes_test {
namespace {

TEST_CASE("outcomes: a TIMEOUT that comes at once, as in a race of clients, tells of no trouble") {
  DataEnv env;
  const ErrorReply timeout{ErrorReply::kTimeout, "outcome unknown"};
  env.context.runtime.answer(1, Reply(timeout),
                             env.context.runtime.now.at + std::chrono::seconds(5));
  CHECK_FALSE(env.context.runtime.outcomes.has_timeout);
  env.context.runtime.answer(2, Reply(timeout), env.context.runtime.now.at);
  CHECK(env.context.runtime.outcomes.has_quorum_timeout);
}

}  // namespace
}  // namespace torc::node::outcomes_test
