#include "daemon/resp/commands.h"

#include <algorithm>
#include <array>
#include <cassert>
#include <string>
#include <utility>
#include <vector>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/monitor_feed.h"
#include "daemon/resp/permissions.h"
#include "daemon/resp/refusals.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

// clang-format off
constexpr auto kOwnCommands = std::to_array<Command>({
    {{"ACL", -2, "noscript loading stale", {}, "", "Who this connection speaks for (WHOAMI only)"}, handlers::acl},
    {{"ASKING", 1, "fast", {}, "connection", "Changes nothing: any daemon takes any key"}, handlers::accept},
    {{"AUTH", -2, "noscript loading stale fast no_auth", {}, "connection", "Logs in, with a password or a user and a password"}, handlers::auth},
    {{"CLIENT", -2, "noscript loading stale", {}, "connection", "Names this connection, lists or closes those of the cluster"}, handlers::client},
    {{"CLUSTER", -2, "stale", {}, "", "At the ports for cluster clients: names the master of each slot"}, handlers::cluster},
    {{"COMMAND", -1, "loading stale", {}, "connection", "Describes the commands"}, handlers::command},
    {{"COMMANDLOG", -2, "admin loading stale", {}, "", "The slow commands of this daemon, and its large requests and replies"}, handlers::commandlog},
    {{"CONFIG", -2, "admin noscript loading stale", {}, "", "Shows settings, or sets those of the logs and of notifications"}, handlers::config},
    {{"DBSIZE", 1, "readonly fast", {}, "keyspace", "Counts the keys of the database, in the whole cluster"}, handlers::dbsize},
    {{"DISCARD", 1, "noscript loading stale fast", {}, "transaction", "Forgets what was queued since MULTI"}, handlers::discard},
    {{"EVAL", -3, "noscript stale", {.count_at = 2}, "scripting", "Runs a Lua script on its keys, in one step"}, handlers::eval},
    {{"EVALSHA", -3, "noscript stale", {.count_at = 2}, "scripting", "Runs a script by its digest"}, handlers::eval},
    {{"EVALSHA_RO", -3, "readonly noscript stale", {.count_at = 2}, "scripting", "Runs a script that only reads, by its digest"}, handlers::eval},
    {{"EVAL_RO", -3, "readonly noscript stale", {.count_at = 2}, "scripting", "Runs a script that only reads"}, handlers::eval},
    {{"EXEC", 1, "noscript loading stale", {}, "transaction", "Runs what was queued since MULTI, in one step"}, handlers::exec},
    {{"FCALL", -3, "noscript stale", {.count_at = 2}, "scripting", "Runs a function of a library on its keys, in one step"}, handlers::eval},
    {{"FCALL_RO", -3, "readonly noscript stale", {.count_at = 2}, "scripting", "Runs a function that only reads"}, handlers::eval},
    {{"FLUSHALL", -1, "write", {}, "keyspace", "Deletes all keys"}, handlers::flush},
    {{"FLUSHDB", -1, "write", {}, "keyspace", "Deletes the keys of the database"}, handlers::flush},
    {{"FUNCTION", -2, "noscript", {}, "scripting", "Loads, lists or removes the cluster's libraries of functions"}, handlers::function},
    {{"HELLO", -1, "noscript loading stale fast no_auth", {}, "connection", "Chooses the protocol version"}, handlers::hello},
    {{"INFO", -1, "readonly loading stale", {}, "", "Describes this daemon"}, handlers::info},
    {{"KEYS", 2, "readonly", {}, "keyspace", "All keys that match a pattern"}, handlers::keys},
    {{"LASTSAVE", 1, "loading stale fast", {}, "", "The time until which acknowledged writes are on disk"}, handlers::lastsave},
    {{"MONITOR", 1, "admin noscript loading stale", {}, "", "Receives the commands of the cluster's clients"}, handlers::monitor},
    {{"MULTI", 1, "noscript loading stale fast", {}, "transaction", "Queues the following commands for EXEC"}, handlers::multi},
    {{"PSUBSCRIBE", -2, "pubsub noscript loading stale", {}, "pubsub", "Receives the messages of all channels that match"}, handlers::subscribe},
    {{"PUBSUB", -2, "pubsub loading stale", {}, "pubsub", "Channels and subscribers of the whole cluster"}, handlers::pubsub},
    {{"PUNSUBSCRIBE", -1, "pubsub noscript loading stale", {}, "pubsub", "Ends PSUBSCRIBE"}, handlers::subscribe},
    {{"QUIT", -1, "noscript loading stale fast no_auth", {}, "connection", "Closes the connection"}, handlers::quit},
    {{"RANDOMKEY", 1, "readonly", {}, "keyspace", "Some key of the database"}, handlers::random_key},
    {{"READONLY", 1, "loading stale fast", {}, "connection", "Changes nothing: any daemon takes any key"}, handlers::accept},
    {{"READWRITE", 1, "loading stale fast", {}, "connection", "Changes nothing: any daemon takes any key"}, handlers::accept},
    {{"RESET", 1, "noscript loading stale fast no_auth", {}, "connection", "Forgets what was set on this connection"}, handlers::reset},
    {{"ROLE", 1, "noscript loading stale fast", {}, "", "Says master: every daemon takes writes"}, handlers::role},
    {{"SCAN", -2, "readonly", {}, "keyspace", "Keys of the whole cluster, some at a time"}, handlers::scan},
    {{"SCRIPT", -2, "noscript", {}, "scripting", "Loads, finds or removes the scripts of the cluster"}, handlers::script},
    {{"SELECT", 2, "loading stale fast", {}, "connection", "Chooses one of the 16 databases"}, handlers::select},
    {{"SENTINEL", -2, "noscript loading stale", {}, "", "Names a daemon that serves, as a Redis Sentinel names its master"}, handlers::sentinel},
    {{"SLOWLOG", -2, "admin loading stale", {}, "", "The slow commands of this daemon"}, handlers::slowlog},
    {{"SSUBSCRIBE", -2, "pubsub noscript loading stale", {}, "pubsub", "Receives what SPUBLISH sends"}, handlers::subscribe},
    {{"SUBSCRIBE", -2, "pubsub noscript loading stale", {}, "pubsub", "Receives the messages of channels"}, handlers::subscribe},
    {{"SUNSUBSCRIBE", -1, "pubsub noscript loading stale", {}, "pubsub", "Ends SSUBSCRIBE"}, handlers::subscribe},
    {{"TORC.ABORT", 1, "admin", {}, "", "Ends the moving of data: what has not moved stays where it is"}, handlers::abort_change},
    {{"TORC.ACCEPTLOSS", 2, "admin", {}, "", "Gives up what the disk of a member has lost, so that it serves again"}, handlers::accept_loss},
    {{"TORC.AUTOPILOT", -1, "admin", {}, "", "Shows the policy of the autopilot and its next step, as JSON, or sets the policy"}, handlers::autopilot},
    {{"TORC.BACKUP", -1, "admin", {}, "", "Lists, creates, sends or deletes copies of this daemon's store on its disk"}, handlers::backup},
    {{"TORC.COMMIT", 2, "admin", {}, "", "Commits a planned change of the topology"}, handlers::commit_plan},
    {{"TORC.CONSISTENCY", -1, "fast", {}, "connection", "Shows or sets this connection's levels"}, handlers::consistency},
    {{"TORC.DATABASE", -4, "admin", {}, "", "Sets or removes the limit of a database, and whether it evicts keys"}, handlers::limit_database},
    {{"TORC.DEL", -2, "write", {1, 1, 1}, "keyspace", "Deletes a key at a level"}, handlers::del_at},
    {{"TORC.DELV", -4, "write", {1, 1, 1}, "string", "Deletes the values of a causal key that a read has seen"}, handlers::del_causal},
    {{"TORC.FINALIZE", 1, "admin", {}, "", "Finalizes an upgrade: no member can go back to the previous release"}, handlers::finalize},
    {{"TORC.GET", -2, "readonly fast", {1, 1, 1}, "string", "Reads a value at a level"}, handlers::get_at},
    {{"TORC.GETV", -2, "readonly fast", {1, 1, 1}, "string", "Reads the values of a causal key, with the context for writing"}, handlers::get_causal},
    {{"TORC.HOTKEYS", 1, "readonly", {}, "", "The keys that this daemon was asked for most in the last second, with their rates"}, handlers::hot_keys},
    {{"TORC.MIGRATION", -1, "admin", {}, "", "Shows how far the moving of data is, as JSON, or sets its rate, pauses or resumes it"}, handlers::migration},
    {{"TORC.OWNERS", 2, "readonly fast", {1, 1, 1}, "keyspace", "The daemons that hold a key"}, handlers::owners},
    {{"TORC.PLAN", -2, "admin", {}, "", "Shows what a change of the topology would do, as JSON, and keeps it to be committed"}, handlers::plan_change},
    {{"TORC.REPAIR", -1, "admin", {}, "", "Has the copies of all partitions compared now, or of one"}, handlers::repair},
    {{"TORC.RING", 1, "readonly", {}, "", "The owners of all partitions as this daemon knows them, as JSON"}, handlers::ring},
    {{"TORC.SCAN", -2, "readonly", {}, "keyspace", "SCAN with a cursor of any bytes, which also lists all keys of one hash"}, handlers::scan_all},
    {{"TORC.SET", -3, "write denyoom", {1, 1, 1}, "string", "Writes a value at a level"}, handlers::set_at},
    {{"TORC.SETV", -3, "write denyoom", {1, 1, 1}, "string", "Replaces the values of a causal key that a read has seen"}, handlers::set_causal},
    {{"TORC.STATUS", 1, "readonly", {}, "", "The cluster as this daemon sees it, as JSON"}, handlers::status},
    {{"TORC.TAG", -3, "admin", {}, "", "Sets tags of a member, as key=value; key= removes one"}, handlers::tag},
    {{"UNSUBSCRIBE", -1, "pubsub noscript loading stale", {}, "pubsub", "Ends SUBSCRIBE"}, handlers::subscribe},
    {{"UNWATCH", 1, "noscript loading stale fast", {}, "transaction", "Watches no key any more"}, handlers::unwatch},
    {{"WAIT", 3, "noscript", {}, "connection", "How many further copies the writes of this connection have, at once"}, handlers::wait},
    {{"WAITAOF", 4, "noscript", {}, "connection", "How many of their copies are synced to disk, at once"}, handlers::waitaof},
    {{"WATCH", -2, "readonly noscript loading stale fast", {1, -1, 1}, "transaction", "Has EXEC do nothing if one of the keys changes before it"}, handlers::watch},
});
// clang-format on

