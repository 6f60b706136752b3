// The commands of transactions, and how they queue others.
#include <optional>
#include <string>
#include <utility>

#include "daemon/resp/atomic_form.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/words.h"

namespace torc::resp {
namespace {

// What a handler has asked for, if that is one step on one key. The step's outcome is rendered as
// the action then says.
std::optional<node::AtomicRequest> step_of(const Arguments& arguments, const Connection& connection,
                                           Action& action) {
  switch (action.kind) {
    case Action::Kind::kRequest:
      return atomic_form(std::move(action.request));
    case Action::Kind::kReadThenWrite:
      return atomic_form(std::move(action.read_then_write), action.rendering);
    case Action::Kind::kEachKey:
      name_next_keys(arguments, action);
      if (action.keys.size() > 1 || action.next_key < arguments.size()) return std::nullopt;
      action.rendering = action.end == Rendering::kEndCount    ? Rendering::kExisted
                         : action.end == Rendering::kEndValues ? Rendering::kOneValue
                                                               : Rendering::kOk;
      return atomic_form(part_request(action, arguments, 0, connection));
    default:
      return std::nullopt;
  }
}

// It only describes the daemon or the cluster, so it need not be a part of the atomic step.
bool is_question(const Command& command) {
  return command.handler == handlers::time || command.handler == handlers::info ||
         command.handler == handlers::dbsize;
}

}  // namespace

void prepare_queued(const Command& command, const Arguments& arguments, Connection& connection,
                    Action& action) {
  // These would change how the commands around them are run or answered. Without an answer they
  // cannot be queued.
  if (command.handler == handlers::hello || command.handler == handlers::consistency) return;
  // EXEC looks at the watched key before it runs anything.
  if (command.handler == handlers::unwatch) return answer_ok(connection, action);
  if (command.handler != handlers::client) return command.handler(arguments, connection, action);

  Transaction& transaction = connection.transaction;
  ClientNames before = connection.names;
  if (transaction.names) connection.names = *transaction.names;
  command.handler(arguments, connection, action);
  transaction.names = std::exchange(connection.names, std::move(before));
  // The names change when EXEC arrives, before it is known whether the watched key has changed.
  if (transaction.command.is_watched() && *transaction.names != connection.names)
    transaction.refuse(": after WATCH, it cannot change the names of the connection");
}

void queue(const Command& command, const Arguments& arguments, Connection& connection,
           Action& action) {
  Transaction& transaction = connection.transaction;
  const auto* const put = action.kind == Action::Kind::kRequest
                              ? std::get_if<node::PutRequest>(&action.request)
                              : nullptr;
  if (action.kind == Action::Kind::kAnswer && !action.answer.empty()) {
    transaction.add_text(std::move(action.answer));
  } else if (is_question(command)) {
    transaction.add_question(std::move(action.request), action.rendering);
  } else if (put != nullptr && put->written_at_ms) {
    transaction.refuse(": its commands happen now, and none can have AT");
  } else if (auto step = step_of(arguments, connection, action)) {
    transaction.add(*std::move(step), action.rendering, action.range);
  } else {
    transaction.refuse(": '" + lower_case(command.name) +
                       "' is no change or read of one key, and cannot be in a transaction");
  }
  action.kind = Action::Kind::kAnswer;
  action.answer.clear();
  ReplyWriter(action.answer, connection.protocol).simple("QUEUED");
}

namespace handlers {

void multi(const Arguments&, Connection& connection, Action& action) {
  if (connection.transaction.is_open) {
    return answer_error("ERR MULTI calls can not be nested", action);
  }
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
  if (!transaction.refusal.empty()) {
    return answer_error("EXECABORT Transaction discarded" + transaction.refusal, action);
  }
  if (transaction.names) connection.names = *std::move(transaction.names);
  action.kind = Action::Kind::kTransaction;
  action.exec = {std::move(transaction.answers), std::move(transaction.questions), std::nullopt};
  if (!transaction.key) return;
  // Whether the watched key has changed is to be told in any case.
  if (transaction.command.steps().empty()) transaction.command.add_steps();
  action.exec.request = node::AtomicRequest{.key = *std::move(transaction.key),
                                            .command = std::move(transaction.command),
                                            .level = transaction.level};
}

void watch(const Arguments& arguments, Connection& connection, Action& action) {
  Transaction& transaction = connection.transaction;
  if (transaction.is_open) return answer_error("ERR WATCH inside MULTI is not allowed", action);
  for (size_t i = 1; i < arguments.size(); ++i) {
    if (!check_key(arguments[i], action)) return;
  }
  if (transaction.refusal == Transaction::kUnreadWords) transaction.refusal.clear();  // a new try
  for (size_t i = 1; i < arguments.size(); ++i) {
    if (!transaction.takes_key(arguments[i])) break;
  }
  if (transaction.command.is_watched() || !transaction.refusal.empty()) {
    return answer_ok(connection, action);
  }
  request_get(arguments[1], {}, Rendering::kOk, action, node::ValueKind::kAny);
  action.kind = Action::Kind::kWatch;
}

void unwatch(const Arguments&, Connection& connection, Action& action) {
  connection.transaction = {};
  answer_ok(connection, action);
}

}  // namespace handlers
}  // namespace torc::resp
