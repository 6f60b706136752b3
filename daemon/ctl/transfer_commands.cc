#include <algorithm>
#include <array>
#include <cctype>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "daemon/ctl/backup_reader.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"

namespace torc::ctl {
namespace {

constexpr std::string_view kScanCount = "500";
// Values are up to 16 MiB, and those of one group are in memory together.
constexpr size_t kReadAtOnce = 16;
constexpr long long kNoKey = -2;  // says PEXPIRETIME
constexpr size_t kImportedAtOnce = 256;
constexpr size_t kImportedBytesAtOnce = 1 << 20;

constexpr const char* kNoCommands =
    "the input is no list of commands, as `torc export` writes it: only SET is taken";

// A SET that stores the key as it is, with its expiry.
std::string set_command(std::string_view key, std::string_view value, long long expires_at_ms) {
  if (expires_at_ms < 0) return format_command({"SET", key, value});
  return format_command({"SET", key, value, "PXAT", std::to_string(expires_at_ms)});
}

enum class Server { kTorc, kOlderTorc, kRedis };

struct Exported {
  Server server = Server::kTorc;  // until it answers otherwise
  size_t keys = 0;
  size_t left_out = 0;  // of types that SET cannot store
  size_t unreadable_keys = 0;
  size_t unreadable_partitions = 0;  // from some key on
  uint64_t lead_ms = 0;              // the most that was taken off an expiry
};

std::string summary_of(const Exported& done) {
  std::string words = "exported " + std::to_string(done.keys) + " keys\n";
  if (done.left_out == 0) return words;
  return words + "left out " + std::to_string(done.left_out) + " keys that hold no plain value\n";
}

bool is_unreadable(std::string_view error) {
  return error.starts_with("ERR storage failed");
}

// An export cannot go on where it has stopped, so it outlasts short trouble.
std::expected<std::vector<Reply>, std::string> ask_with_retries(
    Client& client, const std::vector<std::vector<std::string_view>>& commands) {
  for (int tries = 1;; ++tries) {
    auto replies = client.ask_all(commands);
    const auto may_pass = [](const Reply& reply) { return is_transient(*reply); };
    if (!replies || tries == kTriesMax || std::ranges::none_of(*replies, may_pass)) return replies;
    std::this_thread::sleep_for(kRetryDelay);
  }
}

// What GET and PEXPIRETIME answer for a key. Either can be an error.
struct Read {
  Reply first;
  Reply second{};  // null: the first has both, or is an error

