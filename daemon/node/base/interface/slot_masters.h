// SlotMasters: the cluster as the clients of a Redis Cluster are told of it: its nodes, and the
// master of each slot (slots/README.md). The Node makes a new one for each change. A table is never
// changed afterwards, so any thread may read it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "membership/node_id.h"
#include "placement/compat/redis_slots.h"

namespace torc::node {

struct SlotMasters {
  struct Member {
    NodeId id{};
    std::string host{};  // a name, or an IP address without brackets
    uint16_t port = 0;

    bool operator==(const Member&) const = default;
  };
  struct Partition {
    uint16_t master = 0;     // its place in `members`
    bool redirects = false;  // commands on its keys are answered with MOVED

    bool operator==(const Partition&) const = default;
  };

  std::vector<Member> members{Member()};           // this daemon is the first
  std::vector<Partition> partitions{Partition()};  // each has equally many slots, in their order
  uint64_t epoch = 0;
  // False while this daemon may be wrong about which members live. Clients then ask another one.
  bool is_trusted = false;

  uint32_t slots_per_partition() const {
    return placement::compat::kRedisSlots / static_cast<uint32_t>(partitions.size());
  }
  // Whether this daemon is the master of the partition.
  bool is_own(uint32_t partition) const { return partitions[partition].master == 0; }
  // Returns the member that MOVED names for the slot, or null if its commands run here.
  const Member* redirect_for(uint16_t slot) const {
    const Partition& partition = partitions[slot / slots_per_partition()];
    return partition.redirects ? &members[partition.master] : nullptr;
  }

  bool operator==(const SlotMasters&) const = default;
};

}  // namespace torc::node
