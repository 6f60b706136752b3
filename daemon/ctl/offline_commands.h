// OfflineCommands: the arguments of the commands that need no cluster. Used by main only.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <string>

#include "daemon/ctl/placement/placement_commands.h"
#include "daemon/ctl/user_command.h"

namespace torc::ctl {

class OfflineCommands {
 public:
  // Adds them to `app`, whose parse() chooses one, and sets `json`.
  OfflineCommands(CLI::App& app, const bool& json);
  OfflineCommands(const OfflineCommands&) = delete;
  OfflineCommands& operator=(const OfflineCommands&) = delete;

  bool is_chosen() const { return run_ != nullptr; }
  // REQUIRES: is_chosen().
  PlacementResult run() const { return run_(); }

 private:
  void add_placement(CLI::App& app, const bool& json);
  void add_user(CLI::App& app);
  void add_salvage(CLI::App& app);

  std::function<PlacementResult()> run_;
  PlacementFlags flags_;
  ComparisonOutput output_;
  std::string path_;
  bool ignores_lead_ = false;
  UserFlags user_{.name = {}, .rights = {"read", "write"}, .keys = {"*"}};
};

}  // namespace torc::ctl
