#include "daemon/node/operators/store_sizes.h"

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "placement/compat/redis_slots.h"

namespace torc::node {
namespace {

nlohmann::ordered_json slots_json(const ClusterView& view, uint32_t partition) {
  if (!view.follows_slots()) return {};
  const uint32_t each = placement::compat::kRedisSlots / view.partitions();
  return {partition * each, (partition + 1) * each - 1};
}

}  // namespace

BytesHeld bytes_to_send(const StatusReplies& replies) {
  BytesHeld held;
  for (const auto& [member, reply] : replies) {
    StoreBytes& store = held[member];
    store = {reply.uncompressed_bytes(), large_partitions_in(reply.large_partitions())};
    for (auto& [partition, bytes] : store.large) {
      const double share = static_cast<double>(bytes) /
                           static_cast<double>(std::max({reply.bytes(), bytes, uint64_t{1}}));
      bytes = static_cast<uint64_t>(share * static_cast<double>(store.all));
    }
  }
  return held;
}

nlohmann::ordered_json large_partitions_json(const ClusterView& view,
                                             const StatusReplies& replies) {
  BytesHeld held;
  for (const auto& [member, reply] : replies)
    held[member] = {reply.bytes(), large_partitions_in(reply.large_partitions())};
  const PartitionBytes sizes(view, held);
  const auto usual = static_cast<uint64_t>(sizes.usual().value_or(0));
  std::vector<std::pair<uint32_t, uint64_t>> largest(std::from_range, sizes.large());
  std::ranges::stable_sort(largest, std::greater(), &std::pair<uint32_t, uint64_t>::second);

  auto list = nlohmann::ordered_json::array();
  for (const auto& [partition, bytes] : largest) {
    if (bytes < kShownPartitionBytesMin || bytes / kShownPartitionFactor < usual) break;
    std::vector<std::string> owners;
    for (const NodeId owner : view.owners(partition)) owners.push_back(view.distinct_name(owner));
    list.push_back({{"partition", partition},
                    {"slots", slots_json(view, partition)},
                    {"bytes", bytes},
                    {"usual_bytes", usual},
                    {"owners", owners}});
  }
  return list;
}

}  // namespace torc::node
