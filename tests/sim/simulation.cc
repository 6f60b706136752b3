#include "tests/sim/simulation.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/values/key_events.h"
#include "tests/sim/atomic_workload.h"
#include "tests/sim/attrition.h"
#include "tests/sim/cache_workload.h"
#include "tests/sim/causal_workload.h"
#include "tests/sim/copies.h"
#include "tests/sim/flush_workload.h"
#include "tests/sim/history.h"
#include "tests/sim/master_check.h"
#include "tests/sim/operators.h"
#include "tests/sim/queue_workload.h"
#include "tests/sim/refusal_check.h"
#include "tests/sim/rolling_upgrade.h"
#include "tests/sim/shape.h"
#include "tests/sim/transaction_workload.h"
#include "tests/sim/workload.h"

namespace torc::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// A run that needs more has lost itself in a loop.
constexpr uint64_t kEventsMax = 5'000'000;
// After the last fault: gossip redials and pushes its whole state every 30 s.
constexpr Duration kSettleMax = seconds(120);
constexpr Duration kSettlePace = milliseconds(200);  // a look costs more than the events between
constexpr Duration kClogMax = seconds(12);
// Clocks that were two minutes ahead need eight times as long to be caught up (ExpiryClock).
constexpr Duration kAlarmMax = seconds(3600);
// A large record is read in two steps.
constexpr Duration kDrainMax = 2 * Cluster::kRequestTimeout + seconds(1);

