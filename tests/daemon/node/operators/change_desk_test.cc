#include "daemon/node/operators/change_desk.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::change_desk_test {
namespace {

using Json = nlohmann::json;
using Kind = ProposalOutcome::Kind;
using std::chrono::seconds;

// The desk of one member of a cluster of three that has gossip's word of nobody: the others are
// dead to it.
struct DeskBench : Bench {
  explicit DeskBench(uint32_t self = 1) : Bench(self) {
    context.cluster.view = joined(*founded(), {2, 3});
    status.start();
    desk.start();
    load({});
  }

  // Answers every storage request so far. Plans are kept as a disk would.
  void run_disk() {
    while (!env.submitted.empty()) {
      const storage::StorageRequest request = take_request();
      storage::StorageResult result{request.tag, disk, storage::WriteMetaResult{}};
      if (std::holds_alternative<storage::ReadUsage>(request.op)) {
        result.status = Status();
        result.value = storage::ReadUsageResult{};
        complete(std::move(result));
        continue;
      }
      if (std::holds_alternative<storage::CountKeys>(request.op))
        result.value = storage::CountKeysResult{.is_final = true};
      if (const auto* write = std::get_if<storage::WriteMeta>(&request.op)) {
        stored = write->values.at(0).second;
      }
      complete(std::move(result));
    }
  }

  // The disk's answer to the desk's first question.
  void load(std::optional<std::string> plans) {
    for (size_t i = 0; i < env.submitted.size(); ++i) {
      if (!std::holds_alternative<storage::ReadMeta>(env.submitted[i].op)) continue;
      const uint64_t tag = env.submitted[i].tag;
      env.submitted.erase(env.submitted.begin() + static_cast<ptrdiff_t>(i));
      complete({tag, Status(), storage::ReadMetaResult{{std::move(plans)}}});
      return;
    }
    throw std::runtime_error("the desk did not ask for its plans");
  }

  const Reply& last_reply() {
    if (env.answers.empty()) throw std::runtime_error("nobody was answered");
    return env.answers.rbegin()->second;
  }
  std::string last_error() { return std::get<ErrorReply>(last_reply()).message; }
  ErrorReply::Code last_code() { return std::get<ErrorReply>(last_reply()).code; }
  Json last_json() { return Json::parse(std::get<TextReply>(last_reply()).text); }

  std::string make_plan(ChangeSteps steps) {
    desk.on_plan(++last_request, {std::move(steps)});
    run_disk();
    return last_json()["plan"].get<std::string>();
  }
  void commit(std::string plan) { desk.on_commit(++last_request, {std::move(plan)}); }
  void hear(const pb::Envelope& answer) {
    desk.on_answer(answer);
    context.runtime.scheduler.run();
  }

  void wait(Duration time) {
    advance(time, [this] { run_disk(); });
  }

