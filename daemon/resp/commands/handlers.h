// Handlers: one function for each command of the table, in one source file per group. The table has
// checked the number of arguments; a handler checks the rest and fills in the action. Called by
// interpret() only.
#pragma once

#include <array>
#include <initializer_list>
#include <string_view>

#include "daemon/resp/action.h"
#include "daemon/resp/connection.h"
#include "daemon/resp/parser.h"

namespace torc::resp {

struct Command;

// Errors that several handlers use.
void answer_error(std::string_view text, Action& action);
// As in Action::is_refused.
void answer_refusal(std::string_view text, Action& action);
void answer_unknown(const Arguments& arguments, Action& action);
void answer_ok(const Connection& connection, Action& action);
// `command` in small letters; of a subcommand "command|subcommand".
void answer_wrong_arity(std::string_view command, Action& action);

// What CONFIG SET can change.
struct LogSetting {
  std::string_view name;
  SlowLog* CommandLogs::* log;
  bool is_length;  // else its threshold
};
constexpr auto kLogSettings = std::to_array<LogSetting>({
    {"slowlog-log-slower-than", &CommandLogs::slow, false},
    {"slowlog-max-len", &CommandLogs::slow, true},
    {"commandlog-execution-slower-than", &CommandLogs::slow, false},
    {"commandlog-slow-execution-max-len", &CommandLogs::slow, true},
    {"commandlog-request-larger-than", &CommandLogs::large_requests, false},
    {"commandlog-large-request-max-len", &CommandLogs::large_requests, true},
    {"commandlog-reply-larger-than", &CommandLogs::large_replies, false},
    {"commandlog-large-reply-max-len", &CommandLogs::large_replies, true},
});
constexpr std::string_view kConfigWords =
    "ERR torc has CONFIG GET only, and CONFIG SET for notify-keyspace-events, slowlog-* and "
    "commandlog-*: `torcd --help` lists all that can be set at its start";

// SCRIPT KILL and FUNCTION KILL: each run ends at its limits.
constexpr const char* kNotBusy = "NOTBUSY No scripts in execution right now.";

namespace handlers {

#define TORC_HANDLER(name) \
  void name(const Arguments& arguments, Connection& connection, Action& action)
// key_commands.cc
TORC_HANDLER(get);
TORC_HANDLER(del);
TORC_HANDLER(exists);
TORC_HANDLER(mget);
TORC_HANDLER(mset);
// value_commands.cc
TORC_HANDLER(call);
TORC_HANDLER(queue_question);  // as a step, which sees those before it
TORC_HANDLER(eval);
TORC_HANDLER(script);
// function_commands.cc
TORC_HANDLER(function);
// pubsub_commands.cc
TORC_HANDLER(publish);
TORC_HANDLER(subscribe);
TORC_HANDLER(pubsub);
// cluster_commands.cc
TORC_HANDLER(cluster);
TORC_HANDLER(accept);
// sentinel_commands.cc
TORC_HANDLER(sentinel);
TORC_HANDLER(role);
// transaction_commands.cc
TORC_HANDLER(multi);
TORC_HANDLER(exec);
TORC_HANDLER(discard);
TORC_HANDLER(watch);
TORC_HANDLER(unwatch);
// scan_commands.cc
TORC_HANDLER(keys);
TORC_HANDLER(random_key);
TORC_HANDLER(scan);
TORC_HANDLER(scan_all);
TORC_HANDLER(hot_keys);
TORC_HANDLER(flush);
// connection_commands.cc
TORC_HANDLER(ping);
TORC_HANDLER(echo);
TORC_HANDLER(quit);
TORC_HANDLER(reset);
TORC_HANDLER(select);
TORC_HANDLER(hello);
TORC_HANDLER(auth);
TORC_HANDLER(acl);
TORC_HANDLER(client);
// client_commands.cc
TORC_HANDLER(client_list);
TORC_HANDLER(client_kill);
TORC_HANDLER(client_unblock);
TORC_HANDLER(monitor);
// tracking_commands.cc
TORC_HANDLER(client_tracking);
TORC_HANDLER(client_caching);
TORC_HANDLER(client_getredir);
TORC_HANDLER(client_trackinginfo);
// server_commands.cc
TORC_HANDLER(command);
TORC_HANDLER(config);
TORC_HANDLER(dbsize);
TORC_HANDLER(info);
TORC_HANDLER(time);
// slow_log_commands.cc
TORC_HANDLER(slowlog);
TORC_HANDLER(commandlog);
TORC_HANDLER(config_set);
// durability_commands.cc
TORC_HANDLER(wait);
TORC_HANDLER(waitaof);
TORC_HANDLER(lastsave);
// torc_commands.cc
TORC_HANDLER(consistency);
TORC_HANDLER(owners);
TORC_HANDLER(ring);
TORC_HANDLER(status);
TORC_HANDLER(get_at);
TORC_HANDLER(set_at);
TORC_HANDLER(del_at);
// causal_commands.cc
TORC_HANDLER(get_causal);
TORC_HANDLER(set_causal);
TORC_HANDLER(del_causal);
// change_commands.cc
TORC_HANDLER(plan_change);
TORC_HANDLER(commit_plan);
TORC_HANDLER(abort_change);
TORC_HANDLER(accept_loss);
TORC_HANDLER(tag);
TORC_HANDLER(migration);
TORC_HANDLER(autopilot);
TORC_HANDLER(limit_database);
TORC_HANDLER(finalize);
TORC_HANDLER(repair);
TORC_HANDLER(backup);
#undef TORC_HANDLER

}  // namespace handlers

// Whether the key (the value, together with another) is small enough. If not, the action holds the
// error.
bool check_key(std::string_view key, Action& action);
bool check_value(std::string_view value, Action& action, size_t other_bytes = 0);

void request_get(std::string_view key, node::Level level, Rendering rendering,
                 const Connection& connection, Action& action,
                 node::ValueKind wanted = node::ValueKind::kPlain);
// In a transaction: the command on values that has these words, in place of the one that was sent.
void request_call(std::initializer_list<std::string_view> words, node::Level write_level,
                  Connection& connection, Action& action);
void request(node::Request asked, Rendering rendering, Action& action);

// An integer, or the action holds the error.
std::optional<int64_t> parse_number(std::string_view text, Action& action);
// Likewise a level. The connection notes one for writes.
std::optional<node::Level> parse_level(std::string_view text, bool is_read, Connection& connection,
                                       Action& action);
// [LEVEL l] from argument number `from` to the end; `otherwise` if it is not there.
std::optional<node::Level> level_option(const Arguments& arguments, size_t from, bool is_read,
                                        node::Level otherwise, Connection& connection,
                                        Action& action);
// For each command at the cluster port. True: its key has another master, and the action holds
// MOVED.
bool redirects(const Command& command, const Arguments& arguments, Connection& connection,
               Action& action);
// Whether the port has the command. That of the Sentinel has few.
bool is_offered(const Command& command, Port port);
// For each command at the Sentinel port; `command` is null if it is unknown. True: the action is
// filled in. False: the command runs as at the client port.
bool answer_as_sentinel(const Command* command, const Arguments& arguments, Connection& connection,
                        Action& action);
// Where the connection comes from.
Address client_of(const Connection& connection);

}  // namespace torc::resp
