#include "daemon/node/epochs/epoch_proposer.h"

#include "daemon/node/epochs/gossip_link.h"
#include "tests/daemon/node/epochs/proposer_bench.h"

namespace torc::node::epoch_proposer_test {
namespace {

using Kind = ProposalOutcome::Kind;
using std::chrono::seconds;

const ChangeSteps kWish{.weights = {{"n2", 5}}};

// n1 of three; another member lives once it has greeted.
struct GossipBench : ProposerBench {
  GossipBench() : ProposerBench(joined(*founded(), {2, 3})) {
    link_.on_view_changed(nullptr, 1);
    env.take_sent();
  }
  void greet(uint32_t i) {
    pb::Envelope greeting = Bench::message(i);
    pb::MemberState& self = *greeting.mutable_push_pull()->add_members();
    self.set_id(id_of(i).value);
    self.set_peer(peer_of(i).to_bytes());
    self.set_incarnation(1);
    link_.on_push_pull(greeting);
    env.take_sent();
  }

 private:
  Twin twin_{context.runtime, context.cluster, context.disk};
  GossipLink link_{context.runtime, context.cluster, context.time, context.disk, keeper, twin_};
};

TEST_CASE("proposer: a change is decided by a majority, and told once it is stored here") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  bench.propose(7, kWish);
  CHECK(bench.proposer.take_outcomes().empty());
  bench.agree({3});
  const ProposalOutcome outcome = bench.outcome();
  CHECK(outcome.id == 7);
  CHECK(outcome.kind == Kind::kDecided);
  CHECK(outcome.epoch == 4);
  CHECK(bench.context.cluster.view->topology().find("n2")->weight() == 5);
  CHECK(bench.take_count(&pb::Envelope::has_topology) == 2);
}

TEST_CASE("proposer: what loses against another change is made anew for the epoch that won") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  const auto other =
      view_of(next_epoch(*bench.context.cluster.view, {.steps = {.racks = {{"n3", "r1"}}}}));
  SUBCASE("and is decided after it") {
    bench.propose(1, kWish);
    bench.publish(other);
    bench.agree({2});
    CHECK(bench.outcome().epoch == 5);
    CHECK(bench.context.cluster.view->topology().find("n3")->rack() == "r1");
    CHECK(bench.context.cluster.view->topology().find("n2")->weight() == 5);
  }
  SUBCASE("unless its plan was made for another outcome") {
    const auto planned = view_of(next_epoch(*bench.context.cluster.view, {.steps = kWish}));
    bench.propose(1, kWish, plan_digest(*planned));
    bench.publish(other);
    CHECK(bench.outcome().kind == Kind::kPlanChanged);
  }
  SUBCASE("unless it makes no sense any more") {
    bench.propose(1, kWish);
    bench.publish(left(*bench.context.cluster.view, 2));
    const ProposalOutcome outcome = bench.outcome();
    CHECK(outcome.kind == Kind::kRefused);
    CHECK(outcome.words == "no member is called 'n2'");
  }
}

TEST_CASE(
    "proposer: a change that came to be while two epochs came at once is known by its digest") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  const auto mine = view_of(next_epoch(*bench.context.cluster.view, {.steps = kWish}));
  bench.propose(1, kWish);
  bench.publish(view_of(next_epoch(*mine, {.steps = {.racks = {{"n3", "r1"}}}})));
  const ProposalOutcome outcome = bench.outcome();
  CHECK(outcome.kind == Kind::kDecided);
  CHECK(outcome.epoch == 4);
}

TEST_CASE("proposer: without a majority nothing has changed, and who is missing is named") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  bench.propose(1, kWish);
  bench.agree();
  bench.wait(kProposalPatience);
  const ProposalOutcome outcome = bench.outcome();
  CHECK(outcome.kind == Kind::kNoMajority);
  CHECK(outcome.words.find("waits for n2, n3") != std::string::npos);
  bench.env.take_sent();
  bench.wait(seconds(60));
  CHECK(bench.env.sent.empty());
}

