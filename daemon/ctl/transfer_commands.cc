#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/ctl/backup/backup_reader.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/collection_commands.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/key_reader.h"
#include "daemon/ctl/redis_layout.h"
#include "daemon/ctl/top_text.h"

namespace torc::ctl {
namespace {

constexpr std::string_view kScanCount = "500";
// Values are up to 16 MiB, and those of one group are in memory together.
constexpr size_t kReadAtOnce = 16;

// A SET that stores the key as it is, with its expiry.
std::string set_command(std::string_view key, std::string_view value, long long expires_at_ms) {
  if (expires_at_ms < 0) return format_command({"SET", key, value});
  return format_command({"SET", key, value, "PXAT", std::to_string(expires_at_ms)});
}

struct Exported {
  bool strings_only = false;
  Server server = Server::kTorc;  // until it answers otherwise
  size_t keys = 0;
  size_t left_out = 0;  // of types that the dump does not carry
  size_t unreadable_keys = 0;
  size_t unreadable_partitions = 0;  // from some key on
  uint64_t lead_ms = 0;              // the most that was taken off an expiry
};

std::string summary_of(const Exported& done) {
  std::string words = "exported " + std::to_string(done.keys) + " keys\n";
  if (done.left_out == 0) return words;
  return words + "left out " + std::to_string(done.left_out) + " keys that hold no plain value\n";
}

Outcome export_group(Client& client, const std::vector<std::string_view>& keys, ExpiryLead& lead,
                     Exported& done) {
  const auto contents = read_keys(client, keys, done.strings_only, done.server);
  if (!contents) return std::unexpected(contents.error());
  for (size_t i = 0; i < keys.size(); ++i) {
    const auto& [state, type, elements, expires_at_ms] = (*contents)[i];
    if (state == KeyContent::State::kOtherType) ++done.left_out;
    if (state == KeyContent::State::kUnreadable) ++done.unreadable_keys;
    if (state != KeyContent::State::kFound) continue;
    const auto at_ms = expires_at_ms < 0 ? -1LL : lead.taken_from(expires_at_ms);
    if (!at_ms) return std::unexpected(at_ms.error());
    print(type == nullptr ? set_command(keys[i], elements.front(), *at_ms)
                          : collection_commands(keys[i], type->name, elements, *at_ms));
    ++done.keys;
  }
  return flush_output();
}

// The keys that a scan at this server finds.
Outcome export_scanned(Client& client, Exported& done) {
  std::string cursor = "0";
  // Redis and users with patterns of keys have only SCAN.
  std::string_view scan = done.server == Server::kRedis ? "SCAN" : "TORC.SCAN";
  const auto next_page = [&] {
    return only(ask_with_retries(client, {{scan, cursor, "COUNT", kScanCount}}));
  };
  do {
    auto page = next_page();
    if (!page &&
        (page.error().starts_with("ERR unknown command") || page.error().starts_with("NOPERM"))) {
      scan = "SCAN";
      page = next_page();
    }
    if (!page && is_unreadable(page.error())) {
      // The high half of a cursor is the partition (node/data/scanner.h).
      cursor = std::to_string(((std::strtoull(cursor.c_str(), nullptr, 10) >> 32) + 1) << 32);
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
      if (const Outcome outcome = export_group(client, group, lead, done); !outcome) return outcome;
      group.clear();
    }
    done.lead_ms = std::max(done.lead_ms, lead.used_ms());
  } while (cursor != "0");
  return {};
}

std::expected<std::vector<RedisMaster>, std::string> fetch_masters(Client& client) {
  const auto nodes = client.ask({"CLUSTER", "NODES"});
  if (!nodes) return std::unexpected("CLUSTER NODES: " + nodes.error());
  return read_masters(text_of(**nodes));
}

// What the export of a Redis lacks.
struct RedisGaps {
  KeysByDatabase databases{};  // all of them, with the one that is read
  std::vector<std::string> others{};
};

Outcome export_master(Client& client, const RedisMaster& master, Exported& done, RedisGaps& gaps) {
  if (const Outcome scanned = export_scanned(client, done); !scanned) return scanned;
  const auto info = client.ask({"INFO", "keyspace"});
  if (!info) return std::unexpected(info.error());
  for (const auto& [number, keys] : read_keyspace(text_of(**info))) gaps.databases[number] += keys;
  const auto told = fetch_masters(client);
  if (!told) return std::unexpected(told.error());
  if (!has_kept_slots(master, *told)) {
    gaps.others.push_back("slots of the master " + master.address.numeric +
                          " move or have moved: export again when that is over");
  }
  return {};
}

Outcome export_masters(Client& client, Exported& done, RedisGaps& gaps) {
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
    if (const Outcome read = export_master(other ? *other : client, master, done, gaps); !read) {
      return std::unexpected("at the master " + master.address.numeric + ": " + read.error());
    }
  }
  if (!served.all()) gaps.others.push_back("no master has " + counted((~served).count(), "slot"));
  return {};
}

Outcome export_redis(Client& client, Exported& done, RedisGaps& gaps) {
  client.stay();  // a cursor means nothing to another Redis
  done.server = Server::kRedis;
  const auto info = client.ask({"INFO"});
  if (!info) {
    gaps.others.push_back("other databases and masters are unknown without INFO: " + info.error());
  } else if (info_field(text_of(**info), "cluster_enabled") == "1") {
    return export_masters(client, done, gaps);
  } else if (info_field(text_of(**info), "master_link_status") == "down") {
    gaps.others.emplace_back("this Redis is a replica that is cut off from its master");
  } else {
    gaps.databases = read_keyspace(text_of(**info));
  }
  return export_scanned(client, done);
}

// Keys that the user has chosen to leave out are only mentioned.
Outcome report_gaps(RedisGaps gaps, const Exported& done, std::optional<uint32_t> database) {
  gaps.databases.erase(database.value_or(0));
  std::string elsewhere;
  for (const auto& [number, keys] : gaps.databases) {
    elsewhere += (elsewhere.empty() ? "" : ", ") + counted(keys, "key") + " of database " +
                 std::to_string(number);
  }
  if (!elsewhere.empty() && database) {
    print("left out " + elsewhere + "\n", stderr);
  } else if (!elsewhere.empty()) {
    gaps.others.push_back("it has database 0, and lacks " + elsewhere +
                          ": export each with --db N, also database 0");
  }
  if (done.left_out > 0 && !done.strings_only) {
    gaps.others.push_back(
        "it lacks " + counted(done.left_out, "key") +
        " of other types than string, hash, set, zset and list, which torc cannot "
        "store: --strings-only accepts that, but exports no collections");
  }
  std::string words;
  for (const std::string& gap : gaps.others) words += (words.empty() ? "" : "; ") + gap;
  if (words.empty()) return {};
  return std::unexpected("the export is not complete: " + words);
}

}  // namespace

