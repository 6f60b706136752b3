// The commands about the connection itself.
#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "daemon/resp/client_list.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

constexpr size_t kNameBytesMax = 256;
constexpr std::string_view kNoUsers =
    "ERR Client sent AUTH, but no password is set: this daemon runs without --users";

// A name that CLIENT LIST can show without ambiguity.
bool is_name(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= '!' && c <= '~'; });
}

// The error for an invalid name.
std::optional<std::string_view> objection_to_name(std::string_view name) {
  if (name.size() > kNameBytesMax) return "ERR Client names may have at most 256 bytes";
  if (!is_name(name)) {
    return "ERR Client names cannot contain spaces, newlines or special characters.";
  }
  return std::nullopt;
}

void request_login(std::string_view user, std::string_view password, const Connection& connection,
                   Action& action) {
  action.kind = Action::Kind::kLogIn;
  action.login = {.user = std::string(user),
                  .password = std::string(password),
                  .protocol = connection.protocol,
                  .name = std::nullopt};
}

void client_setinfo(const Arguments& arguments, Connection& connection, Action& action) {
  const bool name = equals_word(arguments[2], "LIB-NAME");
  if (!name && !equals_word(arguments[2], "LIB-VER")) {
    return answer_error("ERR Unrecognized option '" + escaped(arguments[2], 64) + "'", action);
  }
  if (arguments[3].size() > kNameBytesMax || !is_name(arguments[3])) {
    return answer_error(
        "ERR lib-name and lib-ver cannot contain spaces, newlines or special characters, "
        "nor be longer than 256 bytes",
        action);
  }
  (name ? connection.names.library : connection.names.library_version) = arguments[3];
  answer_ok(connection, action);
}

void client_reply(std::string_view mode, Connection& connection, Action& action) {
  if (connection.transaction.is_open)
    return answer_refusal("ERR Command 'client|reply' not allowed inside a transaction", action);
  if (equals_word(mode, "ON")) {
    connection.replies = Replies::kOn;
  } else if (equals_word(mode, "OFF")) {
    connection.replies = Replies::kOff;
  } else if (!equals_word(mode, "SKIP")) {
    return answer_error("ERR syntax error", action);
  } else if (connection.replies != Replies::kOff) {
    connection.replies = Replies::kSkipNext;
  }
  answer_ok(connection, action);
}

}  // namespace

namespace handlers {

void ping(const Arguments& arguments, Connection& connection, Action& action) {
  ReplyWriter writer(action.answer, connection.protocol);
  if (arguments.size() > 2) {
    return writer.error("ERR wrong number of arguments for 'ping' command");
  }
  if (connection.is_listening()) {
    writer.array(2);
    writer.bulk("pong");
    return writer.bulk(arguments.size() == 2 ? arguments[1] : "");
  }
  if (arguments.size() == 2) return writer.bulk(arguments[1]);
  writer.simple("PONG");
}

void echo(const Arguments& arguments, Connection& connection, Action& action) {
  ReplyWriter(action.answer, connection.protocol).bulk(arguments[1]);
}

void quit(const Arguments&, Connection& connection, Action& action) {
  action.kind = Action::Kind::kAnswerAndClose;
  answer_ok(connection, action);
}

void reset(const Arguments&, Connection& connection, Action& action) {
  const bool has_messages = connection.subscriptions.all() > 0 || connection.tracking.is_on();
  const bool is_skipped = connection.replies == Replies::kSkipThis;
  connection = Connection{.info = std::move(connection.info),
                          .usage = std::move(connection.usage),
                          .protocol = Protocol::kResp2,
                          .names = {},
                          .read_level = {},
                          .write_level = {},
                          .transaction = {},
                          .user = nullptr,
                          .replies = is_skipped ? Replies::kSkipThis : Replies::kOn};
  if (!has_messages) return ReplyWriter(action.answer, connection.protocol).simple("RESET");
  request(node::SubscribeRequest{node::SubscribeRequest::Verb::kReset}, Rendering::kReply, action);
  action.is_barrier = true;
}

void select(const Arguments& arguments, Connection& connection, Action& action) {
  const std::optional<int64_t> index = parse_integer(arguments[1]);
  if (!index) return answer_error("ERR value is not an integer or out of range", action);
  if (*index != 0 && connection.info.cluster)
    return answer_error("ERR SELECT is not allowed in cluster mode", action);
  if (*index < 0 || *index >= node::kDatabases) return answer_error(node::kNoSuchDatabase, action);
  connection.database = static_cast<node::Database>(*index);
  answer_ok(connection, action);
}

void auth(const Arguments& arguments, Connection& connection, Action& action) {
  if (arguments.size() > 3) return answer_error("ERR syntax error", action);
  const bool has_name = arguments.size() == 3;
  if (connection.info.needs_user) {
    request_login(has_name ? arguments[1] : kDefaultUser, arguments[has_name ? 2 : 1], connection,
                  action);
  } else if (!has_name || arguments[1] != kDefaultUser) {
    return answer_error(kNoUsers, action);
  }
  answer_ok(connection, action);
}

void acl(const Arguments& arguments, Connection& connection, Action& action) {
  if (!equals_word(arguments[1], "WHOAMI")) {
    return answer_refusal("ERR torc has ACL WHOAMI only: its users are in the file of --users",
                          action);
  }
  ReplyWriter(action.answer, connection.protocol).bulk(connection.user_name());
}

// HELLO [version [AUTH user password] [SETNAME name]]: applies all of it, or nothing after an
// error.
void hello(const Arguments& arguments, Connection& connection, Action& action) {
  Protocol protocol = connection.protocol;
  std::optional<std::string_view> name;
  bool has_login = false;
  if (arguments.size() > 1) {
    const std::optional<int64_t> version = parse_integer(arguments[1]);
    if (!version) {
      return answer_error("ERR Protocol version is not an integer or out of range", action);
    }
    if (*version != 2 && *version != 3) {
      return answer_error("NOPROTO unsupported protocol version", action);
    }
    protocol = *version == 3 ? Protocol::kResp3 : Protocol::kResp2;
  }
  for (size_t i = 2; i < arguments.size(); ++i) {
    if (equals_word(arguments[i], "AUTH") && i + 2 < arguments.size()) {
      has_login = connection.info.needs_user;
      if (has_login) request_login(arguments[i + 1], arguments[i + 2], connection, action);
      if (!has_login && arguments[i + 1] != kDefaultUser) return answer_error(kNoUsers, action);
      i += 2;
      continue;
    }
    if (!equals_word(arguments[i], "SETNAME") || i + 1 == arguments.size()) {
      return answer_error("ERR Syntax error in HELLO option '" + escaped(arguments[i], 64) + "'",
                          action);
    }
    name = arguments[++i];
    if (const auto objection = objection_to_name(*name)) return answer_error(*objection, action);
  }
  if (has_login) {
    action.login.protocol = protocol;
    action.login.name = name;
  } else if (connection.is_stranger()) {
    return answer_error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "<proto> AUTH <user> <pass> option can be used",
        action);
  } else {
    connection.protocol = protocol;
    if (name) connection.names.name = *name;
  }

