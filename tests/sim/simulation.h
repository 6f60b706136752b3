// Simulation: one run from one seed: a cluster forms, clients work while faults happen, all faults
// end, and the guarantees are checked. The same seed and options always give the same trace hash. A
// run is a function; a process can make any number of runs.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/cluster.h"
#include "tests/sim/faults.h"
#include "tests/sim/simulation_figures.h"
#include "tests/sim/verdict.h"

namespace torc::sim {

struct SimulationOptions {
  size_t nodes = 3;
  FaultSet faults = FaultSet::all();
  Duration time = std::chrono::seconds(30);  // of clients at work while faults strike
  PlantedBug bug = PlantedBug::kNone;
  node::RuleSet rules{};
  // Operators change the topology meanwhile.
  bool topology = false;
  // Instead machines die, return and arrive, and the autopilot sees to it. Needs 3 nodes.
  bool autopilot = false;
  // Many changes and many requests for few keys, so that they meet more often.
  bool restless = false;
  // Other cuts end before the daemons have found them.
  bool lasting_cuts = false;
  // Some clients use causal keys, which they do in every fifth run anyway.
  bool causal = false;
  // Some send every kind of command, likewise.
  bool atomic = false;
  // Some run transactions over several keys, likewise.
  bool transactions = false;
  // Some push jobs, and others block for them, likewise.
  bool queues = false;
  bool flushes = false;
  // Some fill databases that have a limit, likewise; never while the cluster is upgraded.
  bool caches = false;
  // The cluster begins with the previous release, likewise; not while its topology changes.
  bool upgrade = false;
  // The cluster has the policy grouped, likewise; never while it is upgraded.
  bool grouped = false;
  bool verbose = false;
  // Every write reads what it replaces. The run is the same to the byte.
  bool joins_all_writes = false;
};

struct SimulationResult {
  Outcome outcome = Outcome::kClean;
  std::string message;  // why it is not clean
  uint64_t trace_hash = 0;
  SimulationFigures figures;
};

SimulationResult simulate(uint64_t seed, const SimulationOptions& options);

}  // namespace torc::sim
