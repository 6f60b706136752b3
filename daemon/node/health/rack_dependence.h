// RackDependence: the racks whose loss would leave keys or the voters without a majority, and what
// to change. It judges the layout, whoever runs now; during a move, the layout at its end. Pure.
#pragma once

#include <optional>
#include <string>

#include "daemon/node/base/state/cluster_view.h"

namespace torc::node {

struct RackDependence {
  std::string text;
  std::string advice;  // with commands in backticks
};

// Nullopt if any one rack may be lost, or no member names a rack.
std::optional<RackDependence> rack_dependence(const ClusterView& view);

}  // namespace torc::node
