// What half-broken members and links do to the healthy ones: who is called dead that lives.
#include <algorithm>
#include <cmath>
#include <cstdio>
#include <string>

#include "tests/gossip_sim/experiment.h"
#include "tests/gossip_sim/settled_swarm.h"

namespace torc::sim {
namespace {

using membership::GossipConfig;
using membership::Liveness;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

// Watches a swarm without real failures, in which the first `ill` members are half-broken.
class Wrongs {
 public:
  Wrongs(Swarm& swarm, size_t ill) : swarm_(swarm), ill_(ill), majority_dead_(swarm.size()) {
    swarm.opinions().on_change = [this](const Opinions::Change& change) { count(change); };
  }

  // A healthy member called dead: each opinion, those of healthy members among them, and each time
  // the first to say so.
  size_t opinions = 0;
  size_t healthy_opinions = 0;
  size_t verdicts = 0;
  // An ill member's way to dead in the opinion of more than half, each time.
  size_t ill_falls = 0;

 private:
  void count(const Opinions::Change& change) {
    const size_t dead = swarm_.opinions().seeing(change.subject, Liveness::kDead);
    if (change.subject < ill_) {
      const bool is_dead = 2 * dead > swarm_.size();
      if (is_dead && !majority_dead_[change.subject]) ++ill_falls;
      majority_dead_[change.subject] = is_dead;
    } else if (change.after == Liveness::kDead) {
      ++opinions;
      if (change.observer >= ill_) ++healthy_opinions;
      if (dead == 1) ++verdicts;
    }
  }

