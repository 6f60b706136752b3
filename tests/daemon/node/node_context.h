// The runtime and the states of a Node, for tests of single parts.
#pragma once

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/base/state/time_state.h"

namespace torc::node {

struct NodeContext {
  // The runtime only keeps references to the states, which are made after it.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif
  NodeContext(Env& env, const NodeConfig& config) : runtime(env, config, cluster, time, disk) {}
#pragma GCC diagnostic pop

  // The cluster's time is the wall clock as it reads now, and goes on with the monotonic one.
  void know_time() {
    const int64_t ahead_ms = runtime.now.wall_ms - runtime.monotonic_ms();
    time.cluster_ahead = {ahead_ms, ahead_ms};
    time.is_searching = false;
  }

  Runtime runtime;
  ClusterState cluster{runtime.config};
  TimeState time{runtime.now};
  HealthState health{cluster};
  DiskState disk{cluster};
};

}  // namespace torc::node
