// Lifetimes: checks that a value put to expire lives as long as it was told, however often daemons
// restart: its expiry lies that long after its put began, no read that begins well after it finds
// the value, and none that ends well before it finds it expired. How well is the slack, which grows
// with the errors of the machines' clocks. Used by the Workload.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

#include "daemon/node/base/interface/request.h"
#include "tests/sim/cluster.h"

namespace torc::sim {

class Lifetimes {
 public:
  // For messages that tell the time late, as on clogged links.
  static constexpr int64_t kSlackMs = 8000;

  explicit Lifetimes(Cluster& cluster) : cluster_(cluster) {}

  // Through this node.
  void begin_put(size_t node, const std::string& key, std::string_view value,
                 int64_t expires_in_ms);
  void begin_expire(const std::string& key) { renewed_.insert(key); }
  // How much too early or too late a value may be found to expire.
  static int64_t slack_ms(Cluster& cluster);
  // A get that began then has ended with this. Returns what is wrong, or nothing.
  std::string check(Instant began, const node::RecordReply& reply);

 private:
  struct Put {
    std::string key;
    int64_t began_ms;
    int64_t expires_in_ms;
    Duration unread_max;  // a paused daemon reads it later
  };

  // The true time, whatever the machines believe.
  static int64_t ms(Instant at) { return WallClock().ms(at); }

  Cluster& cluster_;
  std::unordered_map<std::string, Put> puts_;
  std::set<std::string> renewed_;  // keys whose values may have another end than their put gave
};

}  // namespace torc::sim
