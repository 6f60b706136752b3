// The commands on when keys expire.
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/resp/commands/expiry_option.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/words.h"

namespace torc::resp {
namespace {

// Reads the key, then writes the expiry of what it found, as `put` and the rule say.
void request_expiry(std::string_view key, node::PutRequest put, ExpiryRule rule,
                    Rendering rendering, const Connection& connection, Action& action) {
  put.key = key;
  put.level = connection.write_level;
  put.expiry_of.emplace();  // the read tells which
  request_read_then_write({rule, connection.read_level, std::move(put)}, rendering, action);
}

// Without a result the action holds the error.
std::optional<ExpiryRule> parse_rule(const Arguments& arguments, Action& action) {
  ExpiryRule rule;
  for (size_t i = 3; i < arguments.size(); ++i) {
    const std::string_view option = arguments[i];
    if (equals_word(option, "NX")) {
      rule.if_none = true;
    } else if (equals_word(option, "XX")) {
      rule.if_some = true;
    } else if (equals_word(option, "GT")) {
      rule.if_later = true;
    } else if (equals_word(option, "LT")) {
      rule.if_earlier = true;
    } else {
      answer_error("ERR Unsupported option " + escaped(option, 64), action);
      return std::nullopt;
    }
  }
  if (rule.if_none && (rule.if_some || rule.if_later || rule.if_earlier)) {
    answer_error("ERR NX and XX, GT or LT options at the same time are not compatible", action);
    return std::nullopt;
  }
  if (rule.if_later && rule.if_earlier) {
    answer_error("ERR GT and LT options at the same time are not compatible", action);
    return std::nullopt;
  }
  return rule;
}

enum class From { kNow, kEpoch };

// A time that has passed is as good as any: the key expires at once.
void expire_key(const Arguments& arguments, From from, int64_t unit_ms, std::string_view command,
                const Connection& connection, Action& action) {
  if (!check_key(arguments[1], action)) return;
  const std::optional<ExpiryRule> rule = parse_rule(arguments, action);
  if (!rule) return;
  const std::optional<int64_t> number = parse_number(arguments[2], action);
  if (!number) return;
  const int64_t most = from == From::kNow ? kExpiryMsMax : std::numeric_limits<int64_t>::max();
  if (*number > most / unit_ms || *number < std::numeric_limits<int64_t>::min() / unit_ms) {
    return answer_bad_time(command, action);
  }
  node::PutRequest put;
  (from == From::kNow ? put.expires_in_ms : put.expires_at_ms) = *number * unit_ms;
  request_expiry(arguments[1], std::move(put), *rule, Rendering::kChanged, connection, action);
}

}  // namespace

namespace handlers {

void expire(const Arguments& arguments, Connection& connection, Action& action) {
  expire_key(arguments, From::kNow, 1000, "expire", connection, action);
}

void pexpire(const Arguments& arguments, Connection& connection, Action& action) {
  expire_key(arguments, From::kNow, 1, "pexpire", connection, action);
}

void expireat(const Arguments& arguments, Connection& connection, Action& action) {
  expire_key(arguments, From::kEpoch, 1000, "expireat", connection, action);
}

void pexpireat(const Arguments& arguments, Connection& connection, Action& action) {
  expire_key(arguments, From::kEpoch, 1, "pexpireat", connection, action);
}

void persist(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_key(arguments[1], action)) return;
  request_expiry(arguments[1], {}, {.if_some = true}, Rendering::kChanged, connection, action);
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
  ExpiryOption option;
  for (size_t i = 2; i < arguments.size(); ++i) {
    if (!option.take(arguments, i) || option.word == "KEEPTTL") {
      return answer_error("ERR syntax error", action);
    }
  }
  if (!check_key(arguments[1], action)) return;
  node::PutRequest put;
  if (!option.apply("getex", put, action)) return;
  request_expiry(arguments[1], std::move(put), {.if_some = option.word == "PERSIST"},
                 Rendering::kValue, connection, action);
}

}  // namespace handlers
}  // namespace torc::resp
