#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <ctime>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/ctl/backup/backup_parts.h"
#include "daemon/ctl/backup/holder.h"
#include "daemon/ctl/backup/part_maker.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/ring_check.h"
#include "daemon/ctl/table.h"
#include "daemon/ctl/wording.h"

namespace torc::ctl {
namespace {

using Json = Holder::Json;
using enum Table::Align;

volatile std::sig_atomic_t interrupted = 0;

void on_interrupt(int signal) {
  interrupted = 1;
  std::signal(signal, SIG_DFL);
  constexpr std::string_view kWords =
      "torc: deletes the parts when the daemons have answered; interrupt again to leave them\n";
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, kWords.data(), kWords.size());
}

std::vector<Holder> members_of(const Json& status) {
  const Json stuck = status.value("waiting_for_disks", Json::array());
  std::vector<Holder> holders;
  for (const Json& member : status["members"]) {
    if (is_dataless(member)) continue;
    if (member.value("state", Json()) == "out" && member.value("liveness", Json()) != "alive")
      continue;
    Holder holder{member["name"].get<std::string>(), address_of(member),
                  status.value("cluster_id", Json())};
    holder.is_stuck = std::find(stuck.begin(), stuck.end(), holder.name) != stuck.end();
    // While a daemon takes the place of a member at its address, both are members.
    const auto is_same = [&](const Holder& other) {
      return other.name == holder.name && other.address.numeric == holder.address.numeric;
    };
    if (std::ranges::none_of(holders, is_same)) holders.push_back(std::move(holder));
  }
  return holders;
}

// All members, with what they tell. A daemon that has missed epochs may not know them all: then
// `client` goes on to one that is further.
std::expected<std::vector<Holder>, std::string> survey(Client& client, bool may_go_on = true) {
  const auto status = fetch_status(client);
  if (!status) return std::unexpected(status.error());
  std::vector<Holder> holders = members_of(*status);
  for (Holder& holder : holders) holder.told = ask(client, holder, {});
  const auto furthest = std::ranges::max_element(holders, {}, &Holder::epoch);
  if (furthest == holders.end() || furthest->epoch() <= status->value("epoch", uint64_t{0}))
    return holders;
  if (!may_go_on) return std::unexpected(kChangedWords);
  auto further = client.connect_to(furthest->address);
  if (!further) return std::unexpected(further.error());
  const auto other = fetch_status(*further);
  if (!other) return std::unexpected(other.error());
  if (other->value("cluster_id", Json()) != status->value("cluster_id", Json())) {
    return std::unexpected(furthest->address.numeric + " is now the address of another cluster's " +
                           furthest->name);
  }
  client = *std::move(further);
  return survey(client, false);
}

// Errors of the daemons that have not told what they have.
std::string untold(const std::vector<Holder>& holders) {
  std::string failures;
  for (const Holder& holder : holders) {
    if (!holder.told) failures += "; " + holder.name + " may have a part: " + holder.told.error();
  }
  return failures;
}

void print_parts(const std::vector<Holder>& holders, const std::string& name) {
  Table table({{"MEMBER"}, {"BYTES", kRight}, {"DIRECTORY"}});
  for (const Holder& holder : holders) {
    const Json* held = holder.find(name);
    if (held == nullptr) continue;
    table.add({holder.name, held->at("bytes").dump(),
               (*holder.told)["path"].get<std::string>() + "/" + name});
  }
  print(table.to_string());
}

Json parts_json(const std::vector<Holder>& holders, const std::string& name) {
  Json parts = Json::array();
  for (const Holder& holder : holders) {
    const Json* held = holder.find(name);
    if (held == nullptr) continue;
    parts.push_back({{"member", holder.name},
                     {"client", holder.address.numeric},
                     {"bytes", held->at("bytes")},
                     {"damaged", !holder.has_whole(name)},
                     {"path", (*holder.told)["path"].get<std::string>() + "/" + name}});
  }
  return {{"name", name}, {"parts", std::move(parts)}};
}

std::vector<std::string> names_of(const std::vector<Holder>& holders) {
  std::set<std::string> names;
  for (const Holder& holder : holders) {
    if (!holder.told) continue;
    for (const Json& held : (*holder.told)["backups"])
      names.insert(held.at("name").get<std::string>());
  }
  return {names.begin(), names.end()};
}

// Who owned the keys when a backup was made.
std::optional<LiveRing> ring_of(const Client& client, const std::vector<Holder>& holders,
                                const std::string& name) {
  for (const Holder& holder : holders) {
    if (!holder.has(name) || holder.is_stuck) continue;
    const auto told = ask(client, holder, {"ABOUT", name});
    if (!told) continue;
    if (auto ring = read_live_ring(told->value("about", std::string()))) return *std::move(ring);
  }
  return std::nullopt;
}

// What is assumed of members that do not tell their backups.
enum class Silent { kHaveParts, kHaveNone };

// The members without whose parts a backup cannot be restored, as when its tool was killed; empty
// if the whole parts are enough. Where the owners are unknown, only all parts are sure to be.
std::string lacking_parts(const Client& client, const std::vector<Holder>& holders,
                          const std::string& name, Silent silent) {
  std::vector<std::string> present;
  std::string absent;
  for (const Holder& holder : holders) {
    if (holder.told ? holder.has_whole(name) : silent == Silent::kHaveParts) {
      present.push_back(holder.name);
    } else {
      absent += (absent.empty() ? "" : ", ") + holder.name;
    }
  }
  const auto ring = ring_of(client, holders, name);
  if (ring) return missing_parts(ring->saved.table, present);
  return silent == Silent::kHaveNone || present.empty() ? absent : std::string();
}

}  // namespace

