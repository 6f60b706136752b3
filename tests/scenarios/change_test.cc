// Stories of operators who change the topology.
#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "tests/sim/cluster.h"

namespace torc::sim::change_test {
namespace {

using node::ChangeSteps;
using node::ErrorReply;
using node::Reply;
using std::chrono::milliseconds;
using std::chrono::seconds;
using Json = nlohmann::json;

ClusterOptions options(uint64_t seed, size_t nodes) {
  ClusterOptions result;
  result.seed = seed;
  result.nodes = nodes;
  result.gossip.redial_interval = seconds(2);
  return result;
}

Json plan(Cluster& cluster, size_t i, ChangeSteps steps) {
  const auto reply = cluster.call(i, node::PlanRequest{std::move(steps)});
  REQUIRE(reply);
  if (const auto* error = std::get_if<ErrorReply>(&*reply)) FAIL(error->message);
  return Json::parse(std::get<node::TextReply>(*reply).text);
}

// The id of a plan that can be committed.
std::string plan_id(Cluster& cluster, size_t i, ChangeSteps steps) {
  const Json shown = plan(cluster, i, std::move(steps));
  if (shown["plan"].is_null()) FAIL(shown["refused"].dump());
  return shown["plan"];
}

Reply commit(Cluster& cluster, size_t i, std::string id) {
  auto reply = cluster.call(i, node::CommitRequest{std::move(id)});
  REQUIRE(reply);
  return *std::move(reply);
}

void change(Cluster& cluster, size_t i, ChangeSteps steps) {
  const Reply reply = commit(cluster, i, plan_id(cluster, i, std::move(steps)));
  if (const auto* error = std::get_if<ErrorReply>(&reply)) FAIL(error->message);
}

Json status(Cluster& cluster, size_t i) {
  const auto reply = cluster.call(i, node::StatusRequest{});
  REQUIRE(reply);
  return Json::parse(std::get<node::TextReply>(*reply).text);
}

Json member(Cluster& cluster, size_t i, const std::string& name) {
  const Json all = status(cluster, i);
  for (const Json& one : all["members"]) {
    if (one["name"] == name) return one;
  }
  return {};
}

bool settles(Cluster& cluster) {
  return cluster.run_until([&] { return cluster.settled(); }, seconds(60));
}

bool finds_dead(Cluster& cluster, size_t i, const std::string& name) {
  return cluster.run_until([&] { return member(cluster, i, name)["liveness"] == "dead"; },
                           seconds(60));
}

TEST_CASE("changes: of two plans made for one epoch only the first is committed") {
  Cluster cluster(options(1, 3));
  cluster.form();
  const std::string first = plan_id(cluster, 0, {.weights = {{"n2", 5}}});
  const std::string second = plan_id(cluster, 0, {.racks = {{"n3", "r1"}}});
  CHECK(!std::holds_alternative<ErrorReply>(commit(cluster, 0, first)));
  const Reply late = commit(cluster, 0, second);
  REQUIRE(std::holds_alternative<ErrorReply>(late));
  CHECK(std::get<ErrorReply>(late).code == ErrorReply::kPlanChanged);
  CHECK(settles(cluster));
  CHECK(member(cluster, 2, "n2")["weight"] == 5);
  CHECK(member(cluster, 2, "n3")["rack"] == "");
  CHECK(cluster.verdict().message() == "");
}

TEST_CASE("changes: a plan is found by whoever is to commit it, while its maker lives") {
  Cluster cluster(options(2, 3));
  cluster.form();
  const std::string id = plan_id(cluster, 2, {.weights = {{"n2", 5}}});
  CHECK(!std::holds_alternative<ErrorReply>(commit(cluster, 0, id)));
  const std::string orphan = plan_id(cluster, 2, {.weights = {{"n2", 6}}});
  cluster.crash(2);
  const Reply reply = commit(cluster, 0, orphan);
  REQUIRE(std::holds_alternative<ErrorReply>(reply));
  CHECK(std::get<ErrorReply>(reply).message.contains("n3"));
  cluster.start(2);
  CHECK(settles(cluster));
  CHECK(!std::holds_alternative<ErrorReply>(commit(cluster, 0, orphan)));
}

TEST_CASE("changes: a member that leaves is told, stops, and is not let in again as it was") {
  Cluster cluster(options(3, 4));
  cluster.form();
  cluster.may_be_removed(3);
  change(cluster, 0, {.leaves = {"n4"}});
  CHECK(cluster.run_until([&] { return cluster.is_gone(3); }, seconds(10)));
  CHECK(settles(cluster));
  CHECK(member(cluster, 1, "n4").is_null());
  CHECK(status(cluster, 1)["removed"][0]["name"] == "n4");
  cluster.set_up_anew(3, false);
  cluster.start(3);
  CHECK(settles(cluster));
  CHECK(member(cluster, 1, "n4")["state"] == "active");
  CHECK(cluster.verdict().message() == "");
}

TEST_CASE("changes: a daemon that was removed while it was down learns so when it comes back") {
  Cluster cluster(options(4, 4));
  cluster.form();
  cluster.crash(3);
  REQUIRE(finds_dead(cluster, 0, "n4"));
  cluster.may_be_removed(3);
  change(cluster, 0, {.removes = {"n4"}});
  cluster.run_for(seconds(5));
  CHECK(!cluster.is_gone(3));
  SUBCASE("where the others were") {}
  SUBCASE("when all have moved, and it is told of one") {
    REQUIRE(
        cluster.run_until([&] { return status(cluster, 0)["members"].size() == 3; }, seconds(60)));
    for (size_t i = 0; i < 3; ++i) cluster.crash(i);
    for (size_t i = 0; i < 4; ++i) cluster.move(i, {Cluster::new_address(0)});
    for (size_t i = 0; i < 3; ++i) cluster.start(i);
    cluster.run_for(seconds(10));
  }
  cluster.start(3);
  CHECK(cluster.run_until([&] { return cluster.is_gone(3); }, seconds(30)));
  CHECK(settles(cluster));
  CHECK(cluster.verdict().message() == "");
}

TEST_CASE("changes: a daemon with an empty disk takes over the name of a dead one") {
  Cluster cluster(options(5, 4));
  cluster.form();
  change(cluster, 0, {.weights = {{"n4", 3}}, .racks = {{"n4", "r4"}}});
  REQUIRE(settles(cluster));
  const Json before = member(cluster, 0, "n4");
  cluster.crash(3);
  REQUIRE(finds_dead(cluster, 0, "n4"));
  cluster.set_up_anew(3, true);
  cluster.start(3);
  CHECK(settles(cluster));
  const Json after = member(cluster, 0, "n4");
  CHECK(after["id"] != before["id"]);
  CHECK(after["weight"] == 3);
  CHECK(after["rack"] == "r4");
  CHECK(after["partitions"] == before["partitions"]);
  CHECK(cluster.verdict().message() == "");
}

TEST_CASE("changes: a replaced daemon stops at an address that its successor has left") {
  Cluster cluster(options(5, 4));
  cluster.form();
  cluster.crash(3);
  const Disk::Copy replaced = cluster.node(3).disk().copy();
  const Address first = cluster.node(3).peer();
  REQUIRE(finds_dead(cluster, 0, "n4"));
  cluster.set_up_anew(3, true);
  cluster.start(3);
  REQUIRE(settles(cluster));
  const Json successor = member(cluster, 0, "n4")["id"];
  cluster.crash(3);
  cluster.move(3, {});
  cluster.start(3);
  cluster.run_for(seconds(20));
  cluster.crash(3);
  REQUIRE(finds_dead(cluster, 0, "n4"));

  cluster.node(3).move(first, {});
  cluster.put_back(3, replaced);
  cluster.may_be_removed(3);
  cluster.start(3);
  CHECK(cluster.run_until([&] { return cluster.is_gone(3); }, seconds(30)));
  CHECK(cluster.repairs() == 0);
  CHECK(member(cluster, 0, "n4")["id"] == successor);
}

TEST_CASE("changes: what moves no data is done with its epoch") {
  Cluster cluster(options(6, 3));
  cluster.form();
  REQUIRE(cluster.put(0, "k", "v"));
  const uint64_t epoch = cluster.node(0).metrics().epoch;
  change(cluster, 0, {.racks = {{"n3", "r3"}}});
  CHECK(cluster.node(0).metrics().partitions_moving == 0);
  CHECK(cluster.node(0).metrics().epoch == epoch + 1);
  CHECK(settles(cluster));
  CHECK(member(cluster, 1, "n3")["rack"] == "r3");
  CHECK(cluster.verdict().message() == "");
}

// Of two voters both must vote for an epoch, so whoever leaves is the one half of all that know it.
TEST_CASE(
    "changes: of two members one leaves and comes back empty, and the other still knows why") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    Cluster cluster(options(seed, 2));
    cluster.form();
    cluster.may_be_removed(0);
    const std::string id = plan_id(cluster, 0, {.leaves = {"n1"}, .replication = 1});
    cluster.submit(0, node::CommitRequest{id}, [](const node::Reply*) {});
    cluster.run_for(milliseconds(seed));
    cluster.isolate(0);
    const bool went = cluster.run_until([&] { return cluster.is_gone(0); }, seconds(20));
    cluster.heal_network();
    cluster.run_for(seconds(10));
    if (!cluster.is_gone(0)) {  // too few had heard of it
      cluster.submit(0, node::CommitRequest{id}, [](const node::Reply*) {});
    }
    REQUIRE(cluster.run_until([&] { return cluster.is_gone(0); }, seconds(20)));
    CHECK((!went || status(cluster, 1)["members"].size() == 1));
    cluster.set_up_anew(0, false);
    cluster.start(0);
    CHECK(settles(cluster));
    CHECK(cluster.verdict().message() == "");
  }
}

