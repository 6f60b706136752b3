// The commands of transactions, and how they queue others.
#include <optional>
#include <string>
#include <utility>

#include "daemon/resp/atomic_form.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/handlers.h"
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

}  // namespace

void queue(const Command& command, const Arguments& arguments, Connection& connection,
           Action& action) {
  const auto* const put = action.kind == Action::Kind::kRequest
                              ? std::get_if<node::PutRequest>(&action.request)
                              : nullptr;
  if (command.handler == handlers::unwatch) {
    connection.transaction.add_unwatch();
  } else if (put != nullptr && put->written_at_ms) {
    connection.transaction.refuse(": its commands happen now, and none can have AT");
  } else if (auto step = step_of(arguments, connection, action)) {
    connection.transaction.add(*std::move(step), action.rendering);
  } else {
    connection.transaction.refuse(
        ": '" + lower_case(command.name) +
        "' is no change or read of one key, and nothing else can be in it");
  }
  action.kind = Action::Kind::kAnswer;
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
  if (!transaction.key) {
    // Nothing but UNWATCH is without a key.
    ReplyWriter writer(action.answer, connection.protocol);
    writer.array(transaction.renderings.size());
    for (size_t i = 0; i < transaction.renderings.size(); ++i) writer.simple("OK");
    return;
  }
  // Whether the watched key has changed is to be told in any case.
  if (transaction.renderings.empty()) transaction.command.add_steps();
  action.kind = Action::Kind::kTransaction;
  action.request = node::AtomicRequest{.key = *std::move(transaction.key),
                                       .command = std::move(transaction.command),
                                       .level = transaction.level};
  action.renderings = std::move(transaction.renderings);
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
