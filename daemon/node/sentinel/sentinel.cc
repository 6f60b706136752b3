#include "daemon/node/sentinel/sentinel.h"

#include <xxhash.h>

#include <algorithm>
#include <format>
#include <functional>
#include <optional>
#include <ranges>
#include <string>
#include <utility>

namespace torc::node {

namespace {

std::string host_and_port(const Candidate& daemon) {
  return daemon.host + " " + std::to_string(daemon.port);
}

// The payload on +sdown.
std::string master_words(const std::string& name, const Candidate& daemon) {
  return "master " + name + " " + host_and_port(daemon);
}

// The payload on +switch-master.
std::string switch_words(const std::string& name, const Candidate& from, const Candidate& to) {
  return name + " " + host_and_port(from) + " " + host_and_port(to);
}

}  // namespace

Sentinel::Sentinel(Runtime& runtime, const ClusterState& cluster, Broker& broker)
    : runtime_(runtime), cluster_(cluster), broker_(broker) {
  broker_.on_subscriber_changed = std::bind_front(&Sentinel::on_subscriber_changed, this);
}

void Sentinel::on_request(RequestId id, const SentinelRequest& request) {
  askers_.at(connection_of(id) % askers_.size()) = connection_of(id);
  std::vector<Candidate> ranked = candidates();
  rank_for(request.client, ranked);
  const SentinelFacts facts = facts_of(ranked);
  const uint32_t number = master_number(facts.name, request.name).value_or(0);
  if (number != 0) numbered_.at(number - 1).askers.set(bit_of(request.client));
  const Candidate* const master = facts.master(number);
  if (master != nullptr && !hosts_.empty()) {
    if (number != 0) {
      numbered_.at(number - 1).daemons.insert_or_assign(master->id, *master);
    } else if (const auto host = hosts_.find({.ip = request.client.ip}); host != hosts_.end()) {
      host->second.told.insert_or_assign(master->id, *master);
    }
  }
  runtime_.reply(id, sentinel_answer(request, facts));
}

std::vector<std::string> Sentinel::summaries_for(const Address& client) const {
  std::vector<Candidate> ranked = candidates();
  rank_for(client, ranked);
  return master_summaries(facts_of(ranked));
}

void Sentinel::on_subscriber_changed(uint32_t connection, const SubscribeRequest& request) {
  const bool listens =
      broker_.listens(connection, kSwitchChannel) || broker_.listens(connection, kDownChannel);
  const auto known = subscribers_.find(connection);
  if (listens == (known != subscribers_.end())) return;
  if (!listens) {
    const auto host = hosts_.find(known->second);
    host->second.subscribers.erase(connection);
    if (host->second.subscribers.empty()) hosts_.erase(host);
    subscribers_.erase(known);
    if (!hosts_.empty()) return;
    for (NumberedMaster& master : numbered_) master.daemons.clear();
    return;
  }
  const bool is_first = hosts_.empty();
  const Address host = subscribers_[connection] = {.ip = request.client.ip};
  Subscriber& subscriber = hosts_[host].subscribers[connection] = {
      .has_asked = askers_.at(connection % askers_.size()) == connection,
      .is_sentinel_port = request.is_sentinel_port};
  const std::vector<Candidate> all = candidates();
  const Candidate* const daemon = choose_for(host, all);
  if (daemon == nullptr) return;
  subscriber.daemons.emplace(daemon->id, *daemon);
  if (!is_first) return;
  for (uint32_t number = 1; number <= kNumberedMasters; ++number)
    gather(number, *choose_for_number(number, all));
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
  if (std::ranges::none_of(all, &Candidate::serves)) return;
  for (auto& [address, host] : hosts_) redirect(host, *choose_for(address, all));
  for (uint32_t number = 1; number <= kNumberedMasters; ++number)
    gather(number, *choose_for_number(number, all));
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

SentinelFacts Sentinel::facts_of(std::span<const Candidate> ranked) const {
  return {.name = runtime_.config.sentinel_name,
          .self = cluster_.self,
          .epoch = runtime_.metrics.epoch,
          .ranked = ranked};
}

bool Sentinel::has_gone(const Candidate& daemon) const {
  const std::optional<Candidate> now = candidate_of(cluster_, daemon.id, runtime_.now.at);
  return !now || !now->serves || now->host != daemon.host || now->port != daemon.port;
}

bool Sentinel::is_only_silent(const Candidate& daemon) const {
  const std::optional<Candidate> now = candidate_of(cluster_, daemon.id, runtime_.now.at);
  return now && now->is_silent && !has_gone(daemon);
}

Sentinel::Daemons Sentinel::take_gone(Daemons& daemons) const {
  Daemons gone;
  std::erase_if(daemons,
                [&](const auto& one) { return has_gone(one.second) && gone.insert(one).second; });
  return gone;
}

void Sentinel::redirect(Host& host, const Candidate& next) {
  const std::string& name = runtime_.config.sentinel_name;
  const Daemons gone_of_host = take_gone(host.told);
  for (auto& [connection, subscriber] : host.subscribers) {
    if (subscriber.has_asked && subscriber.daemons.empty()) tell_all_masters(connection, next);
    const Daemons gone = take_gone(subscriber.daemons);
    Daemons down = gone;
    down.insert(gone_of_host.begin(), gone_of_host.end());
    for (const Candidate& one : down | std::views::values)
      broker_.tell(connection, kDownChannel, master_words(name, one));
    if (!gone.empty()) {
      broker_.tell(connection, kSwitchChannel, switch_words(name, gone.begin()->second, next));
      subscriber.daemons.clear();
    }
    if (subscriber.has_asked || subscriber.daemons.empty())
      subscriber.daemons.insert_or_assign(next.id, next);
  }
}

// A subscriber that has asked in vain does not ask again, and its daemon may never come back. The
// old address is unknown, so each message has the new one twice.
void Sentinel::tell_all_masters(uint32_t connection, const Candidate& next) {
  const std::vector<Candidate> all = candidates();
  for (uint32_t number = 0; number <= kNumberedMasters; ++number) {
    const Candidate& daemon = number == 0 ? next : *choose_for_number(number, all);
    broker_.tell(connection, kSwitchChannel,
                 switch_words(master_name(runtime_.config.sentinel_name, number), daemon, daemon));
  }
}

// Announces the daemon of a numbered master if some of its clients may be at another. They are left
// at one that is only silent, since most of those answer again.
void Sentinel::gather(uint32_t number, const Candidate& next) {
  NumberedMaster& master = numbered_.at(number - 1);
  if (master.daemons.empty()) master.daemons.emplace(next.id, next);
  const auto stray = std::ranges::find_if(master.daemons, [&](const auto& one) {
    return one.first == next.id ? has_gone(one.second) : !is_only_silent(one.second);
  });
  if (stray == master.daemons.end()) return;
  const Candidate from = stray->second;
  master.daemons = {{next.id, next}};
  const std::string name = master_name(runtime_.config.sentinel_name, number);
  const bool is_down = has_gone(from);
  for (const auto& [connection, host] : subscribers_) {
    // node-redis hears only +sdown, and then asks again whatever the name. It may drop a sound
    // connection for the answer, so programs of other masters are spared that message.
    if (is_down && master.askers[bit_of(host)])
      broker_.tell(connection, kDownChannel, master_words(name, from));
    broker_.tell(connection, kSwitchChannel, switch_words(name, from, next));
  }
}

size_t Sentinel::bit_of(const Address& client) {
  return XXH3_64bits(client.ip.data(), client.ip.size()) % kAskerBits;
}

// A library that listens to one Sentinel only then asks again, and moves on to another.
void Sentinel::send_subscribers_away() {
  const std::optional<Candidate> self = candidate_of(cluster_, cluster_.self, runtime_.now.at);
  if (!self) return;
  for (const auto& [address, host] : hosts_) {
    for (const auto& [connection, subscriber] : host.subscribers) {
      const uint16_t port = subscriber.is_sentinel_port ? self->sentinel_port : self->port;
      const Candidate& daemon =
          subscriber.daemons.empty() ? *self : subscriber.daemons.begin()->second;
      broker_.tell(connection, kDownChannel,
                   std::format("sentinel {} {} {} @ {} {}", self->name, self->host, port,
                               runtime_.config.sentinel_name, host_and_port(daemon)));
    }
  }
}

}  // namespace torc::node
