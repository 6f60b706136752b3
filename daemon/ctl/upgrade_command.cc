#include "daemon/ctl/upgrade_command.h"

#include <array>
#include <chrono>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/machines.h"
#include "daemon/ctl/table.h"
#include "daemon/ctl/terminal.h"
#include "daemon/ctl/upgrade_step.h"
#include "daemon/ctl/wording.h"
#include "daemon/version.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;

std::string restart_unit(const UpgradeStep& step) {
  return step.restarts_machines ? "machine" : "member";
}

Json upgrade_json(const Json& status, const UpgradeStep& step) {
  constexpr auto kSteps = std::to_array({"wait", "upgrade", "finalize", "done"});
  Json members = Json::array();
  for (const Json& member : status["members"]) {
    members.push_back({{"name", member.at("name")},
                       {"liveness", member.at("liveness")},
                       {"version", member.at("version")}});
  }
  return {{"members", std::move(members)},
          {"feature_level", status.at("feature_level")},
          {"release", step.release},
          {"outdated", step.outdated},
          {"finalized", step.is_finalized},
          {"can_go_back", step.can_go_back},
          {"safe_to_restart", step.obstacle.empty()},
          {"restart_unit", restart_unit(step)},
          {"next_members", step.next_members},
          {"obstacle", step.obstacle.empty() ? Json() : Json(step.obstacle)},
          {"step", kSteps.at(std::to_underlying(step.kind))},
          {"next", step.to_string()}};
}

std::string upgrade_text(const Json& status, const UpgradeStep& step) {
  Table table({{"NAME"}, {"STATE"}, {"RELEASE"}});
  for (const Json& member : status["members"]) {
    const std::string release = text_field(member, "version");
    table.add({text_field(member, "name"), state_text(member), release.empty() ? "-" : release});
  }
  const char* const state = !step.is_finalized      ? ", not finalized"
                            : step.outdated.empty() ? ", finalized"
                                                    : ", nothing to finalize yet";
  const std::string protocol = "protocol   version " + status.at("feature_level").dump() + state +
                               (step.can_go_back ? "; any member can go back" : "");
  const std::string restart = step.obstacle.empty()
                                  ? "restart    safe, one " + restart_unit(step) + " at a time"
                                  : "restart    not safe: " + step.obstacle;
  std::string text = table.to_string() + "\n";
  for (const std::string& line : {protocol, restart, "next       " + step.to_string()})
    text += fit_to_terminal(line + "\n");
  return text;
}

// The daemon that it asks may be the one that restarts, so it also waits for errors to pass.
Outcome wait_until_safe(Client& client) {
  constexpr auto kLookInterval = std::chrono::milliseconds(250);
  // A daemon that has just started has not begun to compare its copies at the first look.
  constexpr int kSafeLooks = 3;
  constexpr int kLooksPerLine = 20;
  int unsafe_looks = 0;
  for (int safe_looks = 0; safe_looks < kSafeLooks; std::this_thread::sleep_for(kLookInterval)) {
    const auto status = fetch_status(client);
    if (!status && (status.error().starts_with("NO") || status.error().starts_with("DENIED")))
      return std::unexpected(status.error());
    const UpgradeStep step =
        status ? next_upgrade_step(*status, version()) : UpgradeStep{.obstacle = status.error()};
    if (step.lacks_spare_copies) return std::unexpected(step.obstacle);
    safe_looks = step.obstacle.empty() ? safe_looks + 1 : 0;
    if (!step.obstacle.empty() && unsafe_looks++ % kLooksPerLine == 0)
      std::fputs(fit_to_terminal("waiting: " + step.obstacle + "\n").c_str(), stderr);
    if (!status) client.reconnect();
  }
  return {};
}

}  // namespace

Outcome show_upgrade(Client& client, bool waits, bool json) {
  if (waits) {
    if (Outcome waited = wait_until_safe(client); !waited) return waited;
  }
  const auto status = fetch_status(client);
  if (!status) return std::unexpected(status.error());
  std::optional<LiveRing> ring;
  if (has_shared_machine(machines_of(*status))) {
    if (auto fetched = fetch_ring(client)) ring = *std::move(fetched);
  }
  const UpgradeStep step =
      next_upgrade_step(*status, version(), ring ? &ring->saved.table : nullptr);
  json ? print_json(upgrade_json(*status, step)) : print(upgrade_text(*status, step));
  return {};
}

Outcome finalize_upgrade(Client& client, bool json) {
  const auto done = client.run({"TORC.FINALIZE"});
  if (!done && done.error().starts_with("ERR unknown command")) {
    return std::unexpected(
        "nothing has changed: this daemon still runs the previous release; `torc upgrade` names "
        "the next step");
  }
  if (!done) return std::unexpected(printable(done.error()));
  return show_upgrade(client, false, json);
}

}  // namespace torc::ctl
