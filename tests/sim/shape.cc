#include "tests/sim/shape.h"

#include <array>

namespace torc::sim {
namespace {

using std::chrono::milliseconds;

size_t transaction_clients(uint64_t seed, const SimulationOptions& options) {
  const bool any = options.transactions || Random(seed).fork("transactions").chance(200'000);
  return any && options.bug == PlantedBug::kNone ? 5 : 0;
}

size_t queue_workers(uint64_t seed, const SimulationOptions& options) {
  const bool any = options.queues || Random(seed).fork("queues").chance(200'000);
  return any && options.bug == PlantedBug::kNone ? 8 : 0;
}

size_t flush_clients(uint64_t seed, const SimulationOptions& options) {
  const bool any = options.flushes || Random(seed).fork("flushes").chance(200'000);
  return any && options.bug == PlantedBug::kNone ? 5 : 0;
}

// The operator counts on a fixed set of members.
bool is_upgraded(uint64_t seed, const SimulationOptions& options) {
  const bool any = options.upgrade || Random(seed).fork("upgrade").chance(200'000);
  return any && !options.topology && !options.autopilot && !options.grouped && !options.caches &&
         options.bug == PlantedBug::kNone;
}

// The previous release does not have the policy.
bool is_grouped(uint64_t seed, const SimulationOptions& options) {
  const bool any = options.grouped || Random(seed).fork("grouped").chance(200'000);
  return any && !is_upgraded(seed, options) && options.bug == PlantedBug::kNone;
}

// The previous release has no limits.
size_t cache_clients(uint64_t seed, const SimulationOptions& options) {
  const bool any = options.caches || Random(seed).fork("caches").chance(200'000);
  return any && !is_upgraded(seed, options) && options.bug == PlantedBug::kNone ? 4 : 0;
}

ClusterOptions cluster_options(uint64_t seed, const SimulationOptions& options) {
  Random random = Random(seed).fork("shape");
  ClusterOptions cluster;
  cluster.seed = seed;
  cluster.nodes = options.nodes;
  cluster.bug = options.bug;
  cluster.rules = options.rules;
  cluster.verbose = options.verbose;
  cluster.disk.joins_all_writes = options.joins_all_writes;
  cluster.partitions = 4u << random.below(options.restless ? 1 : 4);
  cluster.is_grouped = is_grouped(seed, options);
  constexpr std::array<uint32_t, 8> kReplications = {3, 3, 3, 3, 3, 5, 2, 1};
  cluster.replication = kReplications[random.below(kReplications.size())];
  // No other copy hides what goes wrong with the only one.
  if (options.restless && random.coin()) cluster.replication = 1;
  // A planted bug must be able to show; with one replica there is no quorum to fool.
  if (options.bug != PlantedBug::kNone) cluster.replication = 3;
  // With the defaults a cut cluster is often unavailable for half a minute after it is whole again;
  // quicker gossip gives more to see in less time.
  if (random.chance(800'000)) {
    cluster.gossip.push_pull_interval = milliseconds(random.range(1000, 10'000));
    cluster.gossip.redial_interval = milliseconds(random.range(300, 4000));
  }
  if (random.coin()) {
    cluster.gossip.probe_interval = milliseconds(250);
    cluster.gossip.probe_timeout = milliseconds(100);
  }
  if (random.chance(300'000)) {
    cluster.disk.sync_min = milliseconds(2);
    cluster.disk.sync_max = milliseconds(15);
  }
  // Small blocks, so that copies take several.
  constexpr std::array<size_t, 4> kCopyBlocks = {1, 100, 1000, 1 << 20};
  cluster.copy_block_bytes = kCopyBlocks[random.below(kCopyBlocks.size())];
  // Deleted records are purged again and again while clients work.
  cluster.repair = {.pass_interval = milliseconds(random.range(200, 5000)),
                    .pass_delay = milliseconds(random.range(100, 2000)),
                    .purge_age = milliseconds(random.range(0, 2000))};
  // In half of the runs purges do not wait for kept writes, which then come too late.
  cluster.repair.purge_hold = milliseconds(Random(seed).fork("hold").coin() ? 0 : 5000);
  if (Random(seed).fork("slices").coin())
    cluster.repair.unsliced_bytes_max = cluster.repair.slice_bytes = 1024;
  // Parcels take several pieces, or wait for each other's permits.
  Random sizes = Random(seed).fork("parcels");
  if (sizes.chance(200'000)) cluster.piece_bytes = 100;
  // One parcel at a time is too slow for a transaction over all accounts, with five copies each.
  const bool needs_many =
      cluster.replication == 5 && options.nodes >= 5 && transaction_clients(seed, options) > 0;
  if (sizes.chance(200'000) && !needs_many) cluster.permit_bytes = 1;
  // Owners forget their promises at once.
  if (Random(seed).fork("promises").chance(200'000)) cluster.promise_slots = 4;
  // Coordinators keep a few pages, or none.
  if (Random pages = Random(seed).fork("pages"); pages.chance(400'000))
    cluster.page_cache_bytes = pages.coin() ? 0 : 4000;
  // Members know only a few keys of a cache at a time, or a thousand.
  cluster.eviction_bytes = Random(seed).fork("eviction").coin() ? 2000 : 256 << 10;
  Random founding = Random(seed).fork("founding");
  if (founding.chance(200'000))
    cluster.bootstrap_expect = static_cast<uint32_t>(founding.range(1, options.nodes));
  // Operators and attrition count on each machine to hold data.
  if (founding.chance(200'000) && !options.topology && !options.autopilot &&
      options.bug == PlantedBug::kNone) {
    cluster.dataless = 1;
    ++cluster.nodes;
  }
  // From four machines on, the first rack has standbys.
  if (options.nodes >= 4 && !options.autopilot && Random(seed).fork("racks").chance(200'000))
    cluster.racks = {"r0", "r1", "r2", "r0"};
  if (options.autopilot) {
    cluster.spares = 5;
    cluster.replication = cluster.replication == 5 && options.nodes >= 5 ? 5 : 3;
    cluster.out_after = milliseconds(random.range(1000, 8000));
  }
  return cluster;
}

WorkloadConfig workload_config(uint64_t seed, const SimulationOptions& options) {
  // A lost write is missed only if it is not written over first.
  if (options.autopilot) return {.cold_keys = 24, .think_max = milliseconds(400), .hot = 400'000};
  if (!options.restless) return {};
  Random random = Random(seed).fork("keys");
  // With few keys requests meet; with many, a lost write is not written over before it is missed.
  const size_t keys = size_t{2} << random.below(6);
  return {.clients = 10,
          .hot_keys = keys,
          .cold_keys = keys,
          .think_max = milliseconds(40),
          .puts = 450'000,
          .deletes = 20'000,
          .expiring = 0};
}

OperatorsConfig operators_config(const SimulationOptions& options, uint32_t replication) {
  const bool single_copies = replication == 1;
  if (!options.restless) return {.single_copies = single_copies};
  return {.operators = 4,
          .think_min = milliseconds(5),
          .think_max = milliseconds(300),
          .leaves = 250'000,
          .aborts = 100'000,
          .single_copies = single_copies};
}

// Where causal keys are, plain writes read what they replace; most runs are to show that they need
// not.
size_t causal_clients(uint64_t seed, const SimulationOptions& options) {
  const bool any = options.causal || Random(seed).fork("causal").chance(200'000);
  return any && options.bug == PlantedBug::kNone ? 4 : 0;
}

size_t atomic_clients(uint64_t seed, const SimulationOptions& options) {
  const bool any = options.atomic || Random(seed).fork("atomic").chance(500'000);
  return any && options.bug == PlantedBug::kNone ? 4 : 0;
}

}  // namespace

Shape shape_of(uint64_t seed, const SimulationOptions& options) {
  const ClusterOptions cluster = cluster_options(seed, options);
  return {.cluster = cluster,
          .workload = workload_config(seed, options),
          .operators = operators_config(options, cluster.replication),
          .causal_clients = causal_clients(seed, options),
          .atomic_clients = atomic_clients(seed, options),
          .transaction_clients = transaction_clients(seed, options),
          .queue_workers = queue_workers(seed, options),
          .flush_clients = flush_clients(seed, options),
          .cache_clients = cache_clients(seed, options),
          .is_upgraded = is_upgraded(seed, options)};
}

}  // namespace torc::sim
