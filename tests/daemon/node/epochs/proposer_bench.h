// ProposerBench: the parts of one daemon that agree on epochs. The test decides when storage
// completes and when voters agree. For the tests of those parts.
#pragma once

#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "daemon/node/epochs/agreement_link.h"
#include "daemon/node/epochs/bootstrap.h"
#include "daemon/node/epochs/epoch_proposer.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node {

struct ProposerBench : Bench {
  using Kind = ProposalOutcome::Kind;

  explicit ProposerBench(std::shared_ptr<const ClusterView> view = founded(), uint32_t self = 1,
                         const std::string& stored = "")
      : Bench(self) {
    agreement.start(stored);
    if (view != nullptr) publish(std::move(view));
  }

  void publish(std::shared_ptr<const ClusterView> view) {
    context.cluster.view = std::move(view);
    agreement.on_view_changed();
    proposer.on_view_changed();
  }
  // The disk writes one thing.
  void write() {
    Bench::write();
    if (agreement.take_progress()) proposer.on_agreement();
    if (keeper.take_view_change()) publish(context.cluster.view);
  }
  // The disk writes all it is given, and the voters `yes` say yes to whatever they are asked,
  // until nothing more happens.
  void agree(const std::set<uint32_t>& yes = {}) {
    size_t seen = 0;
    while (!env.submitted.empty() || seen < env.sent.size()) {
      if (!env.submitted.empty()) {
        write();
        continue;
      }
      const FakeEnv::Sent sent = env.sent[seen++];
      for (const uint32_t voter : yes) {
        if (sent.to == peer_of(voter) && sent.message.has_agreement()) answer(voter, sent.message);
      }
    }
  }
  void answer(uint32_t voter, const pb::Envelope& asked) {
    pb::Envelope reply = message(voter);
    pb::Agreement& agreed = *reply.mutable_agreement();
    agreed = asked.agreement();
    agreed.clear_record();
    agreed.set_kind(agreed.kind() == pb::Agreement::PREPARE ? pb::Agreement::PROMISED
                                                            : pb::Agreement::ACCEPTED);
    agreement.on_message(reply);
    proposer.on_agreement();
  }
  // Voter `from` asks for a vote on `value` as the next epoch, or with null for a promise.
  void ask_for_vote(uint32_t from, uint64_t round, const ClusterView* value) {
    pb::Envelope request = message(from);
    pb::Agreement& asked = *request.mutable_agreement();
    asked.set_kind(value != nullptr ? pb::Agreement::ACCEPT : pb::Agreement::PREPARE);
    asked.set_epoch(context.cluster.view->epoch() + 1);
    asked.set_previous_digest(context.cluster.view->digest());
    asked.mutable_ballot()->set_round(round);
    asked.mutable_ballot()->set_proposer(id_of(from).value);
    if (value != nullptr) *asked.mutable_record() = value->topology().record();
    agreement.on_message(request);
    proposer.on_agreement();
  }
  void wait(Duration by) {
    const Instant end = context.runtime.now.at + by;
    while (std::min(context.runtime.deadlines.next(), agreement.next_deadline()) <= end) {
      context.runtime.now.at =
          std::max(context.runtime.now.at,
                   std::min(context.runtime.deadlines.next(), agreement.next_deadline()));
      Deadlines::Due due;
      while (context.runtime.deadlines.pop(context.runtime.now.at, due)) due.fire();
      agreement.on_time();
    }
    context.runtime.now.at = end;
  }

  void propose(uint64_t id, ChangeSteps steps, std::optional<uint64_t> plan = {}) {
    proposer.propose({.id = id, .change = {.steps = std::move(steps)}, .plan = plan});
  }
  ProposalOutcome outcome() {
    const auto outcomes = proposer.take_outcomes();
    REQUIRE(outcomes.size() == 1);
    return outcomes[0];
  }
  void ask_to_join(const pb::TopologyMember& newcomer, bool replace = false,
                   const Address& listens = {}, NodeId former_id = {}) {
    pb::Envelope request = Bench::message(9);
    request.set_from(newcomer.id());
    request.set_sender(peer_of(9).to_bytes());
    *request.mutable_join()->mutable_member() = newcomer;
    request.mutable_join()->set_replace(replace);
    request.mutable_join()->set_former_id(former_id.value);
    request.mutable_join()->set_cluster_id(
        is_reached ? context.cluster.view->topology().cluster_id() : 0);
    if (listens) request.mutable_join()->set_listens(listens.to_bytes());
    proposer.on_join(request);
  }
  // The last answer to a joining daemon since the last call; after what it is to do, unless that is
  // final.
  std::string refusal() {
    std::string words;
    for (const auto& one : env.take_sent()) {
      if (!one.message.has_join_refused()) continue;
      words = one.message.join_refused().reason();
      switch (one.message.join_refused().kind()) {
        case pb::JoinRefused::WAIT:
          words = "wait: " + words;
          break;
        case pb::JoinRefused::UNLESS_IT_PASSES:
          words = "unless it passes: " + words;
          break;
        default:
          break;
      }
    }
    return words;
  }
  bool has(const std::string& name) const {
    return context.cluster.view->topology().find(std::string_view(name)) != nullptr;
  }
  // All messages of this kind since the last call.
  size_t take_count(bool (pb::Envelope::*is)() const) {
    size_t count = 0;
    for (const auto& one : env.take_sent()) count += (one.message.*is)();
    return count;
  }

  bool is_reached = true;  // whoever asks to join, at the address it gives
  TopologyKeeper keeper{context.runtime, context.cluster};
  AgreementLink agreement{context.runtime, context.cluster, context.disk, keeper};
  EpochProposer proposer{context.runtime, context.cluster, context.health,
                         context.disk,    keeper,          agreement};
};

}  // namespace torc::node