// Whoever is asked to let in a member under the name of one that has left may not know that it has.
TEST_CASE("changes: a member that is behind does not refuse a newcomer for what it knows") {
  Cluster cluster(options(7, 5));
  cluster.form();
  change(cluster, 0, {.weights = {{"n4", 0}}});  // so that nobody has to wait for its data
  REQUIRE(settles(cluster));
  cluster.may_be_removed(3);
  cluster.isolate(4);
  cluster.run_for(seconds(1));
  change(cluster, 0, {.leaves = {"n4"}});
  CHECK(cluster.run_until([&] { return cluster.is_gone(3); }, seconds(10)));
  for (size_t i = 0; i < 3; ++i) cluster.crash(i);
  cluster.heal_network();
  cluster.set_up_anew(3, false);
  cluster.start(3);  // only n5 hears it, which thinks that n4 is somebody else
  cluster.run_for(seconds(5));
  for (size_t i = 0; i < 3; ++i) cluster.start(i);
  CHECK(settles(cluster));
  CHECK(member(cluster, 1, "n4")["state"] == "active");
  CHECK(cluster.verdict().message() == "");
}

TEST_CASE(
    "changes: without its founder a cluster changes, and without a majority it says why not") {
  Cluster cluster(options(8, 3));
  cluster.form();
  cluster.crash(0);
  change(cluster, 1, {.weights = {{"n2", 5}}});
  const std::string id = plan_id(cluster, 1, {.weights = {{"n2", 6}}});
  cluster.crash(2);
  const Reply reply = commit(cluster, 1, id);
  REQUIRE(std::holds_alternative<ErrorReply>(reply));
  CHECK(std::get<ErrorReply>(reply).message.contains("n1, n3"));
  cluster.start(0);
  cluster.start(2);
  CHECK(settles(cluster));
  CHECK(member(cluster, 2, "n2")["weight"] == 5);
}

