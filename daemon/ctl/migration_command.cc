#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <thread>

#include "daemon/ctl/change_commands.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/migration_text.h"
#include "daemon/ctl/terminal.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;

constexpr auto kWatchInterval = std::chrono::milliseconds(500);

bool is_moving(const Json& migration) {
  return migration.value("transition", Json()).is_object();
}

// Shows one state after the other until nothing moves: on a terminal in place, elsewhere as a line
// whenever it has changed.
Outcome watch(Client& client, bool json) {
  const bool in_place = !json && isatty(STDOUT_FILENO) != 0;
  std::string shown;
  while (true) {
    const auto migration = fetch_object(client, "TORC.MIGRATION");
    if (!migration) return std::unexpected(migration.error());
    std::string now = json       ? migration->dump(-1, ' ', false, Json::error_handler_t::replace)
                      : in_place ? fit_to_terminal(migration_picture(*migration))
                                 : migration_line(*migration);
    if (now != shown) {
      print(in_place ? erasure_of(shown) + now : now + "\n");
      std::fflush(stdout);
      shown = std::move(now);
    }
    if (!is_moving(*migration)) return {};
    std::this_thread::sleep_for(kWatchInterval);
  }
}

}  // namespace

Outcome migration(Client& client, const MigrationFlags& flags, bool json) {
  std::vector<std::string> command = {"TORC.MIGRATION"};
  if (flags.rate) command.insert(command.end(), {"RATE", std::to_string(*flags.rate)});
  if (flags.pause) command.push_back("PAUSE");
  if (flags.resume) command.push_back("RESUME");
  if (command.size() > 1) {
    const auto set = client.run({command.begin(), command.end()});
    if (!set) return std::unexpected(set.error());
  }
  if (flags.watch) return watch(client, json);
  const auto migration = fetch_object(client, "TORC.MIGRATION");
  if (!migration) return std::unexpected(migration.error());
  if (json) {
    print_json(*migration);
  } else {
    print(isatty(STDOUT_FILENO) != 0 ? fit_to_terminal(migration_picture(*migration))
                                     : migration_line(*migration) + "\n");
  }
  return {};
}

}  // namespace torc::ctl
