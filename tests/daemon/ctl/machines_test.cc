#include "daemon/ctl/machines.h"

#include <doctest/doctest.h>

#include <format>
#include <string>
#include <vector>

#include "daemon/ctl/upgrade_step.h"
#include "placement/claim.h"

namespace torc::ctl::machines_test {
namespace {

using Json = nlohmann::json;
using Names = std::vector<std::string>;

// Daemon I is called nI, and runs on the machine and in the rack with the Ith letter of each text.
// A blank is no rack. The first daemon of each machine votes.
struct Layout {
  Layout(std::string_view machines, std::string_view racks, uint32_t copies = 3) {
    std::vector<placement::RingMember> members;
    for (size_t i = 0; i < machines.size(); ++i) {
      const std::string name = std::format("n{}", i + 1);
      members.push_back({name, 1, racks[i] == ' ' ? "" : std::string(1, racks[i])});
      status["members"].push_back(
          {{"name", name},
           {"state", "active"},
           {"peer", std::format("10.0.0.{}:{}", machines[i] - 'A' + 1, 7101 + i)},
           {"serves", true},
           {"voter", machines.find(machines[i]) == i},
           {"keys", 0},
           {"partitions", 1},
           {"version", "0.2.0"}});
    }
    const auto table = placement::next_table(nullptr, members, {"balanced", 64, copies, 1});
    REQUIRE(table.has_value());
    ring_json = table_json(*table, members, "balanced");
  }

  SavedTable ring() const { return read_table(ring_json).value(); }
  std::string finding() const {
    return copies_on_one_machine(machines_of(status), ring()).value_or("");
  }
  UpgradeStep step() const {
    const SavedTable saved = ring();
    return next_upgrade_step(Json::parse(status.dump()), "0.3.0", &saved.table);
  }

  Json status = {{"settled", true}, {"failures_survived", 1}, {"members", Json::array()}};
  std::string ring_json;
};

}  // namespace

TEST_CASE("machines: a rack for each machine, or a zone for each copy, separates the copies") {
  CHECK(Layout("AABBCC", "aabbcc").finding() == "");
  CHECK(Layout("AABBCCDD", "aabbccaa").finding() == "");
  CHECK(Layout("ABCD", "    ").finding() == "");
}

TEST_CASE("machines: with fewer machines than copies nothing can be mended") {
  CHECK(Layout("AAAAA", "     ").finding() == "");
  CHECK(Layout("AABB", "    ").finding() == "");
  CHECK(Layout("AABB", "    ", 2).finding() != "");
}

TEST_CASE("machines: without racks, or with too few, each machine is to become a rack") {
  for (const char* racks : {"    ", "aabb"}) {
    const std::string finding = Layout("AABC", racks).finding();
    CHECK(finding.contains("on one machine: 10.0.0.1 (n1, n2). "));
    CHECK(finding.contains(
        "`torc plan rack n1=10.0.0.1 rack n2=10.0.0.1 rack n3=10.0.0.2 rack n4=10.0.0.3`"));
  }
}

TEST_CASE("machines: zones stay, if only a machine is spread over them") {
  CHECK(Layout("AABC", "abbc").finding().contains("`torc plan rack n2=a`"));
}

TEST_CASE("machines: only members that take data, at a known address, make a machine") {
  for (const Json& change :
       {Json{{"state", "dataless"}}, Json{{"state", "out"}}, Json{{"state", "leaving"}},
        Json{{"weight", 0}}, Json{{"peer", "[::]:0"}}}) {
    Layout layout("AABC", "    ");
    layout.status["members"][3].update(change);
    CHECK(layout.finding() == "");
  }
  const Json status = {{"members",
                        {{{"name", "n1"}, {"peer", "[fd00::1]:7101"}},
                         {{"name", "n2"}, {"peer", "[fd00::1]:7102"}}}}};
  CHECK(machines_of(status) == Machines{{"fd00::1", {"n1", "n2"}}});
}

TEST_CASE("machines: an upgrade restarts a whole machine only if the cluster can do without it") {
  Layout racked("AABBCC", "aabbcc");
  CHECK(racked.step().restarts_machines);
  CHECK(racked.step().to_string() ==
        "install torc 0.3.0 on the machine of n1, n2, and restart these daemons");
  racked.status["members"][0]["version"] = "0.3.0";
  CHECK(racked.step().next_members == Names{"n2"});

  for (const Layout& layout : {Layout("AABBCC", "      "), Layout("AABB", "aabb"),
                               Layout("AAA", "   "), Layout("ABC", "   ")}) {
    CHECK_FALSE(layout.step().restarts_machines);
    CHECK(layout.step().next_members == Names{"n1"});
  }
}

}  // namespace torc::ctl::machines_test
