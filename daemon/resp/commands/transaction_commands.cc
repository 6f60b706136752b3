// The commands of transactions, and how they queue others.
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/script_steps.h"
#include "daemon/resp/audit.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"
#include "storage/types/stored_scripts.h"

namespace torc::resp {
namespace {

bool is_backdated(const node::Request& request) {
  const auto* const put = std::get_if<node::PutRequest>(&request);
  const pb::StepList* const command = node::command_of(request);
  return (put != nullptr && put->written_at_ms) || (command != nullptr && command->kept_hlc() != 0);
}

// It only describes the daemon or the cluster, so it need not be a part of the atomic step.
bool is_question(const Command& command, const Arguments& arguments) {
  return command.handler == handlers::script || command.handler == handlers::function ||
         command.handler == handlers::time || command.handler == handlers::info ||
         command.handler == handlers::dbsize || command.handler == handlers::wait ||
         command.handler == handlers::waitaof || command.handler == handlers::lastsave ||
         command.handler == handlers::random_key ||
         (command.handler == handlers::client && equals_word(arguments[1], "TRACKING")) ||
         (command.handler == handlers::config && equals_word(arguments[1], "GET")) ||
         (command.handler == handlers::client && equals_word(arguments[1], "LIST"));
}

// A change of the scripts or libraries is a step on their key, and so is what reads them after it.
void use_stored_code(const Transaction& transaction, Action& action) {
  if (auto* const asked = std::get_if<node::ScriptRequest>(&action.request)) {
    if (asked->only_reads() && !transaction.keys.contains(node::key_of(*asked))) return;
    action.is_audited = is_audited(action.request);
    action.request = node::as_step(std::move(*asked));
  } else if (pb::StepList* const command = node::command_of(action.request);
             command != nullptr && command->steps(0).has_function() &&
             transaction.keys.contains(storage::libraries_key())) {
    command->mutable_steps(0)->set_key(storage::libraries_key());
  }
}

}  // namespace

void prepare_queued(const Command& command, const Arguments& arguments, Connection& connection,
                    Action& action) {
  // These would change how the commands around them are run or answered. Without an answer they
  // cannot be queued.
  if (command.handler == handlers::hello || command.handler == handlers::consistency) return;
  // EXEC looks at the watched key before it runs anything.
  if (command.handler == handlers::unwatch) return answer_ok(connection, action);

  // It sees the connection as the commands before it will leave it.
  Transaction& transaction = connection.transaction;
  const node::Database database = connection.database;
  connection.database = transaction.database.value_or(database);
  std::optional<ClientNames> names;
  if (command.handler == handlers::client) names = connection.names;
  if (names && transaction.names) connection.names = *transaction.names;
  command.handler(arguments, connection, action);
  if (names) transaction.names = std::exchange(connection.names, *std::move(names));
  transaction.database = std::exchange(connection.database, database);
}

void queue(const Command& command, const Arguments& arguments, Connection& connection,
           Action& action) {
  Transaction& transaction = connection.transaction;
  action.is_barrier = false;
  const bool is_request = action.kind == Action::Kind::kRequest;
  if (is_request) use_stored_code(transaction, action);
  const bool is_text = action.kind == Action::Kind::kAnswer && !action.answer.empty();
  const bool is_step = is_request && node::command_of(action.request) != nullptr;
  if (is_request && is_backdated(action.request)) {
    transaction.refuse(": its commands happen now, and none can have AT");
  } else if (!is_text && !is_step && !is_question(command, arguments)) {
    const bool has_verb = command.handler == handlers::client;
    transaction.refuse(": '" + lower_case(command.name) +
                       (has_verb ? "|" + lower_case(arguments[1]) : "") +
                       "' is no change or read of given keys, and cannot be in a transaction");
  }
  const bool was_refused = !transaction.refusal.empty();
  if (is_text) {
    transaction.add_text(std::move(action.answer));
  } else if (is_step) {
    transaction.add(std::move(action.request), action.rendering, action.step);
  } else if (!was_refused) {
    transaction.add_question(std::move(action.request), action.rendering);
  }
  if (!was_refused && !transaction.refusal.empty())  // this command has passed a limit
    return answer_error("TOOBIG the transaction is discarded" + transaction.refusal, action);
  action.kind = Action::Kind::kAnswer;
  action.answer.clear();
  ReplyWriter(action.answer, connection.protocol).simple("QUEUED");
}

namespace handlers {

void multi(const Arguments&, Connection& connection, Action& action) {
  if (connection.transaction.is_open)
    return answer_refusal("ERR Command 'multi' not allowed inside a transaction", action);
  connection.transaction.is_open = true;
  answer_ok(connection, action);
}

void discard(const Arguments&, Connection& connection, Action& action) {
  if (!connection.transaction.is_open) return answer_error("ERR DISCARD without MULTI", action);
  connection.transaction = {};
  answer_ok(connection, action);
}

void exec(const Arguments&, Connection& connection, Action& action) {
  if (!connection.transaction.is_open) return answer_error("ERR EXEC without MULTI", action);
  Transaction transaction = std::exchange(connection.transaction, {});
  // Names and database change now, before it is known whether a watched key has changed.
  if (transaction.names && *transaction.names != connection.names && transaction.watches_any())
    transaction.refuse(": after WATCH, it cannot change the names of the connection");
  const node::Database database = transaction.database.value_or(connection.database);
  if (database != connection.database && transaction.watches_any())
    transaction.refuse(": after WATCH, it must end in the database in which it began");
  if (transaction.tracking && transaction.watches_any())
    transaction.refuse(": after WATCH, it cannot change the tracking of the connection");
  if (!transaction.refusal.empty()) {
    return answer_error("EXECABORT Transaction discarded" + transaction.refusal, action);
  }
  if (transaction.names) connection.names = *std::move(transaction.names);
  if (transaction.tracking) connection.tracking = *std::move(transaction.tracking);
  connection.database = database;
  action.kind = Action::Kind::kTransaction;
  action.exec = {std::move(transaction.answers), std::move(transaction.questions),
                 transaction.take_request()};
}

void watch(const Arguments& arguments, Connection& connection, Action& action) {
  Transaction& transaction = connection.transaction;
  if (transaction.is_open)
    return answer_refusal("ERR Command 'watch' not allowed inside a transaction", action);
  for (size_t i = 1; i < arguments.size(); ++i) {
    if (!check_key(arguments[i], action)) return;
  }
  for (size_t i = 1; i < arguments.size() && transaction.refusal == Transaction::kUnreadWords;
       ++i) {
    if (connection.stored_key(arguments[i]) == transaction.unread)
      transaction.refusal.clear();  // a new try
  }
  std::vector<size_t> keys;
  for (size_t i = 1; i < arguments.size(); ++i) {
    const std::string key = connection.stored_key(arguments[i]);
    if (transaction.add_key(key) != nullptr && !transaction.watches(key)) keys.push_back(i);
  }
  if (keys.empty() || !transaction.refusal.empty()) return answer_ok(connection, action);
  action.kind = Action::Kind::kMultiKey;
  action.multi_key.begin_watch(arguments, std::move(keys));
}

void unwatch(const Arguments&, Connection& connection, Action& action) {
  connection.transaction = {};
  answer_ok(connection, action);
}

}  // namespace handlers
}  // namespace torc::resp