// The nodes of `lost` end for good, and everybody else knows it.
void lose(Cluster& cluster, const std::vector<size_t>& lost) {
  for (const size_t i : lost) {
    cluster.crash(i);
    cluster.may_be_removed(i);
  }
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (!cluster.node(i).running()) continue;
    for (const size_t gone : lost) {
      CHECK(finds_dead(cluster, i, "n" + std::to_string(gone + 1)));
    }
  }
}

std::string words(const std::optional<Reply>& reply) {
  REQUIRE(reply);
  const auto* error = std::get_if<ErrorReply>(&*reply);
  return error != nullptr ? error->message : "done";
}

TEST_CASE("changes: whoever is left of three goes on by force, and the lost learn of it") {
  Cluster cluster(options(7, 3));
  cluster.form();
  CHECK(words(cluster.put(0, "old", "v")) == "done");
  cluster.run_for(seconds(1));
  lose(cluster, {1, 2});
  CHECK(words(cluster.put(0, "new", "v")) != "done");
  const std::string plain = plan_id(cluster, 0, {.removes = {"n2", "n3"}, .replication = 1});
  CHECK(words(commit(cluster, 0, plain)).contains("no majority"));
  change(cluster, 0, {.removes = {"n2", "n3"}, .force = true});
  CHECK(words(cluster.put(0, "new", "v")) == "done");
  const auto old = cluster.get(0, "old");
  REQUIRE(old);
  CHECK(std::get<node::RecordReply>(*old).value() == "v");
  CHECK(status(cluster, 0)["alarms"][0].get<std::string>().contains("decided by force"));
  cluster.crash(0);
  cluster.start(0);
  cluster.run_for(seconds(1));
  CHECK(status(cluster, 0)["alarms"][0].get<std::string>().contains("decided by force"));

  // They are a majority of the epoch they know.
  cluster.start(1);
  cluster.start(2);
  CHECK(cluster.run_until([&] { return cluster.is_gone(1) && cluster.is_gone(2); }, seconds(60)));
  CHECK(cluster.verdict().message() == "");
}

