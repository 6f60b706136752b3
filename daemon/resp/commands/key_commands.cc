// GET, and the commands on any number of keys (multi_key_command.h).
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/node/values/numbers.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"
#include "storage/keys/key_codec.h"

namespace torc::resp {
namespace {

using KeysVerb = MultiKeyCommand::Verb;

void request_keys(KeysVerb verb, const Arguments& arguments, Connection& connection,
                  Action& action) {
  if (connection.transaction.is_open) return handlers::call(arguments, connection, action);
  action.kind = Action::Kind::kMultiKey;
  action.multi_key.begin(verb, arguments, connection);
}

bool check_keys(const Arguments& arguments, size_t stride, Action& action) {
  for (size_t i = 1; i < arguments.size(); i += stride) {
    if (!check_key(arguments[i], action)) return false;
  }
  return true;
}

}  // namespace

bool check_key(std::string_view key, Action& action) {
  if (storage::is_reserved(key)) {
    answer_refusal("ERR keys that begin so are reserved for torc itself", action);
    return false;
  }
  if (key.size() <= node::kKeyBytesMax) return true;
  answer_refusal("TOOBIG key of " + std::to_string(key.size()) + " bytes, at most " +
                     std::to_string(node::kKeyBytesMax),
                 action);
  return false;
}

bool check_value(std::string_view value, Action& action, size_t other_bytes) {
  const size_t bytes = value.size() + other_bytes;
  if (bytes <= node::kValueBytesMax) return true;
  answer_refusal((other_bytes == 0 ? "TOOBIG value of " : "TOOBIG both values have ") +
                     std::to_string(bytes) + " bytes, at most " +
                     std::to_string(node::kValueBytesMax),
                 action);
  return false;
}

std::optional<int64_t> parse_number(std::string_view text, Action& action) {
  const std::optional<int64_t> number = parse_integer(text);
  if (!number) answer_error(node::kNotAnInteger, action);
  return number;
}

void request(node::Request asked, Rendering rendering, Action& action) {
  action.kind = Action::Kind::kRequest;
  action.rendering = rendering;
  action.request = std::move(asked);
}

void request_get(std::string_view key, node::Level level, Rendering rendering,
                 const Connection& connection, Action& action, node::ValueKind wanted) {
  if (!check_key(key, action)) return;
  action.kind = Action::Kind::kRequest;
  action.rendering = rendering;
  action.request = node::RecordRequest{.key = connection.stored_key(key),
                                       .level = level,
                                       .wanted = wanted,
                                       .chain = {.is_tracked = connection.tracking.tracks_reads()}};
}

namespace handlers {

void get(const Arguments& arguments, Connection& connection, Action& action) {
  if (connection.transaction.is_open) return call(arguments, connection, action);
  request_get(arguments[1], connection.read_level, Rendering::kValue, connection, action);
}

void del(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_keys(arguments, 1, action)) return;
  request_keys(KeysVerb::kDelete, arguments, connection, action);
}

void exists(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_keys(arguments, 1, action)) return;
  request_keys(KeysVerb::kExists, arguments, connection, action);
}

void mget(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_keys(arguments, 1, action)) return;
  request_keys(KeysVerb::kGet, arguments, connection, action);
}

void mset(const Arguments& arguments, Connection& connection, Action& action) {
  if (arguments.size() % 2 == 0) {
    return answer_error("ERR wrong number of arguments for 'mset' command", action);
  }
  if (!check_keys(arguments, 2, action)) return;
  for (size_t i = 2; i < arguments.size(); i += 2) {
    if (!check_value(arguments[i], action)) return;
  }
  request_keys(KeysVerb::kSet, arguments, connection, action);
}

}  // namespace handlers
}  // namespace torc::resp
