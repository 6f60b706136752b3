// Checks a live cluster: each daemon's answer to TORC.RING against the rules of its policy, and the
// answers against each other. Answers are not trusted: invalid text gives violations, never a
// failure. Pure; `torc check` fetches the answers and prints the result.
#pragma once

#include <cstdint>
#include <expected>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <vector>

#include "daemon/ctl/placement/placement_table.h"

namespace torc::ctl {

// The answer to TORC.RING.
struct LiveRing {
  std::string cluster_id;
  uint64_t epoch = 0;
  std::string digest;           // of the topology
  std::string me;               // the name of the answering daemon
  uint64_t moving = 0;          // partitions whose data is still being copied to these owners
  std::string backup{};         // of which this is a part, where one tells it; else empty
  std::string backup_id{};      // tells backups of one name apart; empty in those of older versions
  uint64_t expiry_lead_ms = 0;  // of a backup: by so much its expiries are ahead of the clocks
  bool knows_time = false;      // else that is an estimate
  SavedTable saved;
};

std::expected<LiveRing, std::string> read_live_ring(std::string_view json);

struct AskedDaemon {
  std::string name;                              // as the cluster knows it
  std::string address;                           // where it was asked
  std::expected<std::string, std::string> ring;  // the answer, or why there is none
};

struct RingCheck {
  std::string summary;     // what all daemons agree on; empty when there are violations
  bool is_moving = false;  // data, as some daemon says: epochs follow each other fast
  nlohmann::json daemons = nlohmann::json::array();  // [{name, address, answers, epoch, digest}]
  std::vector<std::string> violations;
};

// Checks that every daemon answers under its name, that all have the same epoch and digest, and
// that every table keeps the rules (placement/ring_checker.h) and has the digest its daemon
// reports. A violation that holds for some daemons only begins with their names.
RingCheck check_rings(std::span<const AskedDaemon> daemons);

}  // namespace torc::ctl
