#include <algorithm>
#include <chrono>
#include <cstdio>
#include <format>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/loss_check.h"
#include "daemon/ctl/machines.h"
#include "daemon/ctl/output_file.h"
#include "daemon/ctl/placement/placement_svg.h"
#include "daemon/ctl/ring_check.h"
#include "daemon/ctl/table.h"
#include "daemon/ctl/terminal.h"
#include "daemon/ctl/wording.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;
using enum Table::Align;

constexpr int kCheckTries = 10;
constexpr auto kCheckInterval = std::chrono::milliseconds(300);

std::string percent_of(uint64_t part, uint64_t whole) {
  return std::format(
      "{:.2f}", whole == 0 ? 0 : 100.0 * static_cast<double>(part) / static_cast<double>(whole));
}

// The ring with owners by name, and each member's share.
Json with_names(Json told, const placement::RingSnapshot& table) {
  const auto counts = table.owned_counts();
  uint64_t total = 0;
  for (const uint32_t count : counts) total += count;
  for (Json& member : told["members"]) {
    const auto name = std::ranges::lower_bound(table.members(), member["name"].get<std::string>());
    const uint32_t replicas = counts[static_cast<size_t>(name - table.members().begin())];
    member["replicas"] = replicas;
    member["share_pct"] = std::stod(percent_of(replicas, total));
  }
  Json owners = Json::array();
  for (uint32_t p = 0; p < table.partitions(); ++p) {
    Json row = Json::array();
    for (const auto owner : table.owners(p)) row.push_back(table.members()[owner]);
    owners.push_back(std::move(row));
  }
  told["owners"] = std::move(owners);
  return told;
}

std::string shares_text(const LiveRing& ring) {
  const placement::RingSnapshot& table = ring.saved.table;
  const auto counts = table.owned_counts();
  uint64_t total = 0;
  for (const uint32_t count : counts) total += count;
  Table shares(
      {{"NAME"}, {"WEIGHT", kRight}, {"RACK"}, {"PARTITIONS", kRight}, {"SHARE %", kRight}});
  for (const placement::CheckedMember& member : ring.saved.members) {
    const auto& [name, weight, rack] = member.member;
    const auto at = std::ranges::lower_bound(table.members(), name);
    const uint32_t replicas = counts[static_cast<size_t>(at - table.members().begin())];
    shares.add({name, std::to_string(weight), rack.empty() ? "-" : rack, std::to_string(replicas),
                percent_of(replicas, total)});
  }
  return "epoch " + std::to_string(ring.epoch) + ": " +
         placement_text(ring.saved.expected.policy, table.partitions(), table.replication()) +
         shortfall_text(table.shortfall()) + "\n\n" + shares.to_string();
}

std::expected<std::string, std::string> ask_ring(const Client& asker, const Json& member) {
  auto client = asker.connect_to(address_of(member));
  if (!client) return std::unexpected(client.error());
  return fetch_document(*client, "TORC.RING");
}

// Those that are to agree: a dead member that is being removed, is out, or has no data, is not one
// of them.
std::vector<AskedDaemon> ask_members(const Client& asker, const Json& status) {
  std::vector<AskedDaemon> daemons;
  for (const Json& member : status["members"]) {
    const bool is_leaving =
        text_field(member, "state") == "leaving" || text_field(member, "state") == "out";
    const std::string liveness = text_field(member, "liveness");
    const bool is_down = liveness == "dead" || liveness == "left";
    if (is_down && (is_leaving || is_dataless(member))) continue;
    AskedDaemon& daemon =
        daemons.emplace_back(text_field(member, "name"), text_field(member, "client"));
    daemon.ring = ask_ring(asker, member);
    // It may go at any time, or take clients only at 127.0.0.1, where another daemon runs here.
    if (is_dataless(member)) {
      const auto ring = read_live_ring(daemon.ring.value_or(""));
      if (!ring || ring->me != daemon.name) daemons.pop_back();
      continue;
    }
    if (!is_down || !daemon.ring) continue;
    const auto ring = read_live_ring(*daemon.ring);
    if (ring && ring->cluster_id != text_field(status, "cluster_id")) {
      daemon.ring = std::unexpected("a daemon of another cluster runs at " + daemon.address);
    } else if (ring && ring->me != daemon.name) {
      daemon.ring = std::unexpected("it is down, and " + ring->me + " has an address that it had");
    }
  }
  return daemons;
}

// Whether all copies serve, as the daemon sees it whose status this is.
Outcome all_copies_serve(const Json& status) {
  if (auto service = service_of(status); !service) return service;
  // Such copies may serve until the next start.
  const std::string damaged = names_in(status.value("damaged_stores", Json::array()));
  if (!damaged.empty()) return std::unexpected("the store is damaged at " + damaged);
  // Those of a member that is being removed or replaced, or that no stream reaches.
  if (const Json missing = status.value("copies_missing", Json());
      missing.is_number_unsigned() && missing != 0) {
    return std::unexpected(missing.dump() +
                           " copies are missing: " + text_field(status, "service"));
  }
  // The copies on a disk that hangs serve nobody either.
  if (!status.value("waiting_for_disks", Json::array()).empty()) {
    return std::unexpected(text_field(status, "service"));
  }
  return {};
}

// Two members may be cut off from each other, while the one that gave `status` reaches both.
std::vector<std::string> violations_seen_by_others(const Client& asker, const Json& status) {
  std::vector<std::string> violations;
  for (const Json& member : status["members"]) {
    const std::string name = text_field(member, "name");
    if (name == text_field(status, "me") || text_field(member, "state") != "active") continue;
    auto client = asker.connect_to(address_of(member));
    const auto seen = client ? fetch_status(*client) : std::unexpected(client.error());
    const Outcome served = seen ? all_copies_serve(*seen) : std::unexpected(seen.error());
    if (!served) violations.push_back("by " + name + ": " + served.error());
  }
  return violations;
}

}  // namespace

