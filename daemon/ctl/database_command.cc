#include "daemon/ctl/database_command.h"

#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/migration_text.h"
#include "daemon/ctl/table.h"

namespace torc::ctl {
namespace {

std::string databases_text(const nlohmann::json& databases) {
  if (databases.empty()) return "no database has keys or a limit\n";
  using enum Table::Align;
  Table table({{"DATABASE", kRight},
               {"KEYS", kRight},
               {"~SIZE", kRight},
               {"LIMIT", kRight},
               {"AT THE LIMIT", kLeft}});
  for (const nlohmann::json& one : databases) {
    const auto field = [&one](const char* name) { return one.value(name, nlohmann::json()); };
    const bool has_limit = field("max_bytes") != 0;
    const char* const at_limit = field("evicts") == true ? "evicts keys" : "refuses writes";
    table.add({field("number").dump(), field("keys").is_number() ? field("keys").dump() : "?",
               bytes_text(field("bytes")), has_limit ? bytes_text(field("max_bytes")) : "none",
               has_limit ? at_limit : "-"});
  }
  return table.to_string();
}

}  // namespace

Outcome database(Client& client, const DatabaseFlags& flags, bool json) {
  if (flags.number && !flags.max_size.empty()) {
    std::vector<std::string> command = {"TORC.DATABASE", std::to_string(*flags.number), "MAX-SIZE",
                                        flags.max_size};
    if (flags.evicts) command.emplace_back("EVICT");
    const auto set = client.run({command.begin(), command.end()});
    if (!set) return std::unexpected(set.error());
  }
  const auto status = fetch_status(client);
  if (!status) return std::unexpected(status.error());
  if (!status->contains("databases"))
    return std::unexpected("this daemon's release does not tell the sizes of databases");
  nlohmann::json shown = nlohmann::json::array();
  for (const nlohmann::json& one : (*status)["databases"]) {
    if (one.is_object() &&
        (!flags.number || one.value("number", nlohmann::json()) == *flags.number))
      shown.push_back(one);
  }
  if (flags.number && shown.empty()) {
    shown.push_back({{"number", *flags.number},
                     {"keys", 0},
                     {"bytes", 0},
                     {"max_bytes", 0},
                     {"evicts", false}});
  }
  json ? print_json(shown) : print(databases_text(shown));
  return {};
}

}  // namespace torc::ctl