Outcome backup(Client& client, std::string name, std::optional<size_t> keep, bool json) {
  auto holders = survey(client);
  if (!holders) return std::unexpected(holders.error());
  // A cluster that has lost the time may need a backup all the more.
  long long time_ms = std::time(nullptr) * 1000;
  if (name.empty() || keep) time_ms = fetch_time_ms(client).value_or(time_ms);
  const std::string now = backup_name(time_ms / 1000);
  if (name.empty()) name = now;
  for (const Holder& holder : *holders) {
    if (holder.has(name)) {
      return std::unexpected(holder.name + " has a backup '" + name + "' already");
    }
  }
  // What there is of it is deleted before the tool ends.
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) std::signal(signal, on_interrupt);
  std::string warning;
  if (const Outcome made = make_parts(client, *holders, name, interrupted, warning); !made) {
    std::erase_if(*holders, [](const Holder& holder) { return !holder.may_have_made; });
    for (Holder& holder : *holders) {
      if (!holder.told)
        holder.told = ask(client, holder, {});  // it may have made its part all the same
    }
    return std::unexpected("there is no backup: " + made.error() +
                           delete_everywhere(client, *holders, name) + untold(*holders));
  }
  std::string failures;
  if (keep) {
    const auto is_whole = [&](const std::string& other) {
      return lacking_parts(client, *holders, other, Silent::kHaveNone).empty();
    };
    for (const std::string& old : outdated_backups(names_of(*holders), *keep, now, is_whole)) {
      if (old != name) failures += delete_everywhere(client, *holders, old);
    }
  }
  if (json) {
    print_json(parts_json(*holders, name));
    print(warning, stderr);
  } else {
    print("backup " + name + "\n\n");
    print_parts(*holders, name);
    print(
        warning +
        "\nEach part was read back, and lies on its member's disk: copy them to another place.\n");
  }
  if (!failures.empty()) return std::unexpected("an old backup is left" + failures);
  return {};
}

Outcome list_backups(Client& client, bool json) {
  auto holders = survey(client);
  if (!holders) return std::unexpected(holders.error());
  const std::vector<std::string> names = names_of(*holders);
  std::string silent;
  for (const Holder& holder : *holders) {
    if (!holder.told) silent += "; " + holder.name + " does not tell: " + holder.told.error();
  }
  const Outcome outcome =
      silent.empty() ? Outcome() : std::unexpected("the list is not complete" + silent);
  if (names.empty() && !outcome) return outcome;
  if (json) {
    Json list = Json::array();
    for (const std::string& name : names) {
      list.push_back(parts_json(*holders, name));
      list.back()["incomplete"] =
          !lacking_parts(client, *holders, name, Silent::kHaveParts).empty();
    }
    print_json(list);
    return outcome;
  }
  Table table({{"NAME"}, {"BYTES", kRight}, {"PARTS"}});
  for (const std::string& name : names) {
    uint64_t bytes = 0;
    std::string members;
    for (const Holder& holder : *holders) {
      const Json* held = holder.find(name);
      if (held == nullptr) continue;
      bytes += held->at("bytes").get<uint64_t>();
      members += (members.empty() ? "" : " ") + holder.name;
      if (!holder.has_whole(name)) members += " (damaged)";
    }
    const std::string lacking = lacking_parts(client, *holders, name, Silent::kHaveParts);
    if (!lacking.empty()) members += " (incomplete: lacks " + lacking + ")";
    table.add({name, std::to_string(bytes), members});
  }
  print(names.empty() ? "no backups\n" : table.to_string());
  return outcome;
}

Outcome delete_backup(Client& client, const std::string& name, bool json) {
  auto holders = survey(client);
  if (!holders) return std::unexpected(holders.error());
  const auto held = std::ranges::count_if(*holders, [&](const Holder& h) { return h.has(name); });
  if (held == 0) {
    const std::string silent = untold(*holders);
    return std::unexpected(std::string("no member ") + (silent.empty() ? "" : "that answers ") +
                           "has a backup '" + name + "'" + silent);
  }
  const std::string failures = delete_everywhere(client, *holders, name) + untold(*holders);
  if (!failures.empty()) return std::unexpected("not deleted everywhere" + failures);
  json ? print_json({{"deleted_parts", held}}) : print("deleted " + counted(held, "part") + "\n");
  return {};
}

}  // namespace torc::ctl
