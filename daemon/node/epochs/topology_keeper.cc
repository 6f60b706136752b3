#include "daemon/node/epochs/topology_keeper.h"

#include <utility>

#include "daemon/node/base/util/text.h"
#include "daemon/node/epochs/durable_state.h"
#include "daemon/node/epochs/next_epoch.h"
#include "daemon/node/identity/spare_copies.h"

namespace torc::node {
namespace {

constexpr size_t kReasonBytesMax = 500;  // of what is wrong with a record, which quotes from it

}  // namespace

using membership::Topology;

namespace {

// Or votes. Such an epoch keeps whatever table there is, which after an abort is not the policy's.
bool changes_only_settings(const ClusterView& before, const Topology& next) {
  const pb::TopologyParameters& parameters = next.body().parameters();
  EpochChange change;
  change.migration = {parameters.migration_rate(), parameters.migration_paused()};
  const auto same = next_epoch(before, change);
  if (!same) return false;
  pb::TopologyBody body = (*same)->body();
  // An epoch that an early release has stored does not extend these.
  *body.mutable_ancestors() = next.body().ancestors();
  body.set_last_ancestor(next.body().last_ancestor());
  body.set_version(next.body().version());
  body.mutable_parameters()->set_out_after_ms(parameters.out_after_ms());
  body.mutable_parameters()->set_hold_until_ms(parameters.hold_until_ms());
  for (pb::TopologyMember& member : *body.mutable_members()) {
    if (const pb::TopologyMember* const then = next.find(NodeId{member.id()}))
      member.set_standby(then->standby());
  }
  return body.SerializeAsString() == next.record().body();
}

}  // namespace

void TopologyKeeper::resume(const pb::TopologyRecord& record) {
  auto topology = Topology::decode(record);
  if (!topology) {
    return runtime_.stop_damaged("the stored topology is damaged: " + topology.error());
  }
  if (!names_self(**topology)) {
    return dismiss(**topology);
  }
  auto view = ClusterView::build(*topology);
  if (!view) {
    return runtime_.stop_damaged("the stored topology is damaged: " + view.error());
  }
  publish(*std::move(view));
}

void TopologyKeeper::warn_of_ignored_weight() const {
  const NodeConfig& config = runtime_.config;
  const pb::TopologyMember& self = *cluster_.named_in_topology(cluster_.self);
  if (!config.is_weight_given || config.weight == self.weight()) return;
  if (membership::is_dataless(self)) {
    return runtime_.env.log(LogLevel::kWarning,
                            "the setting weight counts only when a daemon joins, and " +
                                self.name() + " has joined without data");
  }
  const std::string given = std::to_string(config.weight);
  runtime_.env.log(LogLevel::kWarning,
                   "the setting weight = " + given + " counts only when a daemon joins, and " +
                       self.name() + " has " + std::to_string(self.weight()) +
                       ". To apply it: torc reweight " + shell_word(self.name()) + " " + given);
}

const pb::TopologyMember* TopologyKeeper::heir_in(const Topology& topology) const {
  // An abort may have renamed this daemon.
  const pb::TopologyMember* const heir = topology.find(cluster_.name_of(cluster_.self));
  return heir != nullptr ? heir : topology.find(runtime_.config.name);
}

bool TopologyKeeper::has_address_of(const pb::TopologyMember& heir) const {
  const auto told = cluster_.dismissal_addresses.find({heir.id()});
  return heir.peer() == runtime_.config.peer.to_bytes() &&
         (told == cluster_.dismissal_addresses.end() || told->second == runtime_.config.peer);
}

// It has the address of the member that has taken its place, so it has overwritten its store. A
// newcomer that was to replace that member, until this was aborted, is no copy.
bool TopologyKeeper::is_old_copy(const Topology& topology) const {
  const pb::TopologyMember* const heir = heir_in(topology);
  const pb::TopologyMember* const self = cluster_.named_in_topology(cluster_.self);
  return heir != nullptr && has_address_of(*heir) && self != nullptr &&
         (self->role() != pb::JOINING || cluster_.named_in_topology({heir->id()}) == nullptr);
}

void TopologyKeeper::dismiss(const Topology& topology) {
  const pb::RemovedMember* const removed = topology.find_removed(cluster_.self);
  // The topology forgets those first that were dropped.
  const bool is_dropped = removed != nullptr ? removed->is_dropped() : runtime_.config.weight == 0;
  if (runtime_.config.self_repair && is_dropped) {
    return runtime_.env.stop(
        ExitCode::kReplaced,
        runtime_.config.weight == 0
            ? "this daemon was dropped while it was down"
            : "this daemon was dropped, since it was down before it had any data");
  }
  const pb::TopologyMember* const heir = heir_in(topology);
  if (heir == nullptr)
    return runtime_.env.stop(ExitCode::kRefused, removed_words("this daemon", false));
  const NodeConfig& config = runtime_.config;
  if (config.self_repair && is_old_copy(topology)) {
    return runtime_.env.stop(
        ExitCode::kReplaced,
        "the data directory is an old copy, from before '" + config.name + "' was replaced");
  }
  // The member is this daemon before it lost its data.
  const bool is_former = heir->id() == config.former_id.value || has_address_of(*heir);
  if (config.self_repair && !config.repairs.empty() && is_former) {
    return runtime_.env.stop(
        ExitCode::kReplaced,
        "an operator has aborted the copy of the data of '" + config.name + "' to this daemon");
  }
  runtime_.env.stop(ExitCode::kRefused, removed_words("this daemon", true));
}

void TopologyKeeper::publish(std::shared_ptr<const ClusterView> view) {
  view_change_ = std::exchange(cluster_.view, std::move(view));
  if (*view_change_ == nullptr) warn_of_ignored_weight();
  show_force();
}

void TopologyKeeper::on_record(const pb::Envelope& message) {
  const uint64_t digest = message.topology().digest();
  if ((storing_ != nullptr && digest == storing_->digest()) ||
      (waiting_ != nullptr && digest == waiting_->digest())) {
    return;
  }
  if (cluster_.view != nullptr && digest == cluster_.view->digest()) return;
  auto topology = Topology::decode(message.topology());
  if (!topology) {
    runtime_.env.log(LogLevel::kWarning, "ignored a topology record of " +
                                             NodeId{message.from()}.to_string() + ": " +
                                             printable(topology.error(), kReasonBytesMax));
    return;
  }
  const uint64_t epoch = (*topology)->epoch();
  offer(*std::move(topology));
  farewell_.on_addresses(message.addresses());
  farewell_.on_held({message.from()}, epoch);
}

void TopologyKeeper::finish() {
  if (storing_ != nullptr || !farewell_.take_done()) return;
  // With this epoch on its disk, a restart could not tell that it is an old copy. But one that
  // keeps its store must have the epoch, or it would serve again.
  const bool drops_store = runtime_.config.self_repair && is_old_copy(*cluster_.dismissal) &&
                           has_spare_copies(*cluster_.view, cluster_.self);
  if (drops_store) return dismiss(*cluster_.dismissal);
  waiting_ = cluster_.dismissal;
  store_next();
}

void TopologyKeeper::offer(std::shared_ptr<const Topology> topology) {
  const ClusterView* newest = storing_ != nullptr ? storing_.get() : cluster_.view.get();
  if (newest != nullptr && topology->cluster_id() != newest->topology().cluster_id()) {
    runtime_.env.log(LogLevel::kWarning, "ignored a topology record of another cluster");
    return;
  }
  if (newest == nullptr && !names_self(*topology)) return;
  // Whatever this daemon has decided since does not count then.
  const pb::RemovedMember* const removed = topology->find_removed(cluster_.self);
  if (removed != nullptr && (removed->by_force() || is_old_copy(*topology))) {
    return farewell_.begin(std::move(topology));
  }
  if (notice_fork(*topology) || topology->epoch() <= newest_epoch()) return;
  if (cluster_.dismissal != nullptr && names_self(*topology)) return;

  runtime_.deadlines.cancel(std::exchange(pull_timer_, 0));
  if (newest != nullptr && !names_self(*topology)) {
    return farewell_.begin(std::move(topology));
  }
  waiting_ = std::move(topology);
  store_next();
}

bool TopologyKeeper::notice_fork(const Topology& topology) {
  for (const ClusterView* known : {cluster_.view.get(), storing_.get()}) {
    if (known != nullptr && (topology.contradicts(known->epoch(), known->digest()) ||
                             known->topology().contradicts(topology.epoch(), topology.digest()))) {
      if (cluster_.view != nullptr) fork(std::min(known->epoch(), topology.epoch()));
      return true;
    }
  }
  return false;
}

void TopologyKeeper::store_next() {
  if (storing_ != nullptr || waiting_ == nullptr) return;
  const std::shared_ptr<const Topology> topology = std::exchange(waiting_, nullptr);
  auto view = ClusterView::build(topology);
  if (!view) {
    runtime_.conditions.raise(Symptom::kEpochUnusable,
                              {.detail = std::to_string(topology->epoch()) + " cannot be used: " +
                                         printable(view.error(), kReasonBytesMax)});
    return;
  }
  const ClusterView* before = cluster_.view.get();
  if (before != nullptr && topology->epoch() == before->epoch() + 1) {
    // The record is authoritative; a claim policy that disagrees with itself must not go unseen.
    // Later epochs of a transition and its end have the table it began with.
    const auto is_reproduced = [&] {
      const auto ring = claim(&before->ring(), topology->body());
      return ring && ring->placement_digest() == (*view)->ring().placement_digest();
    };
    const bool is_claimed = before->transition_id() == 0 &&
                            (*view)->layout_epoch() == topology->epoch() &&
                            !changes_only_settings(*before, *topology) &&
                            !differ_only_in_dataless(before->topology().body(), topology->body());
    if (is_claimed && !is_reproduced()) {
      // Never cleared: an operator must look at it.
      runtime_.conditions.raise(Symptom::kRingDiffers,
                                {.detail = std::to_string(topology->epoch())});
    }
  }
  storing_ = *std::move(view);
  store();
  if (!runtime_.keeps(Rule::kSyncedAdoption) && names_self(storing_->topology())) {
    publish(storing_);
  }
}

void TopologyKeeper::store() {
  storage::WriteMeta write{{{std::string(DurableState::kTopologyName),
                             storing_->topology().record().SerializeAsString()}}};
  const uint32_t version = cluster_.view != nullptr ? cluster_.view->version() : kOldestVersion;
  if (storing_->version() > version && runtime_.keeps(Rule::kMarkBeforeUse))
    write.format = format_of(storing_->version());
  if (cluster_.view == nullptr) {
    write.values.emplace_back(
        DurableState::kIdentityName,
        DurableState::encode_identity(cluster_.self, storing_->topology().cluster_id(),
                                      runtime_.config.name));
  }
  runtime_.submit(*this, 0, std::move(write));
}

void TopologyKeeper::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  if (!result.status.ok()) {
    runtime_.env.log(LogLevel::kError, "epoch " + std::to_string(storing_->epoch()) +
                                           " cannot be stored: " + result.status.message());
    runtime_.deadlines.set(runtime_.now.at + kStoreRetry, *this, kStoreTimer);
    return;
  }
  if (!names_self(storing_->topology())) {
    return dismiss(storing_->topology());
  }
  publish(std::exchange(storing_, nullptr));
  runtime_.conditions.clear(Symptom::kEpochUnusable);
  store_next();
}

