#include "daemon/node/repair/purge_hold.h"

#include <algorithm>
#include <chrono>

namespace torc::node {

void PurgeHold::on_gossip(const pb::Envelope& message) {
  const NodeId from{message.from()};
  if (context_.named_in_topology(from) == nullptr) return;
  told_[from] = message.kept_hlc() != 0 ? message.kept_hlc() : message.hlc();
}

void PurgeHold::on_view_changed() {
  std::erase_if(told_,
                [this](const auto& of) { return context_.named_in_topology(of.first) == nullptr; });
}

bool PurgeHold::lacks_room(NodeId member) const {
  if (member == context_.self) return context_.is_disk_low;
  const auto told = context_.refusals.find(member);
  return told != context_.refusals.end() && told->second.values && context_.is_live(member);
}

uint64_t PurgeHold::limit() const {
  const uint64_t clock = context_.clock();
  uint64_t oldest = context_.kept_hlc != 0 ? std::min(context_.kept_hlc, clock) : clock;
  for (const pb::TopologyMember& member : context_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (lacks_room(id)) return clock;
    if (id == context_.self) continue;
    const auto told = told_.find(id);
    oldest = std::min(oldest, told != told_.end() ? told->second : 0);
  }
  const auto hold =
      std::chrono::duration_cast<std::chrono::milliseconds>(context_.config.repair.purge_hold);
  return clock - std::min(clock - oldest, storage::Hlc::from_ms(hold.count()));
}

}  // namespace torc::node
