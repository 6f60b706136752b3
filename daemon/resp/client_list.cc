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

std::string flags_of(const Connection& connection, const SocketFacts& socket) {
  std::string flags;
  if (connection.subscriptions.monitors > 0) flags += 'O';
  if (connection.subscriptions.of_pubsub() > 0) flags += 'P';
  if (connection.transaction.is_open) flags += 'x';
  if (socket.is_blocked) flags += 'b';
  if (connection.tracking.is_on()) flags += 't';
  if (connection.tracking.is_broken) flags += 'R';
  if (connection.tracking.mode == Tracking::Mode::kBroadcast) flags += 'B';
  return flags.empty() ? "N" : flags;
}

bool has_trait(const Connection& connection, const pb::ClientFilter& filter) {
  using Filter = pb::ClientFilter;
  const std::string& text = filter.text();
  const uint64_t number = filter.numbers().empty() ? 0 : filter.numbers(0);
  const std::string& remote = connection.info.remote;
  switch (filter.kind()) {
    case Filter::ID:
      return std::ranges::binary_search(filter.numbers(), connection.info.client_id());
    case Filter::MAXAGE:
      return connection.usage().socket.age_seconds >= number;
    case Filter::IDLE:
      return connection.usage().socket.idle_seconds >= number;
    case Filter::DB:
      return connection.database == number;
    case Filter::TYPE:
      return text == (connection.subscriptions.of_pubsub() > 0 ? "pubsub" : "normal");
    case Filter::USER:
      return !connection.is_stranger() && text == connection.user_name();
    case Filter::ADDR:
      return text == remote;
    case Filter::LADDR:
      return text == connection.info.local;
    case Filter::IP:
      return remote.starts_with(remote.starts_with('[') ? "[" + text + "]:" : text + ":");
    case Filter::NAME:
      return text == connection.names.name;
    case Filter::LIB_NAME:
      return text == connection.names.library;
    case Filter::LIB_VER:
      return text == connection.names.library_version;
    case Filter::FLAGS:
      return text.find_first_not_of(flags_of(connection, connection.usage().socket)) == text.npos;
    default:  // no connection has a capability
      return false;
  }
}

}  // namespace

bool is_selected(const Connection& connection, const pb::ClientsOrder& order) {
  return std::ranges::all_of(order.filters(), [&](const pb::ClientFilter& filter) {
    return has_trait(connection, filter) != filter.is_negated();
  });
}

std::string client_line(const Connection& connection) {
  const Usage usage = connection.usage();
  const Transaction& transaction = connection.transaction;
  const node::SubscriptionCounts& subscriptions = connection.subscriptions;
  const Tracking& tracking = connection.tracking;
  using std::to_string;
  const auto fields = std::to_array<std::pair<std::string_view, std::string>>(
      {{"id", to_string(connection.info.client_id())},
       {"addr", connection.info.remote},
       {"laddr", connection.info.local},
       {"fd", to_string(usage.socket.descriptor)},
       {"name", connection.names.name},
       {"age", to_string(usage.socket.age_seconds)},
       {"idle", to_string(usage.socket.idle_seconds)},
       {"flags", flags_of(connection, usage.socket)},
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
       {"redir",
        tracking.is_on() ? to_string(connection.info.client_id_of(tracking.redirect)) : "-1"},
       {"resp", to_string(static_cast<int>(connection.protocol))},
       {"lib-name", connection.names.library},
       {"lib-ver", connection.names.library_version}});
  std::string text;
  for (const auto& [name, value] : fields) text.append(name).append("=").append(value).append(" ");
  text.back() = '\n';
  return text;
}

}  // namespace torc::resp
