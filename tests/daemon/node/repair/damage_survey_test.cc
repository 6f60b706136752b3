#include "daemon/node/repair/damage_survey.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/data_env.h"

namespace torc::node::damage_survey_test {
namespace {

TEST_CASE("damage survey: it finds the partitions that a table hides, with one read at a time") {
  DataEnv env;
  DamageSurvey survey(env.context.runtime, env.context.cluster, env.context.disk);
  survey.start();
  for (int partition = 0; partition < 5; ++partition) {
    REQUIRE(env.submitted.size() == 1);
    env.fail_storage({StatusCode::kCorruption, "bad footer"});
  }
  while (!env.submitted.empty()) env.fail_storage(Status());
  CHECK(env.context.disk.unreadable.partitions() == std::vector<uint32_t>{0, 1, 2, 3, 4});
}

}  // namespace
}  // namespace torc::node::damage_survey_test
