// The second step of a write: runs the commands of an attempt, in order, on the newest record of
// their key, and makes the next one. Pure, so it can run on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/rules.h"
#include "daemon/node/coordinator/command.h"
#include "daemon/node/coordinator/copies.h"
#include "daemon/node/coordinator/page_set.h"

namespace torc::node {

// All times but the fences and `clock` are in ms since the Unix epoch.
struct RunFacts {
  storage::Version ballot{};  // zero: the commands only read
  NodeId writer{};            // its name in the log
  bool is_blind = false;      // nothing was read
  bool is_weak = false;       // nor promised
  bool must_store = false;    // also if nothing changes
  bool is_agreed = false;     // a majority holds the record
  bool may_stop_early = false;
  bool may_take_long = false;          // it is not on the thread of the Node
  bool may_be_out = false;             // as ClusterState tells
  uint64_t purged = 0;                 // the highest fence of the owners
  uint64_t closed_by_all = 0;          // their lowest, if all were read: no older update is missing
  uint64_t flush = 0;                  // the last one of the key's database
  uint64_t clock = 0;                  // this daemon's HLC
  uint64_t past_ms = 0;                // what expires at or before it is over
  bool knows_time = false;             // and nothing else is
  std::optional<uint64_t> begin_ms{};  // as ExpiryClock tells
  RuleSet rules{};
  PageSet* pages = nullptr;
  storage::TreeLimits limits{};
};

struct Run {
  // What it lacks. Then it is void, and is done again when that is there.
  enum class Need : uint8_t {
    kNothing,
    kValue,
    kTime,
    kThread,
    kPages,
    kKeys
  } need = Need::kNothing;
  std::vector<Outcome> outcomes{};    // of the first commands; of all unless it may stop early
  std::string record{};               // to be stored; empty: nothing is
  bool has_effect = false;            // it must not be run again once the record counts
  uint64_t alive_until = 0;           // as in RequestHead
  bool needs_checkpoint = false;      // the record
  std::string warning{};              // for the log
  std::optional<ErrorReply> error{};  // of all commands; nothing may be stored
};

// Whether an Execution has to go on after a first run.
inline bool needs_execution(Run::Need need, const PageSet& pages) {
  return need == Run::Need::kThread || need == Run::Need::kPages ||
         (need == Run::Need::kNothing && pages.has_changes());
}

Run run_commands(std::string_view key, std::span<const Command> commands, const Copy& base,
                 const RunFacts& facts);

// What a read of `base` comes to; it takes the record's bytes. REQUIRES: base.is_whole(), unless
// the value is over or too large for the request.
Outcome read_outcome(const Command& command, Copy&& base, const RunFacts& facts);

}  // namespace torc::node
