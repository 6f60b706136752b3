// Where a Redis keeps keys that one SCAN does not find: in its other databases, and at the other
// masters of a Redis Cluster. Reads the answers to INFO and CLUSTER NODES. Pure.
#pragma once

#include <bitset>
#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/endpoint.h"

namespace torc::ctl {

// The number of keys, by the number of the database.
using KeysByDatabase = std::map<uint32_t, uint64_t>;
KeysByDatabase read_keyspace(std::string_view info);

using RedisSlots = std::bitset<16384>;

struct RedisMaster {
  std::string id;
  MemberAddress address;
  RedisSlots slots{};
  bool has_answered = false;  // it is the node that was asked
  bool moves_slots = false;   // only that node tells it
};

// The masters that have slots, from the answer to CLUSTER NODES.
std::expected<std::vector<RedisMaster>, std::string> read_masters(std::string_view nodes);

// Whether `master`, whose own view is now `told`, has the same slots and moves none. Otherwise keys
// may have gone to a master that was read before.
bool has_kept_slots(const RedisMaster& master, const std::vector<RedisMaster>& told);

}  // namespace torc::ctl
