#include "daemon/node/base/interface/change_steps.h"

#include <doctest/doctest.h>

#include "daemon/node/base/proto/plan.pb.h"

namespace torc::node::change_steps_test {
namespace {

std::expected<ChangeSteps, std::string> parse(std::vector<std::string_view> words) {
  return ChangeSteps::parse(words);
}

TEST_CASE("change steps: words in any case and order make one change") {
  const auto steps = parse(
      {"leave", "n3", "REWEIGHT", "n2", "5", "Rack", "n4", "", "replication", "2", "remove", "n5"});
  REQUIRE(steps);
  CHECK(*steps == ChangeSteps{.leaves = {"n3"},
                              .removes = {"n5"},
                              .weights = {{"n2", 5}},
                              .racks = {{"n4", ""}},
                              .replication = 2});
  CHECK(steps->to_string() == "leave n3, remove n5, reweight n2=5, rack n4=, replication 2");
}

TEST_CASE("change steps: a name may be a verb") {
  const auto steps = parse({"leave", "leave", "remove", "force"});
  REQUIRE(steps);
  CHECK(steps->leaves == std::vector<std::string>{"leave"});
  CHECK(steps->removes == std::vector<std::string>{"force"});
  CHECK(!steps->force);
}

TEST_CASE("change steps: they come back from their message as they were") {
  const ChangeSteps all{.leaves = {"a", "b"},
                        .removes = {"c"},
                        .weights = {{"d", 0}},
                        .racks = {{"e", "r"}},
                        .replication = 3};
  CHECK(ChangeSteps::from_message(all.to_message()) == all);
  const ChangeSteps forced{.removes = {"c"}, .force = true};
  CHECK(ChangeSteps::from_message(forced.to_message()) == forced);
  CHECK(forced.to_string() == "remove c by force");
}

TEST_CASE("change steps: what is not understood is named") {
  const auto refused = [](std::vector<std::string_view> words) { return parse(words).error(); };
  CHECK(refused({}) == "a plan has at least one change");
  CHECK(refused({"explode", "n1"}) ==
        "'explode' is not a change; use leave, remove, reweight, rack, replication or rebalance");
  CHECK(refused({"leave"}) == "'leave' wants a name");
  CHECK(refused({"reweight", "n1"}) == "'reweight' wants a name and a weight");
  CHECK(refused({"rack"}) == "'rack' wants a name and a rack");
  CHECK(refused({"replication"}) == "'replication' wants a number");
  CHECK(refused({"reweight", "n1", "-1"}) == "'-1' is not a weight");
  CHECK(refused({"reweight", "n1", "99999999999"}) == "'99999999999' is not a weight");
  CHECK(refused({"replication", "3x"}) == "'3x' is not a number of replicas");
  CHECK(refused({"replication", "3", "replication", "2"}) == "the replication is set twice");
  CHECK(refused({"leave", std::string(256, 'n')}) ==
        "'" + std::string(64, 'n') + "' is longer than any name");
  CHECK(refused({"leave", "n1", "force"}) == "only removing can be forced");
  CHECK(refused({"remove", "n1", "rack", "n2", "r", "force"}) == "only removing can be forced");

  std::vector<std::string_view> many;
  for (size_t i = 0; i <= kChangeStepsMax; ++i) {
    many.push_back("leave");
    many.push_back("n1");
  }
  CHECK(parse(many).error() == "a plan has at most 256 steps");
}

}  // namespace
}  // namespace torc::node::change_steps_test
