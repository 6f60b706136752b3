// The comparison behind `torc placement compare`: applies a policy to a scenario's members before
// and after its change, and measures every policy in the same way. All figures except the two times
// depend on the scenario alone. Plain functions.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "daemon/ctl/placement/placement_scenario.h"
#include "placement/owner_table.h"

namespace torc::ctl {

// All members of the scenario: first those before the change, in their order, then the added ones.
// The tables of a comparison refer to members by their position here.
struct Everyone {
  std::vector<std::string> names;
  std::vector<bool> was;  // before the change
  std::vector<bool> is;   // after it
};

Everyone everyone_in(const PlacementScenario& scenario);

struct PolicyOutcome {
  std::string policy;
  placement::OwnerTable before;
  placement::OwnerTable after;
  double moved_pct = 0;  // copies that went to another member, of all copies
  // Relative to the copies that must move from the fair shares before to those after; no value if
  // copies moved though none had to.
  std::optional<double> moved_over_minimum{};
  // Each member's copies relative to its fair share, after the change.
  double max_over_mean = 0;
  double sd_pct = 0;
  std::vector<double> shares_pct{};  // after; of all copies, by place in Everyone
  uint64_t rack_violations = 0;      // rows with more copies in a rack than the rule allows
  uint64_t shortfall = 0;            // missing copies
  // The next two count the members with weight, after the change.
  double partners_mean = 0;          // the others with which a member shares keys
  double two_failures_stop_pct = 0;  // pairs whose failure leaves some key without a majority
  double lookup_ns = 0;              // the owner of a hashed key
  double rebuild_ms = 0;             // the table, or ring, after the change
};

// Each member's fair share after the change, in percent of all copies, by position in Everyone: as
// the weights say, within the limits of racks and members.
std::vector<double> fair_shares_pct(const PlacementScenario& scenario);

// What has to move, in percent of all copies.
double minimum_moved_pct(const PlacementScenario& scenario);

std::expected<PolicyOutcome, std::string> run_policy(const PlacementScenario& scenario,
                                                     const std::string& policy);

// Measures the balance of a given table; the times are 0. REQUIRES: the scenario has no change, and
// its members are the table's.
PolicyOutcome measure_table(const PlacementScenario& scenario, const std::string& policy,
                            const placement::RingSnapshot& table);

// Where each row stands on the circle, 0..1: a partition's end, a key's hash.
std::vector<double> row_angles(const PlacementScenario& scenario);

}  // namespace torc::ctl
