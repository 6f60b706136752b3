#include "daemon/resp/client_list.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"

namespace torc::resp {
namespace {

std::string last_command_of(const Connection& connection, CommandNumber number) {
  if (number == 0) return "NULL";
  const Command& command = commands()[number - 1];
  const bool has_verb = command.handler == handlers::client && !connection.client_verb.empty();
  return lower_case(command.name) + (has_verb ? "|" + lower_case(connection.client_verb) : "");
}

}  // namespace

bool is_selected(const Connection& connection, const node::ClientsRequest& request) {
  const auto passes = [](const std::optional<std::string>& wanted, std::string_view value) {
    return !wanted || *wanted == value;
  };
  return (request.ids.empty() || std::ranges::binary_search(request.ids, connection.info.id)) &&
         request.spared != connection.info.id &&
         passes(request.type, connection.subscriptions.all() > 0 ? "pubsub" : "normal") &&
         passes(request.user, connection.user_name()) &&
         !(request.user && connection.is_stranger()) &&
         passes(request.remote, connection.info.remote) &&
         passes(request.local, connection.info.local) &&
         connection.usage().socket.age_seconds >= request.age_seconds_min;
}

std::string client_line(const Connection& connection) {
  const Usage usage = connection.usage();
  const Transaction& transaction = connection.transaction;
  const node::SubscriptionCounts& subscriptions = connection.subscriptions;
  const Tracking& tracking = connection.tracking;
  const std::string flags = std::string(subscriptions.all() > 0 ? "P" : "") +
                            (transaction.is_open ? "x" : "") + (tracking.is_on() ? "t" : "") +
                            (tracking.is_broken ? "R" : "") +
                            (tracking.mode == Tracking::Mode::kBroadcast ? "B" : "");
  using std::to_string;
  const auto fields = std::to_array<std::pair<std::string_view, std::string>>(
      {{"id", to_string(connection.info.id)},
       {"addr", connection.info.remote},
       {"laddr", connection.info.local},
       {"fd", to_string(usage.socket.descriptor)},
       {"name", connection.names.name},
       {"age", to_string(usage.socket.age_seconds)},
       {"idle", to_string(usage.socket.idle_seconds)},
       {"flags", flags.empty() ? "N" : flags},
       {"db", to_string(connection.database)},
       {"sub", to_string(subscriptions.channels)},
       {"psub", to_string(subscriptions.patterns)},
       {"ssub", to_string(subscriptions.shard_channels)},
       {"multi", transaction.is_open ? to_string(transaction.answers.size()) : "-1"},
       {"qbuf", to_string(usage.input_bytes)},
       {"qbuf-free", to_string(usage.input_capacity - usage.input_bytes)},
       {"argv-mem", "0"},  // arguments stay in the input
       {"multi-mem", to_string(transaction.held_bytes())},
       {"rbs", to_string(usage.output_capacity)},
       {"rbp", to_string(usage.output_capacity)},
       {"obl", to_string(usage.output_bytes)},
       {"oll", to_string(usage.messages)},
       {"omem", to_string(usage.waiting_answer_bytes)},
       {"tot-mem", to_string(usage.held_bytes)},
       {"events", "r"},
       {"cmd", last_command_of(connection, usage.last_command)},
       {"user", std::string(connection.user_name())},
       {"redir", tracking.is_on() ? to_string(tracking.redirect) : "-1"},
       {"resp", to_string(static_cast<int>(connection.protocol))},
       {"lib-name", connection.names.library},
       {"lib-ver", connection.names.library_version}});
  std::string text;
  for (const auto& [name, value] : fields) text.append(name).append("=").append(value).append(" ");
  text.back() = '\n';
  return text;
}

}  // namespace torc::resp