void TopologyKeeper::on_pull(const pb::Envelope& message) {
  if (message.topology_pull().known_epoch() >= cluster_.view->epoch()) return;
  tell(Address::from_bytes(message.sender()));
}

void TopologyKeeper::tell(const Address& to) {
  pb::Envelope record;
  *record.mutable_topology() = cluster_.view->topology().record();
  runtime_.send(to, Channel::kStream, record);
}

void TopologyKeeper::tell_with_addresses(const Address& to) {
  pb::Envelope record;
  *record.mutable_topology() = cluster_.view->topology().record();
  pb::MemberAddresses& addresses = *record.mutable_addresses();
  for (const pb::TopologyMember& named : cluster_.view->topology().body().members()) {
    std::string peer = cluster_.address_of({named.id()}).to_bytes();
    if (!cluster_.is_live({named.id()}) && peer == named.peer()) continue;
    pb::MemberAddresses::Member& member = *addresses.add_members();
    member.set_id(named.id());
    member.set_peer(std::move(peer));
  }
  runtime_.send(to, Channel::kStream, record);
}

void TopologyKeeper::tell_removed(const ClusterView& before) {
  constexpr int kTellersMax = 3;
  const membership::Topology& now = cluster_.view->topology();
  const auto& members = now.body().members();
  const auto self = std::ranges::find(members, cluster_.self.value, &pb::TopologyMember::id);
  if (self - members.begin() >= kTellersMax) return;
  for (const pb::TopologyMember& member : before.topology().body().members()) {
    const NodeId id{member.id()};
    if (now.find(id) != nullptr || cluster_.liveness_of(id) == membership::Liveness::kDead) {
      continue;
    }
    tell(cluster_.address_of(id));
  }
}