// A command on values takes the general way, unless it can go in several steps, needs no
// key, or is GET, whose value goes to the client without a copy.
Handler handler_of(const node::ValueCommand& value) {
  if (value.name == "GET") return handlers::get;
  if (value.name == "MGET") return handlers::mget;
  if (value.name == "MSET") return handlers::mset;
  if (value.name == "DEL" || value.name == "UNLINK") return handlers::del;
  if (value.name == "EXISTS" || value.name == "TOUCH") return handlers::exists;
  if (value.name == "ECHO") return handlers::echo;
  if (value.name == "PING") return handlers::ping;
  if (value.name == "TIME") return handlers::time;
  return value.publishes() ? handlers::publish : handlers::call;
}

std::vector<Command> all_commands() {
  std::vector<Command> all(kOwnCommands.begin(), kOwnCommands.end());
  for (const node::ValueCommand& value : node::value_commands())
    all.push_back({value, handler_of(value), &value});
  std::ranges::sort(all, {}, &Command::name);
  assert(all.size() < kCommandNumbers);
  return all;
}

// EXEC with arguments ends the transaction, as in Redis: its client takes it for ended.
void abort_exec(Connection& connection, Action& action) {
  connection.transaction = {};
  answer_error(
      "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command",
      action);
}

// What runs at once though a transaction is open.
bool is_never_queued(const Command& command) {
  constexpr auto kHandlers =
      std::to_array<Handler>({handlers::discard, handlers::exec, handlers::multi, handlers::quit,
                              handlers::reset, handlers::watch});
  return std::ranges::find(kHandlers, command.handler) != kHandlers.end();
}