TEST_CASE(
    "changes: by force from two daemons at once is one epoch, whoever dies while it is made") {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    ClusterOptions five = options(seed, 5);
    five.replication = 5;
    Cluster cluster(five);
    cluster.form();
    CHECK(words(cluster.put(0, "k", "v")) == "done");
    lose(cluster, {2, 3, 4});
    const ChangeSteps forced{.removes = {"n3", "n4", "n5"}, .force = true};
    const std::string first = plan_id(cluster, 0, forced);
    const std::string second = plan_id(cluster, 1, forced);
    cluster.submit(0, node::CommitRequest{first}, [](const Reply*) {});
    cluster.submit(1, node::CommitRequest{second}, [](const Reply*) {});
    cluster.run_for(std::chrono::microseconds(500 * seed));
    cluster.crash(seed % 2);
    cluster.run_for(seconds(1));
    cluster.start(seed % 2);
    cluster.run_for(seconds(7));
    // Without a majority nobody can confirm the disk of the one that has started again.
    cluster.call(seed % 2, node::AcceptLossRequest{seed % 2 == 0 ? "n1" : "n2"});
    // Whatever was begun is decided, or can be forced again.
    if (member(cluster, 1, "n5").is_object()) change(cluster, 1, forced);
    CHECK(
        cluster.run_until([&] { return status(cluster, 0)["settled"].get<bool>(); }, seconds(30)));
    CHECK(words(cluster.put(0, "k", "v2")) == "done");
    CHECK_MESSAGE(cluster.verdict().message() == "", "seed " << seed);
  }
}

TEST_CASE("changes: nothing is forced without need, nor past somebody who has not died") {
  Cluster cluster(options(8, 5));
  cluster.form();
  lose(cluster, {4});
  const auto refused = cluster.call(0, node::PlanRequest{{.removes = {"n5"}, .force = true}});
  CHECK(std::get<node::ErrorReply>(*refused).message.contains("remove without force"));
  const ChangeSteps forced{.removes = {"n4", "n5"}, .force = true};
  lose(cluster, {2, 3});
  CHECK(plan(cluster, 0, forced)["refused"].get<std::string>().contains("'n3' is dead"));
  change(cluster, 0, {.removes = {"n3", "n4", "n5"}, .force = true});
  CHECK(cluster.run_until([&] { return status(cluster, 1)["members"].size() == 2; }, seconds(10)));
}

TEST_CASE("changes: a plan warns if data is to move to a member that is down") {
  Cluster cluster(options(1, 5));
  cluster.form();
  cluster.crash(2);
  REQUIRE(finds_dead(cluster, 1, "n3"));
  ChangeSteps steps;
  steps.leaves = {"n1"};
  CHECK(plan(cluster, 1, steps).dump().contains("data is to move to n3"));
}

TEST_CASE("changes: the status does not count on a suspect that has not answered it") {
  Cluster cluster(options(1, 3));
  cluster.form();
  cluster.crash(2);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).metrics().members_suspect == 1; },
                            seconds(10)));
  const Json shown = status(cluster, 0);
  REQUIRE(cluster.node(0).metrics().members_dead == 0);
  CHECK(shown["failures_survived"] == 0);
}

TEST_CASE("changes: the status does not wait for a verdict when most members do not answer it") {
  Cluster cluster(options(1, 5));
  cluster.form();
  for (size_t i = 1; i < 5; ++i) cluster.crash(i);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).metrics().members_suspect > 0; },
                            seconds(10)));
  const Json shown = status(cluster, 0);
  CHECK(shown["partitions_unavailable"] == shown["partitions"]);
}

}  // namespace
}  // namespace torc::sim::change_test
