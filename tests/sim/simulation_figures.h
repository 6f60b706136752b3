// SimulationFigures: sums of what happened in runs, so that one sees that something did. A plain
// value.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/atomic_workload.h"
#include "tests/sim/attrition.h"
#include "tests/sim/transaction_workload.h"

namespace torc::sim {

struct SimulationFigures {
  uint64_t puts = 0;
  uint64_t deletes = 0;
  uint64_t expires = 0;
  uint64_t gets_found = 0;
  uint64_t gets_absent = 0;  // gets_expired among them
  uint64_t gets_expired = 0;
  uint64_t causal_writes = 0;
  uint64_t causal_reads = 0;
  AtomicFigures atomic{};
  TransactionFigures transactions{};
  uint64_t jobs = 0;  // taken by blocking commands
  uint64_t flushes = 0;
  uint64_t evictions = 0;   // that clients have seen
  uint64_t over_limit = 0;  // writes that were refused for that
  uint64_t unavailable = 0;
  uint64_t timeouts = 0;
  uint64_t errors = 0;
  uint64_t unknown = 0;
  uint64_t plans = 0;
  uint64_t commits = 0;
  uint64_t plans_changed = 0;
  uint64_t changes_refused = 0;
  uint64_t changes_unavailable = 0;
  uint64_t changes_unknown = 0;
  uint64_t rejoined = 0;
  uint64_t aborted = 0;
  uint64_t disks_lost = 0;
  uint64_t disks_old = 0;
  AttritionFigures attrition{};
  uint64_t crashes = 0;
  uint64_t stops = 0;
  uint64_t mass_crashes = 0;
  uint64_t partitions = 0;
  uint64_t clogs = 0;
  uint64_t pauses = 0;
  uint64_t clock_jumps = 0;
  uint64_t slow_disks = 0;
  uint64_t deaf = 0;
  uint64_t messages = 0;
  uint64_t messages_lost = 0;
  uint64_t messages_doubled = 0;
  uint64_t streams_broken = 0;
  uint64_t batches_lost = 0;
  uint64_t events = 0;
  uint64_t simulated_ms = 0;

  void add(const SimulationFigures& other);
  // Several lines for a person.
  std::string to_string() const;
};

}  // namespace torc::sim
