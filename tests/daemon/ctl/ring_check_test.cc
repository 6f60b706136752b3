#include "daemon/ctl/ring_check.h"

#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <vector>

#include "placement/claim.h"

namespace torc::ctl::ring_check_test {
namespace {

using Json = nlohmann::json;
using Words = std::vector<std::string>;

const std::vector<placement::RingMember> kMembers = {
    {"a", 1, "r1"}, {"b", 1, "r2"}, {"c", 1, "r3"}, {"d", 1, "r1"}};

// What each of the daemons a, b, c and d says when all is well.
Json told_by(const std::string& daemon) {
  const auto table = placement::next_table(nullptr, kMembers, {"balanced", 16, 3, 1});
  REQUIRE(table.has_value());
  Json json = Json::parse(table_json(*table, kMembers, "balanced"));
  json["epoch"] = 7;
  json["digest"] = "aa";
  json["me"] = daemon;
  return json;
}

using Spoil = std::function<void(const std::string& daemon, Json& ring)>;

RingCheck check_with(const Spoil& spoil) {
  std::vector<AskedDaemon> daemons;
  for (const char* name : {"a", "b", "c", "d"}) {
    Json ring = told_by(name);
    spoil(name, ring);
    daemons.push_back({name, "host:1", ring.dump()});
  }
  return check_rings(daemons);
}

TEST_CASE("torc check: daemons that agree on a sound ring have no violations") {
  const RingCheck check = check_with([](const std::string&, Json&) {});
  CHECK(check.violations == Words{});
  CHECK(check.summary ==
        "4 daemons in epoch 7 (digest aa), balanced, 16 partitions, replication 3");
  CHECK(check.daemons[2]["name"] == "c");
  CHECK(check.daemons[2]["answers"] == true);
  CHECK(check.daemons[2]["epoch"] == 7);
}

TEST_CASE("torc check: another epoch, another digest, and who is not the one it should be") {
  const RingCheck check = check_with([](const std::string& daemon, Json& ring) {
    if (daemon == "b") ring["epoch"] = 6;
    if (daemon == "c") ring["digest"] = "cc";
    if (daemon == "d") ring["me"] = "x";
  });
  CHECK(check.violations == Words{"the daemon at host:1 is 'x', not 'd'",
                                  "daemon 'b' is in epoch 6, not in epoch 7 as the others",
                                  "daemon 'c' reports the digest cc, not aa as the others"});
  CHECK(check.summary.empty());
}

TEST_CASE("torc check: what is wrong with the ring of one daemon only begins with its name") {
  const auto strange = [](Json& ring) {
    ring.erase("table_digest");
    ring["owners"][3][0] = "stranger";
  };
  const auto said = [&](const std::string& liars) {
    return check_with([&](const std::string& daemon, Json& ring) {
             if (liars.find(daemon) != std::string::npos) strange(ring);
           })
        .violations;
  };
  const std::string sentence = "partition 3 has the owner 'stranger', who is no member";
  CHECK(said("b").front() == "by b: " + sentence);
  CHECK(said("bd").front() == "by b, d: " + sentence);
  CHECK(said("abcd").front() == sentence);
}

TEST_CASE("torc check: a table that is not the one of the digest its daemon tells") {
  const RingCheck check = check_with([](const std::string& daemon, Json& ring) {
    if (daemon == "c") ring["table_digest"] = "00000000000000aa";
  });
  REQUIRE(check.violations.size() == 1);
  CHECK(check.violations[0].starts_with("by c: the table's digest is "));
}

TEST_CASE("torc check: owners are names, or positions in the members' list") {
  const RingCheck check = check_with([](const std::string&, Json& ring) {
    for (Json& row : ring["owners"]) {
      for (Json& owner : row) owner = owner.get<std::string>()[0] - 'a';
    }
  });
  CHECK(check.violations == Words{});
}

TEST_CASE("torc check: whatever a daemon says, it is a violation and no error") {
  const std::string sound = told_by("a").dump();
  for (const std::string& text :
       {std::string(), std::string("\xff\xfe"), std::string("[]"), std::string("{}"),
        sound.substr(0, sound.size() / 2), std::string(R"({"epoch":-1,"digest":"a"})"),
        std::string(R"({"epoch":7,"digest":"aa","owners":[[0]]})")}) {
    const std::vector<AskedDaemon> daemons{{"a", "host:1", text}};
    const RingCheck check = check_rings(daemons);
    REQUIRE(check.violations.size() == 1);
    CHECK(check.violations[0].starts_with("daemon 'a' does not answer: TORC.RING"));
    CHECK(check.daemons[0]["answers"] == false);
  }
  const std::vector<AskedDaemon> absent{{"a", "host:1", std::unexpected("connection refused")}};
  CHECK(check_rings(absent).violations == Words{"daemon 'a' does not answer: connection refused"});
  CHECK(check_rings({}).violations == Words{"there is no daemon to ask"});
}

}  // namespace
}  // namespace torc::ctl::ring_check_test
