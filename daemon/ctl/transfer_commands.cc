#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/ctl/backup/backup_reader.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/command_reader.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/dump_commands.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/key_reader.h"
#include "daemon/ctl/redis_layout.h"
#include "daemon/ctl/top_text.h"
#include "daemon/input/number.h"

namespace torc::ctl {
namespace {

constexpr std::string_view kScanCount = "500";
// Values are up to 16 MiB, and those of one group are in memory together.
constexpr size_t kReadAtOnce = 16;

struct Exported {
  bool strings_only = false;
  Server server = Server::kTorc;
  size_t keys = 0;
  size_t scripts = 0;
  size_t left_out = 0;               // by --strings-only
  size_t flawed = 0;                 // keys that were named, since the dump lacks them or a part
  size_t unreadable_partitions = 0;  // from some key on
  bool has_unreadable_keys = false;
  uint64_t lead_ms = 0;             // the most that was taken off an expiry
  KeysByDatabase databases{};       // of a Redis: all of them, with the one that is read
  std::vector<std::string> gaps{};  // what else the dump lacks
};

std::string summary_of(const Exported& done) {
  std::string words = "exported " + std::to_string(done.keys) + " keys";
  if (done.scripts > 0) words += " and " + counted(done.scripts, "script");
  if (done.left_out == 0) return words + "\n";
  return words + "\nleft out " + std::to_string(done.left_out) + " keys that hold no string\n";
}

void export_script(std::string_view script, Exported& done) {
  print(format_command({"SCRIPT", "LOAD", script}));
  ++done.scripts;
}

Outcome export_group(KeyReader& reader, const std::vector<std::string_view>& keys, ExpiryLead& lead,
                     Exported& done) {
  const auto contents = reader.read(keys);
  if (!contents) return std::unexpected(contents.error());
  for (const KeyContent& content : *contents) {
    const bool is_found = content.state == KeyContent::State::kFound;
    if (content.state == KeyContent::State::kOtherType) ++done.left_out;
    if (!content.flaw.empty()) {
      print("key " + quoted_word(content.key) + (is_found ? " lacks " : " is not exported: ") +
                content.flaw + "\n",
            stderr);
      ++done.flawed;
      done.has_unreadable_keys |= is_unreadable(content.flaw);
    }
    if (!is_found) continue;
    const bool has_lead = content.expires_at_ms >= 0 && done.server == Server::kTorc;
    const auto at_ms = has_lead ? lead.taken_from(content.expires_at_ms) : content.expires_at_ms;
    if (!at_ms) return std::unexpected(at_ms.error());
    print(dump_commands(content.key, content.type, content.elements, *at_ms));
    ++done.keys;
  }
  return flush_output();
}

// The keys that a scan at this server finds.
Outcome export_scanned(Client& client, Exported& done) {
  KeyReader reader(client, done.server, done.strings_only);
  std::string cursor = "0";
  // Redis and users with patterns of keys have only SCAN.
  std::string_view scan = done.server == Server::kRedis ? "SCAN" : "TORC.SCAN";
  const auto next_page = [&] {
    return only(ask_with_retries(client, {{scan, cursor, "COUNT", kScanCount}}));
  };
  do {
    auto page = next_page();
    if (!page && page.error().starts_with("NOPERM")) {
      scan = "SCAN";
      page = next_page();
    }
    if (!page && is_unreadable(page.error())) {
      // The high half of a cursor is the partition (node/coordinator/scanner.h).
      cursor = std::to_string(((input::to_number<uint64_t>(cursor).value_or(0) >> 32) + 1) << 32);
      ++done.unreadable_partitions;
      continue;
    }
    if (!page) return std::unexpected(page.error());
    if ((*page)->type != REDIS_REPLY_ARRAY || (*page)->elements != 2) {
      return std::unexpected("the answer to SCAN is not understood");
    }
    cursor = text_of(*(*page)->element[0]);
    const redisReply& keys = *(*page)->element[1];
    ExpiryLead lead(client);
    std::vector<std::string_view> group;
    for (size_t i = 0; i < keys.elements; ++i) {
      group.push_back(text_of(*keys.element[i]));
      if (group.size() < kReadAtOnce && i + 1 < keys.elements) continue;
      if (const Outcome outcome = export_group(reader, group, lead, done); !outcome) return outcome;
      group.clear();
    }
    done.lead_ms = std::max(done.lead_ms, lead.used_ms());
  } while (cursor != "0");
  return {};
}

Outcome export_torc(Client& client, Exported& done) {
  if (Outcome scanned = export_scanned(client, done); !scanned || done.strings_only) return scanned;
  const auto scripts = only(ask_with_retries(client, {{"SCRIPT", "LIST"}}));
  if (scripts) {
    for (size_t i = 0; i < (*scripts)->elements; ++i) {
      export_script(text_of(*(*scripts)->element[i]), done);
    }
  } else if (scripts.error().starts_with("NOPERM")) {  // no more this user's than others' keys are
    print("left out the scripts: " + scripts.error() + "\n", stderr);
  } else {
    done.gaps.push_back("it lacks the scripts: " + scripts.error());
  }
  return flush_output();
}

// What a Redis holds beside the keys of the database that is read.
void note_info(std::string_view info, Exported& done) {
  for (const auto& [number, keys] : read_keyspace(info)) done.databases[number] += keys;
  if (done.strings_only) return;
  const auto has = [info](std::string_view name) {
    return !info_field(info, name).empty() && info_field(info, name) != "0";
  };
  if (has("number_of_functions")) {
    done.gaps.emplace_back("it lacks the functions of this Redis, which torc cannot run");
  }
  // Redis forgets them at each restart, so its clients can send them again.
  if (has("number_of_cached_scripts")) {
    print("left out the cached scripts, which a Redis does not list\n", stderr);
  }
}

std::expected<std::vector<RedisMaster>, std::string> fetch_masters(Client& client) {
  const auto nodes = client.ask({"CLUSTER", "NODES"});
  if (!nodes) return std::unexpected("CLUSTER NODES: " + nodes.error());
  return read_masters(text_of(**nodes));
}

Outcome export_master(Client& client, const RedisMaster& master, Exported& done) {
  if (const Outcome scanned = export_scanned(client, done); !scanned) return scanned;
  const auto info = client.ask({"INFO"});
  if (!info) return std::unexpected(info.error());
  note_info(text_of(**info), done);
  const auto told = fetch_masters(client);
  if (!told) return std::unexpected(told.error());
  if (!has_kept_slots(master, *told)) {
    done.gaps.push_back("slots of the master " + master.address.numeric +
                        " move or have moved: export again when that is over");
  }
  return {};
}

Outcome export_masters(Client& client, Exported& done) {
  const auto masters = fetch_masters(client);
  if (!masters) return std::unexpected(masters.error());
  RedisSlots served;
  for (const RedisMaster& master : *masters) {
    served |= master.slots;
    std::optional<Client> other;
    if (!master.has_answered) {
      auto reached = client.connect_to(master.address);
      if (!reached) return std::unexpected("a master does not answer: " + reached.error());
      other = *std::move(reached);
    }
    if (const Outcome read = export_master(other ? *other : client, master, done); !read) {
      return std::unexpected("at the master " + master.address.numeric + ": " + read.error());
    }
  }
  if (!served.all()) done.gaps.push_back("no master has " + counted((~served).count(), "slot"));
  return {};
}

Outcome export_redis(Client& client, Exported& done) {
  client.stay();  // a cursor means nothing to another Redis
  done.server = Server::kRedis;
  const auto info = client.ask({"INFO"});
  if (!info) {
    done.gaps.push_back("other databases and masters are unknown without INFO: " + info.error());
  } else if (info_field(text_of(**info), "cluster_enabled") == "1") {
    return export_masters(client, done);
  } else if (info_field(text_of(**info), "master_link_status") == "down") {
    done.gaps.emplace_back("this Redis is a replica that is cut off from its master");
  } else {
    note_info(text_of(**info), done);
  }
  return export_scanned(client, done);
}

// Keys that the user has chosen to leave out are only mentioned.
Outcome report_gaps(Exported& done, std::optional<uint32_t> database) {
  done.databases.erase(database.value_or(0));
  std::string elsewhere;
  for (const auto& [number, keys] : done.databases) {
    elsewhere += (elsewhere.empty() ? "" : ", ") + counted(keys, "key") + " of database " +
                 std::to_string(number);
  }
  if (!elsewhere.empty() && database) {
    print("left out " + elsewhere + "\n", stderr);
  } else if (!elsewhere.empty()) {
    done.gaps.push_back("it has database 0, and lacks " + elsewhere +
                        ": export each with --db N, also database 0");
  }
  if (done.flawed > 0) {
    done.gaps.push_back("it lacks all or a part of " + counted(done.flawed, "key") +
                        ", named above");
  }
  if (done.unreadable_partitions > 0) {
    done.gaps.push_back("some or all keys of " + counted(done.unreadable_partitions, "partition") +
                        " cannot be read");
  }
  std::string words;
  for (const std::string& gap : done.gaps) words += (words.empty() ? "" : "; ") + gap;
  if (words.empty()) return {};
  if (done.has_unreadable_keys || done.unreadable_partitions > 0) {
    words +=
        ". To save more: free space where disks are full; after damage, torc accept-loss if an "
        "alarm offers it, and let another daemon join";
  }
  return std::unexpected("the export is not complete: " + words);
}

}  // namespace

Outcome export_keys(Client& client, bool strings_only) {
  Exported done{.strings_only = strings_only};
  const auto reads_redis = is_redis(client);
  const Outcome read = !reads_redis   ? std::unexpected(reads_redis.error())
                       : *reads_redis ? export_redis(client, done)
                                      : export_torc(client, done);
  if (!read) {
    return std::unexpected("the export ends after " + std::to_string(done.keys) +
                           " keys, and is not complete: " + read.error());
  }
  print(summary_of(done) + lead_warning(done.lead_ms, "correct them, and export again"), stderr);
  return report_gaps(done, client.credentials().database);
}

Outcome salvage_keys(const std::string& dir, bool ignores_lead) {
  const auto store = open_to_salvage(dir);
  if (!store) return std::unexpected(store.error());
  Exported done{.lead_ms = ignores_lead ? 0 : estimate_lead_ms(**store)};
  const auto gaps =
      visit_store(**store, dir, done.lead_ms, [&done](const BackupKey& key) -> Outcome {
        if (key.is_script) {
          export_script(key.values.front(), done);
          return {};
        }
        ++done.keys;
        const auto at_ms = key.expires_at_ms == 0 ? -1 : static_cast<long long>(key.expires_at_ms);
        print(dump_commands(key.key, key.type_name(), key.elements(), at_ms));
        return {};
      });
  constexpr const char* kCaveat =
      "a damaged store may lack writes: keys can be missing, old, or deleted since\n";
  if (!gaps) return std::unexpected(gaps.error());
  print(summary_of(done) + kCaveat + repair_warning(dir) +
            lead_warning(done.lead_ms, "salvage again with --ignore-lead"),
        stderr);
  std::string lost = (*store)->damage();
  if (!lost.empty()) lost += ", and the dump lacks them";
  if (*gaps == 0) return lost.empty() ? Outcome() : std::unexpected(lost);
  return std::unexpected((lost.empty() ? "" : lost + "; ") + "damage hides keys in " +
                         counted(*gaps, "place") +
                         "; the dump has the rest: keep it. If many are missing, a whole table "
                         "may hide the older ones. " +
                         ldb_advice(dir));
}

}  // namespace torc::ctl
