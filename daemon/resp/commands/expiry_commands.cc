// The commands on when keys expire.
#include <string>
#include <string_view>
#include <utility>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

// Reads the key, then writes the expiry of what it found, as the step says.
void request_expiry(std::string_view key, node::ParsedStep step, Rendering rendering,
                    const Connection& connection, Action& action) {
  if (!check_key(key, action)) return;
  if (!step) return answer_error(step.error(), action);
  const ExpiryRule rule{step->if_none(), step->if_some(), step->if_later(), step->if_earlier()};
  node::PutRequest put = put_of(key, *std::move(step), connection);
  put.expiry_of.emplace();  // the read tells which
  request_read_then_write({rule, connection.read_level, std::move(put)}, rendering, action);
}

}  // namespace

namespace handlers {

void expire(const Arguments& arguments, Connection& connection, Action& action) {
  request_expiry(arguments[1], node::parse_expire(arguments), Rendering::kChanged, connection,
                 action);
}

void ttl(const Arguments& arguments, Connection& connection, Action& action) {
  request_get(arguments[1], connection.read_level, Rendering::kTtl, action);
}

void pttl(const Arguments& arguments, Connection& connection, Action& action) {
  request_get(arguments[1], connection.read_level, Rendering::kPttl, action);
}

void expiretime(const Arguments& arguments, Connection& connection, Action& action) {
  request_get(arguments[1], connection.read_level, Rendering::kExpireTime, action);
}

void pexpiretime(const Arguments& arguments, Connection& connection, Action& action) {
  request_get(arguments[1], connection.read_level, Rendering::kPexpireTime, action);
}

void getex(const Arguments& arguments, Connection& connection, Action& action) {
  if (arguments.size() == 2) return get(arguments, connection, action);
  request_expiry(arguments[1], node::parse_getex(arguments), Rendering::kValue, connection, action);
}

}  // namespace handlers
}  // namespace torc::resp
