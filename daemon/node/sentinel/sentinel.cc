#include "daemon/node/sentinel/sentinel.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "daemon/node/sentinel/sentinel_answer.h"

namespace torc::node {

namespace {

std::string host_and_port(const Candidate& daemon) {
  return daemon.host + " " + std::to_string(daemon.port);
}

}  // namespace

Sentinel::Sentinel(Runtime& runtime, const ClusterState& cluster, Broker& broker)
    : runtime_(runtime), cluster_(cluster), broker_(broker) {
  broker_.on_subscriber_changed = std::bind_front(&Sentinel::on_subscriber_changed, this);
}

void Sentinel::on_request(RequestId id, const SentinelRequest& request) {
  std::vector<Candidate> ranked = candidates();
  rank_for(request.client, ranked);
  const SentinelFacts facts{.name = runtime_.config.sentinel_name,
                            .self = cluster_.self,
                            .epoch = runtime_.metrics.epoch,
                            .ranked = ranked};
  const auto host = hosts_.find({.ip = request.client.ip});
  if (const Candidate* const master = facts.master(); master != nullptr && host != hosts_.end())
    host->second.told.insert_or_assign(master->id, *master);
  runtime_.reply(id, sentinel_answer(request, facts));
}

void Sentinel::on_subscriber_changed(uint32_t connection, const Address& client) {
  const bool listens =
      broker_.listens(connection, kSwitchChannel) || broker_.listens(connection, kDownChannel);
  const auto known = subscribers_.find(connection);
  if (listens == (known != subscribers_.end())) return;
  if (listens) {
    const Address host = subscribers_[connection] = {.ip = client.ip};
    const std::vector<Candidate> all = candidates();
    const Candidate* const daemon = choose_for(host, all);
    hosts_[host].daemons[connection] = daemon != nullptr ? std::optional(*daemon) : std::nullopt;
    return;
  }
  const auto host = hosts_.find(known->second);
  host->second.daemons.erase(connection);
  if (host->second.daemons.empty()) hosts_.erase(host);
  subscribers_.erase(known);
}

void Sentinel::look(Fitness fitness) {
  has_news_ = false;
  const Instant now = runtime_.now.at;
  const Fitness before = std::exchange(fitness_, fitness);
  if (cluster_.gossip != nullptr) cluster_.gossip->set_ready(fitness.serves, now);
  if (!fitness.is_in_touch) {
    if (std::exchange(trusts_view_, false)) send_subscribers_away();
    return;
  }
  if (!before.is_in_touch) {
    trusts_at_ = now + kTrustDelay;
    runtime_.deadlines.set(trusts_at_, *this, 0);
  }
  trusts_view_ = trusts_view_ || now >= trusts_at_ || hears_all();
  if (hosts_.empty()) return;
  const std::vector<Candidate> all = candidates();
  for (auto& [address, host] : hosts_) {
    if (const Candidate* const next = choose_for(address, all)) redirect(host, *next);
  }
}

bool Sentinel::hears_all() const {
  const ClusterView& view = *cluster_.view;
  return std::ranges::all_of(view.topology().body().members(), [&](const auto& member) {
    const NodeId id{member.id()};
    return !view.counts(id) || (cluster_.liveness_of(id) == membership::Liveness::kAlive &&
                                !cluster_.gossiped_about(id)->is_unready);
  });
}

std::vector<Candidate> Sentinel::candidates() const {
  return trusts_view_ ? candidates_of(cluster_, runtime_.now.at) : std::vector<Candidate>();
}

bool Sentinel::has_gone(const Candidate& daemon) const {
  const std::optional<Candidate> now = candidate_of(cluster_, daemon.id, runtime_.now.at);
  return !now || !now->serves || now->host != daemon.host || now->port != daemon.port;
}

void Sentinel::redirect(Host& host, const Candidate& next) {
  const std::string& name = runtime_.config.sentinel_name;
  std::map<NodeId, Candidate> gone;
  std::erase_if(host.told, [&](const auto& told) {
    return has_gone(told.second) && gone.insert(told).second;
  });
  for (auto& [connection, daemon] : host.daemons) {
    if (!daemon) daemon = next;
    const bool switches = has_gone(*daemon);
    std::map<NodeId, Candidate> down = gone;
    if (switches) down.insert_or_assign(daemon->id, *daemon);
    for (const auto& [id, one] : down)
      broker_.tell(connection, kDownChannel, "master " + name + " " + host_and_port(one));
    if (!switches) continue;
    broker_.tell(connection, kSwitchChannel,
                 name + " " + host_and_port(*daemon) + " " + host_and_port(next));
    daemon = next;
  }
}

// A library that listens to one Sentinel only then asks again, and moves on to another.
void Sentinel::send_subscribers_away() {
  const std::optional<Candidate> self = candidate_of(cluster_, cluster_.self, runtime_.now.at);
  if (!self) return;
  for (const auto& [address, host] : hosts_) {
    for (const auto& [connection, daemon] : host.daemons) {
      broker_.tell(connection, kDownChannel,
                   "sentinel " + self->name + " " + host_and_port(*self) + " @ " +
                       runtime_.config.sentinel_name + " " + host_and_port(daemon.value_or(*self)));
    }
  }
}

}  // namespace torc::node
