// Experiment: measures one property of a swarm and compares it with the required value. The same
// seed and size give the same results, except for memory. Run by torc_gossip_sim and, in a small
// size, by the tests.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "membership/instant.h"

namespace torc::sim {

struct ExperimentOptions {
  uint64_t seed = 1;
  bool quick = false;  // a size that takes a second or so; its figures are coarse
};

struct Figure {
  std::string what;
  std::string asked;     // the model's figure, or what must hold
  std::string measured;  // with its unit
  bool holds = true;     // within the bounds that this experiment is to keep
};

using Figures = std::vector<Figure>;

struct Experiment {
  const char* name;
  const char* question;
  Figures (*run)(const ExperimentOptions& options);
};

// In the order in which they are printed.
std::span<const Experiment> experiments();
// Null when there is none of this name.
const Experiment* find_experiment(std::string_view name);

// Each in the file of its kind: detection.cc, spread.cc, footprint.cc, bad_days.cc, recovery.cc.
Figures detect_a_kill(const ExperimentOptions& options);
Figures detect_silence(const ExperimentOptions& options);
Figures detect_ten_crashes(const ExperimentOptions& options);
Figures spread_an_update(const ExperimentOptions& options);
Figures spread_under_loss(const ExperimentOptions& options);
Figures count_bytes(const ExperimentOptions& options);
Figures weigh_memory(const ExperimentOptions& options);
Figures accuse_falsely(const ExperimentOptions& options);
Figures lose_packets(const ExperimentOptions& options);
Figures flap_a_link(const ExperimentOptions& options);
Figures reject_streams(const ExperimentOptions& options);
Figures restart_all(const ExperimentOptions& options);
Figures heal_a_partition(const ExperimentOptions& options);
Figures bootstrap_through_one(const ExperimentOptions& options);

// --- What the experiments share ------------------------------------------------------------------

// The element below which this share of the sorted values lies (nearest rank). REQUIRES: not empty.
Duration percentile(std::vector<Duration> values, double share);
Duration mean(const std::vector<Duration>& values);
// "0.29 s".
std::string in_seconds(Duration duration);

}  // namespace torc::sim
