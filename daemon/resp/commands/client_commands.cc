// CLIENT LIST, KILL and UNBLOCK, which are about the other connections of this daemon, too.
#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

// Adds one filter to the request. Returns the error, if there is one.
std::optional<std::string> add_client_filter(std::string_view name, std::string_view value,
                                             const Connection& caller,
                                             node::ClientsRequest& request) {
  const int64_t number = parse_integer(value).value_or(0);
  if (equals_word(name, "ID")) {
    if (number < 1) return "ERR client-id should be greater than 0";
    request.ids.push_back(static_cast<uint64_t>(number));
  } else if (equals_word(name, "MAXAGE")) {
    if (number < 1) return "ERR maxage should be greater than 0";
    request.age_seconds_min = static_cast<uint64_t>(number);
  } else if (equals_word(name, "TYPE")) {
    constexpr std::array kTypes = {"normal", "pubsub", "master", "replica", "slave"};
    request.type = lower_case(value);
    if (std::ranges::count(kTypes, *request.type) == 0)
      return "ERR Unknown client type '" + escaped(value, 64) + "'";
  } else if (equals_word(name, "USER")) {
    request.user = value;
  } else if (equals_word(name, "ADDR")) {
    request.remote = value;
  } else if (equals_word(name, "LADDR")) {
    request.local = value;
  } else if (equals_word(name, "SKIPME") &&
             (equals_word(value, "YES") || equals_word(value, "NO"))) {
    request.spared = equals_word(value, "YES") ? caller.info.id : 0;
  } else {
    return "ERR syntax error";
  }
  return std::nullopt;
}

void request_clients(node::ClientsRequest asked, Rendering rendering, Action& action) {
  std::ranges::sort(asked.ids);
  request(std::move(asked), rendering, action);
  action.is_barrier = true;  // later commands neither show in the list, nor outlive the connection
}

}  // namespace

namespace handlers {

// [TYPE type | ID id ...]
void client_list(const Arguments& arguments, Connection& connection, Action& action) {
  node::ClientsRequest asked;
  const bool is_sound = arguments.size() == 2 ||
                        (arguments.size() == 4 && equals_word(arguments[2], "TYPE")) ||
                        (arguments.size() >= 4 && equals_word(arguments[2], "ID"));
  if (!is_sound) return answer_error("ERR syntax error", action);
  for (size_t i = 3; i < arguments.size(); ++i) {
    if (const auto error = add_client_filter(arguments[2], arguments[i], connection, asked))
      return answer_error(*error, action);
  }
  if (connection.user && !connection.user->is_admin) asked.user = connection.user->name;
  request_clients(std::move(asked), Rendering::kVerbatim, action);
}

// address | filter value ...
void client_kill(const Arguments& arguments, Connection& connection, Action& action) {
  using Verb = node::ClientsRequest::Verb;
  if (arguments.size() == 3) {
    return request_clients({.verb = Verb::kKillOne, .remote = std::string(arguments[2])},
                           Rendering::kReply, action);
  }
  if (arguments.size() % 2 != 0) return answer_error("ERR syntax error", action);
  node::ClientsRequest asked{.verb = Verb::kKill, .spared = connection.info.id};
  for (size_t i = 2; i < arguments.size(); i += 2) {
    if (const auto error = add_client_filter(arguments[i], arguments[i + 1], connection, asked))
      return answer_error(*error, action);
  }
  request_clients(std::move(asked), Rendering::kNumber, action);
}

// id [TIMEOUT | ERROR]
void client_unblock(const Arguments& arguments, Connection& /*connection*/, Action& action) {
  using Verb = node::UnblockRequest::Verb;
  if (arguments.size() > 4) return answer_wrong_arity("client|unblock", action);
  const bool with_error = arguments.size() == 4 && equals_word(arguments[3], "ERROR");
  if (arguments.size() == 4 && !with_error && !equals_word(arguments[3], "TIMEOUT"))
    return answer_error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR", action);
  const std::optional<int64_t> id = parse_number(arguments[2], action);
  if (!id) return;
  const uint32_t blocked =
      std::in_range<uint32_t>(*id) ? static_cast<uint32_t>(*id) : node::kInnerConnection;
  request(node::UnblockRequest{with_error ? Verb::kError : Verb::kTimeout, blocked},
          Rendering::kNumber, action);
}

}  // namespace handlers
}  // namespace torc::resp
