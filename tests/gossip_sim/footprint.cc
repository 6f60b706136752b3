// What gossip costs while nothing happens: bytes on the wire, and memory.
#include <algorithm>
#include <cstdio>
#include <ctime>
#include <deque>

#include "tests/gossip_sim/experiment.h"
#include "tests/gossip_sim/settled_swarm.h"
#include "tests/heap.h"

namespace torc::sim {
namespace {

using std::chrono::seconds;

std::string kilobytes(double bytes) {
  char text[32];
  std::snprintf(text, sizeof text, "%.2f KB/s", bytes / 1000);
  return text;
}

std::string megabytes(double bytes) {
  char text[32];
  std::snprintf(text, sizeof text, "%.2f MB", bytes / 1e6);
  return text;
}

struct Rate {
  double mean = 0;
  double highest = 0;  // of one member in one window
};

enum Direction { kIn, kOut };

uint64_t bytes_of(const Traffic& traffic, Direction direction, bool with_streams) {
  const uint64_t streams = direction == kIn ? traffic.stream_bytes_in : traffic.stream_bytes_out;
  const uint64_t datagrams =
      direction == kIn ? traffic.datagram_bytes_in : traffic.datagram_bytes_out;
  return datagrams + (with_streams ? streams : 0);
}

struct Cost {
  Rate bytes[2];  // a second, by Direction
  double datagrams[2] = {};
  double cpu_us = 0;  // a second, of one member, with the simulator's own part
};

Cost cost_of(size_t members, size_t windows, uint64_t seed) {
  constexpr Duration kWindow = seconds(10);
  constexpr double kWindowSeconds = 10;
  const auto settled = settled_swarm(members, seed);
  Swarm& swarm = *settled;

  Cost cost;
  const double member_windows = static_cast<double>(members * windows);
  std::vector<Traffic> before(members);
  for (size_t window = 0; window < windows; ++window) {
    for (size_t i = 0; i < members; ++i) before[i] = swarm.traffic(i);
    const std::clock_t begin = std::clock();
    swarm.run(kWindow);
    cost.cpu_us += static_cast<double>(std::clock() - begin) * 1e6 / CLOCKS_PER_SEC /
                   kWindowSeconds / member_windows;
    for (size_t i = 0; i < members; ++i) {
      for (const Direction way : {kIn, kOut}) {
        const auto rate = [&](bool with_streams) {
          return static_cast<double>(bytes_of(swarm.traffic(i), way, with_streams) -
                                     bytes_of(before[i], way, with_streams)) /
                 kWindowSeconds;
        };
        cost.bytes[way].mean += rate(true) / member_windows;
        cost.bytes[way].highest = std::max(cost.bytes[way].highest, rate(true));
        cost.datagrams[way] += rate(false) / member_windows;
      }
    }
  }
  return cost;
}

}  // namespace

Figures count_bytes(const ExperimentOptions& options) {
  Figures figures;
  for (const size_t members : {10, 100, 1000}) {
    if (options.quick && members > 100) continue;
    const Cost cost = cost_of(members, options.quick ? 3 : 60, options.seed);
    const std::string what = "gossip of a member among " + std::to_string(members) + ", ";
    // The figures asked for are those of a thousand members.
    const bool is_asked = members == 1000;
    const auto add = [&](const char* name, const char* asked, double found, double most,
                         const std::string& more = "") {
      figures.push_back({what + name, is_asked ? asked : "-", kilobytes(found) + more,
                         found <= (is_asked ? most : 2'000)});
    };
    const auto split = [&](Direction way) {
      return ", of it datagrams " + kilobytes(cost.datagrams[way]);
    };
    add("in", "0.54 KB/s", cost.bytes[kIn].mean, 540, split(kIn));
    add("out", "0.64 KB/s", cost.bytes[kOut].mean, 640, split(kOut));
    add("highest in 10 s, in", "7.4 KB/s", cost.bytes[kIn].highest, 7'400);
    add("highest in 10 s, out", "8.0 KB/s", cost.bytes[kOut].highest, 8'000);
    char cpu[32];
    std::snprintf(cpu, sizeof cpu, "%.0f us/s", cost.cpu_us);
    figures.push_back({what + "CPU time, with the simulator's", "-", cpu, true});
  }
  return figures;
}

// What the allocator gets back when members end, each of which knows all others.
Figures weigh_memory(const ExperimentOptions& options) {
  constexpr double kLimit = 12e6;
  const size_t members = options.quick ? 100 : 1000;
  const size_t ended = members / 10;
  const auto settled = settled_swarm(members, options.seed);
  const auto in_use = [] { return static_cast<double>(heap_bytes()); };
  const double before = in_use();
  for (size_t member = 0; member < ended; ++member) settled->switch_off(member);
  const double each = (before - in_use()) / static_cast<double>(ended);
  return {{"heap of a member's gossip among " + std::to_string(members), "<= 12 MB",
           megabytes(each), each <= kLimit}};
}

}  // namespace torc::sim
