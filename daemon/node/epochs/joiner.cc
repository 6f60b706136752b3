#include "daemon/node/epochs/joiner.h"

#include <algorithm>
#include <string>
#include <utility>

#include "daemon/node/base/util/text.h"
#include "daemon/node/epochs/bootstrap.h"
#include "daemon/node/epochs/join_check.h"
#include "daemon/node/identity/address_book.h"

namespace torc::node {
namespace {

constexpr size_t kRefusalBytesMax = 500;
constexpr size_t kReasonsMax = 3;  // logged between two reminders

// What stays the same as long as --join does: its host names, or else its addresses.
std::vector<std::string> given_in(const NodeConfig& config) {
  if (!config.join_names.empty()) return config.join_names;
  std::vector<std::string> given;
  for (const Address& address : config.join) given.push_back(address.to_bytes());
  return given;
}

}  // namespace

void Joiner::start(const std::string& stored) {
  std::string wrong = check_newcomer(self_as_member(runtime_, cluster_));
  std::ranges::remove_copy(runtime_.config.join, std::back_inserter(seeds_), runtime_.config.peer);
  if (seeds_.empty() && runtime_.config.join_names.empty() && !may_found())
    wrong = "--join names only this daemon itself";
  if (!wrong.empty()) return runtime_.env.stop(ExitCode::kRefused, "cannot join: " + wrong);
  // The addresses that it knows may be those of another cluster by now.
  if (runtime_.config.former_cluster != 0) runtime_.env.set_cluster(runtime_.config.former_cluster);
  pb::Addresses book;
  static_cast<void>(book.ParseFromString(stored));
  // Another --join may mean another cluster.
  if (std::ranges::equal(book.given(), given_in(runtime_.config))) {
    for (const std::string& seed : book.seeds()) learn(Address::from_bytes(seed));
  }
  seeds_kept_ = seeds_.size();
  ask();
}

void Joiner::store_seeds() {
  pb::Addresses book;
  for (const std::string& given : given_in(runtime_.config)) book.add_given(given);
  for (const Address& seed : seeds_) book.add_seeds(seed.to_bytes());
  seeds_kept_ = seeds_.size();
  runtime_.submit(storage::WriteMeta{{{std::string(AddressBook::kName), book.SerializeAsString()}}},
                  [this](const auto& result) {
                    if (!result.status.ok()) seeds_kept_ = 0;
                  });
}

void Joiner::ask() {
  if (!seeds_.empty()) {
    ask_next_seed();
  } else if (!may_found() && turns_without_seeds_++ % kAsksPerLogLine == 0) {
    runtime_.env.log(LogLevel::kWarning,
                     "waits to join until a name in --join has the address of another daemon: " +
                         list_of(runtime_.config.join_names));
  }
  const Duration jitter(runtime_.env.random() % static_cast<uint64_t>(kAskInterval.count() / 2));
  timer_ = runtime_.deadlines.set(runtime_.now.at + kAskInterval * 3 / 4 + jitter, *this, 0);
}

void Joiner::ask_next_seed() {
  const Address& seed = seeds_[asked_ % seeds_.size()];
  if (asked_ == 0) {
    runtime_.env.log(LogLevel::kInfo, "asks " + seed.to_string() + " to join its cluster");
  } else if (asked_ % kAsksPerLogLine == 0 && !may_found()) {
    const std::string unheard =
        ": no member has answered. --join must name their peer addresses, a majority of them must "
        "be up, and they must reach this daemon at " +
        runtime_.config.peer.to_string();
    std::string words = "still waits to join, asks";
    for (const Address& one : seeds_) words += " " + one.to_string();
    runtime_.env.log(LogLevel::kWarning, words + (cluster_id_ == 0 ? unheard : ""));
    logged_reasons_.clear();
  }
  ++asked_;
  request(seed);
}

void Joiner::request(const Address& member) {
  pb::Envelope message;
  pb::JoinRequest& join = *message.mutable_join();
  *join.mutable_member() = self_as_member(runtime_, cluster_);
  join.set_newest_version(runtime_.config.newest_version);
  join.set_replace(runtime_.config.replace);
  join.set_may_replace(runtime_.config.may_replace());
  join.set_cluster_id(cluster_id_);
  join.set_former_id(runtime_.config.former_id.value);
  if (runtime_.config.listens) join.set_listens(runtime_.config.listens.to_bytes());
  std::erase_if(callers_, [this](const auto& caller) {
    return runtime_.now.at - caller.second > kCallerKeptMax;
  });
  for (const auto& [caller, at] : callers_) join.add_callers(caller.to_bytes());
  runtime_.send(member, Channel::kStream, message);
}

void Joiner::on_deadline(uint64_t /*cookie*/) {
  // A former member has its seeds in pb::Place.
  if (seeds_.size() > seeds_kept_ && runtime_.config.former_cluster == 0) store_seeds();
  ask();
}

void Joiner::on_refused(const pb::Envelope& message) {
  using pb::JoinRefused;
  const JoinRefused& refusal = message.join_refused();
  if (timer_ == 0 || NodeId{refusal.newcomer()} != cluster_.self) return;
  const std::string reason = printable(refusal.reason(), kRefusalBytesMax);
  const JoinRefused::Kind kind = refusal.kind();
  if (kind != JoinRefused::UNLESS_IT_PASSES) refused_since_.reset();
  if (kind == JoinRefused::UNLESS_IT_PASSES && !refused_since_) refused_since_ = runtime_.now.at;
  // One that has lost its data has nothing better to do than to ask on. But a damaged copy of a
  // member that runs would take its place at its next restart.
  const bool is_patient = (!runtime_.config.repairs.empty() || runtime_.config.may_replace()) &&
                          !refusal.is_name_in_use();
  if (is_patient && refused_since_) refused_since_ = runtime_.now.at;
  const bool passes = refused_since_ && runtime_.now.at - *refused_since_ < kRefusedMax;
  if (kind != JoinRefused::WAIT && !passes) {
    finish();
    runtime_.env.stop(ExitCode::kRefused, "the cluster refused this daemon: " + reason);
    return;
  }
  if (may_found()) learn(Address::from_bytes(message.sender()));  // it may be no seed
  for (const std::string& member : refusal.members()) learn(Address::from_bytes(member));
  // Its first answer only shows that it reaches this daemon.
  if (std::exchange(cluster_id_, refusal.cluster_id()) != refusal.cluster_id()) {
    return request(Address::from_bytes(message.sender()));
  }
  if (!reason.empty() && logged_reasons_.size() < kReasonsMax &&
      logged_reasons_.insert(reason).second) {
    const bool is_itself = !runtime_.config.repairs.empty() && refusal.is_name_in_use();
    runtime_.env.log(
        LogLevel::kWarning,
        "must wait: " + (is_itself ? "the others take the member with its name for alive; after a "
                                     "restart that is its own former process"
                                   : reason));
  }
}

void Joiner::on_gossip(const pb::Envelope& message) {
  if (timer_ == 0) return;
  const Address sender = Address::from_bytes(message.sender());
  const NodeConfig& config = runtime_.config;
  const bool is_former = config.former_cluster != 0 && std::ranges::count(config.left, sender) == 0;
  // With an empty disk it cannot tell its cluster from a clone, except by the addresses it was
  // given.
  const bool is_given = config.former_cluster == 0 && (config.replace || config.may_replace()) &&
                        std::ranges::count(config.join, sender) > 0;
  if ((is_former || is_given) && callers_.size() < kSeedsMax) callers_[sender] = runtime_.now.at;
  const bool has_moved = is_former && cluster_id_ == 0 && asked_ > seeds_.size();
  if (has_moved || message.gossip().ping().target() == cluster_.self.value) learn(sender);
}

void Joiner::on_seed_found(const Address& seed) {
  const auto is_not_given = [this](const Address& one) {
    return std::ranges::count(runtime_.config.join, one) == 0;
  };
  const auto oldest = std::ranges::find_if(seeds_, is_not_given);
  if (seeds_.size() >= kSeedsMax && oldest != seeds_.end()) seeds_.erase(oldest);
  learn(seed);
}

void Joiner::learn(const Address& member) {
  const bool is_known = std::ranges::find(seeds_, member) != seeds_.end();
  if (!member || member == runtime_.config.peer || is_known || seeds_.size() >= kSeedsMax) return;
  seeds_.push_back(member);
}

void Joiner::finish() {
  runtime_.deadlines.cancel(std::exchange(timer_, 0));
}

}  // namespace torc::node
