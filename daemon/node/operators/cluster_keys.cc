#include "daemon/node/operators/cluster_keys.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "daemon/node/base/owners.h"
#include "daemon/node/base/partition_set.h"

namespace torc::node {

using storage::KeyTally;

void tell_counts(const ClusterView& view, NodeId member, const storage::CountKeysResult& counts,
                 pb::StatusReply& reply) {
  if (!counts.all) return;
  pb::KeyCounts& told = *reply.mutable_counts();
  told.set_all_keys(counts.all->keys);
  told.set_all_expiring(counts.all->expiring);
  PartitionSet counted(view.partitions());
  for (const auto& [partition, tally] : counts.counted) {
    if (!contains(view.owners(partition), member)) continue;
    counted.insert(partition);
    told.add_keys(tally.keys);
    told.add_expiring(tally.expiring);
  }
  told.set_counted(counted.bytes());
}

bool has_enough_counts(const ClusterView& view, const StatusOperation::Replies& replies) {
  const auto has_told = [&](NodeId owner) {
    const auto reply = replies.find(owner);
    return reply != replies.end() && reply->second.has_counts();
  };
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    const auto owners = view.owners(partition);
    if (std::cmp_less(2 * std::ranges::count_if(owners, has_told), owners.size())) return false;
  }
  return true;
}

std::optional<KeyTally> cluster_keys(const ClusterView& view,
                                     const StatusOperation::Replies& replies) {
  const auto owned = view.owned_counts();
  std::vector<std::vector<KeyTally>> by_partition(view.partitions());
  KeyTally in_copies;
  uint64_t copies = 0;
  for (const auto& [member, reply] : replies) {
    if (!reply.has_counts() || !owned.contains(member)) continue;
    const pb::KeyCounts& told = reply.counts();
    in_copies += {.keys = told.all_keys(), .expiring = told.all_expiring()};
    copies += owned.at(member);
    int at = 0;
    for (const uint32_t partition : PartitionSet(told.counted(), view.partitions()).partitions()) {
      if (at == std::min(told.keys_size(), told.expiring_size())) break;
      by_partition[partition].push_back({.keys = told.keys(at), .expiring = told.expiring(at)});
      ++at;
    }
  }
  if (copies == 0) return std::nullopt;
  KeyTally all;
  uint64_t uncounted = 0;
  for (std::vector<KeyTally>& tallies : by_partition) {
    std::ranges::sort(tallies);
    if (tallies.empty()) {
      ++uncounted;
    } else {
      all += tallies[tallies.size() / 2];
    }
  }
  return all += in_copies.scaled(uncounted, copies);
}

}  // namespace torc::node
