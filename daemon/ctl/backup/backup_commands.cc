#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <ctime>
#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/ctl/backup/backup_folder.h"
#include "daemon/ctl/backup/backup_parts.h"
#include "daemon/ctl/backup/holder.h"
#include "daemon/ctl/backup/part_maker.h"
#include "daemon/ctl/backup/part_puller.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/ring_check.h"
#include "daemon/ctl/table.h"
#include "daemon/ctl/wording.h"
#include "storage/engine/backup.h"

namespace torc::ctl {
namespace {

using Json = Holder::Json;
using enum Table::Align;

std::atomic<bool> interrupted = false;

void on_interrupt(int signal) {
  interrupted = true;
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
  if (!may_go_on || furthest == holders.end() ||
      furthest->epoch() <= status->value("epoch", uint64_t{0})) {
    return holders;
  }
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
  for (const Holder& holder : holders) {
    if (!holder.has(name) || holder.is_stuck) continue;
    if (const auto ring = ring_of_part(client, holder, name))
      return missing_parts(ring->saved.table, present);
  }
  return silent == Silent::kHaveNone || present.empty() ? absent : std::string();
}

Json parts_json(const BackupFolder& folder, const std::string& name) {
  const Manifest manifest = folder.backups().at(name).value_or(Manifest());
  Json parts = Json::array();
  for (const Manifest::Part& part : manifest.parts) {
    uint64_t bytes = 0;
    for (const Manifest::File& file : part.files) bytes += file.bytes;
    parts.push_back(
        {{"member", part.member}, {"bytes", bytes}, {"damaged", !folder.has_files_of(part)}});
  }
  return {{"name", name}, {"parts", std::move(parts)}};
}

// Each backup is a parts_json(), with the members whose parts it lacks.
void print_backups(std::vector<std::pair<Json, std::string>> backups, bool json) {
  Json list = Json::array();
  Table table({{"NAME"}, {"BYTES", kRight}, {"PARTS"}});
  for (auto& [backup, lacking] : backups) {
    uint64_t bytes = 0;
    std::string members;
    for (const Json& part : backup["parts"]) {
      bytes += part["bytes"].get<uint64_t>();
      members += (members.empty() ? "" : " ") + text_field(part, "member");
      if (part["damaged"] == true) members += " (damaged)";
    }
    if (!lacking.empty()) members += " (incomplete: lacks " + lacking + ")";
    table.add({text_field(backup, "name"), std::to_string(bytes), members});
    backup["incomplete"] = !lacking.empty();
    list.push_back(std::move(backup));
  }
  json ? print_json(list) : print(list.empty() ? "no backups\n" : table.to_string());
}

void print_deleted(size_t parts, bool json) {
  json ? print_json({{"deleted_parts", parts}}) : print("deleted " + counted(parts, "part") + "\n");
}

// Deletes what earlier runs have pulled in vain, so that failures do not fill the folder, and
// returns the error. A run that was interrupted, or has pulled nothing, cannot tell what that is.
std::string delete_unwanted(BackupFolder& folder, const PartPuller& puller) {
  if (interrupted || puller.wanted().empty()) return {};
  const Outcome pruned = folder.prune({}, puller.wanted());
  return pruned ? "" : "; " + pruned.error();
}

// One run of `torc backup`. A backup that leaves is made on the members like any other, but under a
// name of the folder's, and its parts are deleted there when they have been pulled.
class BackupRun {
 public:
  BackupRun(Client& client, std::vector<Holder> holders, const BackupOptions& options)
      : client_(client), holders_(std::move(holders)), options_(options) {
    // A cluster that has lost the time may need a backup all the more.
    long long time_ms = std::time(nullptr) * 1000;
    if (options.name.empty() || options.keep) time_ms = fetch_time_ms(client).value_or(time_ms);
    now_ = backup_name(time_ms / 1000);
    name_ = options.name.empty() ? now_ : options.name;
  }

