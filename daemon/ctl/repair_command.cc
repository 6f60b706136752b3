#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>
#include <vector>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/placement/placement_table.h"
#include "daemon/ctl/terminal.h"

namespace torc::ctl {

using Json = nlohmann::json;

namespace {

constexpr auto kInterval = std::chrono::milliseconds(250);
constexpr int kStalledPolls = 20;  // without a change

// What `torc repair` waits for; nothing when all copies are equal. Those of a member that is down
// cannot be compared. `was_idle`: only those were left; partitions then come and go with each try.
std::string wait_words(uint64_t left, const Json& down, bool was_idle) {
  if (was_idle && !down.empty())
    return "waits for the copies of members that are down: " + names_in(down);
  return left > 0 ? "comparing " + counted(left, "partition") : "";
}

// Those of the `members` that own the partition.
std::expected<Json, std::string> owners_among(Client& client, const Json& members,
                                              uint32_t partition) {
  const auto text = fetch_document(client, "TORC.RING");
  if (!text) return std::unexpected(text.error());
  const auto ring = read_table(*text);
  if (!ring) return std::unexpected(ring.error());
  if (partition >= ring->table.partitions())
    return std::unexpected("TORC.RING lacks the partition");
  Json owners = Json::array();
  for (const placement::MemberIndex owner : ring->table.owners(partition)) {
    const Json name = ring->table.members()[owner];
    if (std::ranges::count(members, name) > 0) owners.push_back(name);
  }
  return owners;
}

}  // namespace

Outcome repair(Client& client, std::optional<uint32_t> partition, bool json) {
  std::vector<std::string> words = {"TORC.REPAIR"};
  if (partition) words.insert(words.end(), {"PARTITION", std::to_string(*partition)});
  const auto asked = client.run({words.begin(), words.end()});
  if (!asked) return std::unexpected(asked.error());

  const bool in_place = !json && isatty(STDOUT_FILENO) != 0;
  const std::string scope = partition ? " of partition " + std::to_string(*partition) : "";
  std::string shown;
  std::string waited;
  int same = 0;
  bool was_idle = false;
  while (true) {
    std::this_thread::sleep_for(kInterval);
    const auto status = fetch_status(client);
    if (!status) return std::unexpected(status.error());
    const Json left = status->value("to_compare", Json());
    if (!left.is_number_unsigned())
      return std::unexpected("TORC.STATUS does not tell what is left");
    Json down = status->value("purge_waits_for", Json::array());
    was_idle = !down.empty() && (was_idle || left == 0);
    if (partition && was_idle) {
      const auto owners = owners_among(client, down, *partition);
      if (!owners) return std::unexpected(owners.error());
      down = *owners;
    }
    const std::string waits = wait_words(left.get<uint64_t>(), down, was_idle);
    std::string now = waits.empty() ? "all copies" + scope + " are equal" : waits;
    same = std::exchange(waited, waits) == waits ? same + 1 : 0;
    if (!waits.empty() && status->value("transition", Json()).is_object()) {
      now += "; data moves, see torc migration";
    }
    if (same >= kStalledPolls && !status->value("alarms", Json::array()).empty()) {
      now += "; no progress, see the alarms of torc status";
    }
    now = fit_to_terminal(now + "\n");
    if (!json && now != shown) {
      print((in_place ? erasure_of(shown) : "") + now);
      std::fflush(stdout);
      shown = std::move(now);
    }
    if (waits.empty()) break;
  }
  if (json) print_json({{"to_compare", 0}});
  return {};
}

}  // namespace torc::ctl
