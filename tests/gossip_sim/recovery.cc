// How a cluster becomes whole: after all have restarted, after a partition, and from one seed.
#include <algorithm>
#include <optional>

#include "membership/push_pull_schedule.h"
#include "tests/gossip_sim/experiment.h"
#include "tests/gossip_sim/settled_swarm.h"

namespace torc::sim {
namespace {

using membership::GossipConfig;
using membership::Liveness;
using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr Duration kSettle = seconds(20);
constexpr Duration kRecoveryTimeMax = minutes(10);

// The time until all members consider each other alive; nullopt if that does not happen.
std::optional<Duration> until_whole(Swarm& swarm) {
  const Instant begun = swarm.now();
  if (!swarm.run_until([&] { return swarm.opinions().whole(); }, kRecoveryTimeMax))
    return std::nullopt;
  return swarm.now() - begun;
}

Figure time_figure(const std::string& what, const std::string& asked,
                   const std::vector<Duration>& times, size_t trials, Duration bound) {
  std::string measured = std::to_string(times.size()) + " of " + std::to_string(trials) + " trials";
  if (!times.empty()) {
    measured += ", median " + in_seconds(percentile(times, 0.5)) + ", longest " +
                in_seconds(percentile(times, 1.0));
  }
  const bool holds = times.size() == trials && percentile(times, 1.0) <= bound;
  return {what, asked, measured, holds};
}

}  // namespace

// Everybody restarts at some moment of half a minute, after being down for up to half a minute, and
// begins at the first incarnation while others still hold rumors about its fiftieth life.
Figures restart_all(const ExperimentOptions& options) {
  constexpr uint64_t kLives = 50;
  const size_t members = options.quick ? 30 : 100;
  const size_t trials = options.quick ? 3 : 100;
  const Duration limit = membership::push_pull_interval(GossipConfig{}.push_pull_interval, members);
  std::vector<Duration> times;
  size_t fallen = 0;
  for (size_t trial = 0; trial < trials; ++trial) {
    Swarm swarm(members, options.seed + trial);
    for (size_t i = 0; i < members; ++i) swarm.set_lives(i, kLives);
    swarm.start_all();
    swarm.run(kSettle);
    Duration last_start{0};
    for (size_t i = 0; i < members; ++i) {
      const Duration kill_after = swarm.random().between(Duration(0), seconds(30));
      const Duration start_after = kill_after + swarm.random().between(Duration(0), seconds(30));
      last_start = std::max(last_start, start_after);
      swarm.after(kill_after, [&swarm, i] {
        swarm.kill(i);
        swarm.set_lives(i, 0);
      });
      swarm.after(start_after, [&swarm, i] { swarm.start(i); });
    }
    swarm.run(last_start);
    const auto time = until_whole(swarm);
    if (time && *time <= limit) times.push_back(*time);
    swarm.opinions().on_change = [&](const Opinions::Change& change) {
      fallen += change.after == Liveness::kDead;
    };
    swarm.run(seconds(60));
  }
  const std::string what = "all " + std::to_string(members) + " restart, incarnations reset, ";
  return {time_figure(what + "all alive everywhere",
                      "within one push-pull (" + in_seconds(limit) + ")", times, trials, limit),
          {what + "called dead in the minute after", "0", std::to_string(fallen), fallen == 0}};
}

Figures heal_a_partition(const ExperimentOptions& options) {
  const size_t members = options.quick ? 20 : 100;
  const Duration cut = options.quick ? minutes(5) : hours(1);
  const size_t trials = options.quick ? 1 : 5;
  Figures figures;
  for (const size_t percent : {50, 10}) {
    std::vector<Duration> times;
    size_t own_side = 0;
    const size_t side = members * percent / 100;
    for (size_t trial = 0; trial < trials; ++trial) {
      const auto settled = settled_swarm(members, options.seed + trial);
      Swarm& swarm = *settled;
      swarm.opinions().on_change = [&](const Opinions::Change& change) {
        const bool is_own = (change.observer < side) == (change.subject < side);
        own_side += is_own && change.after == Liveness::kDead;
      };
      swarm.lan().split(side);
      swarm.run(cut);
      swarm.lan().split(0);
      if (const auto time = until_whole(swarm)) times.push_back(*time);
      swarm.run(minutes(2));
      if (!swarm.opinions().whole()) times.clear();
    }
    const std::string what = "a partition of " + std::to_string(side) + " from " +
                             std::to_string(members - side) + " heals after " +
                             std::to_string(cut / minutes(1)) + " min, ";
    figures.push_back(time_figure(what + "whole", "30 s and gossip", times, trials, seconds(33)));
    figures.push_back({what + "members of the own side called dead", "0", std::to_string(own_side),
                       own_side == 0});
  }
  return figures;
}

Figures bootstrap_through_one(const ExperimentOptions& options) {
  constexpr Duration kStarts = seconds(10);
  const size_t members = options.quick ? 100 : 1000;
  Swarm swarm(members, options.seed);
  swarm.start(0, {0});
  for (size_t i = 1; i < members; ++i) {
    swarm.after(swarm.random().between(Duration(0), kStarts), [&swarm, i] { swarm.start(i, {0}); });
  }
  swarm.run(kStarts);
  std::vector<Duration> times;
  if (const auto time = until_whole(swarm)) times.push_back(*time);
  size_t fallen = 0;
  swarm.opinions().on_change = [&](const Opinions::Change& change) {
    fallen += change.after == Liveness::kDead;
  };
  const Traffic seed = swarm.traffic(0);
  swarm.run(seconds(60));
  const std::string what = std::to_string(members) + " start within 10 s and know one seed, ";
  const uint64_t seed_bytes = seed.stream_bytes_in + seed.stream_bytes_out +
                              seed.datagram_bytes_in + seed.datagram_bytes_out;
  return {time_figure(what + "whole after the last start", "-", times, 1, seconds(30)),
          {what + "the seed's bytes in and out until then", "-",
           std::to_string(seed_bytes / 1'000'000) + " MB"},
          {what + "called dead in the minute after", "0", std::to_string(fallen), fallen == 0}};
}

}  // namespace torc::sim
