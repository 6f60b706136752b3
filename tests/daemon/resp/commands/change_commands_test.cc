#include <doctest/doctest.h>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::change_commands_test {
namespace {

TEST_CASE("change commands: the steps of a plan reach the node as they were typed") {
  Talk talk;
  talk.session.on_bytes(command({"torc.plan", "leave", "n3", "REWEIGHT", "n2", "5"}));
  REQUIRE(talk.node.running.size() == 1);
  const auto* plan = std::get_if<node::PlanRequest>(&talk.node.running[0].request);
  REQUIRE(plan != nullptr);
  CHECK(plan->steps == node::ChangeSteps{.leaves = {"n3"}, .weights = {{"n2", 5}}});

  talk.answer_all();
  talk.session.on_bytes(command({"TORC.COMMIT", "n1-0000abcd"}));
  REQUIRE(talk.node.running.size() == 1);
  const auto* commit = std::get_if<node::CommitRequest>(&talk.node.running[0].request);
  REQUIRE(commit != nullptr);
  CHECK(commit->plan == "n1-0000abcd");

  talk.answer_all();
  talk.session.on_bytes(command({"TORC.ABORT"}));
  REQUIRE(talk.node.running.size() == 1);
  CHECK(std::holds_alternative<node::AbortRequest>(talk.node.running[0].request));
}

TEST_CASE("change commands: what is no change is refused before it reaches the node") {
  Talk talk;
  CHECK(talk.say({"TORC.PLAN", "explode", "n1"}) ==
        "-ERR 'explode' is not a change; use leave, remove, reweight, rack, replication or "
        "rebalance\r\n");
  CHECK(talk.say({"TORC.PLAN", "reweight", "n1"}) ==
        "-ERR 'reweight' wants a name and a weight\r\n");
  CHECK(talk.say({"TORC.PLAN"}).starts_with("-ERR wrong number of arguments"));
  CHECK(talk.say({"TORC.COMMIT"}).starts_with("-ERR wrong number of arguments"));
  CHECK(talk.node.submitted_max == 0);
}

TEST_CASE("change commands: a refusal begins with a word a program can test") {
  const auto said = [](node::ErrorReply::Code code) {
    Talk talk;
    talk.session.on_bytes(command({"TORC.COMMIT", "n1-0000abcd"}));
    talk.session.on_reply(talk.node.running.at(0).id, node::ErrorReply{code, "why"});
    return talk.take();
  };
  CHECK(said(node::ErrorReply::kPlanChanged) == "-PLANCHANGED why\r\n");
  CHECK(said(node::ErrorReply::kBusy) == "-BUSY why\r\n");
  CHECK(said(node::ErrorReply::kUnavailable) == "-UNAVAILABLE why\r\n");
}

}  // namespace
}  // namespace torc::resp::change_commands_test
