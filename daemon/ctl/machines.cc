#include "daemon/ctl/machines.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <format>
#include <ranges>
#include <vector>

#include "daemon/ctl/endpoint.h"
#include "daemon/ctl/loss_check.h"
#include "daemon/ctl/wording.h"

namespace torc::ctl {
namespace {

// The command that gives all members of each machine one rack. A machine keeps the rack of its
// first member, which may be its zone, if that leaves a rack for each copy.
std::string plan_of_racks(const Machines& machines, const SavedTable& ring) {
  std::map<std::string, std::string> racks;  // by member
  for (const placement::CheckedMember& checked : ring.members)
    racks[checked.member.name] = checked.member.rack;
  std::set<std::string> first_racks;
  for (const auto& [ip, names] : machines) first_racks.insert(racks[*names.begin()]);
  const bool keeps_racks =
      !first_racks.contains("") && first_racks.size() >= ring.table.replication();

  std::string command = "torc plan";
  for (const auto& [ip, names] : machines) {
    const std::string rack = keeps_racks ? racks[*names.begin()] : ip;
    for (const std::string& name : names) {
      if (racks[name] != rack) command += std::format(" rack {}={}", name, rack);
    }
  }
  return command;
}

}  // namespace

Machines machines_of(const nlohmann::json& status) {
  Machines machines;
  for (const nlohmann::json& member : status["members"]) {
    const std::string state = text_field(member, "state");
    if (state == "leaving" || state == "out" || is_dataless(member)) continue;
    if (member.value("weight", nlohmann::json()) == 0) continue;
    if (const auto peer = parse_endpoint(text_field(member, "peer")))
      machines[peer->host].insert(text_field(member, "name"));
  }
  return machines;
}

bool has_shared_machine(const Machines& machines) {
  return std::ranges::any_of(std::views::values(machines),
                             [](const auto& names) { return names.size() > 1; });
}

std::optional<std::string> copies_on_one_machine(const Machines& machines, const SavedTable& ring) {
  const placement::RingSnapshot& table = ring.table;
  if (machines.size() < table.replication()) return std::nullopt;
  std::map<std::string, std::string> ips;  // by member
  for (const auto& [ip, names] : machines) {
    for (const std::string& name : names) ips[name] = ip;
  }
  std::set<std::string> crowded;
  uint32_t partitions = 0;
  for (uint32_t partition = 0; partition < table.partitions(); ++partition) {
    std::set<std::string_view> seen;
    bool is_crowded = false;
    for (const placement::MemberIndex owner : table.owners(partition)) {
      const auto ip = ips.find(table.members()[owner]);
      if (ip == ips.end() || seen.insert(ip->second).second) continue;
      crowded.insert(ip->second);
      is_crowded = true;
    }
    partitions += is_crowded;
  }
  if (partitions == 0) return std::nullopt;

  std::vector<std::string> described;
  described.reserve(crowded.size());
  for (const std::string& ip : crowded)
    described.push_back(std::format("{} ({})", ip, absl::StrJoin(machines.at(ip), ", ")));
  return std::format(
      "{} of {} partitions have several copies on one machine: {}. Give the daemons of each "
      "machine one rack: `{}`, then `torc commit`",
      partitions, table.partitions(), absl::StrJoin(described, ", "),
      plan_of_racks(machines, ring));
}

bool bears_loss_of_any_machine(const nlohmann::json& status, const placement::RingSnapshot& ring) {
  return std::ranges::all_of(std::views::values(machines_of(status)), [&](const auto& names) {
    const auto loss = check_loss(status, ring, {names.begin(), names.end()});
    return loss && loss->findings().empty();
  });
}

}  // namespace torc::ctl