void TopologyKeeper::on_epoch_heard(const Address& sender, uint64_t epoch, uint64_t digest) {
  if (cluster_.view->topology().contradicts(epoch, digest)) return fork(epoch, sender);
  behind(sender, epoch);
}

void TopologyKeeper::on_epoch_of_removed(const Address& sender, const pb::RemovedMember& member,
                                         uint64_t epoch, uint64_t digest) {
  if (member.by_force()) return;
  // A daemon holds only epochs that name it.
  if (epoch >= member.epoch()) return fork(member.epoch(), sender);
  if (cluster_.view->topology().contradicts(epoch, digest)) fork(epoch, sender);
}

void TopologyKeeper::behind(const Address& who_is_ahead, uint64_t epoch) {
  cluster_.told_epoch = std::max(cluster_.told_epoch, epoch);
  if (epoch <= newest_epoch()) return;
  if (pull_timer_ != 0) {
    next_teller_ = who_is_ahead;
    next_epoch_ = epoch;
    return;
  }
  pull(who_is_ahead);
}

void TopologyKeeper::pull(const Address& from) {
  pb::Envelope message;
  message.mutable_topology_pull()->set_known_epoch(cluster_.view->epoch());
  runtime_.send(from, Channel::kStream, message);
  pull_timer_ = runtime_.deadlines.set(runtime_.now.at + kPullTimeout, *this, kPullTimer);
  next_epoch_ = 0;
}

