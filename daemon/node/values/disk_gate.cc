#include "daemon/node/values/disk_gate.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "daemon/node/values/command_table.h"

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

}  // namespace

bool DiskGate::lets_pass(const CommandFacts& command, Call& call) {
  if (!command.writes()) return true;
  if (!adds_data(command, call)) {
    has_removed = true;
    return true;
  }
  has_refused |= !has_removed || admission != Admission::kWorkingOff;
  return !has_refused;
}

}  // namespace torc::node
