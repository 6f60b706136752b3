// Where a rolling upgrade stands, and what the operator does next. It goes by the status of any
// daemon, also one of the previous release, which tells less. Pure.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "placement/ring_snapshot.h"

namespace torc::ctl {

struct UpgradeStep {
  enum class Kind { kWait, kUpgrade, kFinalize, kDone };

  Kind kind = Kind::kDone;
  std::string release{};                // that all members are to run
  std::vector<std::string> outdated{};  // the members that run another one, in the order to upgrade
  // Machines run several members, and the cluster can do without all members of any one machine.
  bool restarts_machines = false;
  // The outdated members to restart next: the first, or with `restarts_machines` all on its
  // machine.
  std::vector<std::string> next_members{};
  // Why no member should be restarted now; empty: any one may be.
  std::string obstacle{};
  // Some keys have no copy to spare however long one waits, so each restart stops them.
  bool lacks_spare_copies = false;
  bool is_finalized = false;
  bool can_go_back = false;  // all members answer, and none has marked its store

  std::string to_string() const;
};

// `own_release` is the version of this tool. Without a `ring`, members restart one at a time.
UpgradeStep next_upgrade_step(const nlohmann::json& status, const std::string& own_release,
                              const placement::RingSnapshot* ring = nullptr);

}  // namespace torc::ctl
