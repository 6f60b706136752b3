// The runtime and the states of a Node, for tests of single parts.
#pragma once

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/disk_state.h"
#include "daemon/node/base/health_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/base/time_state.h"

namespace torc::node {

struct NodeContext {
  NodeContext(Env& env, const NodeConfig& config) : runtime(env, config, cluster, time, disk) {}

  Runtime runtime;
  ClusterState cluster{runtime.config};
  TimeState time{runtime.now, cluster};
  HealthState health{cluster};
  DiskState disk{cluster};
};

}  // namespace torc::node
