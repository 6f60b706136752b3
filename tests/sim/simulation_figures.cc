#include "tests/sim/simulation_figures.h"

namespace torc::sim {

void SimulationFigures::add(const SimulationFigures& other) {
  puts += other.puts;
  deletes += other.deletes;
  expires += other.expires;
  gets_found += other.gets_found;
  gets_absent += other.gets_absent;
  gets_expired += other.gets_expired;
  causal_writes += other.causal_writes;
  causal_reads += other.causal_reads;
  atomic.add(other.atomic);
  unavailable += other.unavailable;
  timeouts += other.timeouts;
  errors += other.errors;
  unknown += other.unknown;
  plans += other.plans;
  commits += other.commits;
  plans_changed += other.plans_changed;
  changes_refused += other.changes_refused;
  changes_unavailable += other.changes_unavailable;
  changes_unknown += other.changes_unknown;
  rejoined += other.rejoined;
  aborted += other.aborted;
  disks_lost += other.disks_lost;
  disks_old += other.disks_old;
  transactions.add(other.transactions);
  jobs += other.jobs;
  flushes += other.flushes;
  evictions += other.evictions;
  over_limit += other.over_limit;
  attrition.add(other.attrition);
  crashes += other.crashes;
  stops += other.stops;
  mass_crashes += other.mass_crashes;
  partitions += other.partitions;
  clogs += other.clogs;
  pauses += other.pauses;
  clock_jumps += other.clock_jumps;
  slow_disks += other.slow_disks;
  deaf += other.deaf;
  messages += other.messages;
  messages_lost += other.messages_lost;
  messages_doubled += other.messages_doubled;
  streams_broken += other.streams_broken;
  batches_lost += other.batches_lost;
  events += other.events;
  simulated_ms += other.simulated_ms;
}

std::string SimulationFigures::to_string() const {
  const auto n = [](uint64_t value) { return std::to_string(value); };
  const std::string work =
      plans > 0
          ? "changes: " + n(plans) + " planned, " + n(commits) + " committed, " + n(plans_changed) +
                " plan changed, " + n(changes_refused) + " refused, " + n(changes_unavailable) +
                " unavailable, " + n(changes_unknown) + " unknown, " + n(aborted) + " aborted; " +
                n(rejoined) + " daemons joined anew, " + n(disks_lost) + " disks lost, " +
                n(disks_old) + " went back in time\n"
          : "";
  const std::string machines = attrition.destroyed + attrition.arrived + attrition.gone_out > 0
                                   ? attrition.to_string() + "\n"
                                   : "";
  return work + machines + "acknowledged: " + n(puts) + " puts, " + n(deletes) + " deletes, " +
         n(expires) + " expiries; read: " + n(gets_found) + " values, " + n(gets_absent) +
         " absent (" + n(gets_expired) + " expired); causal: " + n(causal_writes) + " writes, " +
         n(causal_reads) + " reads\n" + atomic.to_string() +
         "\ntransactions and their reads: " + n(transactions.done) + " answered, " +
         n(transactions.refused) + " not\n" + transactions.pipelines.to_string() +
         "\njobs taken: " + n(jobs) + "; flushes: " + n(flushes) +
         "; evictions seen: " + n(evictions) + "; writes over a limit: " + n(over_limit) +
         "\nnot answered so: " + n(unavailable) + " unavailable, " + n(timeouts) + " timeouts, " +
         n(errors) + " errors, " + n(unknown) + " unknown\n" + "faults: " + n(crashes) +
         " kills, " + n(stops) + " stops, " + n(mass_crashes) + " of many at once, " +
         n(partitions) + " partitions, " + n(clogs) + " clogs, " + n(pauses) + " pauses, " +
         n(clock_jumps) + " clock jumps, " + n(slow_disks) + " slow disks, " + n(deaf) +
         " deaf to epochs\n" + "messages: " + n(messages) + " sent, " + n(messages_lost) +
         " lost, " + n(messages_doubled) + " doubled; " + n(streams_broken) + " streams broken, " +
         n(batches_lost) + " disk batches lost\n" + n(events) + " events in " +
         n(simulated_ms / 1000) + " simulated seconds";
}

}  // namespace torc::sim
