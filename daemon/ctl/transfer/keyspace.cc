#include "daemon/ctl/transfer/keyspace.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <map>
#include <utility>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/top_text.h"
#include "daemon/ctl/transfer/redis_commands.h"
#include "daemon/input/number.h"
#include "storage/keys/databases.h"

namespace torc::ctl {
namespace {

constexpr std::string_view kScanCount = "500";  // a Redis serves nobody else meanwhile
// Many, since they may be of sixteen databases, and are read and written by database.
constexpr std::string_view kDaemonScanCount = "10000";
constexpr const char* kCutOffReplica = "this Redis is a replica that is cut off from its master";

bool is_cut_off(std::string_view info) {
  return info_field(info, "master_link_status") == "down";
}

// It changes when the master restarts or is replaced. Empty for a master.
std::string_view replication_id_in(std::string_view info) {
  return info_field(info, "role") == "slave" ? info_field(info, "master_replid") : "";
}

std::expected<std::vector<RedisMaster>, std::string> fetch_masters(Client& client) {
  const auto nodes = client.ask({"CLUSTER", "NODES"});
  if (!nodes) return std::unexpected("CLUSTER NODES: " + nodes.error());
  return read_masters(text_of(**nodes));
}

void add_once(std::vector<std::string>& lines, std::string line) {
  if (std::ranges::count(lines, line) == 0) lines.push_back(std::move(line));
}

// A number among the keys is the database of those behind it.
Outcome visit_by_database(Client& client, const redisReply& listed,
                          const Keyspace::PageVisitor& visit) {
  std::map<uint32_t, WordViews> pages;
  uint32_t current = client.database();
  for (const redisReply* const part : parts_of(listed)) {
    if (part->type == REDIS_REPLY_INTEGER) {
      current = static_cast<uint32_t>(part->integer);
    } else {
      pages[current].push_back(text_of(*part));
    }
  }
  for (const auto& [database, keys] : pages) {
    if (Outcome selected = client.select(database); !selected) return selected;
    if (Outcome visited = visit(client, keys); !visited) return visited;
  }
  return {};
}

}  // namespace

std::expected<Keyspace, std::string> Keyspace::open(Client& client,
                                                    std::optional<uint32_t> database,
                                                    bool strings_only) {
  const auto reads_redis = is_redis(client);
  if (!reads_redis) return std::unexpected(reads_redis.error());
  Keyspace keyspace;
  keyspace.chosen_ = database;
  keyspace.strings_only_ = strings_only;
  keyspace.databases_ = {database.value_or(0)};
  keyspace.clients_ = {&client};
  const Outcome opened = *reads_redis ? keyspace.open_redis(client) : Outcome();
  if (!opened) return std::unexpected(opened.error());
  return keyspace;
}

Outcome Keyspace::open_redis(Client& client) {
  client.stay();  // a cursor means nothing to another Redis
  server_ = Server::kRedis;
  const auto info = client.ask({"INFO"});
  if (info && info_field(text_of(**info), "cluster_enabled") == "1") return open_masters(client);
  if (!info) {
    omissions_.gaps.push_back("other databases and masters are unknown without INFO: " +
                              info.error());
    return {};
  }
  if (is_cut_off(text_of(**info))) omissions_.gaps.emplace_back(kCutOffReplica);
  replication_id_ = replication_id_in(text_of(**info));
  if (!replication_id_.empty()) run_ids_.insert(replication_id_);
  note_info(client, text_of(**info));
  return {};
}

Outcome Keyspace::open_masters(Client& client) {
  auto masters = fetch_masters(client);
  if (!masters) return std::unexpected(masters.error());
  masters_ = *std::move(masters);
  clients_.clear();
  RedisSlots served;
  for (const RedisMaster& master : masters_) {
    served |= master.slots;
    if (!master.has_answered) {
      auto reached = client.connect_to(master.address);
      if (!reached) return std::unexpected("a master does not answer: " + reached.error());
      owned_.push_back(std::make_unique<Client>(*std::move(reached)));
    }
    clients_.push_back(master.has_answered ? &client : owned_.back().get());
    const auto info = clients_.back()->ask({"INFO"});
    if (!info)
      return std::unexpected("at the master " + master.address.numeric + ": " + info.error());
    note_info(*clients_.back(), text_of(**info));
  }
  if (!served.all())
    omissions_.gaps.push_back("no master has " + counted((~served).count(), "slot"));
  return {};
}

void Keyspace::note_databases(std::string_view info) {
  if (chosen_) return;
  for (const auto& [database, keys] : read_keyspace(info)) databases_.insert(database);
}

void Keyspace::note_info(Client& client, std::string_view info) {
  run_ids_.emplace(info_field(info, "run_id"));
  note_databases(info);
  for (const auto& [database, keys] : read_keyspace(info)) {
    if (databases_.contains(database)) {
      estimated_keys_ += keys;
    } else {
      omissions_.left_out.push_back(counted(keys, "key") + " of database " +
                                    std::to_string(database));
    }
  }
  if (strings_only_) return;
  if (!denies_element_lifetimes(info)) check_lifetime_commands(client);
  const auto has = [info](std::string_view name) {
    return !info_field(info, name).empty() && info_field(info, name) != "0";
  };
  if (has("number_of_functions")) fetch_libraries(client);
  // Redis forgets them at each restart, so its clients can send them again.
  if (has("number_of_cached_scripts")) {
    add_once(omissions_.left_out, "the cached scripts, which a Redis does not list");
  }
}

void Keyspace::check_lifetime_commands(Client& client) {
  const auto listed = only(ask_with_retries(client, {WordViews{"COMMAND"}}));
  std::string name = listed ? RedisCommands(**listed).unknown_lifetime_command() : "";
  // Those of KeyDB and Dragonfly. A Redis tells that it lacks a command before it checks rights.
  for (const std::string_view tried : {"expiremember", "fieldexpire"}) {
    if (!listed && !client.ask({tried}).error_or("").contains("unknown command")) name = tried;
  }
  if (name.empty()) return;
  add_once(omissions_.gaps, "it lacks any lifetimes that the command " + name +
                                " has given, which torc cannot read");
}

Outcome Keyspace::scan(const PageVisitor& visit) {
  // One scan of a daemon covers all databases.
  const std::set databases = server_ == Server::kTorc ? std::set{chosen_.value_or(0)} : databases_;
  for (const uint32_t database : databases) {
    for (Client* const client : clients_) {
      if (Outcome selected = client->select(database); !selected) return selected;
      if (Outcome scanned = scan_at(*client, visit); !scanned) return scanned;
    }
  }
  const auto moved = moved_slots();
  if (!moved) return std::unexpected(moved.error());
  if (!moved->empty()) add_once(omissions_.gaps, *moved);
  return {};
}

Outcome Keyspace::scan_at(Client& client, const PageVisitor& visit) {
  // Redis and users with patterns of keys have only SCAN.
  std::string_view command = server_ == Server::kRedis ? "SCAN" : "TORC.SCAN";
  for (std::string cursor = "0";;) {
    WordViews words = {command, cursor, "COUNT", command == "SCAN" ? kScanCount : kDaemonScanCount};
    // A daemon goes through the keys of all databases to list those of one.
    if (server_ == Server::kTorc && !chosen_) words.insert(words.end(), {"DB", "ALL"});
    const auto page = only(ask_with_retries(client, {words}));
    if (!page && page.error().starts_with("NOPERM") && command != "SCAN") {
      command = "SCAN";
      continue;
    }
    if (!page && is_unreadable(page.error())) {
      // The high half of a cursor is the partition (node/scans/scanner.h).
      cursor = std::to_string(((input::to_number<uint64_t>(cursor).value_or(0) >> 32) + 1) << 32);
      ++omissions_.unreadable_partitions;
      continue;
    }
    if (!page) return std::unexpected(page.error());
    if ((*page)->type != REDIS_REPLY_ARRAY || (*page)->elements != 2) {
      return std::unexpected("the answer to SCAN is not understood");
    }
    cursor = text_of(*(*page)->element[0]);
    Outcome visited = visit_by_database(client, *(*page)->element[1], visit);
    if (!visited || cursor == "0") return visited;
  }
}

Outcome Keyspace::read(Client& client, const WordViews& keys, const KeySink& sink) {
  KeyReader reader(dialects_.try_emplace(&client, client).first->second, server_, strings_only_);
  if (server_ == Server::kTorc) databases_.insert(client.database());
  Outcome done = reader.read(keys, sink);
  omissions_.other_types += reader.left_out();
  omissions_.lead_ms = std::max(omissions_.lead_ms, reader.lead_ms());
  return done;
}

Outcome Keyspace::read_all(const KeySink& sink) {
  const KeySink found = [&sink](KeyPiece piece) {
    return piece.type == "none" ? Outcome() : sink(std::move(piece));
  };
  const Outcome scanned =
      scan([&](Client& client, const WordViews& keys) { return read(client, keys, found); });
  return scanned ? give_code(sink) : scanned;
}

void Keyspace::fetch_libraries(Client& client) {
  const auto listed = only(ask_with_retries(client, {WordViews{"FUNCTION", "LIST", "WITHCODE"}}));
  if (!listed) return add_once(omissions_.gaps, "it lacks the functions: " + listed.error());
  for (const redisReply* const library : parts_of(**listed)) {
    const auto fields = parts_of(*library);
    for (size_t i = 0; i + 1 < fields.size(); i += 2) {
      if (text_of(*fields[i]) == "library_code") libraries_.emplace(text_of(*fields[i + 1]));
    }
  }
}

Outcome Keyspace::give_code(const KeySink& sink) {
  if (server_ == Server::kTorc && !strings_only_) {
    libraries_.clear();
    fetch_libraries(*clients_.front());
    if (Outcome given = read_scripts(sink); !given) return given;
  }
  for (const std::string& code : libraries_) {
    if (Outcome given = sink(library_piece(code)); !given) return given;
  }
  return {};
}

Outcome Keyspace::read_scripts(const KeySink& sink) {
  const auto scripts = only(ask_with_retries(*clients_.front(), {WordViews{"SCRIPT", "LIST"}}));
  if (!scripts) {
    add_once(omissions_.gaps, "it lacks the scripts: " + scripts.error());
    return {};
  }
  for (const redisReply* const script : parts_of(**scripts)) {
    if (Outcome given = sink(script_piece(text_of(*script))); !given) return given;
  }
  return {};
}

// The counts of keys that a daemon tells are late, and may be estimates. So it is asked for these
// very keys in each database that was not read yet.
std::expected<std::set<uint32_t>, std::string> Keyspace::databases_of(const WordViews& keys) {
  std::set<uint32_t> found = databases_;
  if (server_ == Server::kRedis || chosen_) return found;
  Client& client = *clients_.front();
  WordViews question = {"EXISTS"};
  question.append_range(keys);
  for (uint32_t database = 0; database < storage::kDatabases; ++database) {
    if (found.contains(database)) continue;
    const Outcome selected = client.select(database);
    if (!selected && selected.error().starts_with("ERR")) break;  // it has no further database
    if (!selected) return std::unexpected(selected.error());
    const auto count = only(ask_with_retries(client, {question}));
    if (!count) return std::unexpected(count.error());
    if ((*count)->integer > 0) found.insert(database);
  }
  return found;
}

std::expected<WordViews, std::string> Keyspace::absent(uint32_t database, const WordViews& keys) {
  // The target has keys of this database, so a follower must read it even when it is empty here.
  if (server_ == Server::kTorc) databases_.insert(database);
  std::vector<WordViews> questions;
  for (const std::string_view key : keys) questions.push_back({"EXISTS", key});
  WordViews missing;
  for (Client* const client : clients_) {
    if (const Outcome selected = client->select(database); !selected) {
      if (selected.error().starts_with("ERR")) return keys;  // it has no such database
      return std::unexpected(selected.error());
    }
    const auto replies = ask_with_retries(*client, questions);
    if (!replies) return std::unexpected(replies.error());
    for (size_t i = 0; i < keys.size(); ++i) {
      const redisReply& reply = *(*replies)[i];
      // Only the master of its slot answers for a key.
      if (reply.type == REDIS_REPLY_ERROR && !text_of(reply).starts_with("MOVED")) {
        return std::unexpected(key_text(keys[i], database) + ": " + std::string(text_of(reply)));
      }
      if (reply.type == REDIS_REPLY_INTEGER && reply.integer == 0) missing.push_back(keys[i]);
    }
  }
  return missing;
}

Outcome Keyspace::refresh() {
  if (server_ == Server::kTorc) return {};
  for (Client* const client : clients_) {
    // Redis 6.2 takes one section at a time.
    const auto replies = ask_with_retries(
        *client, {WordViews{"INFO", "keyspace"}, WordViews{"INFO", "replication"}});
    if (!replies) return std::unexpected(replies.error());
    if (const redisReply* const error = first_error(*replies))
      return std::unexpected("--follow needs INFO: " + std::string(text_of(*error)));
    const std::string info =
        std::string(text_of(*replies->front())).append(text_of(*replies->back()));
    if (is_cut_off(info)) return std::unexpected(kCutOffReplica);
    if (replication_id_in(info) != replication_id_)
      return std::unexpected("this Redis has changed its role or its master");
    note_databases(info);
  }
  const auto moved = moved_slots();
  if (!moved) return std::unexpected(moved.error());
  if (!moved->empty()) return std::unexpected(*moved);
  return {};
}

std::expected<std::string, std::string> Keyspace::moved_slots() {
  for (size_t i = 0; i < masters_.size(); ++i) {
    const auto told = fetch_masters(*clients_[i]);
    if (!told) return std::unexpected(told.error());
    if (!has_kept_slots(masters_[i], *told)) {
      return "slots of the master " + masters_[i].address.numeric +
             " move or have moved: start again when that is over";
    }
  }
  return std::string();
}

std::string Keyspace::gaps_text() const {
  std::string words = absl::StrJoin(omissions_.gaps, "; ");
  if (omissions_.unreadable_partitions == 0) return words;
  return words + (words.empty() ? "" : "; ") + "some or all keys of " +
         counted(omissions_.unreadable_partitions, "partition") + " cannot be read";
}

}  // namespace torc::ctl
