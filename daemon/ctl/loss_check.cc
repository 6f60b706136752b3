#include "daemon/ctl/loss_check.h"

#include <algorithm>

#include "daemon/ctl/wording.h"
#include "daemon/input/nearest.h"

namespace torc::ctl {
namespace {

std::expected<std::set<std::string>, std::string> members_called(
    const nlohmann::json& members, const std::vector<std::string>& names) {
  std::set<std::string> called;
  for (const std::string& name : names) {
    std::vector<std::string> known;
    for (const nlohmann::json& member : members) {
      for (const char* field : {"name", "rack"}) {
        known.push_back(text_field(member, field));
        if (known.back() == name) called.insert(text_field(member, "name"));
      }
    }
    std::erase(known, "");
    if (std::ranges::count(known, name) == 0) {
      return std::unexpected("no rack or member is called '" + name + "'" +
                             input::did_you_mean(name, known));
    }
  }
  return called;
}

}  // namespace

std::vector<std::string> LossCheck::findings() const {
  std::vector<std::string> lines;
  const auto add = [&](uint32_t count, const char* what) {
    if (count == 0) return;
    lines.push_back(std::to_string(count) + " of " + std::to_string(partitions) + " partitions " +
                    what);
  };
  add(unavailable, "would be unavailable");
  add(losing_writes, "could lose their newest writes, if those disks are gone");
  add(losing_all, "would lose all their data, if those disks are gone");
  if (2 * voters_left <= voters) {
    lines.push_back(std::to_string(voters_left) + " of " + std::to_string(voters) +
                    " votes would be left: no change of the topology, and a daemon that restarts "
                    "serves nothing");
  }
  return lines;
}

std::expected<LossCheck, std::string> check_loss(const nlohmann::json& status,
                                                 const placement::RingSnapshot& ring,
                                                 const std::vector<std::string>& names) {
  const auto lost = members_called(status["members"], names);
  if (!lost) return std::unexpected(lost.error());
  LossCheck check{.lost = *lost, .partitions = ring.partitions()};
  for (const nlohmann::json& member : status["members"]) {
    const std::string name = text_field(member, "name");
    const bool is_lost = check.lost.contains(name);
    const bool runs = member.at("serves").get<bool>();
    const bool votes = member.at("voter").get<bool>();
    if (!is_lost && !runs && (votes || member.at("partitions") != 0)) check.down.insert(name);
    check.voters += votes;
    check.voters_left += votes && runs && !is_lost;
  }
  for (uint32_t partition = 0; partition < ring.partitions(); ++partition) {
    const auto owners = ring.owners(partition);
    const auto owners_in = [&](const std::set<std::string>& members) {
      return std::ranges::count_if(
          owners, [&](auto owner) { return members.contains(ring.members()[owner]); });
    };
    const auto gone = owners_in(check.lost);
    check.unavailable += 2 * (gone + owners_in(check.down)) >= std::ssize(owners);
    check.losing_all += gone == std::ssize(owners);
    check.losing_writes += gone < std::ssize(owners) && 2 * gone > std::ssize(owners);
  }
  return check;
}

}  // namespace torc::ctl
