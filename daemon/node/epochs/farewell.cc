#include "daemon/node/epochs/farewell.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/state/owners.h"

namespace torc::node {

void Farewell::begin(std::shared_ptr<const membership::Topology> topology) {
  if (cluster_.dismissal != nullptr && cluster_.dismissal->epoch() >= topology->epoch()) return;
  cluster_.dismissal = std::move(topology);
  holders_.clear();
  is_done_ = false;
  groups_ = {membership::voters(*cluster_.dismissal)};
  // A newcomer may be removed before it has its first view.
  const auto after = ClusterView::build(cluster_.dismissal);
  cluster_.dismissal_view = nullptr;
  if (cluster_.view != nullptr && after) {
    // An epoch that removes by force, or replaces an old copy, need not descend from the view.
    const pb::RemovedMember* const removed = cluster_.dismissal->find_removed(cluster_.self);
    const ClusterView& view = *cluster_.view;
    if (removed != nullptr && !removed->by_force() && removed->epoch() > view.epoch() &&
        !cluster_.dismissal->contradicts(view.epoch(), view.digest())) {
      cluster_.dismissal_view = *after;
    }
    for (uint32_t partition = 0; partition < cluster_.view->partitions(); ++partition) {
      if (!contains(cluster_.view->owners(partition), cluster_.self)) continue;
      const auto owners = (*after)->owners(partition);
      groups_.emplace(owners.begin(), owners.end());
    }
  }
  runtime_.env.log(
      LogLevel::kWarning,
      "epoch " + std::to_string(cluster_.dismissal->epoch()) +
          " no longer names this daemon, which stops once enough of the others hold it");
  runtime_.deadlines.cancel(timer_);
  tell();
}

void Farewell::tell() {
  pb::Envelope record;
  *record.mutable_topology() = cluster_.dismissal->record();
  for (const NodeId member : membership::electorate(*cluster_.dismissal)) {
    if (!holders_.contains(member))
      runtime_.send(cluster_.address_of(member), Channel::kStream, record);
  }
  timer_ = runtime_.deadlines.set(runtime_.now.at + kTellAgain, *this, 0);
}

void Farewell::on_addresses(const pb::MemberAddresses& told) {
  if (cluster_.dismissal == nullptr) return;
  for (const pb::MemberAddresses::Member& member : told.members()) {
    const NodeId id{member.id()};
    const Address address = Address::from_bytes(member.peer());
    if (address && cluster_.dismissal->find(id) != nullptr)
      cluster_.dismissal_addresses[id] = address;
  }
}

void Farewell::on_held(NodeId voter, uint64_t epoch) {
  if (cluster_.dismissal == nullptr || epoch < cluster_.dismissal->epoch()) return;
  if (cluster_.dismissal->find(voter) == nullptr || !holders_.insert(voter).second) return;
  if (!is_held_by_enough()) return;
  runtime_.deadlines.cancel(std::exchange(timer_, 0));
  is_done_ = true;
}

bool Farewell::is_held_by_enough() const {
  const auto holds = [this](NodeId id) { return holders_.contains(id); };
  // On an old copy of its disk, this daemon may run where its successor would have to answer.
  const auto may_answer = [&](NodeId id) {
    return holds(id) || cluster_.named_in_topology(id) != nullptr ||
           cluster_.address_of(id) != runtime_.config.peer;
  };
  return std::ranges::all_of(groups_, [&](const std::vector<NodeId>& group) {
    const auto size = static_cast<size_t>(std::ranges::count_if(group, may_answer));
    const auto held = static_cast<size_t>(std::ranges::count_if(group, holds));
    return size == 0 || held >= membership::majority_of(size);
  });
}

void Farewell::on_deadline(uint64_t /*cookie*/) {
  tell();
}

}  // namespace torc::node