bool runs_while_listening(const Command& command) {
  return command.handler == handlers::subscribe || command.handler == handlers::ping ||
         command.handler == handlers::quit || command.handler == handlers::reset;
}

// Names, patterns and passwords wait in queues that count requests, not bytes.
constexpr size_t kWordsBytesMax = 64 * 1024;

// Whether a command without keys and values has more bytes than any use of it needs.
bool is_too_long(const Command& command, const Arguments& arguments) {
  const bool has_values = command.has_keys() || command.value != nullptr ||
                          command.group == "scripting" || command.handler == handlers::subscribe;
  if (has_values) return false;
  size_t bytes = 0;
  const size_t first = command.handler == handlers::scan_all ? 2 : 1;  // its cursor can hold a key
  for (size_t i = first; i < arguments.size(); ++i) bytes += arguments[i].size() + 1;
  return bytes > kWordsBytesMax;
}

// Fills in the action of the command, or the error. False when the command has not run: it was
// refused before, or queued.
bool run(const Command& command, const Arguments& arguments, Connection& connection,
         Action& action) {
  if (!command.takes(arguments.size())) {
    command.handler == handlers::exec ? abort_exec(connection, action)
                                      : answer_wrong_arity(lower_case(command.name), action);
    return false;
  }
  if (is_too_long(command, arguments)) {
    answer_error("TOOBIG the arguments of '" + lower_case(command.name) + "' have more than " +
                     std::to_string(kWordsBytesMax) + " bytes",
                 action);
    return false;
  }
  if (connection.is_listening() && !runs_while_listening(command)) {
    answer_error("ERR Can't execute '" + lower_case(command.name) +
                     "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed "
                     "in this context",
                 action);
    return false;
  }
  const UserPtr user = connection.user;
  if (user != nullptr && !is_permitted(*user, command, arguments, action)) return false;
  if (connection.info.is_cluster_port() && redirects(command, arguments, connection, action))
    return false;
  const bool is_queued = connection.transaction.is_open && !is_never_queued(command);
  is_queued ? prepare_queued(command, arguments, connection, action)
            : command.handler(arguments, connection, action);
  if (user != nullptr && !is_permitted(*user, command, action)) return !is_queued;
  if (is_queued && !action.is_refused) queue(command, arguments, connection, action);
  return !is_queued && !action.is_refused;
}