  Status disk;
  std::string stored;
  std::vector<Proposal> proposals;
  RequestId last_request = 0;
  ExpiryClock expiry{context.runtime, context.cluster, context.time};
  KeyCounter counter{context.runtime, context.cluster, expiry};
  StatusDesk status{context.runtime, context.cluster, context.time,           context.health,
                    context.disk,    counter,         [](pb::StatusReply&) {}};
  ChangeDesk desk{context.runtime, context.cluster, context.time, status,
                  [this](Proposal proposal) { proposals.push_back(proposal); }};
};

TEST_CASE("change desk: a plan is durable before it is shown, and its commit is pinned to it") {
  DeskBench bench;
  bench.desk.on_plan(1, {{.weights = {{"n2", 5}}}});
  CHECK(bench.env.answers.empty());
  bench.run_disk();
  const Json plan = bench.last_json();
  CHECK(plan["change"] == "reweight n2=5");
  CHECK(bench.stored.contains(plan["plan"].get<std::string>()));

  bench.commit(plan["plan"]);
  REQUIRE(bench.proposals.size() == 1);
  const Proposal& proposal = bench.proposals[0];
  CHECK(proposal.change.steps == ChangeSteps{.weights = {{"n2", 5}}});
  REQUIRE(proposal.plan);
  CHECK(*proposal.plan ==
        plan_digest(*view_of(next_epoch(*bench.context.cluster.view, proposal.change))));

  bench.desk.on_outcome({.id = proposal.id, .kind = Kind::kDecided, .epoch = 3});
  CHECK(bench.last_json()["epoch"] == 3);
  CHECK(bench.desk.running() == 0);
  bench.run_disk();
  bench.commit(plan["plan"]);
  CHECK(bench.last_error().contains("there is no plan"));  // it has been used up
}

TEST_CASE("change desk: a plan that the disk refuses is not shown") {
  DeskBench bench;
  bench.disk = Status(StatusCode::kIoError, "the disk is gone");
  bench.desk.on_plan(1, {{.weights = {{"n2", 5}}}});
  bench.run_disk();
  CHECK(bench.last_error() == "the plan cannot be stored: the disk is gone");
  CHECK(bench.desk.running() == 0);
}

TEST_CASE("change desk: a slow disk keeps nobody waiting for ever") {
  DeskBench bench;
  bench.desk.on_plan(1, {{.weights = {{"n2", 5}}}});
  bench.advance(seconds(5));
  CHECK(bench.last_code() == ErrorReply::kTimeout);
  CHECK(bench.desk.running() == 0);
  bench.run_disk();  // no operation waits for this completion
  CHECK(bench.env.answers.size() == 1);
}

TEST_CASE("change desk: a plan refused for too many status requests leaves nothing behind") {
  DeskBench bench;
  for (size_t i = 0; i < StatusDesk::kOperationsMax; ++i) bench.status.on_size(1000 + i);
  bench.desk.on_plan(1, {{.weights = {{"n2", 5}}}});
  CHECK(std::get<ErrorReply>(bench.env.answers.at(1)).code == ErrorReply::kUnavailable);
  CHECK(bench.desk.running() == 0);
  bench.env.answers.clear();
  bench.advance(seconds(5));
  CHECK_FALSE(bench.env.answers.contains(1));  // it was answered once
}

TEST_CASE("change desk: what makes no sense is refused, what cannot be committed is only shown") {
  DeskBench bench;
  bench.desk.on_plan(1, {{.leaves = {"n9"}}});
  bench.run_disk();
  CHECK(bench.last_error() == "no member is called 'n9'");
  bench.desk.on_plan(2, {{.leaves = {"n2"}, .replication = 2}});
  bench.run_disk();
  CHECK(bench.last_json()["plan"] == nullptr);
  CHECK(bench.last_json()["refused"] == "'n2' is dead, so it cannot leave; replace or remove it");
  bench.desk.on_plan(3, {{.leaves = {"n2"}}});  // too few would be left, too
  bench.run_disk();
  CHECK(bench.last_error() == "'n2' is dead, so it cannot leave; replace or remove it");
  CHECK(bench.stored.empty());
}

TEST_CASE("change desk: every outcome has its own word") {
  const auto said = [](Kind kind, ErrorReply::Code code, const char* words = "why") {
    DeskBench bench;
    bench.commit(bench.make_plan({.weights = {{"n2", 5}}}));
    bench.desk.on_outcome({.id = bench.proposals.at(0).id, .kind = kind, .words = words});
    CHECK(bench.last_code() == code);
    return bench.last_error();
  };
  CHECK(said(Kind::kPlanChanged, ErrorReply::kPlanChanged) == "plan changed: why");
  CHECK(said(Kind::kRefused, ErrorReply::kError) == "why");
  CHECK(said(Kind::kRefused, ErrorReply::kBusy, kBusyWords) == kBusyWords);
  CHECK(said(Kind::kNotHere, ErrorReply::kUnavailable) == "why");
  CHECK(said(Kind::kNoMajority, ErrorReply::kUnavailable) == "why");
  CHECK(said(Kind::kUnknown, ErrorReply::kTimeout) == "outcome unknown: why");
}

TEST_CASE("change desk: one commit at a time, and none while data moves") {
  DeskBench bench;
  const std::string first = bench.make_plan({.weights = {{"n2", 5}}});
  const std::string second = bench.make_plan({.weights = {{"n3", 5}}});
  bench.commit(first);
  bench.commit(second);
  CHECK(bench.last_code() == ErrorReply::kBusy);
  CHECK(bench.proposals.size() == 1);

  DeskBench moving;
  const std::string plan = moving.make_plan({.weights = {{"n2", 5}}});
  moving.context.cluster.view = joining(*moving.context.cluster.view, {4});
  moving.commit(plan);
  CHECK(moving.last_code() == ErrorReply::kBusy);
}

TEST_CASE("change desk: an abort is proposed for the transition that runs, and only for one") {
  DeskBench bench;
  bench.desk.on_abort(98);
  CHECK(bench.last_error().contains("nothing to abort"));
  CHECK(bench.proposals.empty());

  bench.context.cluster.view = joining(*bench.context.cluster.view, {4});
  bench.desk.on_abort(99);
  REQUIRE(bench.proposals.size() == 1);
  CHECK(bench.proposals[0].change.abort);
  CHECK(bench.proposals[0].change.transition == bench.context.cluster.view->transition_id());
  bench.desk.on_outcome({.id = bench.proposals[0].id, .kind = Kind::kDecided, .epoch = 5});
  CHECK(bench.last_json()["change"] == "abort");
  CHECK(bench.last_json()["epoch"] == 5);
}

TEST_CASE("change desk: a new setting for data that moves leaves the other one as it is") {
  DeskBench bench;
  bench.context.cluster.view = later(*bench.context.cluster.view);
  const uint64_t rate = bench.context.cluster.view->migration_rate();
  bench.desk.on_migration(7, {.paused = true});
  REQUIRE(bench.proposals.size() == 1);
  REQUIRE(bench.proposals[0].change.migration);
  CHECK(bench.proposals[0].change.migration->rate == rate);
  CHECK(bench.proposals[0].change.migration->paused);
  bench.desk.on_outcome({.id = bench.proposals[0].id, .kind = Kind::kDecided, .epoch = 5});
  CHECK(bench.last_json()["change"] == "rate 3145728 bytes/s, paused");
}

TEST_CASE("change desk: a plan made elsewhere is asked of its maker, again and again") {
  DeskBench bench;
  bench.commit("n2-0000abcd");
  REQUIRE(bench.env.sent.size() >= 1);
  const auto question = bench.env.sent.back().message.plan_question();
  CHECK(question.plan() == "n2-0000abcd");
  const size_t asked = bench.env.sent.size();
  bench.wait(std::chrono::milliseconds(500));
  CHECK(bench.env.sent.size() > asked);

  pb::Envelope answer = Bench::message(2);
  answer.mutable_plan_answer()->set_operation(question.operation());
  pb::Plan& plan = *answer.mutable_plan_answer()->mutable_plan();
  plan.set_id("n2-0000abcd");
  plan.set_pin(42);
  *plan.mutable_steps() = ChangeSteps{.replication = 2}.to_message();

  pb::Envelope forged = answer;
  forged.set_from(id_of(3).value);
  bench.hear(forged);
  CHECK(bench.proposals.empty());
  bench.hear(answer);
  REQUIRE(bench.proposals.size() == 1);
  CHECK(bench.proposals[0].plan == 42);
  CHECK(bench.proposals[0].change.steps.replication == 2);
}

TEST_CASE("change desk: a maker that is silent, unknown or has forgotten the plan is named") {
  DeskBench bench;
  bench.commit("n2-0000abcd");
  bench.wait(std::chrono::seconds(3));
  CHECK(bench.last_code() == ErrorReply::kUnavailable);
  CHECK(bench.last_error().contains("is kept by n2, which does not answer"));

  bench.commit("n3-0000abcd");
  pb::Envelope answer = Bench::message(3);
  answer.mutable_plan_answer()->set_operation(
      bench.env.sent.back().message.plan_question().operation());
  bench.hear(answer);
  CHECK(bench.last_error().starts_with("n3 has no plan 'n3-0000abcd': it has been committed"));

  for (const char* stranger : {"n7-0000abcd", "nonsense", "", "-0000abcd"}) {
    bench.commit(stranger);
    CHECK(bench.last_error().contains("no member of the cluster has made it"));
  }
  CHECK(bench.desk.running() == 0);
}

TEST_CASE("change desk: plans are lent to members only") {
  DeskBench bench;
  const std::string id = bench.make_plan({.weights = {{"n2", 5}}});
  const auto ask = [&](uint32_t who) {
    pb::Envelope question = Bench::message(who);
    question.mutable_plan_question()->set_operation(7);
    question.mutable_plan_question()->set_plan(id);
    bench.env.sent.clear();
    bench.desk.on_question(question);
  };
  ask(2);
  REQUIRE(bench.env.sent.size() == 1);
  CHECK(bench.env.sent[0].message.plan_answer().plan().id() == id);
  ask(9);
  CHECK(bench.env.sent.empty());
}

TEST_CASE("change desk: plans survive a restart, for a day") {
  DeskBench before;
  before.context.know_time();
  const std::string id = before.make_plan({.weights = {{"n2", 5}}});

  DeskBench after;
  after.desk.start();
  after.load(before.stored);
  after.context.runtime.now.wall_ms +=
      PlanShelf::kPlanAgeMsMax + 1;  // and it does not know the time yet
  after.commit(id);
  CHECK(after.proposals.size() == 1);

  DeskBench late;
  late.desk.start();
  late.load(before.stored);
  late.context.runtime.now.wall_ms += PlanShelf::kPlanAgeMsMax + 1;
  late.context.know_time();
  late.commit(id);
  CHECK(late.last_error().contains("there is no plan"));

  DeskBench damaged;
  damaged.desk.start();
  damaged.load("\xff\xff");
  CHECK(damaged.context.runtime.conditions.alarms().size() == 1);
  CHECK(!damaged.make_plan({.weights = {{"n2", 5}}}).empty());
}

TEST_CASE("change desk: a plan does not age by a clock that turns out to be days behind") {
  DeskBench bench;
  const std::string id = bench.make_plan({.weights = {{"n2", 5}}});
  bench.context.runtime.now.wall_ms += 2 * PlanShelf::kPlanAgeMsMax;
  bench.context.know_time();
  bench.commit(id);
  CHECK(bench.proposals.size() == 1);
}

TEST_CASE("change desk: the oldest plan makes room") {
  DeskBench bench;
  std::vector<std::string> ids;
  for (int i = 0; i <= PlanShelf::kPlansMax; ++i) {
    ids.push_back(bench.make_plan({.weights = {{"n2", 5}}}));
  }
  bench.commit(ids[0]);
  CHECK(bench.last_error().contains("there is no plan"));
  bench.commit(ids[1]);
  CHECK(bench.proposals.size() == 1);
}

TEST_CASE("change desk: before the disk has answered, the operator is asked to come again") {
  DeskBench bench;
  ChangeDesk fresh(bench.context.runtime, bench.context.cluster, bench.context.time, bench.status,
                   [](Proposal) {});
  fresh.start();
  fresh.on_plan(5, {{.weights = {{"n2", 5}}}});
  CHECK(bench.last_error() == "this daemon has just started; ask again");
  fresh.on_commit(6, {"n1-0000abcd"});
  CHECK(bench.last_code() == ErrorReply::kUnavailable);
}

}  // namespace
}  // namespace torc::node::change_desk_test
