#include "daemon/node/epochs/seed_caller.h"

#include <algorithm>

namespace torc::node {

void SeedCaller::on_deadline(uint64_t /*cookie*/) {
  call();
  context_.deadlines.set(context_.now.at + wait_, *this, 0);
  wait_ = std::min(wait_ * 2, kLongestWait);
}

void SeedCaller::call() {
  const auto& members = context_.view->topology().body().members();
  const bool is_whole = std::ranges::all_of(members, [this](const pb::TopologyMember& member) {
    return context_.is_live({member.id()});
  });
  // Its disk may be from before the others joined, and they cannot call it at a new address.
  const bool may_be_old = members.size() == 1 && wait_ <= kAloneWaitMax;
  for (const Address& seed : context_.config.join) {
    if ((!is_whole || may_be_old) && seed != context_.config.peer && !is_met(seed))
      context_.gossip->greet(seed);
  }
}

bool SeedCaller::is_met(const Address& seed) const {
  const auto& members = context_.view->topology().body().members();
  return std::ranges::any_of(members, [&](const pb::TopologyMember& member) {
    const NodeId id{member.id()};
    return context_.is_live(id) && context_.address_of(id) == seed;
  });
}

}  // namespace torc::node
