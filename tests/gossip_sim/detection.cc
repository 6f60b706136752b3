// How soon the dead are known.
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "membership/local_health.h"
#include "tests/gossip_sim/experiment.h"
#include "tests/gossip_sim/settled_swarm.h"

namespace torc::sim {
namespace {

using membership::Liveness;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kDetectionTimeMax = seconds(120);

struct Detection {
  std::vector<Duration> all;   // until all members say dead
  std::vector<Duration> back;  // from the next start until all see each other alive
  uint64_t bytes = 0;          // sent by all, in all trials
  size_t missed = 0;
  size_t wronged = 0;  // live members declared dead
};

using Failure = void (*)(Swarm& swarm, size_t member);

void kill_process(Swarm& swarm, size_t member) {
  swarm.kill(member);
}

// As after a time of overload, another member has the worst local health.
void kill_beside_a_slow_member(Swarm& swarm, size_t member) {
  for (uint32_t i = 0; i < membership::kLocalHealthMax; ++i)
    swarm.accuse((member + 1) % swarm.size());
  swarm.kill(member);
}

void silence(Swarm& swarm, size_t member) {
  swarm.switch_off(member);
}

uint64_t bytes_sent(const Swarm& swarm) {
  uint64_t bytes = 0;
  for (size_t i = 0; i < swarm.size(); ++i)
    bytes += swarm.traffic(i).datagram_bytes_out + swarm.traffic(i).stream_bytes_out;
  return bytes;
}

// Each trial lets one member fail, waits until all know, and starts it again.
Detection fail_one_by_one(Failure fail, size_t members, size_t trials, uint64_t seed) {
  const auto settled = settled_swarm(members, seed);
  Swarm& swarm = *settled;
  Detection result;
  const uint64_t bytes_before = bytes_sent(swarm);
  swarm.opinions().on_change = [&](const Opinions::Change& change) {
    result.wronged += change.after == Liveness::kDead && swarm.opinions().runs(change.subject);
  };
  for (size_t trial = 0; trial < trials; ++trial) {
    const size_t victim = swarm.random().below(members);
    swarm.run(swarm.random().between(Duration(0), seconds(1)));
    const Instant killed = swarm.now();
    fail(swarm, victim);
    if (swarm.run_until([&] { return swarm.opinions().all_see(victim, Liveness::kDead); },
                        kDetectionTimeMax)) {
      result.all.push_back(swarm.now() - killed);
    } else {
      ++result.missed;
    }
    const Instant started = swarm.now();
    swarm.start(victim);
    if (!swarm.run_until([&] { return swarm.opinions().whole(); }, kDetectionTimeMax))
      ++result.missed;
    result.back.push_back(swarm.now() - started);
    swarm.run(seconds(2));
  }
  result.bytes = bytes_sent(swarm) - bytes_before;
  return result;
}

struct Row {
  size_t members;
  size_t trials;
  size_t quick_trials;
  const char* asked;
  Duration bound;  // until all say dead
};

// `share` of the trials must keep the bound.
Figures detect(Failure fail, const char* name, std::span<const Row> rows, double share,
               const ExperimentOptions& options) {
  Figures figures;
  for (const Row& row : rows) {
    const size_t trials = options.quick ? row.quick_trials : row.trials;
    if (trials == 0) continue;
    const Detection found = fail_one_by_one(fail, row.members, trials, options.seed);
    const std::string what = name + (" among " + std::to_string(row.members)) + ", ";
    if (found.missed > 0) {
      figures.push_back({what + "trials missed", "0", std::to_string(found.missed), false});
      continue;
    }
    figures.push_back({what + "all say dead", row.asked,
                       "median " + in_seconds(percentile(found.all, 0.5)) + ", p90 " +
                           in_seconds(percentile(found.all, 0.9)) + ", longest of " +
                           std::to_string(trials) + " " + in_seconds(percentile(found.all, 1.0)),
                       percentile(found.all, share) <= row.bound});
    const Duration back = percentile(found.back, 1.0);
    figures.push_back({what + "all alive after its start, longest", "-", in_seconds(back)});
    figures.push_back({what + "a member's bytes for the failure and the start", "-",
                       std::to_string(found.bytes / trials / row.members)});
    figures.push_back(
        {what + "others called dead", "0", std::to_string(found.wronged), found.wronged == 0});
  }
  return figures;
}

}  // namespace

Figures detect_a_kill(const ExperimentOptions& options) {
  static constexpr Row kRows[] = {{2, 100, 5, "always within 1 s", seconds(1)},
                                  {3, 100, 5, "always within 1 s", seconds(1)},
                                  {10, 200, 10, "always within 1 s", seconds(1)},
                                  {25, 200, 5, "always within 1 s", seconds(1)},
                                  {50, 200, 3, "always within 1 s", seconds(1)},
                                  {100, 50, 0, "always within 2 s", seconds(2)}};
  static constexpr Row kSlowRows[] = {{50, 200, 3, "always within 1 s", seconds(1)}};
  Figures figures = detect(kill_process, "a kill", kRows, 1.0, options);
  for (Figure& figure :
       detect(kill_beside_a_slow_member, "a kill beside a slow member", kSlowRows, 1.0, options))
    figures.push_back(std::move(figure));
  return figures;
}

Figures detect_silence(const ExperimentOptions& options) {
  static constexpr Row kRows[] = {{10, 200, 40, "serf: 5.6 s", milliseconds(5600)},
                                  {25, 200, 10, "serf: 7.5 s", milliseconds(7500)},
                                  {100, 50, 3, "memberlist: 10.6 s", milliseconds(10'600)},
                                  {1000, 30, 0, "memberlist: 14.6 s", milliseconds(14'600)}};
  return detect(silence, "a silent machine", kRows, 0.85, options);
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
    for (size_t victim = 0; victim < kCrashes; ++victim) swarm.switch_off(victim);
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
  const std::string what = "ten of " + std::to_string(members) + " fall silent at once, ";
  return {
      {what + "all say dead of all ten", "-",
       missed > 0 ? "missed" : in_seconds(mean(all)) + ", p99 " + in_seconds(percentile(all, 0.99)),
       missed == 0 && mean(all) <= seconds(40)},
      {what + "others called dead", "0", std::to_string(wronged), wronged == 0}};
}

}  // namespace torc::sim
