// Stories of a few voters, told message by message.
#include "membership/epoch_agreement.h"

#include "tests/membership/agreement_voter.h"

namespace torc::membership::epoch_agreement_test {
namespace {

using std::chrono::milliseconds;
using Phase = Proposer::Phase;

TEST_CASE("epoch agreement: a voter alone decides by itself, once its disk has written twice") {
  const TopologyPtr first = topology(1, 0, "alone", {1});
  Voter alone(1, first);
  alone.agreement.propose(topology(2, first->digest(), "next", {1}), alone.now);
  CHECK(alone.decisions.empty());
  alone.sync();
  CHECK(alone.decisions.empty());
  alone.sync();
  CHECK(alone.decisions == std::vector<std::string>{"next"});
  CHECK(alone.agreement.phase() == Phase::kDecided);
  CHECK(alone.mail.empty());
}

TEST_CASE("epoch agreement: two of three are enough, and the third is not waited for") {
  Voter a(1), b(2);
  a.agreement.propose(next("a"), a.now);
  talk({&a, &b});
  CHECK(a.decisions == std::vector<std::string>{"a"});
  CHECK(a.take_mail(3).size() == 2);  // prepare, accept: its failure is not known
  CHECK(b.decisions.empty());         // it hears by the record
  CHECK(b.agreement.is_unfinished());
  b.agreement.set_topology(next("a"), b.now);
  CHECK_FALSE(b.agreement.is_unfinished());
}

TEST_CASE("epoch agreement: nobody hears of a ballot, a promise or a vote that is not durable") {
  Voter a(1), b(2);
  a.agreement.propose(next("a"), a.now);
  CHECK(a.mail.empty());
  a.sync();
  CHECK(a.mail.size() == 2);
  carry(a, b);
  CHECK(b.mail.empty());
  b.sync();
  CHECK(b.mail.size() == 1);
  carry(b, a);
  carry(a, b);
  CHECK(b.mail.empty());
  b.sync();
  CHECK(b.mail.size() == 1);
}

TEST_CASE(
    "epoch agreement: with one voter of three nothing is decided, and it says who is missing") {
  Voter a(1);
  a.agreement.propose(next("a"), a.now);
  a.sync();
  for (int second = 0; second < 60; ++second) a.wait(std::chrono::seconds(1));
  CHECK(a.decisions.empty());
  const auto holdouts = a.agreement.holdouts();
  CHECK(holdouts.size() == 2);
  CHECK(holdouts.at(NodeId{2}) == Proposer::Holdout::kSilent);
  CHECK(holdouts.contains(NodeId{3}));
  const size_t asked = a.take_mail(2).size();
  CHECK(asked > 10);
  CHECK(asked < 40);              // paced
  CHECK(a.agreement.withdraw());  // no voter was asked to accept: it cannot be decided
  CHECK(a.agreement.may_propose());
}

TEST_CASE("epoch agreement: a run given up after the vote began may still be decided by others") {
  Voter a(1), b(2), c(3);
  a.agreement.propose(next("a"), a.now);
  a.sync();
  carry(a, b);
  b.sync();
  carry(b, a);  // the majority has promised: a asks to accept
  CHECK_FALSE(a.agreement.withdraw());
  carry(a, b);
  b.sync();
  CHECK(a.decisions.empty());
  talk({&b, &c});
  b.agreement.propose(nullptr, b.now);
  talk({&b, &c});
  CHECK(b.decisions == std::vector<std::string>{"a"});
}

TEST_CASE("epoch agreement: whoever comes later takes over what was accepted, and learns it") {
  Voter a(1), b(2), c(3);
  a.agreement.propose(next("a"), a.now);
  talk({&a, &b});
  REQUIRE(a.decisions.size() == 1);
  c.agreement.propose(next("c"), c.now);
  talk({&b, &c});  // a died with its decision
  c.wait(EpochAgreement::kBackoffMax);
  talk({&b, &c});
  CHECK(c.decisions == std::vector<std::string>{"a"});
  CHECK_FALSE(c.agreement.own_is_out());
}

TEST_CASE("epoch agreement: two who propose at once both learn the one that is decided") {
  Voter a(1), b(2), c(3);
  a.agreement.propose(next("a"), a.now);
  b.agreement.propose(next("b"), b.now);
  for (int turn = 0; turn < 50 && (a.decisions.empty() || b.decisions.empty()); ++turn) {
    talk({&a, &b, &c});
    a.wait(milliseconds(40));
    b.wait(milliseconds(30));
  }
  REQUIRE(a.decisions.size() == 1);
  CHECK(a.decisions == b.decisions);
}

TEST_CASE("epoch agreement: a promise outlives a crash, and so does a vote") {
  Voter a(1), b(2), c(3);
  c.agreement.propose(next("c"), c.now);
  c.sync();
  carry(c, b);
  b.sync();  // b has promised the ballot (1, n3)
  Voter again = b.restarted();
  a.agreement.propose(next("a"), a.now);
  a.sync();
  carry(a, again);  // (1, n1) is lower
  REQUIRE(again.mail.size() == 1);
  CHECK(again.mail[0].second.kind() == pb::Agreement::OUTBID);

  carry(b, c);
  carry(c, again);
  again.sync();
  Voter third = again.restarted();
  CHECK(third.agreement.is_unfinished());
  third.agreement.propose(nullptr, third.now);
  talk({&third, &a});
  CHECK(third.decisions == std::vector<std::string>{"c"});
}

TEST_CASE("epoch agreement: the ballots of a later life are above those of an earlier one") {
  Voter a(1);
  a.agreement.propose(next("a"), a.now);
  a.sync();
  const Ballot first = Ballot::from(a.mail.at(0).second.ballot());
  Voter again = a.restarted();
  again.agreement.propose(next("other"), again.now);
  again.sync();
  CHECK(Ballot::from(again.mail.at(0).second.ballot()) > first);
}

TEST_CASE("epoch agreement: a question for another epoch goes to whoever keeps the topology") {
  Voter a(1);
  const auto ask = [&](const TopologyPtr& holds) {
    Voter b(2, holds);
    b.agreement.propose(topology(holds->epoch() + 1, holds->digest(), "x", {1, 2, 3}), b.now);
    b.sync();
    carry(b, a);
  };
  ask(next("ahead"));
  ask(topology(1, 0, "fork", {1, 2, 3}));
  REQUIRE(a.strangers.size() == 2);
  CHECK(a.strangers[0] == std::pair(NodeId{2}, uint64_t{2}));
  CHECK(a.strangers[1] == std::pair(NodeId{2}, uint64_t{1}));
  a.agreement.set_topology(next("ahead"), a.now);
  ask(base());
  CHECK(a.strangers.size() == 3);
  CHECK(a.mail.empty());
  CHECK(!a.writing);
}

TEST_CASE("epoch agreement: a record that cannot follow is not voted for") {
  Voter a(1), b(2);
  a.agreement.propose(next("a"), a.now);
  talk({&a, &b});
  pb::Agreement accept = a.take_mail(3).back();
  REQUIRE(accept.kind() == pb::Agreement::ACCEPT);
  Voter c(3);
  const auto answer = [&](const TopologyPtr& value) {
    *accept.mutable_record() = value->record();
    c.agreement.on_message(a.id, accept, c.now);
    c.sync_all();
    return c.take_mail(1).at(0).kind();
  };
  CHECK(answer(topology(2, 99, "other past", {1, 2, 3})) == pb::Agreement::UNFIT);
  CHECK(answer(topology(3, base()->digest(), "other epoch", {1, 2, 3})) == pb::Agreement::UNFIT);
  CHECK(answer(topology(2, base()->digest(), "other cluster", {1, 2, 3}, 0xc2)) ==
        pb::Agreement::UNFIT);
  accept.mutable_record()->mutable_body()->push_back('x');
  c.agreement.on_message(a.id, accept, c.now);
  CHECK(c.take_mail(1).at(0).kind() == pb::Agreement::UNFIT);
  CHECK(answer(next("a")) == pb::Agreement::ACCEPTED);
}

TEST_CASE("epoch agreement: an abstaining voter votes for nothing, proposes nothing, and says so") {
  Voter a(1), b(2);
  b.agreement.set_abstaining(true);
  CHECK_FALSE(b.agreement.may_propose());
  a.agreement.propose(next("a"), a.now);
  talk({&a, &b});
  CHECK(!b.writing);
  CHECK(a.decisions.empty());
  CHECK(a.agreement.holdouts().at(b.id) == Proposer::Holdout::kAbstains);
  b.agreement.set_abstaining(false);
  a.wait(EpochAgreement::kResendFirst);
  talk({&a, &b});
  CHECK(a.decisions.size() == 1);
}

TEST_CASE(
    "epoch agreement: an acceptor whose disk knows a later epoch than its topology abstains") {
  Voter later(2, next("a"));
  Voter other(1, next("a"));
  other.agreement.propose(topology(3, next("a")->digest(), "third", {1, 2, 3}), other.now);
  other.sync();
  carry(other, later);
  later.sync();
  Voter back = later.restarted();  // at epoch 1 again, with the promise for epoch 3
  Voter a(1);
  a.agreement.propose(next("b"), a.now);
  a.sync();
  carry(a, back);
  CHECK(back.take_mail(1).at(0).kind() == pb::Agreement::ABSTAINS);
  CHECK_FALSE(back.agreement.may_propose());
}

TEST_CASE("epoch agreement: strangers, forged ballots and absurd rounds are ignored") {
  Voter a(1), b(2);
  a.agreement.propose(next("a"), a.now);
  a.sync();
  const pb::Agreement prepare = a.take_mail(2).at(0);
  b.agreement.on_message(NodeId{9}, prepare, b.now);
  b.agreement.on_message(NodeId{3}, prepare, b.now);  // n1's ballot
  pb::Agreement absurd = prepare;
  absurd.mutable_ballot()->set_round(kRoundMax + 1);
  b.agreement.on_message(a.id, absurd, b.now);
  absurd.mutable_ballot()->set_round(0);
  b.agreement.on_message(a.id, absurd, b.now);
  CHECK(b.mail.empty());
  CHECK(!b.writing);

  // Votes of strangers, and the same vote twice, make no majority.
  pb::Agreement promise = prepare;
  promise.set_kind(pb::Agreement::PROMISED);
  a.agreement.on_message(NodeId{9}, promise, a.now);
  CHECK(a.agreement.phase() == Phase::kPreparing);
  a.agreement.on_message(b.id, promise, a.now);
  CHECK(a.agreement.phase() == Phase::kAccepting);
  pb::Agreement outbid = prepare;
  outbid.set_kind(pb::Agreement::OUTBID);
  outbid.mutable_promised()->set_round(kRoundMax + 1);
  a.agreement.on_message(b.id, outbid, a.now);
  CHECK(a.agreement.phase() == Phase::kAccepting);
}

TEST_CASE("acceptor: its state is read as it was written, and nothing else is") {
  Acceptor acceptor(5);
  CHECK(acceptor.prepare({3, {7}}));
  CHECK(acceptor.accept({3, {7}}, base()->record()));
  CHECK(acceptor.prepare({4, {1}}));
  CHECK_FALSE(acceptor.prepare({3, {9}}));
  CHECK_FALSE(acceptor.accept({3, {9}}, base()->record()));
  const auto read = Acceptor::decode(acceptor.encode());
  REQUIRE(read);
  CHECK(read->epoch() == 5);
  CHECK(read->promised() == Ballot{4, {1}});
  CHECK(read->accepted() == Ballot{3, {7}});
  CHECK(read->record().digest() == base()->digest());
  CHECK_FALSE(Acceptor::decode("nonsense"));
  CHECK_FALSE(Acceptor::decode(""));
  pb::AcceptorState wrong;
  wrong.set_epoch(5);
  wrong.mutable_accepted()->set_round(2);
  CHECK_FALSE(Acceptor::decode(wrong.SerializeAsString()));  // accepted above its promise
}

}  // namespace
}  // namespace torc::membership::epoch_agreement_test