  Swarm& swarm_;
  const size_t ill_;
  std::vector<bool> majority_dead_;
};

// Log-uniform: as often between 1 and 2 s as between 10 and 20 s.
Duration any_length(Random& random, Duration shortest, Duration longest) {
  const double span = static_cast<double>(longest.count()) / static_cast<double>(shortest.count());
  const double share = static_cast<double>(random.below(1'000'000)) / 1e6;
  return Duration(std::llround(static_cast<double>(shortest.count()) * std::pow(span, share)));
}

// A member that over and over stands still and goes on: every other one is paused as a whole, of
// the rest only the network stands still while their timers run.
void keep_stopping(Swarm& swarm, size_t member) {
  const bool is_paused = member % 2 == 0;
  const Duration still = any_length(swarm.random(), milliseconds(250), seconds(32));
  const Duration well = any_length(swarm.random(), milliseconds(50), seconds(8));
  if (is_paused) {
    swarm.pause(member);
  } else {
    swarm.lan().hold(member);
  }
  swarm.after(still, [&swarm, member, is_paused, well] {
    if (is_paused) {
      swarm.resume(member);
    } else {
      swarm.lan().release(member);
    }
    swarm.after(well, [&swarm, member] { keep_stopping(swarm, member); });
  });
}

struct FalseAlarms {
  size_t opinions;
  size_t healthy_opinions;
  size_t verdicts;
};

FalseAlarms count_false_alarms(const GossipConfig& config, size_t members, Duration duration,
                               uint64_t seed) {
  const size_t ill = members / 10;
  const auto settled = settled_swarm(members, seed, config);
  Swarm& swarm = *settled;
  const Wrongs wrongs(swarm, ill);
  for (size_t member = 0; member < ill; ++member) keep_stopping(swarm, member);
  swarm.run(duration);
  return {wrongs.opinions, wrongs.healthy_opinions, wrongs.verdicts};
}

void flip_every(Swarm& swarm, Duration period, bool bad, std::function<void(bool)> set) {
  set(bad);
  swarm.after(period, [&swarm, period, bad, set = std::move(set)]() mutable {
    flip_every(swarm, period, !bad, std::move(set));
  });
}

}  // namespace

Figures accuse_falsely(const ExperimentOptions& options) {
  constexpr double kTimesFewer = 50;
  const size_t members = options.quick ? 50 : 100;
  const Duration duration = options.quick ? minutes(3) : minutes(60);
  GossipConfig plain;
  plain.lifeguard = false;
  const FalseAlarms swim = count_false_alarms(plain, members, duration, options.seed);
  const FalseAlarms lifeguard = count_false_alarms({}, members, duration, options.seed);
  const auto figure = [&](const char* what, size_t without, size_t with) {
    const double times =
        static_cast<double>(without) / static_cast<double>(std::max<size_t>(with, 1));
    char ratio[64];
    std::snprintf(ratio, sizeof ratio, "%zu beside %zu (%s%.0f times fewer)", with, without,
                  with == 0 ? "over " : "", times);
    return Figure{"10 % of " + std::to_string(members) + " slow or paused, " + what,
                  "50 times fewer than plain SWIM", ratio,
                  options.quick ? with <= without : times >= kTimesFewer};
  };
  return {
      figure("false verdicts", swim.verdicts, lifeguard.verdicts),
      figure("who believed one", swim.opinions, lifeguard.opinions),
      figure("healthy ones who believed one", swim.healthy_opinions, lifeguard.healthy_opinions)};
}

Figures lose_packets(const ExperimentOptions& options) {
  constexpr uint32_t kLoss = kAllPackets / 100 * 80;
  const size_t members = options.quick ? 100 : 1000;
  const size_t ill = members / 100;
  const Duration duration = options.quick ? minutes(2) : minutes(10);
  const auto settled = settled_swarm(members, options.seed);
  Swarm& swarm = *settled;
  Figures figures;
  for (const bool both_ways : {false, true}) {
    const Wrongs wrongs(swarm, ill);
    for (size_t member = 0; member < ill; ++member) {
      swarm.lan().lose_at(member, kLoss, both_ways ? kLoss : 0);
    }
    swarm.run(duration);
    const std::string what = std::to_string(ill) + " of " + std::to_string(members) +
                             " lose 80 % " +
                             (both_ways ? "both ways, " : "of what is sent to them, ");
    figures.push_back({what + "others called dead", "0",
                       std::to_string(wrongs.verdicts) + " times, believed by " +
                           std::to_string(wrongs.healthy_opinions) + " healthy",
                       wrongs.healthy_opinions == 0});
    figures.push_back({what + "falls to dead", "at most one each", std::to_string(wrongs.ill_falls),
                       wrongs.ill_falls <= ill});
    for (size_t member = 0; member < ill; ++member) swarm.lan().lose_at(member, 0, 0);
    swarm.run(minutes(2));
  }
  return figures;
}

Figures flap_a_link(const ExperimentOptions& options) {
  constexpr Duration kPeriod = seconds(20);
  const size_t members = options.quick ? 50 : 100;
  const Duration duration = options.quick ? minutes(3) : minutes(60);
  Figures figures;
  {
    const auto settled = settled_swarm(members, options.seed);
    Swarm& swarm = *settled;
    const Wrongs wrongs(swarm, 0);
    flip_every(swarm, kPeriod, true, [&swarm](bool bad) {
      if (bad) {
        swarm.lan().cut(0, 1);
      } else {
        swarm.lan().mend(0, 1);
      }
    });
    swarm.run(duration);
    figures.push_back({"one link flaps in one direction, members called dead", "0",
                       std::to_string(wrongs.verdicts), wrongs.verdicts == 0});
  }
  {
    const auto settled = settled_swarm(members, options.seed);
    Swarm& swarm = *settled;
    const Wrongs wrongs(swarm, 1);
    flip_every(swarm, kPeriod, true,
               [&swarm](bool bad) { swarm.lan().lose_at(0, bad ? kAllPackets : 0, 0); });
    swarm.run(duration);
    figures.push_back({"a member is deaf every other 20 s, others called dead", "0",
                       std::to_string(wrongs.verdicts) + " times, believed by " +
                           std::to_string(wrongs.healthy_opinions) + " healthy",
                       wrongs.healthy_opinions == 0});
    figures.push_back({"a member is deaf every other 20 s, its falls to dead", "-",
                       std::to_string(wrongs.ill_falls) + " in " +
                           std::to_string(duration / (2 * kPeriod)) + " rounds"});
  }
  return figures;
}

// The worst case: the streams break anew each second, so that each refusal is checked.
Figures reject_streams(const ExperimentOptions& options) {
  const size_t members = options.quick ? 10 : 25;
  const Duration duration = options.quick ? minutes(1) : minutes(60);
  Figures figures;
  const auto try_out = [&](const char* what, size_t rejected, bool cuts, bool stalls) {
    const auto settled = settled_swarm(members, options.seed);
    Swarm& swarm = *settled;
    const Wrongs wrongs(swarm, 0);
    const size_t target = members - 1;
    for (size_t from = 0; from < rejected; ++from) {
      swarm.lan().reject(from, target);
      swarm.lan().reject(target, from);
      if (cuts) swarm.lan().cut(from, target);
      if (cuts) swarm.lan().cut(target, from);
      flip_every(swarm, seconds(1), true, [&swarm, from, target](bool) {
        swarm.lan().lose_stream(from, target, membership::StreamLoss::kBroken);
        swarm.lan().lose_stream(target, from, membership::StreamLoss::kBroken);
      });
    }
    if (stalls) {
      flip_every(swarm, milliseconds(700), true,
                 [&swarm, target](bool bad) { bad ? swarm.pause(target) : swarm.resume(target); });
    }
    swarm.run(duration);
    figures.push_back({std::string("a firewall rejects ") + what + ", members called dead", "0",
                       std::to_string(wrongs.verdicts), wrongs.verdicts == 0});
  };
  try_out("one link", 1, true, false);
  try_out("one link of a member that keeps stalling", 1, true, true);
  try_out("all streams of a member", members - 1, false, false);
  return figures;
}

}  // namespace torc::sim
