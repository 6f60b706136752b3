// The commands that read and change a string in one atomic step.
#include <string>
#include <utility>

#include "daemon/resp/commands/handlers.h"

namespace torc::resp {

void request_step(std::string_view key, node::ParsedStep step, Rendering rendering,
                  const Connection& connection, Action& action) {
  if (!step) return answer_error(step.error(), action);
  const bool has_both = !step->value().empty() && !step->expected().empty();
  if (!check_value(has_both || step->value().empty() ? step->expected() : step->value(), action,
                   has_both ? step->value().size() : 0) ||
      !check_key(key, action)) {
    return;
  }
  node::AtomicRequest atomic{
      .key = std::string(key), .command = {}, .level = connection.write_level};
  *atomic.command.add_steps() = *std::move(step);
  request(std::move(atomic), rendering, action);
}

namespace handlers {

void add(const Arguments& arguments, Connection& connection, Action& action) {
  request_step(arguments[1], node::parse_add(arguments), Rendering::kSum, connection, action);
}

void incrbyfloat(const Arguments& arguments, Connection& connection, Action& action) {
  request_step(arguments[1], node::parse_plain_step(arguments), Rendering::kFloatSum, connection,
               action);
}

void append(const Arguments& arguments, Connection& connection, Action& action) {
  request_step(arguments[1], node::parse_plain_step(arguments), Rendering::kNumber, connection,
               action);
}

void setrange(const Arguments& arguments, Connection& connection, Action& action) {
  request_step(arguments[1], node::parse_setrange(arguments), Rendering::kNumber, connection,
               action);
}

void setnx(const Arguments& arguments, Connection& connection, Action& action) {
  request_step(arguments[1], node::parse_plain_step(arguments), Rendering::kChanged, connection,
               action);
}

void getset(const Arguments& arguments, Connection& connection, Action& action) {
  request_step(arguments[1], node::parse_plain_step(arguments), Rendering::kValue, connection,
               action);
}

void getdel(const Arguments& arguments, Connection& connection, Action& action) {
  request_step(arguments[1], node::parse_plain_step(arguments), Rendering::kValue, connection,
               action);
}

void delifeq(const Arguments& arguments, Connection& connection, Action& action) {
  request_step(arguments[1], node::parse_plain_step(arguments), Rendering::kChanged, connection,
               action);
}

}  // namespace handlers
}  // namespace torc::resp