Outcome ring(Client& client, const std::string& svg_file, bool json) {
  const auto text = fetch_document(client, "TORC.RING");
  if (!text) return std::unexpected(text.error());
  const auto ring = read_live_ring(*text);
  if (!ring) return std::unexpected(ring.error());
  if (!svg_file.empty()) {
    const auto picture = draw_table(ring->saved);
    if (!picture) return std::unexpected(picture.error());
    return write_file(svg_file, *picture);
  }
  if (json) {
    const Json named = with_names(Json::parse(*text), ring->saved.table);
    // On one line, since it is long.
    print(named.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n");
  } else {
    print(shares_text(*ring));
  }
  return {};
}

Outcome check(Client& client, bool json) {
  RingCheck found;
  std::string service_words;
  std::vector<std::string> alarms;       // as programs get them
  std::vector<std::string> alarm_lines;  // for people
  Machines machines;
  const auto began = std::chrono::steady_clock::now();
  for (int tries = 0; tries < kCheckTries; ++tries) {
    const auto status = fetch_status(client);
    if (!status) return std::unexpected(status.error());
    machines = machines_of(*status);
    found = check_rings(ask_members(client, *status));
    // A member that does not answer has been named, and needs no second line for its copies.
    const Outcome served =
        found.violations.empty() ? all_copies_serve(*status) : service_of(*status);
    if (!served) found.violations.push_back(served.error());
    service_words = text_field(*status, "service");
    alarms.clear();
    alarm_lines.clear();
    for (const Json& alarm : status->value("alarms", Json::array())) {
      if (!alarm.is_string()) continue;
      alarms.push_back(alarm);
      alarm_lines.push_back(alarm_text(alarm));
    }
    for (const Json& member : (*status)["members"]) {
      const bool is_silent =
          text_field(member, "liveness") == "alive" && member.value("keys", Json()).is_null();
      if (!is_silent || is_dataless(member)) continue;
      const std::string name = text_field(member, "name");
      alarms.push_back(name + ": its alarms are unknown, since it has not answered");
      alarm_lines.push_back(name + " has not answered, so its alarms are unknown");
    }
    // A member that misses copies raises an alarm. It may be about to hear of a restart.
    const bool asks_others = found.violations.empty() && !alarms.empty();
    if (asks_others) found.violations = violations_seen_by_others(client, *status);
    // While data moves, one epoch follows the other, and the daemons are asked one by one.
    if (found.violations.empty() || !(found.is_moving || asks_others)) break;
    // Each of them waits for the members that it does not reach.
    const bool is_late = std::chrono::steady_clock::now() - began >= kCheckTries * kCheckInterval;
    if (asks_others && is_late && tries > 0) break;
    std::this_thread::sleep_for(kCheckInterval);
  }
  if (has_shared_machine(machines)) {
    // A daemon that does not tell its ring has been named above.
    const auto ring = fetch_ring(client);
    if (const auto crowding = ring ? copies_on_one_machine(machines, ring->saved) : std::nullopt)
      found.violations.push_back(*crowding);
  }
  const bool is_ok = found.violations.empty();
  if (json) {
    print_json({{"ok", is_ok},
                {"daemons", found.daemons},
                {"violations", found.violations},
                {"service", service_words},
                {"alarms", alarms}});
  } else {
    std::string text = is_ok ? "OK: " + found.summary + "\n" + service_words + "\n" : "";
    for (const std::string& violation : found.violations) text += violation + "\n";
    for (const std::string& line : alarm_lines) text += "ALARM  " + line + "\n";
    print(fit_to_terminal(text));
  }
  if (is_ok) return {};
  const size_t count = found.violations.size();
  const bool is_cut = std::ranges::any_of(
      found.violations, [](const std::string& line) { return line.contains(" more violations"); });
  return std::unexpected((is_cut ? "at least " : "") + counted(count, "violation"));
}

Outcome check_without(Client& client, const std::vector<std::string>& names, bool json) {
  const auto status = fetch_status(client);
  if (!status) return std::unexpected(status.error());
  const auto ring = fetch_ring(client);
  if (!ring) return std::unexpected(ring.error());
  const auto loss = check_loss(*status, ring->saved.table, names);
  if (!loss) return std::unexpected(loss.error());
  // The ring is the one that the data moves to.
  if (ring->moving > 0 || status->at("epoch") != ring->epoch)
    return std::unexpected("the owners are changing; ask again after torc migration --watch");
  std::vector<std::string> findings = loss->findings();
  if (const Outcome served = service_of(*status); !served)
    findings.push_back("even now, " + served.error());
  if (json) {
    print_json({{"ok", findings.empty()},
                {"lost", loss->lost},
                {"down", loss->down},
                {"partitions_unavailable", loss->unavailable},
                {"partitions_losing_writes", loss->losing_writes},
                {"partitions_losing_all", loss->losing_all},
                {"voters", loss->voters},
                {"voters_left", loss->voters_left},
                {"violations", findings}});
  } else {
    std::string text = "without " + names_in(loss->lost) +
                       (loss->down.empty() ? "" : ", and with " + names_in(loss->down) + " down") +
                       ":\n";
    for (const std::string& finding : findings) text += finding + "\n";
    if (findings.empty()) {
      text += "OK: all keys are served, and " + std::to_string(loss->voters_left) + " of " +
              std::to_string(loss->voters) + " votes are left\n";
    }
    print(fit_to_terminal(text));
  }
  if (findings.empty()) return {};
  return std::unexpected("the cluster would not bear this loss");
}

}  // namespace torc::ctl
