#include <absl/strings/escaping.h>
#include <unistd.h>
#include <utf8.h>

#include <array>
#include <cstdint>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/table.h"
#include "daemon/ctl/wording.h"
#include "storage/types/collection.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;

// One byte more than the cluster accepts, so that the cluster refuses a longer value.
constexpr size_t kInputBytesMax = storage::kValueBytesMax + 1;

constexpr const char* kNoSuchKey = "(nil): no such key";

// JSON holds UTF-8 only; other bytes go into FIELD_base64.
void set_bytes(Json& object, const std::string& field, std::string_view bytes) {
  if (utf8::is_valid(bytes)) {
    object[field] = bytes;
  } else {
    object[field + "_base64"] = absl::Base64Escape({bytes.data(), bytes.size()});
  }
}

std::optional<std::string> read_input() {
  std::string value;
  std::array<char, 65536> buffer;
  while (value.size() < kInputBytesMax) {
    const size_t room = std::min(buffer.size(), kInputBytesMax - value.size());
    const size_t got = std::fread(buffer.data(), 1, room, stdin);
    value.append(buffer.data(), got);
    if (got < room) break;
  }
  if (std::ferror(stdin)) return std::nullopt;
  return value;
}

// The error for an answer of an unexpected type.
std::unexpected<std::string> strange(std::string_view command) {
  return std::unexpected("the answer to " + std::string(command) + " is not understood");
}

bool is_text(const redisReply* reply) {
  return reply && (reply->type == REDIS_REPLY_STRING || reply->type == REDIS_REPLY_STATUS);
}

// A field of a map, which Redis protocol 2 sends as a list of names and values; null when there is
// none.
const redisReply* field_of(const redisReply& map, std::string_view name) {
  if (map.type != REDIS_REPLY_ARRAY) return nullptr;
  for (size_t i = 0; i + 1 < map.elements; i += 2) {
    if (is_text(map.element[i]) && text_of(*map.element[i]) == name) return map.element[i + 1];
  }
  return nullptr;
}

// The owners as a list of objects; nothing when they are not what the command promises.
std::optional<Json> read_owners(const redisReply& list) {
  if (list.type != REDIS_REPLY_ARRAY) return std::nullopt;
  Json rows = Json::array();
  for (size_t i = 0; i < list.elements; ++i) {
    Json row;
    for (const char* const name : {"name", "id", "client", "liveness"}) {
      const redisReply* field = field_of(*list.element[i], name);
      if (!is_text(field)) return std::nullopt;
      row[name] = std::string(text_of(*field));
    }
    rows.push_back(std::move(row));
  }
  return rows;
}

// TORC.OWNERS tells only the liveness; that has to do where the status lacks the owner.
std::string owner_state(const Json& owner, const Json& members) {
  for (const Json& member : members) {
    if (text_field(member, "id") == text_field(owner, "id")) return state_text(member);
  }
  return text_field(owner, "liveness");
}

std::string owner_table(const Json& rows, const Json& members, bool has_ids) {
  std::vector<Table::Column> columns{{"NAME"}, {"STATE"}, {"CLIENT"}};
  if (has_ids) columns.push_back({"ID"});
  Table table(std::move(columns));
  for (const Json& row : rows) {
    std::vector<std::string> cells{row["name"], owner_state(row, members), row["client"]};
    if (has_ids) cells.push_back(row["id"]);
    table.add(std::move(cells));
  }
  return table.to_string();
}

Outcome get_siblings(Client& client, const std::string& key, const std::string& level, bool json) {
  auto reply = client.ask({"TORC.GETV", key, "LEVEL", level.empty() ? "quorum" : level});
  if (!reply) return std::unexpected(reply.error());
  if ((*reply)->type != REDIS_REPLY_ARRAY || (*reply)->elements == 0) return strange("TORC.GETV");
  if ((*reply)->elements == 1) return std::unexpected(kNoSuchKey);
  const std::string context(text_of(*(*reply)->element[0]));
  Json out = {{"context", context}, {"siblings", Json::array()}};
  set_bytes(out, "key", key);
  std::string text = "context " + context + "\n";
  for (size_t i = 1; i < (*reply)->elements; ++i) {
    const std::string_view value = text_of(*(*reply)->element[i]);
    set_bytes(out["siblings"].emplace_back(), "value", value);
    text.append(std::to_string(i) + ") ").append(value).append("\n");
  }
  json ? print_json(out) : print(text);
  return {};
}

}  // namespace

Outcome owners(Client& client, const std::string& key, const Display& display) {
  auto reply = client.ask({"TORC.OWNERS", key});
  if (!reply) return std::unexpected(reply.error());

  const redisReply* partition = field_of(**reply, "partition");
  const redisReply* list = field_of(**reply, "owners");
  if (!partition || partition->type != REDIS_REPLY_INTEGER || !list ||
      list->type != REDIS_REPLY_ARRAY) {
    return strange("TORC.OWNERS");
  }

  const auto rows = read_owners(*list);
  if (!rows) return strange("TORC.OWNERS");
  Json out = {{"partition", partition->integer}, {"owners", *rows}};
  Json members = Json::array();
  if (!display.json) {
    if (const auto status = fetch_status(client)) members = (*status)["members"];
  }
  std::string text = "partition " + std::to_string(partition->integer) + "\n" +
                     owner_table(*rows, members, display.verbose);
  if (const redisReply* next = field_of(**reply, "moves_to")) {
    const auto next_rows = read_owners(*next);
    if (!next_rows) return strange("TORC.OWNERS");
    out["moves_to"] = *next_rows;
    text += "\nits data moves to\n" + owner_table(*next_rows, members, display.verbose);
  }
  display.json ? print_json(out) : print(text);
  return {};
}

Outcome get(Client& client, const std::string& key, const std::string& level, bool json) {
  auto reply =
      level.empty() ? client.ask({"GET", key}) : client.ask({"TORC.GET", key, "LEVEL", level});
  if (!reply && reply.error().starts_with("WRONGTYPE the key is causal"))
    return get_siblings(client, key, level, json);
  if (!reply) return std::unexpected(reply.error());
  if ((*reply)->type == REDIS_REPLY_NIL) return std::unexpected(kNoSuchKey);
  if ((*reply)->type != REDIS_REPLY_STRING) return strange("GET");
  const std::string_view value = text_of(**reply);
  if (json) {
    Json out;
    set_bytes(out, "key", key);
    set_bytes(out, "value", value);
    print_json(out);
    return {};
  }
  print(value);
  if (isatty(STDOUT_FILENO)) print("\n");
  return {};
}

Outcome put(Client& client, const std::string& key, const std::string& value,
            const std::string& level, bool json) {
  std::optional<std::string> input;
  if (value == "-") {
    input = read_input();
    if (!input) return std::unexpected("standard input cannot be read");
  }
  const std::string& bytes = input ? *input : value;
  auto reply = level.empty() ? client.run({"SET", key, bytes})
                             : client.run({"TORC.SET", key, bytes, "LEVEL", level});
  if (!reply) return std::unexpected(reply.error());
  json ? print_json({{"ok", true}}) : print(std::string(text_of(**reply)) + "\n");
  return {};
}

Outcome del(Client& client, const std::string& key, bool json) {
  auto reply = client.run({"DEL", key});
  if (!reply) return std::unexpected(reply.error());
  if ((*reply)->type != REDIS_REPLY_INTEGER) return strange("DEL");
  const bool existed = (*reply)->integer > 0;
  if (json) {
    print_json({{"deleted", existed}});
  } else {
    print(existed ? "deleted\n" : "there was no such key\n");
  }
  return {};
}

}  // namespace torc::ctl