// One run, phase by phase; `step` is the only one that lets time pass.
class Run {
 public:
  Run(uint64_t seed, const SimulationOptions& options)
      : options_(options),
        shape_(shape_of(seed, options)),
        cluster_(shape_.cluster),
        random_(cluster_.random().fork("simulation")),
        faults_(cluster_, options.faults, cluster_.random().fork("faults")),
        workload_(cluster_, history_, shape_.workload, cluster_.random().fork("workload")),
        causal_(cluster_, shape_.causal_clients, cluster_.random().fork("causal")),
        atomic_(cluster_, shape_.atomic_clients, cluster_.random().fork("atomic")),
        transactions_(cluster_, shape_.transaction_clients, cluster_.random().fork("transactions")),
        queues_(cluster_, shape_.queue_workers, cluster_.random().fork("queues")),
        flushes_(cluster_, shape_.flush_clients, cluster_.random().fork("flushes")),
        caches_(cluster_, shape_.cache_clients, cluster_.random().fork("caches")),
        operators_(cluster_, shape_.operators, cluster_.random().fork("operators")) {
    if (options.autopilot) {
      attrition_.emplace(cluster_, options.nodes, shape_.cluster.out_after,
                         cluster_.random().fork("attrition"));
    }
    if (shape_.is_upgraded) {
      upgrade_.emplace(cluster_, options.faults.has(FaultKind::kCrash),
                       cluster_.random().fork("upgrade"));
    }
    NetworkConfig& network = cluster_.network().config();
    if (random_.chance(250'000)) {  // machines far apart
      network.latency_min = milliseconds(5);
      network.latency_max = milliseconds(40);
    }
  }

  SimulationResult run() {
    bootstrap();
    options_.topology ? change_topology() : work();
    settle();
    operators_.end();
    if (options_.topology) compare_topology();
    become_equal();
    if (shape_.cluster.is_grouped) agree_on_masters();
    restore_purge_age();
    if (upgrade_) upgrade_->finish();
    write_everywhere();
    read_everything();
    atomic_.check();
    transactions_.check();
    queues_.check();
    flushes_.check();
    caches_.check();
    if (queues_.has_workers()) {
      Random random = cluster_.random().fork("refusals");
      const auto trouble = static_cast<DiskTrouble>(random.below(3));
      check_refusals(cluster_, trouble, random);
    }
    return result();
  }

 private:
  // The daemons start one by one, or all at once, while things may break already; and clients may
  // come as soon as everybody has joined, which not everybody knows then.
  void bootstrap() {
    const bool troubled = random_.coin() && options_.faults.count() > 0;
    const bool at_once = random_.chance(250'000);
    for (size_t i = 0; i < cluster_.size(); ++i) {
      const Duration delay = at_once ? Duration(0) : random_.between(Duration(0), seconds(2));
      cluster_.queue().after(delay, [this, i] { cluster_.start(i); });
    }
    if (troubled) {
      maybe_leave_one_behind();
      faults_.start(static_cast<uint32_t>(random_.range(1, 6)));
      const bool hasty = random_.chance(700'000);
      if (step(random_.between(milliseconds(100), seconds(8)),
               [this, hasty] { return hasty && cluster_.everybody_joined(); })) {
        return;
      }
      faults_.heal();
    }
    if (!step(kSettleMax, [this] { return cluster_.settled(); })) {
      fail_stuck("the daemons did not become one settled cluster");
    }
  }

  // A daemon that is cut off while others join has an older epoch than they, and does not know it.
  void maybe_leave_one_behind() {
    if (!options_.faults.has(FaultKind::kPartition) || cluster_.size() < 2) return;
    if (!random_.chance(400'000)) return;
    const size_t lonely = 1 + random_.below(cluster_.size() - 1);
    const auto both_ways = [this, lonely](auto change) {
      for (size_t other = 0; other < cluster_.size(); ++other) {
        if (other == lonely) continue;
        change(lonely, other);
        change(other, lonely);
      }
    };
    cluster_.queue().after(random_.between(Duration(0), milliseconds(2500)), [this, both_ways] {
      both_ways([this](size_t a, size_t b) { cluster_.network().cut(a, b); });
    });
    cluster_.queue().after(random_.between(seconds(3), seconds(8)), [this, both_ways] {
      both_ways([this](size_t a, size_t b) { cluster_.network().mend(a, b); });
    });
  }

  // With them, writes take other ways: none is blind, and each expiry is written.
  void maybe_turn_notifications_on() {
    if (!cluster_.random().fork("notifications").chance(150'000) || !cluster_.node(0).running())
      return;
    cluster_.submit(0, node::NotificationsRequest{node::parse_event_classes("AKEnm")},
                    [](const node::Reply*) {});
  }

  void work() {
    maybe_turn_notifications_on();
    workload_.start();
    if (attrition_) causal_.expect_attrition([this] { return attrition_->figures().destroyed; });
    causal_.start();
    atomic_.start();
    transactions_.start();
    queues_.start();
    flushes_.start();
    caches_.start();
    // Among many other faults the autopilot has few chances.
    if (!faults_.active() && !(attrition_ && random_.coin())) faults_.start();
    if (options_.lasting_cuts) faults_.cut_until_healed();
    if (attrition_) attrition_->start();
    if (upgrade_) upgrade_->start();
    step(options_.time, [] { return false; });
    faults_.heal();
    if (attrition_ && cluster_.verdict().clean()) attrition_->end();
    if (upgrade_) upgrade_->stop();
    workload_.stop();
    causal_.stop();
    atomic_.stop();
    transactions_.stop();
    queues_.stop();
    flushes_.stop();
    caches_.stop();
    if (!step(kDrainMax, [this] { return requests_running() == 0; })) {
      fail_stuck("requests still run after all faults have ended");
    }
  }

  // While clients work on.
  void change_topology() {
    workload_.start();
    causal_.expect_attrition([] { return uint64_t{0}; });
    causal_.start();
    atomic_.start();
    transactions_.start();
    queues_.start();
    flushes_.start();
    caches_.start();
    operators_.start();
    if (!faults_.active()) faults_.start();
    if (options_.lasting_cuts) faults_.cut_until_healed();
    step(options_.time, [] { return false; });
    faults_.heal();
    operators_.stop();
    workload_.stop();
    causal_.stop();
    atomic_.stop();
    transactions_.stop();
    queues_.stop();
    flushes_.stop();
    caches_.stop();
    if (!step(2 * kDrainMax,
              [this] { return operators_.requests_running() == 0 && requests_running() == 0; })) {
      fail_stuck("requests still run after all faults have ended");
    }
  }

  // What was acknowledged is so, everywhere, and every ring is the one its policy gives.
  void compare_topology() {
    for (size_t i = 0; i < cluster_.size() && cluster_.verdict().clean(); ++i) {
      if (cluster_.is_gone(i)) continue;
      const auto reply = cluster_.call(i, node::StatusRequest{});
      const auto* text = reply ? std::get_if<node::TextReply>(&*reply) : nullptr;
      const std::string wrong = operators_.check(text != nullptr ? text->text : "");
      if (!wrong.empty()) {
        cluster_.verdict().fail(Outcome::kWrong, "n" + std::to_string(i + 1) + ": " + wrong);
      }
    }
  }

  void settle() {
    // Messages on links that were clogged still stand in their queue.
    step(kClogMax, [] { return false; });
    const bool topology = options_.topology;
    const auto is_settled = [&] {
      if (attrition_) return attrition_->what_is_missing().empty();
      return topology ? operators_.is_whole() : cluster_.settled();
    };
    if (!step(topology || attrition_ ? 3 * kSettleMax : kSettleMax, is_settled, kSettlePace)) {
      fail_stuck("the cluster did not settle after all faults had ended" +
                 (attrition_ ? ": " + attrition_->what_is_missing() : ""));
    }
    // An agreement that was stuck may yet begin a move.
    if (!step(kAlarmMax, [&] { return alarms_standing() == 0 && is_settled(); }, kSettlePace)) {
      fail_stuck("an alarm still stands after all faults have ended");
    }
  }

  void agree_on_masters() {
    if (!step(kSettleMax, [this] { return compare_masters(cluster_).empty(); }, kSettlePace))
      fail_stuck("the daemons do not agree on the masters: " + compare_masters(cluster_));
  }

  // Without a read, all copies become equal, and what was deleted goes.
  void become_equal() {
    std::vector<std::string> keys = history_.keys();
    std::ranges::copy(atomic_.keys(), std::back_inserter(keys));
    std::ranges::copy(flushes_.keys(), std::back_inserter(keys));
    std::ranges::copy(caches_.keys(), std::back_inserter(keys));
    std::string difference = "?";
    const Instant end = cluster_.now() + 6 * kSettleMax;
    while (cluster_.verdict().clean() && cluster_.now() < end && !difference.empty()) {
      step(seconds(1), [] { return false; });
      difference = compare_copies(cluster_, keys, true);
      if (difference.empty()) difference = compare_copies(cluster_, transactions_.keys(), false);
      if (difference.empty()) difference = find_leftover(cluster_);
      if (difference.empty()) difference = compare_copies(cluster_, causal_.keys(), true);
      for (size_t i = 0; i < cluster_.size() && !causal_.keys().empty(); ++i) {
        if (cluster_.node(i).running() && cluster_.node(i).metrics().hints > 0)
          difference = "n" + std::to_string(i + 1) + " still keeps writes";
      }
    }
    if (!difference.empty()) fail_stuck("the copies do not become equal: " + difference);
  }

  // Also those that are due: a daemon hears some seconds late that another one has the time again.
  uint64_t alarms_standing() {
    uint64_t alarms = 0;
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (!cluster_.node(i).running()) continue;
      const node::NodeMetrics metrics = cluster_.node(i).metrics();
      alarms += metrics.alarms + (metrics.partitions_without_time > 0);
    }
    return alarms;
  }

  // A write that outlasts the short purge age of a run cannot tell whether it was stored, deleted
  // and purged. With the real one, a healed cluster has no excuse for an error.
  void restore_purge_age() {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (cluster_.node(i).running())
        cluster_.node(i).set_purge_age(node::RepairConfig().purge_age);
    }
    step(seconds(1), [] { return false; });  // for the comparisons under way
  }

  // Whatever a node went through, it coordinates writes again.
  void write_everywhere() {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (!cluster_.verdict().clean()) return;
      if (cluster_.is_gone(i)) continue;
      const uint64_t acknowledged = workload_.figures().puts;
      workload_.put(i, "last" + std::to_string(i));
      drain("the last writes are not answered");
      if (workload_.figures().puts == acknowledged)
        cluster_.verdict().fail(Outcome::kWrong, "a healed cluster refuses a write");
    }
  }

  // Every node must know every key's newest version, and must be able to say so now.
  void read_everything() {
    const WorkloadFigures before = workload_.figures();
    const uint64_t refused = refused_of_others();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (cluster_.is_gone(i)) continue;
      for (const std::string& key : history_.keys()) {
        if (!cluster_.verdict().clean()) return;
        workload_.get(i, key);
        drain("the last reads are not answered");
      }
      causal_.read_all(i);
      atomic_.read_all(i);
      transactions_.read_all(i);
      flushes_.read_all(i);
      drain("the last causal or atomic reads are not answered");
    }
    const WorkloadFigures& after = workload_.figures();
    if (after.unavailable != before.unavailable || after.timeouts != before.timeouts ||
        after.errors != before.errors) {
      cluster_.verdict().fail(Outcome::kWrong, "a healed cluster refuses a read");
    }
    if (refused_of_others() != refused) {
      cluster_.verdict().fail(Outcome::kWrong, "a healed cluster refuses a causal or atomic read");
    }
  }

  uint64_t refused_of_others() const {
    return causal_.refused() + atomic_.figures().refused + transactions_.figures().refused;
  }

  size_t requests_running() const {
    return workload_.requests_running() + causal_.requests_running() + atomic_.requests_running() +
           transactions_.requests_running() + queues_.requests_running() +
           flushes_.requests_running() + caches_.requests_running();
  }

  void drain(const char* stuck) {
    if (!step(kDrainMax, [this] { return requests_running() == 0; })) fail_stuck(stuck);
  }

  // Runs until `done` or for `limit`, or until the run has failed; true when done.
  bool step(Duration limit, const std::function<bool()>& done, Duration pace = milliseconds(5)) {
    const Instant end = cluster_.now() + limit;
    while (cluster_.verdict().clean() && !done()) {
      if (cluster_.now() >= end) return false;
      if (cluster_.queue().executed() > kEventsMax) {
        fail_stuck("too many events: something goes round in circles");
        return false;
      }
      cluster_.queue().run_until(std::min(end, cluster_.now() + pace));
    }
    return cluster_.verdict().clean();
  }

  void fail_stuck(std::string message) {
    cluster_.verdict().fail(Outcome::kStuck, std::move(message));
  }

  SimulationResult result() {
    SimulationResult result;
    result.outcome = cluster_.verdict().outcome();
    result.message = cluster_.verdict().message();
    result.trace_hash = cluster_.trace().hash();
    SimulationFigures& sums = result.figures;
    const WorkloadFigures& work = workload_.figures();
    const OperatorsFigures& changes = operators_.figures();
    const FaultFigures& faults = faults_.figures();
    const NetworkFigures& network = cluster_.network().figures();
    sums = {
        .puts = work.puts,
        .deletes = work.deletes,
        .expires = work.expires,
        .gets_found = work.gets_found,
        .gets_absent = work.gets_absent,
        .gets_expired = work.gets_expired,
        .causal_writes = causal_.writes(),
        .causal_reads = causal_.reads(),
        .atomic = atomic_.figures(),
        .transactions = transactions_.figures(),
        .jobs = queues_.jobs_taken(),
        .flushes = flushes_.flushes(),
        .evictions = caches_.evictions_seen(),
        .over_limit = caches_.refusals_seen(),
        .unavailable = work.unavailable,
        .timeouts = work.timeouts,
        .errors = work.errors,
        .unknown = work.unknown,
        .plans = changes.plans,
        .commits = changes.committed,
        .plans_changed = changes.plan_changed,
        .changes_refused = changes.refused,
        .changes_unavailable = changes.unavailable,
        .changes_unknown = changes.unknown,
        .rejoined = changes.rejoined,
        .aborted = changes.aborted,
        .disks_lost = changes.disks_lost,
        .disks_old = changes.disks_old,
        .attrition = attrition_ ? attrition_->figures() : AttritionFigures(),
        .crashes = faults.crashes,
        .stops = faults.stops,
        .mass_crashes = faults.mass_crashes,
        .partitions = faults.partitions,
        .clogs = faults.clogs,
        .pauses = faults.pauses,
        .clock_jumps = faults.clock_jumps,
        .slow_disks = faults.slow_disks,
        .deaf = faults.deaf,
        .messages = network.sent,
        .messages_lost = network.lost,
        .messages_doubled = network.duplicated,
        .streams_broken = network.streams_broken,
        .events = cluster_.queue().executed(),
        .simulated_ms = static_cast<uint64_t>(cluster_.now().time_since_epoch().count()) / 1000};
    for (size_t i = 0; i < cluster_.size(); ++i) {
      sums.batches_lost += cluster_.node(i).disk().figures().batches_lost;
    }
    return result;
  }

  const SimulationOptions& options_;
  const Shape shape_;
  Cluster cluster_;
  Random random_;
  History history_;
  Faults faults_;
  Workload workload_;
  CausalWorkload causal_;
  AtomicWorkload atomic_;
  TransactionWorkload transactions_;
  QueueWorkload queues_;
  FlushWorkload flushes_;
  CacheWorkload caches_;
  Operators operators_;
  std::optional<Attrition> attrition_;
  std::optional<RollingUpgrade> upgrade_;
};

}  // namespace

SimulationResult simulate(uint64_t seed, const SimulationOptions& options) {
  return Run(seed, options).run();
}

}  // namespace torc::sim
