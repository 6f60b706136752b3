#include "daemon/ctl/placement/placement_commands.h"

#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/output_file.h"
#include "daemon/ctl/placement/placement_comparison.h"
#include "daemon/ctl/placement/placement_report.h"
#include "daemon/ctl/placement/placement_svg.h"
#include "daemon/ctl/placement/placement_table.h"
#include "daemon/ctl/wording.h"
#include "placement/claim.h"
#include "placement/ring_checker.h"

namespace torc::ctl {
namespace {

// The largest table, with names of full length, is smaller.
constexpr size_t kTableBytesMax = 512u * 1024 * 1024;

std::unexpected<PlacementFailure> usage(std::string words) {
  return std::unexpected(PlacementFailure{std::move(words), true});
}

PlacementResult save_table(const PlacementScenario& scenario, const std::string& file) {
  if (scenario.policies.size() != 1 || !placement::is_policy(scenario.policies.front()) ||
      scenario.keys) {
    return usage("--save: needs one policy that places partitions");
  }
  const std::string& policy = scenario.policies.front();
  const auto before = placement::next_table(nullptr, scenario.before,
                                            {policy, scenario.partitions, scenario.replication, 1});
  if (!before) return usage(before.error());
  const auto after = placement::next_table(&*before, scenario.after,
                                           {policy, scenario.partitions, scenario.replication, 2});
  if (!after) return usage(after.error());
  if (auto written = write_file(file, table_json(*after, scenario.after, policy)); !written) {
    return usage(written.error());
  }
  return {};
}

}  // namespace

PlacementResult compare_placement(const PlacementFlags& flags, const ComparisonOutput& output) {
  const auto scenario = read_scenario(flags);
  if (!scenario) return usage(scenario.error());
  if (!output.table_file.empty()) {
    if (auto saved = save_table(*scenario, output.table_file); !saved) return saved;
  }
  std::vector<PolicyOutcome> outcomes;
  for (const std::string& policy : scenario->policies) {
    auto outcome = run_policy(*scenario, policy);
    if (!outcome) return usage(policy + ": " + outcome.error());
    outcomes.push_back(*std::move(outcome));
  }
  if (!output.svg_file.empty()) {
    if (auto drawn = write_file(output.svg_file, draw_comparison(*scenario, outcomes)); !drawn) {
      return usage(drawn.error());
    }
  }
  print(output.json ? comparison_json(*scenario, outcomes) : comparison_text(*scenario, outcomes));
  return {};
}

PlacementResult check_placement(const std::string& file, bool json) {
  const auto text = read_file(file, kTableBytesMax);
  if (!text) return usage(text.error());
  const auto saved = read_table(*text);
  if (!saved) return usage((file == "-" ? "standard input" : file) + ": " + saved.error());

  std::vector<std::string> violations = saved->violations;
  for (std::string& violation :
       placement::check_table(saved->table, saved->members, saved->expected)) {
    violations.push_back(std::move(violation));
  }
  if (json) {
    const nlohmann::ordered_json answer = {{"ok", violations.empty()}, {"violations", violations}};
    print(answer.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n");
  } else if (violations.empty()) {
    print("OK: " +
          placement_text(saved->expected.policy, saved->table.partitions(),
                         saved->table.replication()) +
          ", " + counted(saved->members.size(), "member") +
          shortfall_text(saved->table.shortfall()) + "\n");
  } else {
    for (const std::string& violation : violations) print(violation + "\n");
  }
  if (violations.empty()) return {};
  return std::unexpected(PlacementFailure{counted(violations.size(), "violation"), false});
}

}  // namespace torc::ctl
