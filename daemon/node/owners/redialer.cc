#include "daemon/node/owners/redialer.h"

namespace torc::node {

bool Redialer::redial(NodeId id) {
  if (cluster_.gossip == nullptr || cluster_.named_in_topology(id) == nullptr) return false;
  const auto [at, is_new] = attempts_.try_emplace(id);
  Attempt& attempt = at->second;
  if (is_new || runtime_.now.at - attempt.at >= kInterval) {
    attempt = {runtime_.now.at, false};
    cluster_.gossip->call(id, runtime_.now.at);
  }
  return !attempt.refused;
}

void Redialer::on_peer_lost(const Address& peer) {
  for (auto& [id, attempt] : attempts_) {
    if (cluster_.address_of(id) == peer) attempt.refused = true;
  }
}

}  // namespace torc::node