  const redisReply& part(size_t i) const {
    if (first->type == REDIS_REPLY_ARRAY && first->elements == 2) return *first->element[i];
    return i == 1 && second ? *second : *first;
  }
};

// Both parts are of one moment: two reads could pair the value of one write with the expiry of
// another. Only older versions of torc offer nothing better, since a transaction writes to their
// disks.
std::expected<std::vector<Read>, std::string> read_keys(Client& client,
                                                        const std::vector<std::string_view>& keys,
                                                        Server& server) {
  std::vector<std::vector<std::string_view>> commands;
  for (const std::string_view key : keys) {
    if (server == Server::kTorc) {
      commands.push_back({"TORC.GET", key, "WITHEXPIRY"});
    } else if (server == Server::kRedis) {
      commands.insert(commands.end(), {{"MULTI"}, {"GET", key}, {"PEXPIRETIME", key}, {"EXEC"}});
    } else {
      commands.insert(commands.end(), {{"GET", key}, {"PEXPIRETIME", key}});
    }
  }
  auto replies = ask_with_retries(client, commands);
  if (!replies) return std::unexpected(replies.error());
  if (server == Server::kTorc && replies->front()->type == REDIS_REPLY_ERROR) {
    const std::string_view error = text_of(*replies->front());
    if (error.starts_with("ERR unknown command")) server = Server::kRedis;
    if (error.starts_with("ERR syntax")) server = Server::kOlderTorc;
    if (server != Server::kTorc) return read_keys(client, keys, server);
  }
  std::vector<Read> reads;
  const size_t each = commands.size() / keys.size();
  for (size_t last = each - 1; last < commands.size(); last += each) {
    Reply& reply = (*replies)[last];
    reads.push_back(server == Server::kOlderTorc
                        ? Read{std::move((*replies)[last - 1]), std::move(reply)}
                        : Read{std::move(reply)});
  }
  return reads;
}

Outcome export_group(Client& client, const std::vector<std::string_view>& keys, ExpiryLead& lead,
                     Exported& done) {
  const auto reads = read_keys(client, keys, done.server);
  if (!reads) return std::unexpected(reads.error());
  for (size_t i = 0; i < keys.size(); ++i) {
    const redisReply& value = (*reads)[i].part(0);
    const redisReply& expiry = (*reads)[i].part(1);
    if (value.type == REDIS_REPLY_NIL) continue;  // deleted meanwhile
    if (value.type == REDIS_REPLY_ERROR || expiry.type == REDIS_REPLY_ERROR) {
      const std::string_view error = text_of(value.type == REDIS_REPLY_ERROR ? value : expiry);
      const bool is_other_type = error.starts_with("WRONGTYPE");
      if (!is_other_type && !is_unreadable(error)) return std::unexpected(std::string(error));
      ++(is_other_type ? done.left_out : done.unreadable_keys);
      continue;
    }
    if (expiry.type != REDIS_REPLY_INTEGER) return std::unexpected("an answer is not understood");
    if (expiry.integer == kNoKey) continue;  // expired meanwhile
    const auto at_ms = expiry.integer < 0 ? -1LL : lead.taken_from(expiry.integer);
    if (!at_ms) return std::unexpected(at_ms.error());
    print(set_command(keys[i], text_of(value), *at_ms));
    ++done.keys;
  }
  return flush_output();
}

struct FreeReader {
  void operator()(redisReader* reader) const { redisReaderFree(reader); }
};

// The arguments of a command as a client sends it; empty when it is none.
std::vector<std::string_view> arguments_of(const redisReply& command) {
  std::vector<std::string_view> arguments;
  if (command.type != REDIS_REPLY_ARRAY) return arguments;
  for (size_t i = 0; i < command.elements; ++i) {
    if (command.element[i]->type != REDIS_REPLY_STRING) return {};
    arguments.push_back(text_of(*command.element[i]));
  }
  return arguments;
}

bool is_set(std::string_view command) {
  return std::ranges::equal(command, std::string_view("SET"), {},
                            [](unsigned char c) { return std::toupper(c); });
}

// Commands that wait to be sent together.
struct Waiting {
  std::vector<Reply> owned{};
  std::vector<std::vector<std::string_view>> commands{};
  size_t bytes = 0;
};

Outcome send_all(Client& client, Waiting& waiting, size_t& done) {
  const auto fail = [&done](std::string_view why) {
    return std::unexpected(std::string(why) + " (after " + std::to_string(done) +
                           " commands; it can be started again)");
  };
  ExpiryLead lead(client);
  std::deque<std::string> expiries;  // the commands point to them
  for (std::vector<std::string_view>& command : waiting.commands) {
    if (command.size() != 5 || command[0] != "SET" || command[3] != "PXAT") continue;
    const long long given_ms = std::strtoll(std::string(command[4]).c_str(), nullptr, 10);
    if (given_ms <= 0) continue;
    const auto at_ms = lead.added_to(given_ms);
    if (!at_ms) return fail(at_ms.error());
    if (*at_ms != given_ms) command[4] = expiries.emplace_back(std::to_string(*at_ms));
  }
  const auto replies = client.run_all(waiting.commands);
  if (!replies) return std::unexpected(replies.error());
  for (const Reply& reply : *replies) {
    if (reply->type == REDIS_REPLY_ERROR) return fail(text_of(*reply));
    ++done;
  }
  waiting = {};
  return {};
}

}  // namespace

Outcome export_keys(Client& client) {
  Exported done;
  const auto fail = [&done](const std::string& why) {
    return std::unexpected("the export ends after " + std::to_string(done.keys) +
                           " keys, and is not complete: " + why);
  };
  std::string cursor = "0";
  // Redis, older versions and users with patterns of keys have only SCAN.
  std::string_view scan = "TORC.SCAN";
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
    if (!page) return fail(page.error());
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
      if (const Outcome outcome = export_group(client, group, lead, done); !outcome)
        return fail(outcome.error());
      group.clear();
    }
    done.lead_ms = std::max(done.lead_ms, lead.used_ms());
  } while (cursor != "0");
  print(summary_of(done) + lead_warning(done.lead_ms, "correct them, and export again"), stderr);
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
        if (!key.is_causal) print(set_command(key.key, key.values.front(), at_ms));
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

Outcome import_keys(Client& client) {
  const std::unique_ptr<redisReader, FreeReader> reader(redisReaderCreate());
  std::array<char, 65536> buffer;
  Waiting waiting;
  size_t done = 0;
  while (const size_t got = std::fread(buffer.data(), 1, buffer.size(), stdin)) {
    redisReaderFeed(reader.get(), buffer.data(), got);
    while (true) {
      void* found = nullptr;
      if (redisReaderGetReply(reader.get(), &found) != REDIS_OK)
        return std::unexpected(kNoCommands);
      if (found == nullptr) break;
      Reply command(static_cast<redisReply*>(found));
      auto arguments = arguments_of(*command);
      // Others, such as MULTI, can answer OK for what is never stored.
      if (arguments.empty() || !is_set(arguments.front())) return std::unexpected(kNoCommands);
      for (const std::string_view argument : arguments) waiting.bytes += argument.size();
      waiting.commands.push_back(std::move(arguments));
      waiting.owned.push_back(std::move(command));
      if (waiting.commands.size() < kImportedAtOnce && waiting.bytes < kImportedBytesAtOnce)
        continue;
      if (const Outcome sent = send_all(client, waiting, done); !sent) return sent;
    }
  }
  if (std::ferror(stdin)) return std::unexpected("standard input cannot be read");
  if (const Outcome sent = send_all(client, waiting, done); !sent) return sent;
  // Behind a whole command this is an answer of its own, in the middle of one a part of it.
  constexpr std::string_view kEnd = "+END\r\n";
  void* end = nullptr;
  redisReaderFeed(reader.get(), kEnd.data(), kEnd.size());
  redisReaderGetReply(reader.get(), &end);
  const Reply last(static_cast<redisReply*>(end));
  if (!last || last->type != REDIS_REPLY_STATUS) {
    return std::unexpected("the input ends in the middle of a command");
  }
  print("imported " + std::to_string(done) + " keys\n", stderr);
  return {};
}

}  // namespace torc::ctl