// A login has a password, and what is refused may have one. Redis leaves out operators' commands.
void show_to_monitors(const Command& command, const Arguments& arguments,
                      const Connection& connection, const Action& action) {
  MonitorFeed* const feed = connection.info.monitor_feed;
  if (feed == nullptr || !feed->is_watched()) return;
  if (is_error(action) || command.needs_no_user() || command.flags.starts_with("admin")) return;
  const node::Database database = connection.transaction.database.value_or(connection.database);
  feed->add(monitor_line(database, connection.info.remote, arguments));
}

}  // namespace

std::span<const Command> commands() {
  static const std::vector<Command> kAll = all_commands();
  return kAll;
}

const Command* find_command(std::string_view name) {
  return node::find_by_name(commands(), name);
}

void interpret(const Arguments& arguments, Connection& connection, Action& action) {
  action.kind = Action::Kind::kAnswer;
  action.answer.clear();
  action.is_refused = action.is_barrier = action.is_audited = false;
  action.step = {};
  const Command* command = find_command(arguments[0]);
  action.command =
      command != nullptr ? static_cast<CommandNumber>(command - commands().data() + 1) : 0;
  bool has_run = false;
  if (connection.is_stranger() && !connection.info.denial.empty()) {
    answer_error(connection.info.denial, action);
    action.kind = Action::Kind::kAnswerAndClose;
  } else if (connection.is_stranger() && (command == nullptr || !command->needs_no_user())) {
    answer_error("NOAUTH Authentication required.", action);
  } else if (connection.info.port == Port::kSentinel &&
             answer_as_sentinel(command, arguments, connection, action)) {
    return;
  } else if (command != nullptr) {
    has_run = run(*command, arguments, connection, action);
    show_to_monitors(*command, arguments, connection, action);
  } else if (const auto refusal = refusal_of(arguments[0])) {
    answer_error(*refusal, action);
  } else {
    answer_unknown(arguments, action);
  }
  Transaction& transaction = connection.transaction;
  // A refused MULTI opens it too: what follows was not meant to run one by one, as it would in
  // Redis.
  if (!has_run && command != nullptr && command->handler == handlers::multi &&
      !connection.is_stranger())
    transaction.is_open = true;
  if (transaction.is_open && !has_run && is_error(action)) {
    transaction.refuse(Transaction::kPreviousErrorsWords);
  } else if (!transaction.is_open && command != nullptr && command->handler == handlers::watch &&
             arguments.size() > 1 && is_error(action)) {
    transaction.on_watch_refused(connection.stored_key(arguments[1]), arguments.size() - 1);
  }
}

void answer_error(std::string_view text, Action& action) {
  action.kind = Action::Kind::kAnswer;
  action.answer.clear();
  ReplyWriter(action.answer, Protocol::kResp2).error(text);
}

void answer_refusal(std::string_view text, Action& action) {
  answer_error(text, action);
  action.is_refused = true;
}

void answer_unknown(const Arguments& arguments, Action& action) {
  constexpr size_t kQuotedBytesMax = 128;
  std::string text = "ERR unknown command '" + escaped(arguments[0], kQuotedBytesMax) +
                     "', with args beginning with: ";
  size_t quoted = 0;
  for (size_t i = 1; i < arguments.size() && quoted < kQuotedBytesMax; ++i) {
    const std::string argument = escaped(arguments[i], kQuotedBytesMax - quoted);
    quoted += argument.size() + 3;
    text += "'" + argument + "' ";
  }
  answer_error(text, action);
}

void answer_wrong_arity(std::string_view command, Action& action) {
  answer_refusal("ERR wrong number of arguments for '" + std::string(command) + "' command",
                 action);
}

void answer_ok(const Connection& connection, Action& action) {
  ReplyWriter(action.answer, connection.protocol).simple("OK");
}

}  // namespace torc::resp
