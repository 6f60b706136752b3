#include "daemon/resp/commands.h"

#include <algorithm>
#include <array>
#include <string>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/permissions.h"
#include "daemon/resp/refusals.h"
#include "daemon/resp/words.h"

namespace torc::resp {
namespace {

constexpr auto kCommands = std::to_array<Command>({
    {"ACL", -2, "noscript loading stale", 0, 0, 0, handlers::acl,
     "Who this connection speaks for (WHOAMI only)"},
    {"APPEND", 3, "write denyoom fast", 1, 1, 1, handlers::append,
     "Appends to a value, and answers its length"},
    {"AUTH", -2, "noscript loading stale fast no_auth", 0, 0, 0, handlers::auth,
     "Logs in, with a password or a user and a password"},
    {"CLIENT", -2, "noscript loading stale", 0, 0, 0, handlers::client,
     "Names and describes this connection"},
    {"COMMAND", -1, "loading stale", 0, 0, 0, handlers::command, "Describes the commands"},
    {"CONFIG", -2, "admin noscript loading stale", 0, 0, 0, handlers::config,
     "Shows settings (GET only)"},
    {"DBSIZE", 1, "readonly fast", 0, 0, 0, handlers::dbsize,
     "Estimates the keys of the whole cluster"},
    {"DECR", 2, "write denyoom fast", 1, 1, 1, handlers::decr, "Subtracts 1 from an integer"},
    {"DECRBY", 3, "write denyoom fast", 1, 1, 1, handlers::decrby,
     "Subtracts a number from an integer"},
    {"DEL", -2, "write", 1, -1, 1, handlers::del, "Deletes keys"},
    {"DELIFEQ", 3, "write fast", 1, 1, 1, handlers::delifeq, "Deletes a key if it has this value"},
    {"DISCARD", 1, "noscript loading stale fast", 0, 0, 0, handlers::discard,
     "Forgets what was queued since MULTI"},
    {"ECHO", 2, "fast", 0, 0, 0, handlers::echo, "Returns its argument"},
    {"EXEC", 1, "noscript loading stale", 0, 0, 0, handlers::exec,
     "Runs what was queued since MULTI, in one step"},
    {"EXISTS", -2, "readonly fast", 1, -1, 1, handlers::exists, "Counts which of the keys exist"},
    {"EXPIRE", -3, "write fast", 1, 1, 1, handlers::expire, "Has a key expire after seconds"},
    {"EXPIREAT", -3, "write fast", 1, 1, 1, handlers::expireat,
     "Has a key expire at a time in seconds"},
    {"EXPIRETIME", 2, "readonly fast", 1, 1, 1, handlers::expiretime,
     "When a key expires, in seconds"},
    {"GET", 2, "readonly fast", 1, 1, 1, handlers::get, "Reads a value"},
    {"GETDEL", 2, "write fast", 1, 1, 1, handlers::getdel, "Reads and deletes a value"},
    {"GETEX", -2, "write fast", 1, 1, 1, handlers::getex,
     "Reads a value, then sets when it expires"},
    {"GETRANGE", 4, "readonly", 1, 1, 1, handlers::getrange, "Reads a part of a value"},
    {"GETSET", 3, "write denyoom fast", 1, 1, 1, handlers::getset,
     "Writes a value, and answers the one before"},
    {"HELLO", -1, "noscript loading stale fast no_auth", 0, 0, 0, handlers::hello,
     "Chooses the protocol version"},
    {"INCR", 2, "write denyoom fast", 1, 1, 1, handlers::incr, "Adds 1 to an integer"},
    {"INCRBY", 3, "write denyoom fast", 1, 1, 1, handlers::incrby, "Adds a number to an integer"},
    {"INCRBYFLOAT", 3, "write denyoom fast", 1, 1, 1, handlers::incrbyfloat,
     "Adds a decimal number to another"},
    {"INFO", -1, "readonly loading stale", 0, 0, 0, handlers::info, "Describes this daemon"},
    {"KEYS", 2, "readonly", 0, 0, 0, handlers::keys,
     "All keys that match a pattern, in a small cluster"},
    {"MGET", -2, "readonly fast", 1, -1, 1, handlers::mget, "Reads several values"},
    {"MSET", -3, "write denyoom", 1, -1, 2, handlers::mset, "Writes several values (not atomic)"},
    {"MULTI", 1, "noscript loading stale fast", 0, 0, 0, handlers::multi,
     "Queues the following commands, all on one key, for EXEC"},
    {"PERSIST", 2, "write fast", 1, 1, 1, handlers::persist, "Has a key never expire"},
    {"PEXPIRE", -3, "write fast", 1, 1, 1, handlers::pexpire,
     "Has a key expire after milliseconds"},
    {"PEXPIREAT", -3, "write fast", 1, 1, 1, handlers::pexpireat,
     "Has a key expire at a time in milliseconds"},
    {"PEXPIRETIME", 2, "readonly fast", 1, 1, 1, handlers::pexpiretime,
     "When a key expires, in milliseconds"},
    {"PING", -1, "fast", 0, 0, 0, handlers::ping, "Answers PONG"},
    {"PSETEX", 4, "write denyoom", 1, 1, 1, handlers::psetex,
     "Writes a value that expires after milliseconds"},
    {"PTTL", 2, "readonly fast", 1, 1, 1, handlers::pttl, "How many milliseconds a key has left"},
    {"QUIT", -1, "noscript loading stale fast no_auth", 0, 0, 0, handlers::quit,
     "Closes the connection"},
    {"RESET", 1, "noscript loading stale fast no_auth", 0, 0, 0, handlers::reset,
     "Forgets what was set on this connection"},
    {"SCAN", -2, "readonly", 0, 0, 0, handlers::scan, "Keys of the whole cluster, some at a time"},
    {"SELECT", 2, "loading stale fast", 0, 0, 0, handlers::select, "Accepts database 0"},
    {"SET", -3, "write denyoom", 1, 1, 1, handlers::set, "Writes a value"},
    {"SETEX", 4, "write denyoom", 1, 1, 1, handlers::setex,
     "Writes a value that expires after seconds"},
    {"SETNX", 3, "write denyoom fast", 1, 1, 1, handlers::setnx,
     "Writes a value if the key has none"},
    {"SETRANGE", 4, "write denyoom", 1, 1, 1, handlers::setrange,
     "Overwrites a part of a value, and answers its length"},
    {"STRLEN", 2, "readonly fast", 1, 1, 1, handlers::strlen, "A value's length"},
    {"TIME", 1, "loading stale fast", 0, 0, 0, handlers::time,
     "The cluster's time: seconds and microseconds"},
    {"TORC.ABORT", 1, "admin", 0, 0, 0, handlers::abort_change,
     "Ends the moving of data: what has not moved stays where it is"},
    {"TORC.ACCEPTLOSS", 2, "admin", 0, 0, 0, handlers::accept_loss,
     "Gives up what the disk of a member has lost, so that it serves again"},
    {"TORC.AUTOPILOT", -1, "admin", 0, 0, 0, handlers::autopilot,
     "Shows the policy of the autopilot and its next step, as JSON, or sets the policy"},
    {"TORC.BACKUP", -1, "admin", 0, 0, 0, handlers::backup,
     "Lists, creates or deletes copies of this daemon's store on its disk, as JSON"},
    {"TORC.COMMIT", 2, "admin", 0, 0, 0, handlers::commit_plan,
     "Commits a planned change of the topology"},
    {"TORC.CONSISTENCY", -1, "fast", 0, 0, 0, handlers::consistency,
     "Shows or sets this connection's levels"},
    {"TORC.DEL", -2, "write", 1, 1, 1, handlers::del_at, "Deletes a key at a level"},
    {"TORC.DELV", 4, "write", 1, 1, 1, handlers::del_causal,
     "Deletes the values of a causal key that a read has seen"},
    {"TORC.GET", -2, "readonly fast", 1, 1, 1, handlers::get_at, "Reads a value at a level"},
    {"TORC.GETV", 2, "readonly fast", 1, 1, 1, handlers::get_causal,
     "Reads the values of a causal key, with the context for writing"},
    {"TORC.HOTKEYS", 1, "readonly", 0, 0, 0, handlers::hot_keys,
     "The keys that this daemon was asked for most in the last second, with their rates"},
    {"TORC.MIGRATION", -1, "admin", 0, 0, 0, handlers::migration,
     "Shows how far the moving of data is, as JSON, or sets its rate, pauses or resumes it"},
    {"TORC.OWNERS", 2, "readonly fast", 1, 1, 1, handlers::owners, "The daemons that hold a key"},
    {"TORC.PLAN", -2, "admin", 0, 0, 0, handlers::plan_change,
     "Shows what a change of the topology would do, as JSON, and keeps it to be committed"},
    {"TORC.REPAIR", -1, "admin", 0, 0, 0, handlers::repair,
     "Has the copies of all partitions compared now, or of one"},
    {"TORC.RING", 1, "readonly", 0, 0, 0, handlers::ring,
     "The owners of all partitions as this daemon knows them, as JSON"},
    {"TORC.SCAN", -2, "readonly", 0, 0, 0, handlers::scan_all,
     "SCAN with a cursor of any bytes, which also lists all keys of one hash"},
    {"TORC.SET", -3, "write denyoom", 1, 1, 1, handlers::set_at, "Writes a value at a level"},
    {"TORC.SETV", -3, "write denyoom", 1, 1, 1, handlers::set_causal,
     "Replaces the values of a causal key that a read has seen"},
    {"TORC.STATUS", 1, "readonly", 0, 0, 0, handlers::status,
     "The cluster as this daemon sees it, as JSON"},
    {"TTL", 2, "readonly fast", 1, 1, 1, handlers::ttl, "How many seconds a key has left"},
    {"TYPE", 2, "readonly fast", 1, 1, 1, handlers::type,
     "The kind of a value: string, causal or none"},
    {"UNLINK", -2, "write fast", 1, -1, 1, handlers::del, "Deletes keys"},
    {"UNWATCH", 1, "noscript loading stale fast", 0, 0, 0, handlers::unwatch,
     "Watches no key any more"},
    {"WATCH", -2, "readonly noscript loading stale fast", 1, -1, 1, handlers::watch,
     "Has EXEC do nothing if the key changes before it"},
});
static_assert(std::ranges::is_sorted(kCommands, {}, &Command::name));
static_assert(kCommands.size() < kCommandNumbers);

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

// Names, patterns and passwords wait in queues that count requests, not bytes.
constexpr size_t kWordsBytesMax = 64 * 1024;

// Whether a command without keys and values has more bytes than any use of it needs.
bool is_too_long(const Command& command, const Arguments& arguments) {
  const bool has_values = command.first_key != 0 || command.handler == handlers::echo ||
                          command.handler == handlers::ping;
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
  const auto given = static_cast<int64_t>(arguments.size());
  const bool enough = command.arity >= 0 ? given == command.arity : given >= -command.arity;
  if (!enough) {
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
  const UserPtr user = connection.user;
  if (user != nullptr && !is_permitted(*user, command, arguments, action)) return false;
  const bool is_queued = connection.transaction.is_open && !is_never_queued(command);
  is_queued ? prepare_queued(command, arguments, connection, action)
            : command.handler(arguments, connection, action);
  if (user != nullptr && !is_permitted(*user, command, action)) return !is_queued;
  if (is_queued && !action.is_refused) queue(command, arguments, connection, action);
  return !is_queued;
}

}  // namespace

std::span<const Command> commands() {
  return kCommands;
}

const Command* find_command(std::string_view name) {
  std::array<char, 32> upper;
  if (name.size() > upper.size()) return nullptr;
  for (size_t i = 0; i < name.size(); ++i) {
    const char c = name[i];
    upper[i] = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  }
  const std::string_view wanted(upper.data(), name.size());
  const auto* found = std::ranges::lower_bound(kCommands, wanted, {}, &Command::name);
  return found != kCommands.end() && found->name == wanted ? found : nullptr;
}

void interpret(const Arguments& arguments, Connection& connection, Action& action) {
  action.kind = Action::Kind::kAnswer;
  action.answer.clear();
  action.is_refused = false;
  const Command* command = find_command(arguments[0]);
  action.command =
      command != nullptr ? static_cast<CommandNumber>(command - kCommands.data() + 1) : 0;
  bool has_run = false;
  if (connection.is_stranger() && (command == nullptr || !command->needs_no_user())) {
    answer_error("NOAUTH Authentication required.", action);
  } else if (command != nullptr) {
    has_run = run(*command, arguments, connection, action);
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
  // As in Redis, MULTI or WATCH out of place does no harm.
  if (transaction.is_open && !has_run && is_error(action)) {
    transaction.refuse(Transaction::kPreviousErrorsWords);
  } else if (!transaction.is_open && command != nullptr && command->handler == handlers::watch &&
             arguments.size() > 1 && is_error(action)) {
    transaction.on_watch_refused(arguments[1], arguments.size() - 1);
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

void answer_wrong_arity(std::string_view command, Action& action) {
  answer_refusal("ERR wrong number of arguments for '" + std::string(command) + "' command",
                 action);
}

void answer_ok(const Connection& connection, Action& action) {
  ReplyWriter(action.answer, connection.protocol).simple("OK");
}

}  // namespace torc::resp
