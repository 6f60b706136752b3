#include "daemon/node/operators/cluster_keys.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "daemon/node/base/state/owners.h"
#include "daemon/node/base/state/partition_set.h"

namespace torc::node {

using storage::KeyTally;

namespace {

void tell_shares(const KeyTally& tally, std::optional<uint32_t> place, pb::KeyCounts& told) {
  for (const auto& [database, share] : tally.others) {
    pb::KeyCounts::Share& added = *told.add_shares();
    if (place) added.set_place(*place);
    added.set_database(database);
    added.set_keys(share.keys);
    added.set_expiring(share.expiring);
    added.set_bytes(share.bytes);
  }
}

// That of all its partitions, and then those of the counted ones.
std::vector<KeyTally> tallies_in(const pb::KeyCounts& told) {
  std::vector<KeyTally> tallies{
      {.keys = told.all_keys(), .expiring = told.all_expiring(), .bytes = told.all_bytes()}};
  for (int i = 0; i < std::min(told.keys_size(), told.expiring_size()); ++i) {
    tallies.push_back({.keys = told.keys(i),
                       .expiring = told.expiring(i),
                       .bytes = i < told.bytes_size() ? told.bytes(i) : 0});
  }
  for (const pb::KeyCounts::Share& share : told.shares()) {
    const size_t at = share.has_place() ? size_t{share.place()} + 1 : 0;
    if (at < tallies.size() && share.database() != 0)
      tallies[at].others[share.database()] = {share.keys(), share.expiring(), share.bytes()};
  }
  return tallies;
}

}  // namespace

void tell_counts(const ClusterView& view, NodeId member, const storage::CountKeysResult& counts,
                 pb::StatusReply& reply) {
  if (!counts.all) return;
  pb::KeyCounts& told = *reply.mutable_counts();
  told.set_all_keys(counts.all->keys);
  told.set_all_expiring(counts.all->expiring);
  told.set_all_bytes(counts.all->bytes);
  tell_shares(*counts.all, std::nullopt, told);
  PartitionSet counted(view.partitions());
  for (const auto& [partition, tally] : counts.counted) {
    if (!contains(view.owners(partition), member)) continue;
    counted.insert(partition);
    tell_shares(tally, static_cast<uint32_t>(told.keys_size()), told);
    told.add_keys(tally.keys);
    told.add_expiring(tally.expiring);
    told.add_bytes(tally.bytes);
  }
  told.set_counted(counted.bytes());
}

bool has_enough_counts(const ClusterView& view, const StatusReplies& replies) {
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

std::optional<KeyTally> cluster_keys(const ClusterView& view, const StatusReplies& replies,
                                     const SlotMasters* masters) {
  const auto owned = view.owned_counts();
  std::vector<std::vector<KeyTally>> by_partition(view.partitions());
  KeyTally in_copies;
  uint64_t copies = 0;
  for (const auto& [member, reply] : replies) {
    if (!reply.has_counts() || !owned.contains(member)) continue;
    const pb::KeyCounts& told = reply.counts();
    std::vector<KeyTally> tallies = tallies_in(told);
    in_copies += tallies.front();
    copies += owned.at(member);
    size_t at = 1;
    for (const uint32_t partition : PartitionSet(told.counted(), view.partitions()).partitions()) {
      if (at == tallies.size()) break;
      by_partition[partition].push_back(std::move(tallies[at++]));
    }
  }
  if (copies == 0) return std::nullopt;
  KeyTally all;
  uint64_t uncounted = 0;
  for (uint32_t partition = 0; partition < view.partitions(); ++partition) {
    if (masters != nullptr && !masters->is_own(partition)) continue;
    std::vector<KeyTally>& tallies = by_partition[partition];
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
