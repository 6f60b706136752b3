// TopologyHooks: what the data path tells the part that keeps the topology. A new view arrives as
// an input of its own. Called by Replica and Coordinator, as often as they like.
#pragma once

#include <cstdint>

#include "membership/address.h"

namespace torc::node {

class TopologyHooks {
 public:
  virtual ~TopologyHooks() = default;

  // The daemon at this address knows a newer epoch than the view's: it is to be pulled.
  virtual void behind(const Address& who_is_ahead, uint64_t epoch) = 0;
};

}  // namespace torc::node
