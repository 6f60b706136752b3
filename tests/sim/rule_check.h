// RuleCheck: switches off one rule of moving data at a time, and runs short, restless seeds until
// something goes wrong: how well random runs notice what tests/scenarios/rule_test.cc shows step by
// step. Used by torc_sim.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "daemon/node/base/interface/rules.h"
#include "tests/sim/simulation.h"

namespace torc::sim {

const char* to_string(node::Rule rule);
// The error lists the names.
std::expected<node::Rule, std::string> parse_rule(std::string_view name);

// Runs up to `seeds_max` seeds for each rule and prints what went wrong and how to see it again;
// true when all are noticed.
bool check_rules(unsigned jobs, uint64_t seeds_max);

}  // namespace torc::sim
