#include "daemon/node/values/disk_gate.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "daemon/node/values/command_table.h"
#include "daemon/node/values/words.h"

namespace torc::node {
namespace {

bool adds_data(const CommandFacts& command, Call& call) {
  // Valkey refuses these commands, but reliable queues need them to take a job.
  constexpr auto kMoves =
      std::to_array<std::string_view>({"BLMOVE", "BRPOPLPUSH", "LMOVE", "RPOPLPUSH"});
  if (!command.flags.contains("denyoom") || std::ranges::contains(kMoves, command.name))
    return false;
  if (command.name == "XGROUP") return call.is(1, "CREATE") || call.is(1, "CREATECONSUMER");
  if (command.name != "SET") return true;
  // A worker renews the lock of its job by setting the same value again.
  const KeyState& state = call.key(1).state;
  return state.type != ValueType::kString || !state.value || state.value->size() < call[2].size();
}

// Returns the database to which the command writes. It fails by itself if it names a wrong one.
Database target_of(const CommandFacts& command, const Call& call) {
  std::optional<int64_t> number;
  if (command.name == "MOVE") number = parse_integer(call[2]);
  for (size_t i = 3; command.name == "COPY" && i < call.size(); ++i) {
    if (call.is_option(i, "DB")) number = parse_integer(call[++i]);
  }
  return number && *number >= 0 && *number < kDatabases ? static_cast<Database>(*number)
                                                        : call.database();
}

}  // namespace

bool DiskGate::lets_pass(const CommandFacts& command, Call& call) {
  if (!command.writes()) return true;
  const bool is_full = full_databases[target_of(command, call)];
  if (!is_full && admission == Admission::kAll) return true;
  // MOVE adds nothing to the disks, but it does to its target.
  if (!adds_data(command, call) && !(is_full && command.name == "MOVE")) {
    has_removed = true;
    return true;
  }
  has_met_limit |= is_full && !has_removed;
  has_refused |= !has_removed || admission == Admission::kNoGrowth;
  return !has_refused;
}

bool DiskGate::lets_add(Database database) {
  has_met_limit |= full_databases[database];
  has_refused |= has_met_limit || admission != Admission::kAll;
  return !has_refused;
}

}  // namespace torc::node
