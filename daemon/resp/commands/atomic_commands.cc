// The commands that read and change a key in one atomic step.
#include <limits>
#include <string>
#include <utility>

#include "daemon/resp/commands/expiry_option.h"
#include "daemon/resp/commands/handlers.h"

namespace torc::resp {
namespace {

void request_sum(std::string_view key, int64_t number, const Connection& connection,
                 Action& action) {
  pb::AtomicStep step;
  step.set_kind(pb::AtomicStep::ADD);
  step.set_number(number);
  request_step(key, std::move(step), Rendering::kSum, connection, action);
}

void request_set(const Arguments& arguments, pb::AtomicStep step, Rendering rendering,
                 const Connection& connection, Action& action) {
  if (!check_value(arguments[2], action)) return;
  step.set_kind(pb::AtomicStep::SET);
  step.set_value(std::string(arguments[2]));
  request_step(arguments[1], std::move(step), rendering, connection, action);
}

}  // namespace

void request_step(std::string_view key, pb::AtomicStep step, Rendering rendering,
                  const Connection& connection, Action& action) {
  if (!check_key(key, action)) return;
  node::AtomicRequest request{
      .key = std::string(key), .command = {}, .level = connection.write_level};
  *request.command.add_steps() = std::move(step);
  action.kind = Action::Kind::kRequest;
  action.rendering = rendering;
  action.request = std::move(request);
}

namespace handlers {

void incr(const Arguments& arguments, Connection& connection, Action& action) {
  request_sum(arguments[1], 1, connection, action);
}

void decr(const Arguments& arguments, Connection& connection, Action& action) {
  request_sum(arguments[1], -1, connection, action);
}

void incrby(const Arguments& arguments, Connection& connection, Action& action) {
  if (const auto number = parse_number(arguments[2], action)) {
    request_sum(arguments[1], *number, connection, action);
  }
}

void decrby(const Arguments& arguments, Connection& connection, Action& action) {
  const auto number = parse_number(arguments[2], action);
  if (!number) return;
  if (*number == std::numeric_limits<int64_t>::min()) {
    return answer_error("ERR decrement would overflow", action);
  }
  request_sum(arguments[1], -*number, connection, action);
}

// The number is looked at together with the value.
void incrbyfloat(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_value(arguments[2], action)) return;
  pb::AtomicStep step;
  step.set_kind(pb::AtomicStep::ADD_FLOAT);
  step.set_value(std::string(arguments[2]));
  request_step(arguments[1], std::move(step), Rendering::kFloatSum, connection, action);
}

void append(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_value(arguments[2], action)) return;
  pb::AtomicStep step;
  step.set_kind(pb::AtomicStep::APPEND);
  step.set_value(std::string(arguments[2]));
  request_step(arguments[1], std::move(step), Rendering::kNumber, connection, action);
}

void setrange(const Arguments& arguments, Connection& connection, Action& action) {
  const auto offset = parse_number(arguments[2], action);
  if (!offset) return;
  if (*offset < 0) return answer_error("ERR offset is out of range", action);
  if (!check_value(arguments[3], action)) return;
  pb::AtomicStep step;
  step.set_kind(pb::AtomicStep::SET_RANGE);
  step.set_number(*offset);
  step.set_value(std::string(arguments[3]));
  request_step(arguments[1], std::move(step), Rendering::kNumber, connection, action);
}

void setnx(const Arguments& arguments, Connection& connection, Action& action) {
  pb::AtomicStep step;
  step.set_condition(pb::AtomicStep::ABSENT);
  request_set(arguments, std::move(step), Rendering::kChanged, connection, action);
}

void getset(const Arguments& arguments, Connection& connection, Action& action) {
  pb::AtomicStep step;
  step.set_wants_value(true);
  request_set(arguments, std::move(step), Rendering::kValue, connection, action);
}

void getdel(const Arguments& arguments, Connection& connection, Action& action) {
  pb::AtomicStep step;
  step.set_kind(pb::AtomicStep::DELETE);
  step.set_wants_value(true);
  request_step(arguments[1], std::move(step), Rendering::kValue, connection, action);
}

void delifeq(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_value(arguments[2], action)) return;
  pb::AtomicStep step;
  step.set_kind(pb::AtomicStep::DELETE);
  step.set_condition(pb::AtomicStep::EQUAL);
  step.set_expected(std::string(arguments[2]));
  request_step(arguments[1], std::move(step), Rendering::kChanged, connection, action);
}

}  // namespace handlers
}  // namespace torc::resp
