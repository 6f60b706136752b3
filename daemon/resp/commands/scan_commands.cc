// The commands on all keys.
#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/input/number.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"
#include "storage/types/collection.h"

namespace torc::resp {
namespace {

// The cursor of an exhaustive scan is a number, or a number, a colon and a key.
void begin_scan(const Arguments& arguments, bool is_exhaustive, Connection& connection,
                Action& action) {
  const size_t colon = is_exhaustive ? arguments[1].find(':') : std::string_view::npos;
  const auto cursor = input::to_number<uint64_t>(arguments[1].substr(0, colon));
  if (!cursor) return answer_error("ERR invalid cursor", action);
  node::ScanRequest request{.cursor = *cursor,
                            .level = connection.read_level,
                            .visible = keys_of(connection.user),
                            .is_exhaustive = is_exhaustive,
                            .database = connection.database,
                            .is_cluster_port = connection.info.is_cluster_port() && !is_exhaustive};
  if (colon != std::string_view::npos) request.after = arguments[1].substr(colon + 1);
  if (request.after && storage::plain_name(*request.after).size() > node::kKeyBytesMax) {
    return answer_error("ERR invalid cursor", action);
  }
  Rendering rendering = Rendering::kScan;
  for (size_t i = 2; i < arguments.size(); i += 2) {
    const bool has_value = i + 1 < arguments.size();
    if (has_value && equals_word(arguments[i], "COUNT")) {
      const std::optional<int64_t> count = parse_number(arguments[i + 1], action);
      if (!count) return;
      if (*count < 1) return answer_error("ERR syntax error", action);
      request.count =
          static_cast<uint32_t>(std::min<int64_t>(*count, std::numeric_limits<uint32_t>::max()));
    } else if (has_value && equals_word(arguments[i], "MATCH")) {
      request.pattern = arguments[i + 1];
    } else if (has_value && equals_word(arguments[i], "TYPE")) {
      const bool is_causal = equals_word(arguments[i + 1], "CAUSAL");
      request.type = storage::type_named(lower_case(arguments[i + 1]));
      if (!is_causal && !request.type)
        return answer_error("ERR unknown type name '" + escaped(arguments[i + 1], 64) + "'",
                            action);
      request.wanted = is_causal ? node::ValueKind::kCausal : node::ValueKind::kPlain;
    } else if (has_value && equals_word(arguments[i], "DB") &&
               equals_word(arguments[i + 1], "ALL")) {
      if (!connection.info.cluster) request.database.reset();  // that port has only database 0
      rendering = Rendering::kScanOfAll;
    } else {
      return answer_error("ERR syntax error", action);
    }
  }
  action.kind = Action::Kind::kRequest;
  action.rendering = rendering;
  action.request = std::move(request);
}

}  // namespace

namespace handlers {

void flush(const Arguments& arguments, Connection& connection, Action& action) {
  const bool has_mode = arguments.size() == 2 &&
                        (equals_word(arguments[1], "SYNC") || equals_word(arguments[1], "ASYNC"));
  if (arguments.size() > 1 && !has_mode) return answer_error("ERR syntax error", action);
  node::FlushRequest asked{connection.write_level};
  if (equals_word(arguments[0], "FLUSHDB")) asked.database = connection.database;
  request(asked, Rendering::kOk, action);
  action.is_barrier = true;
}

void scan(const Arguments& arguments, Connection& connection, Action& action) {
  if (connection.transaction.is_open) return queue_question(arguments, connection, action);
  begin_scan(arguments, false, connection, action);
}

void scan_all(const Arguments& arguments, Connection& connection, Action& action) {
  begin_scan(arguments, true, connection, action);
}

void hot_keys(const Arguments& /*arguments*/, Connection& connection, Action& action) {
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kHotKeys;
  action.request = node::HotKeysRequest{keys_of(connection.user)};
}

void random_key(const Arguments& /*arguments*/, Connection& connection, Action& action) {
  request(node::RandomKeyRequest{.level = connection.read_level,
                                 .visible = keys_of(connection.user),
                                 .database = connection.database,
                                 .is_cluster_port = connection.info.is_cluster_port()},
          Rendering::kKey, action);
}

void keys(const Arguments& arguments, Connection& connection, Action& action) {
  if (connection.transaction.is_open) return queue_question(arguments, connection, action);
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kKeys;
  action.request = node::KeysRequest{.pattern = std::string(arguments[1]),
                                     .level = connection.read_level,
                                     .visible = keys_of(connection.user),
                                     .database = connection.database,
                                     .is_cluster_port = connection.info.is_cluster_port()};
}

}  // namespace handlers
}  // namespace torc::resp
