// Holder: a member as `torc backup` sees it. An answer counts only if it comes from that member of
// that cluster, whoever has its address by now. One thread for each.
#pragma once

#include <cstdint>
#include <expected>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/ring_check.h"

namespace torc::ctl {

// A daemon and the backups on its disk, or why it does not tell.
struct Holder {
  using Json = nlohmann::json;
  using Told = std::expected<Json, std::string>;

  std::string name;
  MemberAddress address;
  Json cluster_id;
  bool is_stuck = false;  // it waits for its disk
  Told told{};
  bool may_have_made = false;  // a part for this run of the tool

  uint64_t epoch() const { return told ? told->value("epoch", uint64_t{0}) : 0; }
  bool has(const std::string& backup) const { return find(backup) != nullptr; }
  bool has_whole(const std::string& backup) const {
    return has(backup) && find(backup)->value("is_whole", false);
  }
  const Json* find(const std::string& backup) const {
    if (!told) return nullptr;
    for (const Json& held : (*told)["backups"]) {
      if (held.at("name") == backup) return &held;
    }
    return nullptr;
  }
};

// TORC.BACKUP with these words, over a new connection.
Holder::Told ask(const Client& client, const Holder& holder, const std::vector<std::string>& words);
// The same over a connection to the holder, with the timeout that it has.
Holder::Told ask_at(Client& member, const Holder& holder, const std::vector<std::string>& words);

// Returns who owned the keys when the holder made its part of this backup.
std::expected<LiveRing, std::string> ring_of_part(const Client& client, const Holder& holder,
                                                  const std::string& name);

// Returns the errors of the daemons that have the backup and cannot delete it.
std::string delete_everywhere(const Client& client, std::vector<Holder>& holders,
                              const std::string& name);

}  // namespace torc::ctl
