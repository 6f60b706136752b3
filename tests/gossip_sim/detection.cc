// How soon the dead are known.
#include <utility>

#include "tests/gossip_sim/experiment.h"
#include "tests/gossip_sim/settled_swarm.h"

namespace torc::sim {
namespace {

using membership::Liveness;
using std::chrono::seconds;

constexpr Duration kDetectionTimeMax = seconds(120);

struct Detection {
  std::vector<Duration> first;  // until the first member says dead
  std::vector<Duration> all;    // until all members do
  size_t missed = 0;
  size_t wronged = 0;  // live members declared dead
};

// Each trial kills one member, waits until all know, and starts it again.
Detection crash_one_by_one(size_t members, size_t trials, uint64_t seed) {
  const auto settled = settled_swarm(members, seed);
  Swarm& swarm = *settled;
  Detection result;
  size_t victim = 0;
  Instant killed{};
  bool heard_of = false;
  swarm.opinions().on_change = [&](const Opinions::Change& change) {
    if (change.after != Liveness::kDead) return;
    if (swarm.opinions().runs(change.subject)) {
      ++result.wronged;
    } else if (change.subject == victim && !std::exchange(heard_of, true)) {
      result.first.push_back(change.at - killed);
    }
  };
  for (size_t trial = 0; trial < trials; ++trial) {
    victim = swarm.random().below(members);
    swarm.run(swarm.random().between(Duration(0), seconds(1)));
    killed = swarm.now();
    heard_of = false;
    swarm.kill(victim);
    if (swarm.run_until([&] { return swarm.opinions().all_see(victim, Liveness::kDead); },
                        kDetectionTimeMax)) {
      result.all.push_back(swarm.now() - killed);
    } else {
      ++result.missed;
    }
    swarm.start(victim);
    if (!swarm.run_until([&] { return swarm.opinions().whole(); }, kDetectionTimeMax))
      ++result.missed;
    swarm.run(seconds(2));
  }
  return result;
}

}  // namespace

Figures detect_a_crash(const ExperimentOptions& options) {
  struct Row {
    size_t members;
    size_t trials;
    size_t quick_trials;
    const char* model;
    Duration bound;  // of the mean
  };
  static constexpr Row kRows[] = {{10, 500, 20, "6.6 s", seconds(9)},
                                  {100, 200, 5, "10.6 s", seconds(14)},
                                  {1000, 30, 0, "14.6 s", seconds(20)}};
  Figures figures;
  for (const Row& row : kRows) {
    const size_t trials = options.quick ? row.quick_trials : row.trials;
    if (trials == 0) continue;
    const Detection found = crash_one_by_one(row.members, trials, options.seed);
    const std::string what = "a crash among " + std::to_string(row.members) + ", ";
    const std::string counted = " (mean of " + std::to_string(trials) + ")";
    const bool complete = found.missed == 0 && found.first.size() == trials;
    figures.push_back({what + "first to say dead", row.model,
                       complete ? in_seconds(mean(found.first)) + counted : "missed",
                       complete && mean(found.first) <= row.bound});
    figures.push_back(
        {what + "all say dead", "-",
         complete ? in_seconds(mean(found.all)) + ", p99 " + in_seconds(percentile(found.all, 0.99))
                  : "missed",
         complete && mean(found.all) <= row.bound + seconds(3)});
    figures.push_back(
        {what + "others called dead", "0", std::to_string(found.wronged), found.wronged == 0});
  }
  return figures;
}

Figures detect_ten_crashes(const ExperimentOptions& options) {
  constexpr size_t kCrashes = 10;
  const size_t members = options.quick ? 50 : 100;
  const size_t trials = options.quick ? 2 : 50;
  std::vector<Duration> all;
  size_t missed = 0;
  size_t wronged = 0;
  for (size_t trial = 0; trial < trials; ++trial) {
    const auto settled = settled_swarm(members, options.seed + trial);
    Swarm& swarm = *settled;
    swarm.opinions().on_change = [&](const Opinions::Change& change) {
      if (change.after == Liveness::kDead && swarm.opinions().runs(change.subject)) ++wronged;
    };
    for (size_t victim = 0; victim < kCrashes; ++victim) swarm.kill(victim);
    const Instant killed = swarm.now();
    const bool known = swarm.run_until(
        [&] {
          for (size_t victim = 0; victim < kCrashes; ++victim) {
            if (!swarm.opinions().all_see(victim, Liveness::kDead)) return false;
          }
          return true;
        },
        kDetectionTimeMax);
    if (known) {
      all.push_back(swarm.now() - killed);
    } else {
      ++missed;
    }
  }
  const std::string what = "ten of " + std::to_string(members) + " crash at once, ";
  return {
      {what + "all say dead of all ten", "-",
       missed > 0 ? "missed" : in_seconds(mean(all)) + ", p99 " + in_seconds(percentile(all, 0.99)),
       missed == 0 && mean(all) <= seconds(40)},
      {what + "others called dead", "0", std::to_string(wronged), wronged == 0}};
}

}  // namespace torc::sim
