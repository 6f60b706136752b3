// The ids and addresses of the members in the tests of a Node's parts. Plain values.
#pragma once

#include <cstdint>
#include <string>

#include "membership/address.h"
#include "membership/node_id.h"

namespace torc::node {

inline Address loopback(uint16_t port) {
  return *Address::parse("127.0.0.1:" + std::to_string(port));
}

// Member I of the test clusters: id 100+I, name nI, as scripts/cluster numbers them.
inline NodeId id_of(uint32_t i) {
  return {100 + i};
}
inline Address peer_of(uint32_t i) {
  return loopback(static_cast<uint16_t>(7100 + i));
}
inline Address client_of(uint32_t i) {
  return loopback(static_cast<uint16_t>(7000 + i));
}

}  // namespace torc::node
