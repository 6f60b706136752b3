#include "daemon/node/slots/slot_directory.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "daemon/node/sentinel/candidates.h"

namespace torc::node {
namespace {

// The members that can be masters, each with its place in SlotMasters::members.
using MasterPlaces = std::map<NodeId, uint16_t>;

// Lists the members that serve at a cluster port. If none is ready, as when all disks are full, the
// living ones are listed, since a client must still be able to connect.
MasterPlaces list_members(const ClusterState& cluster, Instant now, SlotMasters& table) {
  std::vector<Candidate> all = candidates_of(cluster, now);
  const auto port_of = [&](const Candidate& one) {
    return cluster.gossiped_about(one.id)->cluster_port;
  };
  std::erase_if(all, [&](const Candidate& one) {
    return one.id != cluster.self &&
           (port_of(one) == 0 || one.is_private || !cluster.is_live(one.id));
  });
  const bool is_any_ready = std::ranges::any_of(all, &Candidate::serves);
  MasterPlaces places;
  for (const Candidate& one : all) {
    const SlotMasters::Member member{one.id, one.host, port_of(one)};
    const bool is_self = one.id == cluster.self;
    if (is_self) table.members.front() = member;
    if (is_any_ready && !one.serves) continue;
    places[one.id] = is_self ? 0 : static_cast<uint16_t>(table.members.size());
    if (!is_self) table.members.push_back(member);
  }
  return places;
}

// If no owner is listed, another member takes the commands: some libraries refuse the whole cluster
// when they cannot connect to one master.
MasterPlaces::const_iterator choose_master(std::span<const NodeId> owners,
                                           const MasterPlaces& places) {
  for (const NodeId owner : owners) {
    if (const auto listed = places.find(owner); listed != places.end()) return listed;
  }
  const auto next = places.upper_bound(owners.empty() ? NodeId() : owners.front());
  return next != places.end() ? next : places.begin();
}

}  // namespace

bool SlotDirectory::renew(bool serves, bool trusts_view) {
  has_news_ = false;
  serves_ = serves;
  trusts_view_ = trusts_view;
  const ClusterView& view = *cluster_.view;
  if (!view.follows_slots()) {
    runtime_.env.stop(ExitCode::kRefused, kNeedsSlotsWords);
    return false;
  }

  const Instant now = runtime_.now.at;
  auto table = std::make_shared<SlotMasters>();
  const MasterPlaces places = list_members(cluster_, now, *table);
  if (places.empty()) return false;  // Gossip has not started yet.
  table->epoch = view.layout_epoch();
  table->is_trusted = trusts_view;
  table->partitions.resize(view.partitions());
  tenures_.resize(view.partitions());
  bool begins_to_redirect = false;
  Instant next_change = kNever;
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    const auto [master, place] = *choose_master(view.owners(partition), places);
    Tenure& tenure = tenures_[partition];
    if (tenure.master != master) tenure = {master, now};
    const Instant stands_at = tenure.since + kRedirectDelay;
    if (stands_at > now) next_change = std::min(next_change, stands_at);
    // Only an owner is named. That one redirects only to an earlier owner, so there is no loop.
    const bool is_other_owner = master != cluster_.self && contains(view.owners(partition), master);
    const bool redirects = serves && trusts_view && is_other_owner && stands_at <= now;
    table->partitions[partition] = {place, redirects};
    // A master has stood for some time, so there is an earlier table.
    begins_to_redirect |= redirects && !cluster_.masters->partitions[partition].redirects;
  }

  runtime_.deadlines.cancel(std::exchange(timer_, 0));
  if (next_change != kNever) timer_ = runtime_.deadlines.set(next_change, *this, 0);
  if (cluster_.masters == nullptr || *cluster_.masters != *table) {
    cluster_.masters = std::move(table);
    runtime_.env.set_slot_masters(cluster_.masters);
  }
  return begins_to_redirect;
}

}  // namespace torc::node
