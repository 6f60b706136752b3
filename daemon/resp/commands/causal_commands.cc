// The commands on causal keys.
#include <string>
#include <utility>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

// A context has 32 bytes for each value that was read.
constexpr size_t kContextBytesMax = 64 * 1024;

void request_causal_put(node::CausalPutRequest put, Rendering rendering, Action& action) {
  if (put.context.size() > kContextBytesMax) {
    return answer_error(
        "TOOBIG a context has at most " + std::to_string(kContextBytesMax) + " bytes", action);
  }
  action.kind = Action::Kind::kRequest;
  action.rendering = rendering;
  action.request = std::move(put);
}

}  // namespace

namespace handlers {

void get_causal(const Arguments& arguments, Connection& connection, Action& action) {
  const auto level = level_option(arguments, 2, true, {}, connection, action);
  if (!level) return;
  request_get(arguments[1], *level, Rendering::kCausal, connection, action,
              node::ValueKind::kCausal);
}

void set_causal(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_key(arguments[1], action) || !check_value(arguments[2], action)) return;
  node::CausalPutRequest put{.key = connection.stored_key(arguments[1]),
                             .values = {std::string(arguments[2])},
                             .context = {}};
  put.is_oversize =
      arguments.size() % 2 == 0 && equals_word(arguments[arguments.size() - 1], "OVERSIZE");
  const size_t end = arguments.size() - (put.is_oversize ? 1 : 0);
  const size_t values_max = node::kSiblingsMax * (put.is_oversize ? node::kOversizeFactor : 1);
  bool is_understood = end % 2 == 1;
  bool has_context = false;
  for (size_t i = 3; i < end && is_understood; i += 2) {
    if (equals_word(arguments[i], "AND")) {
      if (!check_value(arguments[i + 1], action)) return;
      if (put.values.size() == values_max) {
        return answer_error("TOOBIG a key has at most " + std::to_string(values_max) + " values",
                            action);
      }
      put.values.emplace_back(arguments[i + 1]);
    } else if (equals_word(arguments[i], "LEVEL")) {
      const auto level = parse_level(arguments[i + 1], false, connection, action);
      if (!level) return;
      put.level = *level;
    } else {
      is_understood = equals_word(arguments[i], "CONTEXT") && !std::exchange(has_context, true);
      put.context = arguments[i + 1];
    }
  }
  if (!is_understood) {
    return answer_error(
        "ERR syntax error: TORC.SETV key value [AND value ...] [CONTEXT context] [LEVEL level]",
        action);
  }
  request_causal_put(std::move(put), Rendering::kKept, action);
}

void del_causal(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_key(arguments[1], action)) return;
  if (!equals_word(arguments[2], "CONTEXT")) {
    return answer_error("ERR syntax error: TORC.DELV key CONTEXT context [LEVEL level]", action);
  }
  const auto level = level_option(arguments, 4, false, {}, connection, action);
  if (!level) return;
  request_causal_put({.key = connection.stored_key(arguments[1]),
                      .values = {},
                      .context = std::string(arguments[3]),
                      .level = *level},
                     Rendering::kExisted, action);
}

}  // namespace handlers
}  // namespace torc::resp
