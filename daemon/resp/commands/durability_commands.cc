// WAIT, WAITAOF and LASTSAVE. A write is stored before it is acknowledged, so none of them waits.
#include <cstdint>
#include <optional>
#include <string_view>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

// If it is none, the action holds the error.
bool check_timeout(std::string_view text, Action& action) {
  const std::optional<int64_t> ms = parse_integer(text);
  if (ms && *ms >= 0) return true;
  answer_error(ms ? "ERR timeout is negative" : "ERR timeout is not an integer or out of range",
               action);
  return false;
}

}  // namespace

namespace handlers {

// replicas timeout
void wait(const Arguments& arguments, Connection& connection, Action& action) {
  if (!parse_number(arguments[1], action) || !check_timeout(arguments[2], action)) return;
  request(node::DurabilityRequest{node::DurabilityRequest::Verb::kStored, connection.fewest_copies},
          Rendering::kNumber, action);
}

// local replicas timeout
void waitaof(const Arguments& arguments, Connection& connection, Action& action) {
  const std::optional<int64_t> local = parse_number(arguments[1], action);
  if (!local) return;
  if (*local != 0 && *local != 1)
    return answer_error("ERR value is out of range, value must between 0 and 1", action);
  if (parse_integer(arguments[2]).value_or(-1) < 0)
    return answer_error("ERR value is out of range, must be positive", action);
  if (!check_timeout(arguments[3], action)) return;
  request(node::DurabilityRequest{node::DurabilityRequest::Verb::kSynced, connection.fewest_copies},
          Rendering::kReply, action);
}

void lastsave(const Arguments& /*arguments*/, Connection& /*connection*/, Action& action) {
  request(node::DurabilityRequest{node::DurabilityRequest::Verb::kLastSave}, Rendering::kNumber,
          action);
}

}  // namespace handlers
}  // namespace torc::resp