  ReplyWriter writer(action.answer, protocol);
  const bool is_sentinel = connection.info.port == Port::kSentinel;
  writer.map(is_sentinel ? 6 : 7);
  writer.bulk("server");
  writer.bulk("torc");
  writer.bulk("version");
  // Libraries take it for three numbers, so the build's own part is left out.
  writer.bulk(connection.info.version.substr(0, connection.info.version.find('+')));
  writer.bulk("proto");
  writer.integer(static_cast<int>(protocol));
  writer.bulk("id");
  writer.integer(static_cast<int64_t>(connection.info.client_id()));
  writer.bulk("mode");
  if (is_sentinel) {
    writer.bulk("sentinel");
  } else {
    writer.bulk(connection.info.cluster ? "cluster" : "standalone");
    writer.bulk("role");
    writer.bulk("master");
  }
  writer.bulk("modules");
  writer.array(0);
}

void client(const Arguments& arguments, Connection& connection, Action& action) {
  constexpr auto kVerbs = std::to_array<std::string_view>(
      {"SETNAME", "GETNAME", "ID", "SETINFO", "CAPA", "LIST", "INFO", "KILL", "UNBLOCK", "REPLY",
       "NO-EVICT", "NO-TOUCH", "TRACKING", "CACHING", "GETREDIR", "TRACKINGINFO"});
  const auto* const known = std::ranges::find_if(
      kVerbs, [&](std::string_view word) { return equals_word(arguments[1], word); });
  const std::string_view verb = connection.client_verb = known != kVerbs.end() ? *known : "";
  const size_t size = arguments.size();
  ReplyWriter writer(action.answer, connection.protocol);
  if (verb == "SETNAME" && size == 3) {
    if (const auto objection = objection_to_name(arguments[2])) {
      return answer_error(*objection, action);
    }
    connection.names.name = arguments[2];
    return answer_ok(connection, action);
  }
  if (verb == "GETNAME" && size == 2) {
    return connection.names.name.empty() ? writer.null() : writer.bulk(connection.names.name);
  }
  if (verb == "ID" && size == 2)
    return writer.integer(static_cast<int64_t>(connection.info.client_id()));
  if (verb == "SETINFO" && size == 4) return client_setinfo(arguments, connection, action);
  if (verb == "CAPA" && size > 2) return answer_ok(connection, action);  // torc never redirects
  if (verb == "INFO" && size == 2) return writer.verbatim(client_line(connection));
  if (verb == "REPLY" && size == 3) return client_reply(arguments[2], connection, action);
  // These would reach the keys, or the connections of the other ports.
  if (connection.info.port == Port::kSentinel &&
      (verb == "TRACKING" || verb == "KILL" || verb == "UNBLOCK")) {
    return answer_refusal("ERR use the client port for CLIENT " + std::string(verb), action);
  }
  if (verb == "LIST") return client_list(arguments, connection, action);
  if (verb == "KILL" && size > 2) return client_kill(arguments, connection, action);
  if (verb == "UNBLOCK" && size > 2) return client_unblock(arguments, connection, action);
  if (verb == "TRACKING" && size > 2) return client_tracking(arguments, connection, action);
  if (verb == "CACHING" && size == 3) return client_caching(arguments, connection, action);
  if (verb == "GETREDIR" && size == 2) return client_getredir(arguments, connection, action);
  if (verb == "TRACKINGINFO" && size == 2)
    return client_trackinginfo(arguments, connection, action);
  // Both options are accepted, since libraries send them, but neither has an effect.
  if ((verb == "NO-EVICT" || verb == "NO-TOUCH") && size == 3) {
    if (equals_word(arguments[2], "ON") || equals_word(arguments[2], "OFF")) {
      return answer_ok(connection, action);
    }
    return answer_error("ERR syntax error", action);
  }
  if (!verb.empty()) return answer_wrong_arity("client|" + lower_case(verb), action);
  answer_refusal("ERR unknown subcommand '" + escaped(arguments[1], 64) +
                     "': torc knows CLIENT SETNAME GETNAME ID SETINFO CAPA LIST INFO KILL UNBLOCK "
                     "REPLY NO-EVICT NO-TOUCH TRACKING CACHING GETREDIR TRACKINGINFO",
                 action);
}

}  // namespace handlers
}  // namespace torc::resp
