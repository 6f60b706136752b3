// How soon an update has reached everybody. The update is a refutation: a member is accused to its
// face, and the incarnation with which it answers spreads by gossip alone.
#include "tests/gossip_sim/experiment.h"
#include "tests/gossip_sim/settled_swarm.h"

namespace torc::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kSpreadTimeMax = seconds(60);
// Of fewer, the highest percentile is a single unlucky one: about one update in a thousand misses
// somebody and waits for a push-pull.
constexpr size_t kTrialsOfP99 = 200;

struct Spread {
  std::vector<Duration> times;  // until the last one knows
  size_t missed = 0;
};

Spread spread(size_t members, size_t trials, uint32_t loss, uint64_t seed) {
  const auto settled = settled_swarm(members, seed);
  Swarm& swarm = *settled;
  swarm.lan().lose(loss);
  swarm.run(seconds(5));
  Spread result;
  for (size_t trial = 0; trial < trials; ++trial) {
    const size_t origin = swarm.random().below(members);
    std::vector<bool> knows(members);
    size_t left = members - 1;
    uint64_t incarnation = 0;
    swarm.on_heard = [&](size_t member) {
      if (member == origin || knows[member]) return;
      if (swarm[member].find(Swarm::id(origin))->incarnation < incarnation) return;
      knows[member] = true;
      --left;
    };
    const Instant begun = swarm.now();
    incarnation = swarm.accuse(origin);
    if (swarm.run_until([&] { return left == 0; }, kSpreadTimeMax)) {
      result.times.push_back(swarm.now() - begun);
    } else {
      ++result.missed;
    }
    swarm.on_heard = nullptr;
    swarm.run(seconds(2) + swarm.random().between(Duration(0), seconds(1)));
  }
  return result;
}

void add_figures(Figures& figures, const std::string& what, const Spread& found, const char* p50,
                 const char* p99, Duration bound) {
  const bool complete = found.missed == 0;
  const std::string trials = " (" + std::to_string(found.times.size()) + " updates)";
  const auto at = [&](double share) { return percentile(found.times, share); };
  figures.push_back({what + ", p50", p50, complete ? in_seconds(at(0.5)) + trials : "missed",
                     complete && at(0.5) <= bound});
  figures.push_back({what + ", p99", p99, complete ? in_seconds(at(0.99)) : "missed",
                     complete && (at(0.99) <= 2 * bound || found.times.size() < kTrialsOfP99)});
}

}  // namespace

Figures spread_an_update(const ExperimentOptions& options) {
  struct Row {
    size_t members;
    size_t trials;
    size_t quick_trials;
    const char* p50;
    const char* p99;
    Duration bound;  // of p50
  };
  static constexpr Row kRows[] = {{10, 1000, 50, "0.29 s", "0.57 s", milliseconds(600)},
                                  {100, 1000, 20, "0.67 s", "1.0 s", milliseconds(1200)},
                                  {1000, 300, 0, "1.0 s", "1.29 s", milliseconds(2000)}};
  Figures figures;
  for (const Row& row : kRows) {
    const size_t trials = options.quick ? row.quick_trials : row.trials;
    if (trials == 0) continue;
    add_figures(figures, "an update to all of " + std::to_string(row.members),
                spread(row.members, trials, 0, options.seed), row.p50, row.p99, row.bound);
  }
  return figures;
}

Figures spread_under_loss(const ExperimentOptions& options) {
  Figures figures;
  add_figures(figures, "an update to all of 100 at 25 % loss",
              spread(100, options.quick ? 10 : 500, kAllPackets / 4, options.seed), "0.88 s",
              "1.31 s", milliseconds(1800));
  return figures;
}

}  // namespace torc::sim
