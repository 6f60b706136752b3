#include "tests/sim/rule_check.h"

#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstdio>
#include <optional>

#include "tests/sim/seed_runner.h"

namespace torc::sim {
namespace {

// clang-format off
constexpr std::array<const char*, node::kRules> kRuleNames = {
    "stamp", "joint-writes", "joint-reads", "read-old-owners", "fresh-tally", "source-adopts",
    "snapshot-in-order", "merge-sources", "session-fence", "synced-adoption", "empty-receiver",
    "tell-purged", "close-first", "equal-garbage", "fence-repairs", "blind-asks", "promise-stores",
    "promise-blind", "read-agreed", "store-unless-agreed", "find-in-log", "find-base",
    "unknown-after-set", "floor", "repair-from-majority", "settle-merged", "ask-after-absent",
    "end-is-written", "renew-in-time", "weak-apart", "write-back-first", "room-first",
    "hold-all", "reads-wait",
    "doubt-restarted", "check-unchanged", "retry-under-hold", "steady-reads",
    "prefer-bytes", "validate-written", "validate-read", "wait-for-decision", "abort-is-written",
    "keep-decision", "read-twice", "intend-read", "recover-by-intents", "fence-each",
    "abort-is-decided", "prove-commit", "keep-proof", "decide-then-resolve", "decide-under-weak",
    "decide-after-flush", "pages-first", "checkpoint-agreed", "fence-generation",
    "hold-back-new", "mark-all-first", "mark-before-use", "flush-is-held", "unknown-after-flush"};
// clang-format on
constexpr size_t kNodes = 4;
constexpr double kMinutes = 0.2;
// Seeds that are run before it is looked whether one has failed.
constexpr uint64_t kStep = 50;

}  // namespace

const char* to_string(node::Rule rule) {
  return kRuleNames[static_cast<size_t>(rule)];
}

std::expected<node::Rule, std::string> parse_rule(std::string_view name) {
  const auto at = std::ranges::find(kRuleNames, name);
  if (at != kRuleNames.end()) return static_cast<node::Rule>(at - kRuleNames.begin());
  std::string error = "there is no rule '" + std::string(name) + "'; known:";
  for (const char* known : kRuleNames) error += std::string(" ") + known;
  return std::unexpected(error);
}

bool check_rules(unsigned jobs, uint64_t seeds_max) {
  SimulationOptions options;
  options.nodes = kNodes;
  options.time = Duration(static_cast<int64_t>(kMinutes * 60e6));
  options.topology = options.restless = true;
  std::printf("build/torc_sim --topology --restless --nodes %zu --minutes %.1f ...\n", kNodes,
              kMinutes);
  bool all_noticed = true;
  for (size_t i = 0; i < kRuleNames.size(); ++i) {
    const auto rule = static_cast<node::Rule>(i);
    options.rules = node::RuleSet::all_but(rule);
    // The rules of purging need no move to be broken, but luck; those of writes need --atomic.
    const bool is_atomic = rule > node::Rule::kFenceRepairs && rule != node::Rule::kPreferBytes;
    const bool is_purge = rule > node::Rule::kTellPurged && !is_atomic;
    const bool moves = !is_purge && !is_atomic;
    const uint64_t seeds = is_purge ? seeds_max * 10 : seeds_max;
    options.topology = options.restless = moves;
    options.flushes = rule >= node::Rule::kFlushIsHeld;
    options.upgrade = rule == node::Rule::kHoldBackNew || rule == node::Rule::kMarkAllFirst;
    options.transactions = is_atomic && rule >= node::Rule::kHoldAll && !options.flushes;
    options.queues = rule == node::Rule::kWriteBackFirst || rule == node::Rule::kRoomFirst;
    options.atomic = is_atomic && rule < node::Rule::kHoldAll && !options.queues;
    std::optional<SeedFailure> wrong;
    for (uint64_t first = 1; !wrong && first <= seeds; first += kStep) {
      const RangeResult result =
          SeedRunner(options, jobs).run(first, first + kStep - 1, [](const RangeResult&) {});
      // A cluster that is only slow to settle shows nothing.
      const auto at = std::ranges::find(result.failures, Outcome::kWrong, &SeedFailure::outcome);
      if (at != result.failures.end()) wrong = *at;
    }
    if (wrong) {
      std::printf("  %s--without %s --seed %" PRIu64 "\n      %s\n",
                  options.transactions ? "--transactions "
                  : options.flushes    ? "--flushes "
                  : is_atomic          ? "--atomic "
                                       : "",
                  kRuleNames[i], wrong->seed, wrong->message.c_str());
    } else {
      std::printf("  --without %s: NOTHING went wrong in %" PRIu64 " seeds\n", kRuleNames[i],
                  seeds);
    }
    std::fflush(stdout);
    all_noticed = all_noticed && wrong.has_value();
  }
  return all_noticed;
}

}  // namespace torc::sim
