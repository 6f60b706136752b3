#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "daemon/ctl/change_commands.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/migration_text.h"
#include "daemon/ctl/terminal.h"

namespace torc::ctl {
namespace {

std::string autopilot_text(const nlohmann::json& told) {
  const auto field = [&told](const char* pointer) {
    const nlohmann::json::json_pointer at(pointer);
    return told.contains(at) ? told[at] : nlohmann::json();
  };
  const auto line = [](const char* heading, const nlohmann::json& text) {
    return text.is_string() ? heading + text.get<std::string>() + "\n" : "";
  };
  const nlohmann::json out_after = field("/out_after_s");
  const bool is_held = field("/is_held") == true;
  return line("out-after  ", out_after.is_null() ? "never" : seconds_text(out_after)) +
         line("hold       ", is_held ? seconds_text(field("/hold_s")) + " left" : "none") +
         line("next       ", field("/text")) + line("advice     ", field("/next/advice"));
}

}  // namespace

Outcome autopilot(Client& client, const AutopilotFlags& flags, bool json) {
  std::vector<std::string> command = {"TORC.AUTOPILOT"};
  if (!flags.out_after.empty()) command.insert(command.end(), {"OUT-AFTER", flags.out_after});
  if (!flags.hold.empty()) command.insert(command.end(), {"HOLD", flags.hold});
  if (flags.resume) command.emplace_back("RESUME");
  if (command.size() > 1) {
    const auto set = client.run({command.begin(), command.end()});
    if (!set) return std::unexpected(set.error());
  }
  const auto told = fetch_object(client, "TORC.AUTOPILOT");
  if (!told) return std::unexpected(told.error());
  json ? print_json(*told) : print(fit_to_terminal(autopilot_text(*told)));
  return {};
}

}  // namespace torc::ctl