  Outcome leave_on_members() {
    for (const Holder& holder : holders_) {
      if (holder.has(name_))
        return std::unexpected(holder.name + " has a backup '" + name_ + "' already");
    }
    if (Outcome made = make(name_, {}); !made) return made;
    tell_members();
    const auto is_whole = [&](const std::string& other) {
      return lacking_parts(client_, holders_, other, Silent::kHaveNone).empty();
    };
    std::string failures;
    for (const std::string& old : outdated(names_of(holders_), is_whole))
      failures += delete_everywhere(client_, holders_, old);
    report(parts_json(holders_, name_),
           "Each part is verified, and lies on its member's disk: copy them to another place, "
           "or back up with --to.");
    if (!failures.empty()) return std::unexpected("an old backup is left" + failures);
    return {};
  }

  Outcome pull_into(BackupFolder& folder) {
    if (folder.backups().contains(name_))
      return std::unexpected(options_.to + " has a backup '" + name_ + "' already");
    const std::string& pull_name = folder.pull_name();
    const std::string failures = delete_everywhere(client_, holders_, pull_name);
    for (Holder& holder : holders_) {
      if (holder.told && !holder.told->contains("sends_files")) {
        holder.told =
            std::unexpected("its release cannot send a part: omit --to until it is upgraded");
      } else if (holder.has(pull_name)) {
        holder.told = std::unexpected("an earlier run has left a part" + failures);
      }
    }
    PartPuller puller(client_, folder, options_.rate, interrupted);
    if (const Outcome made = make(pull_name, std::bind_front(&PartPuller::pull, &puller)); !made)
      return std::unexpected(made.error() + delete_unwanted(folder, puller));
    const std::string cluster_id = holders_.front().cluster_id;
    const Outcome added = folder.add(name_, {.cluster_id = cluster_id, .parts = puller.parts()});
    if (added) tell_members();
    const std::string left = discard(pull_name);
    if (!added) {
      return std::unexpected("there is no backup: " + added.error() + left +
                             delete_unwanted(folder, puller));
    }
    if (!left.empty()) warning_ += "the next run deletes what is left on members" + left + "\n";

    Json made = parts_json(folder, name_);
    made["sent_bytes"] = puller.sent_bytes();

    // The backups of a cluster that was lost must outlive those of its empty successor.
    std::vector<std::string> names;
    for (const auto& [name, manifest] : folder.backups()) {
      if (manifest && manifest->cluster_id == cluster_id) names.push_back(name);
    }
    const Outcome pruned = folder.prune(outdated(names, [&](const std::string& other) {
      return folder.lacking_parts(*folder.backups().at(other)).empty();
    }));
    // After an error the timer would add a backup each hour, and so fill the directory sooner.
    if (!pruned) warning_ += "it is whole, but old backups stay: " + pruned.error() + "\n";
    report(made, "Each part is verified in " + options_.to + ". The members have sent " +
                     bytes_text(puller.sent_bytes()) + ".");
    return {};
  }

 private:
  Outcome make(const std::string& part_name, const TakePart& take) {
    // What there is of it is deleted before the tool ends.
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) std::signal(signal, on_interrupt);
    auto made = make_parts(client_, holders_, part_name, interrupted, take);
    erase_progress();
    if (!made) return std::unexpected("there is no backup: " + made.error() + discard(part_name));
    warning_ = *std::move(made);
    return {};
  }

  // Deletes the parts that this run has made, and returns the errors.
  std::string discard(const std::string& part_name) {
    std::erase_if(holders_, [](const Holder& holder) { return !holder.may_have_made; });
    for (Holder& holder : holders_) {
      if (!holder.told)
        holder.told = ask(client_, holder, {});  // it may have made its part all the same
    }
    const std::string failures = delete_everywhere(client_, holders_, part_name);
    return failures + untold(holders_);
  }

  // The members show the age of the backup. Those of the previous release refuse this, to no harm.
  void tell_members() const {
    const auto age_s = (std::chrono::steady_clock::now() - begun_at_) / std::chrono::seconds(1);
    for (const Holder& holder : holders_) {
      if (holder.told) (void)ask(client_, holder, {"DONE", std::to_string(age_s)});
    }
  }

