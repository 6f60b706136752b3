#include "daemon/node/operators/condition_list.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

namespace torc::node::condition_list_test {
namespace {

using Json = nlohmann::ordered_json;

pb::StatusReply reply_with(const std::string& id, const std::string& text) {
  pb::StatusReply reply;
  reply.add_alarms(text);
  pb::ConditionReport& report = *reply.add_conditions();
  report.set_id(id);
  report.set_text(text);
  return reply;
}

TEST_CASE("condition list: the same words of two members are one entry, whose advice names both") {
  ConditionList list("10.0.0.1:7101");
  for (const char* member : {"n2", "n1"}) list.add_reply(member, reply_with("disk_full", "full"));
  CHECK(list.alarms() == Json::array({"n1, n2: full"}));
  const Json conditions = list.conditions();
  REQUIRE(conditions.size() == 1);
  CHECK(conditions[0]["severity"] == "warning");
  CHECK(conditions[0]["subject"] == "n1, n2");
  const std::string advice = conditions[0]["advice"];
  CHECK(advice.starts_with("on n1, n2: "));
  CHECK(advice.contains("--join 10.0.0.1:7101"));
}

TEST_CASE("condition list: a notice does not degrade, and the gravest comes first") {
  ConditionList list("");
  list.add_reply("n1", reply_with("versions_differ", "old"));
  CHECK_FALSE(list.degrades());
  list.add_reply("n2", reply_with("topology_forked", "two"));
  CHECK(list.degrades());
  CHECK(list.conditions()[0]["id"] == "topology_forked");
}

TEST_CASE("condition list: a condition of the cluster stands for the members' alarms about it") {
  ConditionList list("");
  list.add_of_cluster(Condition::kMemberDown, {"n3"}, "n3 is down", "start it");
  list.add_reply("n1", reply_with("member_down", "n3 is down, but"));
  CHECK(list.alarms() == Json::array({"n1: n3 is down, but"}));
  REQUIRE(list.conditions().size() == 1);
  CHECK(list.conditions()[0]["advice"] == "start it");
}

TEST_CASE("condition list: a condition that only a later release knows is a warning") {
  ConditionList list("");
  list.add_reply("n2", reply_with("flood", "water"));
  const Json conditions = list.conditions();
  REQUIRE(conditions.size() == 1);
  CHECK(conditions[0]["id"] == "flood");
  CHECK(conditions[0]["severity"] == "warning");
}

}  // namespace
}  // namespace torc::node::condition_list_test