Outcome export_keys(Client& client, bool strings_only) {
  Exported done{.strings_only = strings_only};
  RedisGaps gaps;
  const auto reads_redis = is_redis(client);
  const Outcome read = !reads_redis   ? std::unexpected(reads_redis.error())
                       : *reads_redis ? export_redis(client, done, gaps)
                                      : export_scanned(client, done);
  if (!read) {
    return std::unexpected("the export ends after " + std::to_string(done.keys) +
                           " keys, and is not complete: " + read.error());
  }
  print(summary_of(done) + lead_warning(done.lead_ms, "correct them, and export again"), stderr);
  if (*reads_redis) {
    return report_gaps(std::move(gaps), done, client.credentials().database);
  }
  if (done.unreadable_keys + done.unreadable_partitions == 0) return {};
  std::string what =
      done.unreadable_keys == 0 ? "" : std::to_string(done.unreadable_keys) + " of the keys";
  if (done.unreadable_partitions > 0) {
    what += (what.empty() ? "" : " and ") + std::string("some or all keys of ") +
            counted(done.unreadable_partitions, "partition");
  }
  return std::unexpected(
      "the export is not complete: " + what +
      " cannot be read. To save more: free space where disks are full; after "
      "damage, torc accept-loss if an alarm offers it, and let another daemon join");
}

Outcome salvage_keys(const std::string& dir, bool ignores_lead) {
  const auto store = open_to_salvage(dir);
  if (!store) return std::unexpected(store.error());
  Exported done{.lead_ms = ignores_lead ? 0 : estimate_lead_ms(**store)};
  const auto gaps =
      visit_store(**store, dir, done.lead_ms, [&done](const BackupKey& key) -> Outcome {
        ++(key.is_causal ? done.left_out : done.keys);
        const auto at_ms = key.expires_at_ms == 0 ? -1 : static_cast<long long>(key.expires_at_ms);
        if (key.is_causal) return {};
        print(key.type_name() == "string"
                  ? set_command(key.key, key.values.front(), at_ms)
                  : collection_commands(key.key, key.type_name(), key.elements(), at_ms));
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