TEST_CASE("proposer: by force those who are left decide, in front of what waits for a majority") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  // What a majority would have to agree to.
  SUBCASE("a newcomer") {
    bench.ask_to_join(member(4));
    bench.wait(JoinDesk::kWindow);
  }
  SUBCASE("what nobody waits for, as a cutover") {
    bench.propose(0, {.racks = {{"n1", "r1"}}});
  }
  bench.agree();
  bench.propose(1, {.removes = {"n2", "n3"}, .force = true});
  bench.agree();
  const auto outcomes = bench.proposer.take_outcomes();
  REQUIRE(!outcomes.empty());
  CHECK(outcomes[0].id == 1);
  CHECK(outcomes[0].kind == Kind::kDecided);
  CHECK(outcomes[0].epoch == 4);
  // The other is in the epoch after it.
  CHECK(bench.context.cluster.view->epoch() == 5);
  CHECK((bench.has("n4") || bench.context.cluster.view->topology().find("n1")->rack() == "r1"));
}

TEST_CASE("proposer: an epoch that was forced is an alarm until the next one") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  bench.propose(1, {.removes = {"n2", "n3"}, .force = true});
  bench.agree();
  CHECK(bench.context.runtime.conditions.alarms() ==
        std::vector<std::string>{"epoch 4 was decided by force, without a majority; removed were "
                                 "n2, n3, with all data that only they stored"});
  bench.propose(2, {.racks = {{"n1", "r1"}}});
  bench.agree();
  CHECK(bench.context.runtime.conditions.alarms().empty());
}

TEST_CASE("proposer: what was put to the vote and got no majority may yet come to pass") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  bench.propose(1, kWish);
  while (bench.env.sent.empty()) bench.write();
  bench.answer(2, bench.env.sent[0].message);  // a promise, and no more
  bench.agree();
  bench.wait(kProposalPatience);
  const ProposalOutcome outcome = bench.outcome();
  CHECK(outcome.kind == Kind::kUnknown);
  CHECK(outcome.words.find("n2, n3") != std::string::npos);
  // This daemon has accepted it, and so completes it as soon as a voter answers.
  bench.env.take_sent();
  bench.wait(seconds(10));
  bench.agree({3});
  CHECK(bench.context.cluster.view->topology().find("n2")->weight() == 5);
}

TEST_CASE("proposer: changes wait for each other, up to a limit") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  for (uint64_t id = 0; id <= kProposalsMax; ++id) {
    bench.propose(id, {.weights = {{"n2", static_cast<uint32_t>(id + 2)}}});
  }
  const ProposalOutcome refused = bench.outcome();
  CHECK(refused.id == kProposalsMax);
  CHECK(refused.kind == Kind::kNotHere);
  bench.agree({2});
  const auto outcomes = bench.proposer.take_outcomes();
  REQUIRE(outcomes.size() == kProposalsMax);
  for (size_t i = 0; i < outcomes.size(); ++i) CHECK(outcomes[i].epoch == 4 + i);
}

TEST_CASE("proposer: an operator's change does not outlast its patience behind another") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  bench.proposer.propose(
      {.id = 0, .change = {.steps = {.racks = {{"n1", "r1"}}}}, .patience = seconds(30)});
  bench.propose(1, kWish);
  bench.agree();
  bench.wait(kProposalPatience);
  CHECK(bench.outcome().id == 1);
}

TEST_CASE("proposer: after a fork nothing is proposed") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  bench.keeper.on_epoch_heard(peer_of(2), 3, bench.context.cluster.view->digest() + 1);
  bench.propose(1, kWish);
  CHECK(bench.outcome().kind == Kind::kRefused);
  bench.wait(seconds(10));
  CHECK(bench.env.sent.empty());
  CHECK(bench.env.submitted.empty());
}

