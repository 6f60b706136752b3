// Which members take part in a Comparer's rounds, and which of them runs those of a partition.
#include <algorithm>
#include <utility>

#include "daemon/node/repair/comparer.h"

namespace torc::node {

void Comparer::on_liveness_changed() {
  std::vector<NodeId> living;
  for (const pb::TopologyMember& member : context_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (takes_part(id)) living.push_back(id);
  }
  if (living == living_) return;
  living_ = std::move(living);
  // A dead owner does not purge, and the others would wait for it.
  std::erase_if(to_purge_, [this](const Round& round) {
    return round.owners != living_owners(round.partition);
  });
  if (round_ && round_->owners != living_owners(round_->partition)) finish(false);
  suspect_all();
}

void Comparer::on_links_probed() {
  auto cuts = context_.others_without_streams;
  if (!context_.without_streams.empty()) cuts[context_.self] = context_.without_streams;
  if (cuts == cuts_) return;
  cuts_ = std::move(cuts);
  suspect_all();
}

bool Comparer::takes_part(NodeId member) const {
  if (member == context_.self) return !context_.is_doubtful;
  return context_.is_live(member) && !context_.doubtful_members.contains(member);
}

bool Comparer::is_mine(uint32_t partition) const {
  const ClusterView& view = *context_.view;
  if (!view.is_settled(partition)) return false;
  const auto owners = view.owners(partition);
  NodeId first;
  for (const NodeId owner : owners) {
    if (!takes_part(owner)) continue;
    // By either end: what a member behind a cut has told is old.
    const auto is_cut = [&](NodeId other) {
      return context_.cuts_of(owner).contains(other) || context_.cuts_of(other).contains(owner);
    };
    if (std::ranges::none_of(owners, is_cut)) return owner == context_.self;
    if (!first) first = owner;
  }
  return first == context_.self;
}

std::vector<NodeId> Comparer::living_owners(uint32_t partition) const {
  std::vector<NodeId> living;
  for (const NodeId owner : context_.view->owners(partition)) {
    if (takes_part(owner)) living.push_back(owner);
  }
  return living;
}

}  // namespace torc::node
