// Shape: what a seed makes of a run before it begins: the cluster, and what its clients and
// operators are like. Pure. Used by the simulation.
#pragma once

#include <cstdint>

#include "tests/sim/cluster.h"
#include "tests/sim/operators.h"
#include "tests/sim/simulation.h"
#include "tests/sim/workload.h"

namespace torc::sim {

struct Shape {
  ClusterOptions cluster;
  WorkloadConfig workload;
  OperatorsConfig operators;
  size_t causal_clients;
  size_t atomic_clients;
  size_t transaction_clients = 0;
  size_t queue_workers = 0;
  size_t flush_clients = 0;
  size_t cache_clients = 0;
  bool is_upgraded = false;
};

Shape shape_of(uint64_t seed, const SimulationOptions& options);

}  // namespace torc::sim
