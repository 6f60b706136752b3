#include "daemon/node/sentinel/candidates.h"

#include <xxhash.h>

#include <algorithm>
#include <tuple>
#include <utility>

namespace torc::node {

namespace {

std::string ip_text_of(const Address& address) {
  std::string text = address.to_string();
  text.erase(text.rfind(':'));
  std::erase_if(text, [](char c) { return c == '[' || c == ']'; });
  return text;
}

// The lowest is the best. It goes by the name, which a member's replacement inherits.
auto order_by(uint64_t seed) {
  return [seed](const Candidate& one) {
    return std::tuple(!one.serves, one.is_silent, one.is_marginal, one.is_private,
                      XXH3_64bits_withSeed(one.name.data(), one.name.size(), seed), one.id.value);
  };
}

uint64_t seed_of(const Address& client) {
  return XXH3_64bits(client.ip.data(), client.ip.size());
}

const Candidate* choose_by(uint64_t seed, std::span<const Candidate> candidates) {
  const auto best = std::ranges::min_element(candidates, {}, order_by(seed));
  return best != candidates.end() && best->serves ? &*best : nullptr;
}

}  // namespace

std::optional<Candidate> candidate_of(const ClusterState& cluster, NodeId member, Instant now) {
  const pb::TopologyMember* const named = cluster.named_in_topology(member);
  const membership::MemberInfo* const heard = cluster.gossiped_about(member);
  const Address client = cluster.client_address_of(member);
  if (named == nullptr || heard == nullptr || !client) return std::nullopt;
  return Candidate{.id = member,
                   .name = named->name(),
                   .host = heard->client_host.empty() ? ip_text_of(client) : heard->client_host,
                   .port = client.port,
                   .sentinel_port = heard->sentinel_port,
                   .serves = membership::is_live(heard->liveness) && !heard->is_unready,
                   .is_silent = heard->liveness == membership::Liveness::kSuspect &&
                                now - heard->since >= kSuspectPatience,
                   .is_marginal = named->role() != pb::ACTIVE || named->out(),
                   .is_private = is_for_own_machine(client, cluster.address_of(member))};
}

std::vector<Candidate> candidates_of(const ClusterState& cluster, Instant now) {
  std::vector<Candidate> candidates;
  for (const pb::TopologyMember& member : cluster.view->topology().body().members()) {
    if (auto candidate = candidate_of(cluster, {member.id()}, now))
      candidates.push_back(*std::move(candidate));
  }
  return candidates;
}

void rank_for(const Address& client, std::span<Candidate> candidates) {
  std::ranges::sort(candidates, {}, order_by(seed_of(client)));
}

const Candidate* choose_for(const Address& client, std::span<const Candidate> candidates) {
  return choose_by(seed_of(client), candidates);
}

const Candidate* choose_for_number(uint32_t number, std::span<const Candidate> candidates) {
  const std::string digits = std::to_string(number);
  return choose_by(XXH3_64bits(digits.data(), digits.size()), candidates);
}

}  // namespace torc::node
