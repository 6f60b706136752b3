// Which members share a machine, and what follows from that. The daemons do not know their
// machines, so members count as one machine if their peer addresses have the same IP address. Pure;
// `status` is that of TORC.STATUS.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>

#include "daemon/ctl/placement/placement_table.h"

namespace torc::ctl {

// The names of the members that own data or are to get some, by the IP address of their machine.
// Members whose address is unknown are left out.
using Machines = std::map<std::string, std::set<std::string>>;
Machines machines_of(const nlohmann::json& status);

// Whether some machine runs more than one of these members.
bool has_shared_machine(const Machines& machines);

// Says which machines hold several copies of a key, and gives the command that separates the
// copies. Nullopt if no machine does, or if there are fewer machines than copies.
std::optional<std::string> copies_on_one_machine(const Machines& machines, const SavedTable& ring);

// Whether all keys are served, and a majority of the votes is left, without any one machine.
bool bears_loss_of_any_machine(const nlohmann::json& status, const placement::RingSnapshot& ring);

}  // namespace torc::ctl
