#include "daemon/node/repair/purge_hold.h"

#include <algorithm>

namespace torc::node {

void PurgeHold::on_gossip(const pb::Envelope& message) {
  note({message.from()}, message.kept_hlc() != 0 ? message.kept_hlc() : message.hlc());
}

void PurgeHold::note(NodeId member, uint64_t hlc) {
  const auto known = holds_.find(member);
  if (known != holds_.end() && known->second.hlc != hlc) known->second = {hlc, context_.now.at};
}

void PurgeHold::on_view_changed() {
  std::erase_if(holds_,
                [this](const auto& of) { return context_.named_in_topology(of.first) == nullptr; });
  for (const pb::TopologyMember& member : context_.view->topology().body().members())
    holds_.try_emplace({member.id()}, Hold{.since = context_.now.at});
}

bool PurgeHold::lacks_room(NodeId member) const {
  if (member == context_.self) return context_.is_disk_low;
  const auto told = context_.refusals.find(member);
  return told != context_.refusals.end() && told->second.values && context_.is_live(member);
}

uint64_t PurgeHold::limit() {
  const uint64_t clock = context_.clock();
  note(context_.self, context_.kept_hlc != 0 ? context_.kept_hlc : clock);
  uint64_t oldest = clock;
  for (const auto& [member, hold] : holds_) {
    if (lacks_room(member)) return clock;
    if (context_.now.at - hold.since < context_.config.repair.purge_hold)
      oldest = std::min(oldest, hold.hlc);
  }
  return oldest;
}

}  // namespace torc::node
