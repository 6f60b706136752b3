#include "daemon/ctl/upgrade_step.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace torc::ctl::upgrade_step_test {
namespace {

using Json = nlohmann::json;
using Kind = UpgradeStep::Kind;
using Names = std::vector<std::string>;

const std::string kOld = "0.2.0+1", kNew = "0.3.0+1", kNext = "0.10.0+1";

// That of a sound cluster at protocol version 11, as a daemon of the previous release tells it.
Json old_status(const Names& releases) {
  Json status = {{"feature_level", 11}, {"settled", true},        {"replication", 3},
                 {"partitions", 16},    {"failures_survived", 1}, {"members", Json::array()}};
  for (const std::string& release : releases) {
    status["members"].push_back({{"name", "n" + std::to_string(status["members"].size() + 1)},
                                 {"state", "active"},
                                 {"liveness", "alive"},
                                 {"keys", 0},
                                 {"partitions", 16},
                                 {"version", release}});
  }
  return status;
}

Json new_status(const Names& releases) {
  Json status = old_status(releases);
  for (Json& member : status["members"])
    member["feature_level"] = member["version"] == kOld ? 11 : 12;
  return status;
}

// Only as text do the numbers get the types that they have in a daemon's answer.
UpgradeStep step_for(const Json& status, const std::string& own_release) {
  return next_upgrade_step(Json::parse(status.dump()), own_release);
}

}  // namespace

TEST_CASE("upgrade step: a newer tool begins an upgrade") {
  const UpgradeStep step = step_for(old_status({kOld, kOld, kOld}), kNew);
  CHECK(step.kind == Kind::kUpgrade);
  CHECK(step.release == kNew);
  CHECK(step.outdated == Names{"n1", "n2", "n3"});
  CHECK(step.is_finalized);
}

TEST_CASE("upgrade step: daemons of both releases lead to the same step") {
  for (const Json& status : {old_status({kNew, kOld, kOld}), new_status({kNew, kOld, kOld})}) {
    const UpgradeStep step = step_for(status, kNew);
    CHECK(step.kind == Kind::kUpgrade);
    CHECK(step.outdated == Names{"n2", "n3"});
    CHECK(step.can_go_back);
  }
}

TEST_CASE("upgrade step: an open upgrade is finalized before the tool's release is advised") {
  Json status = new_status({kNew, kNew, kNew});
  CHECK(step_for(status, kNext).kind == Kind::kFinalize);
  status["members"][1]["is_marked"] = true;
  CHECK_FALSE(step_for(status, kNext).can_go_back);
  status["feature_level"] = 12;
  CHECK(step_for(status, kNew).kind == Kind::kDone);
  CHECK(step_for(status, kNext).release == kNext);
}

TEST_CASE("upgrade step: no restart is safe while a member is silent or copies may differ") {
  Json status = new_status({kNew, kOld, kOld});
  SUBCASE("silent") {
    status["members"][0]["keys"] = nullptr;
  }
  SUBCASE("comparing") {
    status["to_compare"] = 3;
  }
  SUBCASE("a clock") {
    status["conditions"] = {{{"id", "clock_off"}, {"text", "n1 is ahead"}}};
  }
  const UpgradeStep step = step_for(status, kNew);
  CHECK(step.kind == Kind::kWait);
  CHECK_FALSE(step.obstacle.empty());
}

TEST_CASE("upgrade step: waiting does not help a cluster of two") {
  Json status = new_status({kNew, kOld});
  status["failures_survived"] = 0;
  const UpgradeStep step = step_for(status, kNew);
  CHECK(step.lacks_spare_copies);
  CHECK(step.kind == Kind::kUpgrade);
}

}  // namespace torc::ctl::upgrade_step_test
