#include "daemon/node/operators/durability_reply.h"

#include <algorithm>
#include <cstddef>
#include <string>

namespace torc::node {
namespace {

size_t fewest_owners(const placement::RingSnapshot& ring) {
  size_t fewest = ring.replication();
  for (uint32_t partition = 0; partition < ring.partitions(); ++partition)
    fewest = std::min(fewest, ring.owners(partition).size());
  return fewest;
}

}  // namespace

int64_t last_save_seconds(int64_t now_ms, bool syncs_each_write) {
  return now_ms / 1000 - (syncs_each_write ? 0 : 1);
}

Reply durability_reply(const ClusterView& view, int64_t now_ms, const DurabilityRequest& request) {
  if (request.verb == DurabilityRequest::Verb::kLastSave)
    return IntegerReply{last_save_seconds(now_ms, request.syncs_each_write)};
  // While data moves, a key may be in either ring.
  const size_t owners = std::min(fewest_owners(view.source_ring()), fewest_owners(view.ring()));
  const int64_t replicas = std::min<int64_t>(static_cast<int64_t>(owners / 2), request.copies - 1);
  if (request.verb == DurabilityRequest::Verb::kStored) return IntegerReply{replicas};
  if (!request.syncs_each_write) return TextReply{"*2\r\n:0\r\n:0\r\n"};
  return TextReply{"*2\r\n:1\r\n:" + std::to_string(replicas) + "\r\n"};
}

}  // namespace torc::node