  std::vector<std::string> outdated(std::vector<std::string> names,
                                    const std::function<bool(const std::string&)>& is_whole) const {
    if (!options_.keep) return {};
    names = outdated_backups(std::move(names), *options_.keep, now_, is_whole);
    std::erase(names, name_);
    return names;
  }

  void report(const Json& made, const std::string& last_words) const {
    if (options_.json) {
      print_json(made);
      return print(warning_, stderr);
    }
    Table table({{"MEMBER"}, {"BYTES", kRight}, {"DIRECTORY"}});
    for (const Json& part : made["parts"])
      table.add(
          {text_field(part, "member"), part["bytes"].dump(), part.value("path", options_.to)});
    print("backup " + name_ + "\n\n" + table.to_string() + warning_ + "\n" + last_words + "\n");
  }

  Client& client_;
  std::vector<Holder> holders_;
  const BackupOptions& options_;
  const std::chrono::steady_clock::time_point begun_at_ = std::chrono::steady_clock::now();
  std::string now_;  // the name after the time
  std::string name_;
  std::string warning_;
};

}  // namespace

Outcome backup(Client& client, const BackupOptions& options) {
  if (!options.name.empty() && !storage::is_plain_name(options.name))
    return std::unexpected(std::string("the name of a backup has ") + storage::kPlainNameWords);
  std::optional<BackupFolder> folder;
  if (!options.to.empty()) {
    auto opened = BackupFolder::open(options.to, BackupFolder::Use::kAdd);
    if (!opened) return std::unexpected(opened.error());
    folder = *std::move(opened);
  }
  auto holders = survey(client);
  if (!holders) return std::unexpected(holders.error());
  BackupRun run(client, *std::move(holders), options);
  return folder ? run.pull_into(*folder) : run.leave_on_members();
}

Outcome list_backups(Client& client, bool json) {
  auto holders = survey(client);
  if (!holders) return std::unexpected(holders.error());
  std::string silent;
  for (const Holder& holder : *holders) {
    if (!holder.told) silent += "; " + holder.name + " does not tell: " + holder.told.error();
  }
  std::vector<std::pair<Json, std::string>> backups;
  for (const std::string& name : names_of(*holders)) {
    backups.emplace_back(parts_json(*holders, name),
                         lacking_parts(client, *holders, name, Silent::kHaveParts));
  }
  if (!backups.empty() || silent.empty()) print_backups(std::move(backups), json);
  if (!silent.empty()) return std::unexpected("the list is not complete" + silent);
  return {};
}

Outcome list_pulled_backups(const BackupOptions& options) {
  const auto folder = BackupFolder::open(options.to, BackupFolder::Use::kRead);
  if (!folder) return std::unexpected(folder.error());
  std::vector<std::pair<Json, std::string>> backups;
  for (const auto& [name, manifest] : folder->backups()) {
    backups.emplace_back(parts_json(*folder, name),
                         manifest ? folder->lacking_parts(*manifest) : "a readable manifest");
  }
  print_backups(std::move(backups), options.json);
  return {};
}

Outcome delete_pulled_backup(const BackupOptions& options) {
  auto folder = BackupFolder::open(options.to, BackupFolder::Use::kDelete);
  if (!folder) return std::unexpected(folder.error());
  if (!folder->backups().contains(options.name))
    return std::unexpected(options.to + " has no backup '" + options.name + "'");
  const size_t parts = parts_json(*folder, options.name)["parts"].size();
  if (folder->backups().at(options.name)) {
    if (Outcome pruned = folder->prune({options.name}); !pruned) return pruned;
  } else {
    // Of two manifests that cannot be read, neither may keep the other from being deleted.
    if (Outcome deleted = folder->delete_manifests({options.name}); !deleted) return deleted;
    if (const Outcome pruned = folder->prune({}); !pruned) print(pruned.error() + "\n", stderr);
  }
  print_deleted(parts, options.json);
  return {};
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
  print_deleted(held, json);
  return {};
}

}  // namespace torc::ctl