void TopologyKeeper::on_deadline(uint64_t cookie) {
  if (cookie == kForkTimer) {
    fork_timer_ = 0;
    cluster_.is_forked = false;
    return runtime_.conditions.clear(Symptom::kTwoTopologies);
  }
  if (cookie == kStoreTimer) return store();
  pull_timer_ = 0;
  if (next_epoch_ > newest_epoch()) pull(next_teller_);
}

uint64_t TopologyKeeper::newest_epoch() const {
  if (cluster_.dismissal != nullptr) return cluster_.dismissal->epoch();
  if (waiting_ != nullptr) return waiting_->epoch();
  if (storing_ != nullptr) return storing_->epoch();
  return cluster_.view != nullptr ? cluster_.view->epoch() : 0;
}

bool TopologyKeeper::names_self(const Topology& topology) const {
  return topology.find(cluster_.self) != nullptr;
}

void TopologyKeeper::show_force() {
  const pb::TopologyBody& body = cluster_.view->topology().body();
  if (!body.forced()) return runtime_.conditions.clear(Symptom::kForcedEpoch);
  std::vector<std::string> names;
  for (const pb::RemovedMember& removed : body.removed()) {
    if (removed.epoch() == body.epoch()) names.push_back(removed.name());
  }
  runtime_.conditions.raise(Symptom::kForcedEpoch,
                            {.names = std::move(names), .detail = std::to_string(body.epoch())});
}

void TopologyKeeper::fork(uint64_t epoch, const Address& other) {
  runtime_.deadlines.cancel(fork_timer_);
  fork_timer_ = runtime_.deadlines.set(runtime_.now.at + kForkLasts, *this, kForkTimer);
  if (std::exchange(cluster_.is_forked, true)) return;
  const std::string where = other ? ", the other one at " + other.to_string() : "";
  runtime_.conditions.raise(Symptom::kTwoTopologies, {.detail = std::to_string(epoch) + where});
}

}  // namespace torc::node