TEST_CASE("proposer: a fork while a change is voted on leaves open what became of it") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  bench.propose(1, kWish);
  while (bench.env.sent.empty()) bench.write();
  bench.answer(2, bench.env.sent[0].message);
  bench.agree();  // n2 is asked to accept it
  bench.keeper.on_epoch_heard(peer_of(3), 3, bench.context.cluster.view->digest() + 1);
  bench.env.take_sent();
  bench.wait(kProposalPatience);
  CHECK(bench.outcome().kind == Kind::kUnknown);
  CHECK(bench.env.sent.empty());
  CHECK(bench.context.runtime.conditions.alarms().size() == 1);  // nothing else is stuck
}

TEST_CASE("proposer: a member that comes back while its removal waits is not removed") {
  GossipBench bench;
  bench.propose(1, kWish);
  bench.propose(2, {.removes = {"n3"}});
  bench.greet(3);
  bench.agree({2});
  const auto outcomes = bench.proposer.take_outcomes();
  REQUIRE(outcomes.size() == 2);
  CHECK(outcomes[0].kind == Kind::kDecided);
  CHECK(outcomes[1].kind == Kind::kRefused);
  CHECK(outcomes[1].words ==
        "'n3' is alive; only a dead member can be removed, a live one can leave");
}

TEST_CASE("proposer: it does not blame others while its own disk hangs") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  bench.context.disk.pace = DiskPace::kStuck;
  bench.ask_to_join(member(4));
  bench.wait(JoinDesk::kWindow);
  bench.wait(EpochProposer::kStuckAfter + EpochProposer::kLookInterval);
  CHECK(bench.context.runtime.conditions.alarms().at(0).ends_with(
      "is stuck: waits for the disk of " + bench.config.name));
}

TEST_CASE("proposer: a stuck agreement is an alarm with names, withdrawn when it is over") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  bench.ask_to_join(member(4));
  bench.wait(JoinDesk::kWindow);
  bench.agree();
  bench.wait(EpochProposer::kStuckAfter / 2);
  CHECK(bench.context.runtime.conditions.alarms().empty());
  bench.wait(EpochProposer::kStuckAfter);
  REQUIRE(bench.context.runtime.conditions.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms()[0] ==
        "the agreement on epoch 4 is stuck: waits for n2, n3");
  bench.env.take_sent();
  for (int i = 0; i < 10; ++i) {
    bench.ask_to_join(member(4));
    bench.wait(seconds(1));
  }
  bench.agree({2});
  CHECK(bench.has("n4"));
  CHECK(bench.context.runtime.conditions.alarms().empty());
}

TEST_CASE("proposer: what somebody began and left is finished by the first voter that lives") {
  const auto view = joined(*founded(), {2, 3});
  const auto value = view_of(next_epoch(*view, {.steps = kWish}));
  ProposerBench bench(view, 1);
  bench.ask_for_vote(3, 1, value.get());
  bench.agree();
  bench.env.take_sent();
  bench.wait(EpochProposer::kFinishAfter / 2);
  CHECK(bench.env.sent.empty());
  bench.wait(EpochProposer::kFinishAfter);
  bench.agree({2});
  CHECK(bench.context.cluster.view->digest() == value->digest());
}

TEST_CASE("proposer: a change that removes the daemon it was asked of is told to be decided") {
  GossipBench bench;
  for (const uint32_t i : {2, 3}) bench.greet(i);
  bench.propose(1, {.leaves = {"n1"}, .replication = 2});
  bench.agree({2});
  CHECK(bench.outcome().epoch == 4);
  CHECK(bench.has("n1"));  // until its data has moved
  EpochChange last;
  last.transition = 4;
  last.copied = all_partitions(*bench.context.cluster.view);
  bench.proposer.propose({.id = 2, .change = last});
  bench.agree({2});
  REQUIRE(bench.context.cluster.dismissal != nullptr);
  bench.proposer.on_dismissed(*bench.context.cluster.dismissal);
  CHECK(bench.outcome().kind == Kind::kDecided);
}

}  // namespace
}  // namespace torc::node::epoch_proposer_test
