// Draws a comparison: for each policy a circle with an arc per member for its first copies, what
// moved in the change, and the members' shares as bars. It contains no times, so equal scenarios
// give equal bytes. A plain function.
#pragma once

#include <expected>
#include <span>
#include <string>

#include "daemon/ctl/placement/placement_comparison.h"
#include "daemon/ctl/placement/placement_table.h"

namespace torc::ctl {

std::string draw_comparison(const PlacementScenario& scenario,
                            std::span<const PolicyOutcome> outcomes);

// Draws the circle of one table. Fails on members that no policy accepts, and on owners that are
// not members.
std::expected<std::string, std::string> draw_table(const SavedTable& saved);

}  // namespace torc::ctl
