#include "tests/gossip_sim/experiment.h"

#include <algorithm>
#include <array>
#include <cassert>
#include <cmath>
#include <cstdio>
#include <numeric>

namespace torc::sim {
namespace {

constexpr std::array kExperiments{
    Experiment{"kill", "how soon does everybody know that a process was killed?", detect_a_kill},
    Experiment{"silence", "and that a machine has fallen silent?", detect_silence},
    Experiment{"spread", "how soon has an update reached everybody?", spread_an_update},
    Experiment{"spread-loss", "and when a quarter of all packets is lost?", spread_under_loss},
    Experiment{"bytes", "what does gossip cost a member each second?", count_bytes},
    Experiment{"false-positives", "do slow and paused members get healthy ones called dead?",
               accuse_falsely},
    Experiment{"lossy", "what if a few members lose most of their packets?", lose_packets},
    Experiment{"flap", "what if a link works in one direction only, on and off?", flap_a_link},
    Experiment{"firewall", "what if a firewall refuses connections?", reject_streams},
    Experiment{"ten-crashes", "what if ten machines fall silent at once?", detect_ten_crashes},
    Experiment{"mass-restart", "what if all restart and their incarnations begin anew?",
               restart_all},
    Experiment{"partition", "does a partition of an hour heal by itself?", heal_a_partition},
    Experiment{"bootstrap", "can everybody find everybody through one seed?",
               bootstrap_through_one},
    Experiment{"memory", "what does a member keep in memory?", weigh_memory},
};

}  // namespace

std::span<const Experiment> experiments() {
  return kExperiments;
}

const Experiment* find_experiment(std::string_view name) {
  const auto found = std::find_if(kExperiments.begin(), kExperiments.end(),
                                  [name](const Experiment& one) { return one.name == name; });
  return found == kExperiments.end() ? nullptr : &*found;
}

Duration percentile(std::vector<Duration> values, double share) {
  assert(!values.empty());
  std::sort(values.begin(), values.end());
  const auto rank = static_cast<size_t>(std::ceil(share * static_cast<double>(values.size())));
  return values[std::clamp<size_t>(rank, 1, values.size()) - 1];
}

Duration mean(const std::vector<Duration>& values) {
  assert(!values.empty());
  return std::accumulate(values.begin(), values.end(), Duration(0)) /
         static_cast<Duration::rep>(values.size());
}

std::string in_seconds(Duration duration) {
  char text[32];
  std::snprintf(text, sizeof text, "%.2f s", static_cast<double>(duration.count()) / 1e6);
  return text;
}

}  // namespace torc::sim
