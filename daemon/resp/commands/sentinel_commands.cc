// What the clients of a Redis Sentinel ask. The Node knows the answers (node/sentinel/README.md).
#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"

namespace torc::resp {
namespace {

struct SentinelQuestion {
  std::string_view word;
  node::SentinelRequest::Verb verb;
  bool has_name;
  std::string_view help;
};

constexpr auto kSentinelQuestions = [] {
  using enum node::SentinelRequest::Verb;
  return std::to_array<SentinelQuestion>({
      {"GET-MASTER-ADDR-BY-NAME", kAddress, true, "The host and port of the daemon to use."},
      {"GET-PRIMARY-ADDR-BY-NAME", kAddress, true, "The same."},
      {"MASTER", kMaster, true, "Describes that daemon."},
      {"PRIMARY", kMaster, true, "The same."},
      {"MASTERS", kMasters, false, "Lists all names, and describes the daemon of each."},
      {"PRIMARIES", kMasters, false, "The same."},
      {"SENTINELS", kSentinels, true, "Other daemons that can be asked."},
      {"REPLICAS", kReplicas, true, "An empty list: every daemon is a master."},
      {"SLAVES", kReplicas, true, "The same."},
      {"CKQUORUM", kCheckQuorum, true, "Whether this daemon can name one that serves."},
      {"MYID", kMyId, false, "The id of this daemon."},
  });
}();

void write_sentinel_help(ReplyWriter writer) {
  writer.array(1 + 2 * kSentinelQuestions.size());
  writer.simple("SENTINEL <subcommand> [<name>]. Subcommands are:");
  for (const SentinelQuestion& question : kSentinelQuestions) {
    writer.simple(std::string(question.word) + (question.has_name ? " <name>" : ""));
    writer.simple("    " + std::string(question.help));
  }
}

std::string sentinel_refusal(std::string_view word) {
  const auto is_among = [&](std::initializer_list<std::string_view> words) {
    return std::ranges::any_of(words, [&](std::string_view one) { return equals_word(word, one); });
  };
  const std::string quoted = "'" + escaped(word, 64) + "'";
  if (is_among(
          {"FAILOVER", "SIMULATE-FAILURE", "IS-MASTER-DOWN-BY-ADDR", "IS-PRIMARY-DOWN-BY-ADDR"}))
    return "ERR " + quoted + " is for electing a master, and every daemon of torc is one: " +
           "stop a daemon to move its clients";
  if (is_among({"MONITOR", "REMOVE", "RESET", "SET", "CONFIG", "FLUSHCONFIG"}))
    return "ERR " + quoted + " is for setting up a Sentinel, and torc watches its own members: " +
           "its only setting is --sentinel-name";
  return "ERR unknown subcommand " + quoted + ". Try SENTINEL HELP.";
}

}  // namespace

Address client_of(const Connection& connection) {
  return Address::parse(connection.info.remote).value_or(Address());
}

bool is_offered(const Command& command, Port port) {
  // Those of Valkey's Sentinel, but for SHUTDOWN, which torc has at no port.
  constexpr auto kSentinelCommands = std::to_array<std::string_view>(
      {"ACL", "AUTH", "CLIENT", "COMMAND", "HELLO", "INFO", "PING", "PSUBSCRIBE", "PUBLISH",
       "PUNSUBSCRIBE", "ROLE", "SENTINEL", "SUBSCRIBE", "UNSUBSCRIBE"});
  return port != Port::kSentinel || std::ranges::contains(kSentinelCommands, command.name);
}

bool answer_as_sentinel(const Command* command, const Arguments& arguments,
                        Connection& /*connection*/, Action& action) {
  if (command == nullptr || !is_offered(*command, Port::kSentinel)) {
    action.command = 0;
    answer_unknown(arguments, action);
    return true;
  }
  if (!command->publishes() || !command->takes(arguments.size())) return false;
  answer_error("ERR Only HELLO messages are accepted by Sentinel instances.", action);
  return true;
}

namespace handlers {

void sentinel(const Arguments& arguments, Connection& connection, Action& action) {
  for (const SentinelQuestion& question : kSentinelQuestions) {
    if (!equals_word(arguments[1], question.word)) continue;
    if (arguments.size() != (question.has_name ? 3U : 2U))
      return answer_wrong_arity("sentinel|" + lower_case(question.word), action);
    return request(
        node::SentinelRequest{question.verb, std::string(question.has_name ? arguments[2] : ""),
                              client_of(connection), connection.protocol,
                              connection.info.port == Port::kSentinel},
        Rendering::kReply, action);
  }
  if (!equals_word(arguments[1], "HELP"))
    return answer_refusal(sentinel_refusal(arguments[1]), action);
  if (arguments.size() > 2) return answer_wrong_arity("sentinel|help", action);
  write_sentinel_help(ReplyWriter(action.answer, connection.protocol));
}

void role(const Arguments& /*arguments*/, Connection& connection, Action& action) {
  if (connection.info.port == Port::kSentinel) {
    return request(node::SentinelRequest{.verb = node::SentinelRequest::Verb::kRole,
                                         .protocol = connection.protocol},
                   Rendering::kReply, action);
  }
  ReplyWriter writer(action.answer, connection.protocol);
  writer.array(3);
  writer.bulk("master");
  writer.integer(0);  // the offset of replication
  writer.array(0);    // replicas
}

}  // namespace handlers
}  // namespace torc::resp
