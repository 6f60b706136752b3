// What `torc top` shows: the whole cluster's traffic in the time between two looks at its daemons,
// what it can serve, its members, alarms, moves and hottest keys. What daemons say is not trusted.
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace torc::ctl {

// Of an answer to INFO: the rest of the line that begins with `name:`; empty when there is none.
std::string_view info_field(std::string_view info, std::string_view name);

// How many requests took up to so many microseconds, beyond the bucket before.
using LatencyCounts = std::map<uint64_t, uint64_t>;

// Of one daemon, or of all; since their starts.
struct Traffic {
  uint64_t reads = 0;
  uint64_t writes = 0;
  uint64_t errors = 0;
  LatencyCounts read_latencies{};
  LatencyCounts write_latencies{};
  std::map<std::string, uint64_t> hot_keys{};  // their requests in the last second

  // From the answer to INFO.
  static Traffic parse(std::string_view info);
  void add(const Traffic& other);
  // What came since `earlier`. A daemon that has restarted begins anew.
  Traffic since(const Traffic& earlier) const;
};

// The end of the bucket in which this share of the requests was over, in microseconds; 0 for none.
uint64_t quantile_us(const LatencyCounts& counts, double share);

// By the name of the member.
using TrafficByMember = std::map<std::string, Traffic>;
TrafficByMember since(const TrafficByMember& now, const TrafficByMember& earlier);

// One line, for logs.
std::string top_line(const nlohmann::json& status, const TrafficByMember& traffic, double seconds);
// A screen, for terminals.
std::string top_picture(const nlohmann::json& status, const TrafficByMember& traffic,
                        double seconds);

}  // namespace torc::ctl
