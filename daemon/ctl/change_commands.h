// The commands that change the topology: they show a plan, ask, and commit. They return and exit
// like those of commands.h. Called by main() only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "daemon/ctl/commands.h"

namespace torc::ctl {

struct ChangeFlags {
  bool yes = false;   // commit without asking
  bool json = false;  // questions and warnings go to standard error
};

// Makes a plan from the words of TORC.PLAN and shows it. The cluster keeps it for `torc commit`.
Outcome plan(Client& client, const std::vector<std::string>& words, bool json);
Outcome commit(Client& client, const std::string& plan_id, bool json);
// Lets a member serve again whose disk has gone back in time, and that the others cannot help.
Outcome accept_loss(Client& client, const std::string& name, bool json);
Outcome abort_change(Client& client, bool json);
// Plan, show, ask, commit.
Outcome change(Client& client, const std::vector<std::string>& words, const ChangeFlags& flags);

struct MigrationFlags {
  std::optional<uint64_t> rate{};  // bytes/s
  bool pause = false;
  bool resume = false;
  bool watch = false;
};

// migration_command.cc: sets the throttle of moving data where one is given, then shows how far the
// moving is; with `watch`, until it ends.
Outcome migration(Client& client, const MigrationFlags& flags, bool json);

struct AutopilotFlags {
  std::string out_after{};  // as typed; empty: it stays
  std::string hold{};       // likewise
  bool resume = false;
};

// autopilot_command.cc: sets what is given of the policy, then shows it, and the next step.
Outcome autopilot(Client& client, const AutopilotFlags& flags, bool json);

}  // namespace torc::ctl
