// Three members, and a spare machine for a copy of the second one's data directory.
#pragma once

#include <algorithm>

#include "tests/scenarios/story.h"

namespace torc::sim::twin_story {

constexpr size_t kOriginal = 1;
constexpr size_t kCopy = 3;

struct TwinStory : Cluster {
  explicit TwinStory(uint64_t seed = 1, uint32_t spares = 1)
      : Cluster(ClusterOptions{.seed = seed, .nodes = 3, .spares = spares}) {
    form();
  }

  size_t running() { return node(kOriginal).running() + node(kCopy).running(); }
  // The most that n1 and n3 call dead, over this time.
  size_t dead_within(Duration time) {
    size_t most = 0;
    for (const Instant end = now() + time; now() < end; run_for(std::chrono::milliseconds(10))) {
      most = std::max({most, node(0).metrics().members_dead, node(2).metrics().members_dead});
    }
    return most;
  }
  // It starts and is killed, so often.
  void restart(size_t i, int times) {
    for (; times > 0; --times) {
      start(i);
      run_until([&] { return node(i).metrics().epoch > 0; }, std::chrono::seconds(10));
      crash(i);
    }
  }
};

}  // namespace torc::sim::twin_story
