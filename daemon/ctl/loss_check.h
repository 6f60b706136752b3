// What the loss of some members would cost a cluster, besides those that are down already. Pure;
// `torc check --lose` fetches the status and the ring, and prints the result.
#pragma once

#include <cstdint>
#include <expected>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "placement/ring_snapshot.h"

namespace torc::ctl {

struct LossCheck {
  std::set<std::string> lost{};  // the members that were named, or whose rack was
  std::set<std::string> down{};  // others that own data or vote, and do not serve
  uint32_t partitions = 0;
  uint32_t unavailable = 0;  // partitions without a majority of their owners
  // If the disks of `lost` are gone for good:
  uint32_t losing_writes = 0;  // partitions of which they are a majority, but not all
  uint32_t losing_all = 0;
  uint32_t voters = 0;
  uint32_t voters_left = 0;

  // A sentence for each thing that would be unavailable or lost.
  std::vector<std::string> findings() const;
};

// Each of `names` is a rack or a member, else the error names it. `status` is that of TORC.STATUS.
std::expected<LossCheck, std::string> check_loss(const nlohmann::json& status,
                                                 const placement::RingSnapshot& ring,
                                                 const std::vector<std::string>& names);

}  // namespace torc::ctl
