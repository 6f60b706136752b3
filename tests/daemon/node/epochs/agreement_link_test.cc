#include "daemon/node/epochs/agreement_link.h"

#include "tests/daemon/node/epochs/proposer_bench.h"

namespace torc::node::agreement_link_test {
namespace {

std::vector<pb::Agreement::Kind> said(ProposerBench& bench) {
  std::vector<pb::Agreement::Kind> kinds;
  for (const auto& one : bench.env.take_sent()) kinds.push_back(one.message.agreement().kind());
  return kinds;
}

TEST_CASE("agreement link: a vote leaves only once it is durable, and outlives the process") {
  const auto view = joined(*founded(), {2, 3});
  const auto value = view_of(next_epoch(*view, {.steps = {.weights = {{"n2", 5}}}}));
  ProposerBench bench(view);
  bench.ask_for_vote(2, 4, value.get());
  CHECK(bench.env.sent.empty());
  const auto stored = std::get<storage::WriteMeta>(bench.env.submitted.at(0).op);
  CHECK(stored.values.at(0).first == "agreement");
  bench.write();
  CHECK(said(bench) == std::vector{pb::Agreement::ACCEPTED});

  ProposerBench later(view, 1, stored.values.at(0).second);
  later.ask_for_vote(3, 3, nullptr);
  CHECK(said(later) == std::vector{pb::Agreement::OUTBID});
  CHECK(later.agreement.is_unfinished());
}

TEST_CASE("agreement link: a disk that refuses is asked again, and nothing is said before") {
  ProposerBench bench(joined(*founded(), {2, 3}));
  bench.ask_for_vote(2, 1, nullptr);
  bench.refuse();
  CHECK(bench.env.sent.empty());
  bench.wait(AgreementLink::kStoreRetry);
  bench.write();
  CHECK(said(bench) == std::vector{pb::Agreement::PROMISED});
}

TEST_CASE("agreement link: with a damaged vote it abstains, with an alarm, until the next epoch") {
  const auto view = joined(*founded(), {2, 3});
  ProposerBench bench(view, 1, "\x01nonsense");
  CHECK(bench.context.runtime.conditions.alarms().size() == 1);
  bench.ask_for_vote(2, 1, nullptr);
  CHECK(said(bench) == std::vector{pb::Agreement::ABSTAINS});
  CHECK(bench.agreement.abstains());
  bench.propose(1, {.weights = {{"n2", 5}}});
  bench.wait(kProposalPatience);
  CHECK(bench.outcome().words.find("abstains") != std::string::npos);

  bench.publish(later(*view));
  CHECK(bench.context.runtime.conditions.alarms().empty());
  bench.ask_for_vote(2, 1, nullptr);
  bench.write();
  CHECK(said(bench) == std::vector{pb::Agreement::PROMISED});
}

TEST_CASE("agreement link: voters of another epoch are told, or asked for what they know") {
  const auto view = joined(*founded(), {2, 3});
  const auto newer = later(*view);
  ProposerBench ahead(newer);
  pb::Envelope request = Bench::message(2);
  pb::Agreement& prepare = *request.mutable_agreement();
  prepare.set_kind(pb::Agreement::PREPARE);
  prepare.mutable_ballot()->set_round(1);
  prepare.mutable_ballot()->set_proposer(id_of(2).value);
  prepare.set_epoch(4);
  prepare.set_previous_digest(view->digest());
  ahead.agreement.on_message(request);
  CHECK(ahead.take_count(&pb::Envelope::has_topology) == 1);

  ProposerBench behind(view);
  prepare.set_epoch(5);
  prepare.set_previous_digest(newer->digest());
  behind.agreement.on_message(request);
  CHECK(behind.take_count(&pb::Envelope::has_topology_pull) == 1);
}

}  // namespace
}  // namespace torc::node::agreement_link_test
