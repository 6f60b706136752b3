#include "daemon/node/epochs/founder.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/util/text.h"
#include "daemon/node/epochs/bootstrap.h"
#include "daemon/node/epochs/join_check.h"
#include "daemon/node/epochs/next_epoch.h"

namespace torc::node {
namespace {

bool is_founder(const pb::TopologyRecord& record, NodeId id) {
  pb::TopologyBody body;
  return body.ParseFromString(record.body()) &&
         std::ranges::count(body.members(), id.value, &pb::TopologyMember::id) > 0;
}

}  // namespace

void Founder::start() {
  if (!joiner_.may_found()) return;
  runtime_.submit(storage::ReadMeta{{std::string(kName)}},
                  [this](const auto& result) { on_read(result); });
}

bool Founder::is_running() const {
  return acceptor_ && joiner_.may_found() && cluster_.view == nullptr && !keeper_.is_storing();
}

bool Founder::is_ok(const Status& status) {
  if (!status.ok())
    runtime_.env.stop(ExitCode::kFailed, "cannot found a cluster: " + status.message());
  return status.ok();
}

void Founder::on_read(const storage::StorageResult& result) {
  if (!is_ok(result.status)) return;
  const auto& stored = std::get<storage::ReadMetaResult>(result.value).values.front();
  acceptor_ = stored ? membership::Acceptor::decode(*stored) : membership::Acceptor(1);
  if (!acceptor_) return runtime_.stop_damaged("the vote on the first epoch does not parse");
  round_ = acceptor_->promised().round;
  on_deadline(0);
}

// ---- Who is there

void Founder::on_seed_names(std::vector<std::vector<Address>> addresses) {
  named_ = std::move(addresses);
  for (const auto& of_name : named_) ever_named_.insert(of_name.begin(), of_name.end());
}

std::set<Address> Founder::seeds() const {
  std::set<Address> seeds;
  // Not those that a name has lost: nobody may ever answer there.
  for (const Address& given : runtime_.config.join) {
    if (!ever_named_.contains(given)) seeds.insert(given);
  }
  for (const auto& of_name : named_) seeds.insert(of_name.begin(), of_name.end());
  return seeds;
}

void Founder::on_deadline(uint64_t /*cookie*/) {
  if (!is_running()) return;
  const Instant now = runtime_.now.at;
  // At random, so that one daemon is through before the next begins.
  const Duration jitter(runtime_.env.random() % static_cast<uint64_t>(kJoinInterval.count()));
  runtime_.deadlines.set(now + kJoinInterval / 2 + jitter, *this, 0);
  std::erase_if(callers_, [&](const auto& of) { return now - of.second > kPatience; });
  std::erase_if(answerers_, [&](const auto& of) { return now - of.second.at > kPatience; });

  std::set<Address> others = seeds();
  others.insert(runtime_.config.peer);
  for (const auto& [caller, at] : callers_) others.insert(caller);
  for (const Address& other : others) ask(other, {});

  if (attempt_ && now < attempt_->until) return;
  attempt_.reset();
  const std::string why = obstacle();
  if (why.empty()) return begin_attempt();
  if (turns_++ % Joiner::kAsksPerLogLine == 2)
    runtime_.env.log(LogLevel::kWarning, "waits to join a cluster, or to create one: " + why);
}

std::vector<pb::TopologyMember> Founder::candidates() const {
  std::vector<pb::TopologyMember> all;
  for (const auto& [address, answerer] : answerers_) {
    const pb::TopologyMember& member = answerer.member;
    if (member.weight() == 0 || std::ranges::count(all, member.id(), &pb::TopologyMember::id) > 0)
      continue;
    all.insert(member.id() == cluster_.self.value ? all.begin() : all.end(), member);
  }
  return all;
}

std::string Founder::obstacle() const {
  std::vector<std::string> silent;
  for (size_t i = 0; i < runtime_.config.join_names.size(); ++i) {
    if (i >= named_.size() || named_[i].empty()) silent.push_back(runtime_.config.join_names[i]);
  }
  for (const Address& seed : seeds()) {
    if (!answerers_.contains(seed)) silent.push_back(seed.to_string());
  }
  if (!silent.empty()) {
    return "no daemon with --bootstrap-expect has answered at " + list_of(std::move(silent)) +
           ". Every address in --join must answer, since a cluster may exist there";
  }
  if (runtime_.config.weight == 0) return "a member without data leaves the founding to others";
  // It finishes what it has voted for, with whoever is there.
  if (is_founder(acceptor_->record(), cluster_.self)) return {};
  uint32_t expect = runtime_.config.bootstrap_expect;
  for (const auto& [address, answerer] : answerers_) expect = std::max(expect, answerer.expect);
  std::set<std::string> names;
  for (const pb::TopologyMember& member : candidates()) {
    if (!names.insert(member.name()).second)
      return "two daemons are called '" + member.name() + "'; give each a --name of its own";
  }
  if (names.size() >= expect) return {};
  return std::to_string(names.size()) + " of the " + std::to_string(expect) +
         " expected daemons have met: " + list_of({names.begin(), names.end()});
}

// ---- Proposing

void Founder::begin_attempt() {
  attempt_ = Attempt{.request = {}, .quorum = {}, .until = runtime_.now.at + kPatience};
  uint32_t version = runtime_.config.newest_version;
  for (const auto& [address, answerer] : answerers_) {
    attempt_->quorum[address] = {answerer.member.id()};
    version = std::min(version, answerer.newest_version);
  }
  if (const std::string wrong = objection_to_founding(runtime_.config, version); !wrong.empty())
    return runtime_.env.stop(ExitCode::kRefused, "cannot found a cluster: " + wrong);
  std::vector<pb::TopologyMember> founders = candidates();
  founders.resize(std::min(founders.size(), kFoundersMax));
  attempt_->request.mutable_record()->set_body(
      new_cluster(runtime_, std::move(founders), version).SerializeAsString());
  membership::Ballot{++round_, cluster_.self}.to(*attempt_->request.mutable_ballot());
  ask_quorum(pb::Agreement::PREPARE);
}

void Founder::ask_quorum(pb::Agreement::Kind kind) {
  attempt_->request.set_kind(kind);
  for (const auto& [address, id] : attempt_->quorum) attempt_->awaited.insert(address);
  // A copy, since this daemon's own answer may end the attempt.
  const Attempt attempt = *attempt_;
  for (const Address& address : attempt.awaited) ask(address, attempt.request);
}

void Founder::on_answer(const pb::Envelope& message) {
  const pb::Founding& answer = message.join().founding();
  const Address asked = Address::from_bytes(answer.asked());
  if (asked != runtime_.config.peer && !callers_.contains(asked) && !seeds().contains(asked))
    return;
  answerers_[asked] = {message.join().member(), answer.expect(),
                       version_from(message.join().newest_version()), runtime_.now.at};
  if (!attempt_ || !attempt_->awaited.contains(asked)) return;
  // Another one has the address by now, and has promised nothing.
  if (attempt_->quorum.at(asked).value != message.from()) return attempt_.reset();
  on_vote(asked, answer.agreement());
}

void Founder::on_vote(const Address& voter, const pb::Agreement& vote) {
  using membership::Ballot;
  pb::Agreement& request = attempt_->request;
  if (Ballot::from(vote.ballot()) != Ballot::from(request.ballot())) return;
  if (vote.kind() == pb::Agreement::OUTBID) {
    // The attempt stays until its time is up, so that the other one can end.
    round_ = std::max(round_, std::min(vote.promised().round(), membership::kRoundMax));
    return;
  }
  const bool prepares = request.kind() == pb::Agreement::PREPARE;
  if (vote.kind() != (prepares ? pb::Agreement::PROMISED : pb::Agreement::ACCEPTED)) return;
  if (Ballot::from(vote.accepted()) > attempt_->accepted) {
    attempt_->accepted = Ballot::from(vote.accepted());
    *request.mutable_record() = vote.record();
  }
  attempt_->awaited.erase(voter);
  if (attempt_->awaited.empty()) prepares ? ask_quorum(pb::Agreement::ACCEPT) : on_quorum();
}

// If the record does not name this daemon, its founders have accepted it now, and go on.
void Founder::on_quorum() {
  pb::TopologyBody body;
  static_cast<void>(body.ParseFromString(attempt_->request.record().body()));
  auto topology = first_epoch(std::move(body));
  if (!topology)
    return runtime_.env.stop(ExitCode::kRefused, "cannot found a cluster: " + topology.error());
  if ((*topology)->find(cluster_.self) == nullptr) return;
  runtime_.env.log(LogLevel::kInfo, "the expected daemons have met, and create a new cluster");
  keeper_.offer(*std::move(topology));
}

// ---- Voting

void Founder::on_message(const pb::Envelope& message) {
  const pb::JoinRequest& join = message.join();
  if (!is_running() || !check_newcomer(join.member()).empty()) return;
  if (join.founding().is_answer()) return on_answer(message);
  on_question(Address::from_bytes(join.member().peer()), join.founding());
}

void Founder::on_question(const Address& from, const pb::Founding& question) {
  if (callers_.size() < Joiner::kSeedsMax || callers_.contains(from))
    callers_[from] = runtime_.now.at;
  pb::Founding answer;
  answer.set_is_answer(true);
  answer.set_asked(question.asked());
  const pb::Agreement& request = question.agreement();
  const auto ballot = membership::Ballot::from(request.ballot());
  const bool prepares = request.kind() == pb::Agreement::PREPARE;
  if ((!prepares && request.kind() != pb::Agreement::ACCEPT) || !ballot ||
      ballot.round > membership::kRoundMax)
    return send(from, std::move(answer));

  round_ = std::max(round_, ballot.round);
  pb::Agreement& vote = *answer.mutable_agreement();
  *vote.mutable_ballot() = request.ballot();
  if (!(prepares ? acceptor_->prepare(ballot) : acceptor_->accept(ballot, request.record()))) {
    vote.set_kind(pb::Agreement::OUTBID);
    acceptor_->promised().to(*vote.mutable_promised());
    return send(from, std::move(answer));
  }
  vote.set_kind(prepares ? pb::Agreement::PROMISED : pb::Agreement::ACCEPTED);
  if (prepares) {
    acceptor_->accepted().to(*vote.mutable_accepted());
    *vote.mutable_record() = acceptor_->record();
  }
  runtime_.submit(storage::WriteMeta{{{std::string(kName), acceptor_->encode()}}},
                  [this, from, answer](const auto& result) {
                    if (is_ok(result.status)) send(from, answer);
                  });
}

void Founder::ask(const Address& to, const pb::Agreement& request) {
  pb::Founding question;
  question.set_asked(to.to_bytes());
  *question.mutable_agreement() = request;
  send(to, std::move(question));
}

void Founder::send(const Address& to, pb::Founding founding) {
  pb::Envelope message;
  *message.mutable_join()->mutable_member() = self_as_member(runtime_, cluster_);
  message.mutable_join()->set_newest_version(runtime_.config.newest_version);
  founding.set_expect(runtime_.config.bootstrap_expect);
  *message.mutable_join()->mutable_founding() = std::move(founding);
  if (to != runtime_.config.peer) {
    runtime_.send(to, Channel::kStream, message);
    return;
  }
  message.set_from(cluster_.self.value);
  on_message(message);
}

}  // namespace torc::node
