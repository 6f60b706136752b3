#include "daemon/node/repair/purge_hold.h"

#include <algorithm>

namespace torc::node {

void PurgeHold::on_gossip(const pb::Envelope& message) {
  note({message.from()}, message.kept_hlc() != 0 ? message.kept_hlc() : message.hlc());
}

void PurgeHold::note(NodeId member, uint64_t hlc) {
  const auto known = holds_.find(member);
  if (known != holds_.end() && known->second.hlc != hlc) known->second = {hlc, runtime_.now.at};
}

void PurgeHold::on_view_changed() {
  const ClusterView& view = *cluster_.view;
  std::erase_if(holds_, [&](const auto& of) { return !view.counts(of.first); });
  for (const pb::TopologyMember& member : view.topology().body().members()) {
    if (view.counts({member.id()}))
      holds_.try_emplace({member.id()}, Hold{.since = runtime_.now.at});
  }
}

bool PurgeHold::lacks_room(NodeId member) const {
  if (member == cluster_.self) return disk_.is_disk_low;
  const auto told = health_.refusals.find(member);
  return told != health_.refusals.end() && told->second.values && cluster_.is_live(member);
}

uint64_t PurgeHold::limit() {
  const uint64_t clock = runtime_.clock();
  note(cluster_.self, disk_.kept_hlc != 0 ? disk_.kept_hlc : clock);
  uint64_t oldest = clock;
  for (const auto& [member, hold] : holds_) {
    if (lacks_room(member)) return clock;
    if (runtime_.now.at - hold.since < runtime_.config.repair.purge_hold)
      oldest = std::min(oldest, hold.hlc);
  }
  return oldest;
}

}  // namespace torc::node
