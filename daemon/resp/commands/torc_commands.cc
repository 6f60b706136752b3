// torc's own commands.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"
#include "storage/common/hlc.h"
#include "storage/types/collection.h"

namespace torc::resp {
namespace {

constexpr int64_t kLevelCountMax = 255;
constexpr int64_t kTimeMsMax = (int64_t{1} << 48) - 1;  // of a version

std::string name_of(node::Level level) {
  switch (level.kind) {
    case node::Level::kOne:
      return "one";
    case node::Level::kQuorum:
      return "quorum";
    case node::Level::kAll:
      return "all";
    case node::Level::kLinear:
      return "linear";
    case node::Level::kSloppy:
      return "sloppy";
    case node::Level::kCount:
      break;
  }
  return std::to_string(level.count);
}

// The steps of GET, and of PEXPIRETIME behind it.
void queue_get(std::string_view key, bool with_expiry, Connection& connection, Action& action) {
  request_call({"GET", key}, {}, connection, action);
  if (!with_expiry || is_error(action)) return;
  node::Request both = std::move(action.request);
  request_call({"PEXPIRETIME", key}, {}, connection, action);
  node::command_of(both)->MergeFrom(*node::command_of(action.request));
  request(std::move(both), Rendering::kValueAndExpiry, action);
}

// A PutRequest holds only strings, and no command on values stores a collection as it is encoded.
void request_typed_set(node::PutRequest put, node::ValueType type, Action& action) {
  action.step = {.value_bytes = put.value.size(), .replaces = true};
  node::StepsRequest single{.key = std::move(put.key), .command = {}, .level = put.level};
  // The end of that millisecond, as for a string. No other write has it.
  if (put.written_at_ms)
    single.command.set_kept_hlc(storage::Hlc::from_ms(*put.written_at_ms + 1) - 1);
  single.command.set_is_nx(put.is_nx);
  pb::Step& step = *single.command.add_steps();
  step.set_kind(pb::Step::RESTORE);
  step.set_key(single.key);
  step.set_value(std::move(put.value));
  step.set_type(std::to_underlying(type));
  if (put.expires_at_ms) step.set_expires_at_ms(*put.expires_at_ms);
  request(std::move(single), Rendering::kKept, action);
}

std::optional<node::Level> level_named(std::string_view text, bool is_read, Action& action) {
  if (equals_word(text, "ONE")) return node::Level{.kind = node::Level::kOne};
  if (equals_word(text, "QUORUM")) return node::Level{.kind = node::Level::kQuorum};
  if (equals_word(text, "LINEAR")) return node::Level{.kind = node::Level::kLinear};
  if (equals_word(text, "ALL")) return node::Level{.kind = node::Level::kAll};
  if (equals_word(text, "SLOPPY")) {
    if (!is_read) return node::Level{.kind = node::Level::kSloppy};
    answer_error("ERR the level 'sloppy' is for writes", action);
    return std::nullopt;
  }
  const std::optional<int64_t> count = parse_integer(text);
  if (!count || *count < 1 || *count > kLevelCountMax) {
    answer_error("ERR a level is one, quorum, all, linear or a number of replicas", action);
    return std::nullopt;
  }
  return node::Level{.kind = node::Level::kCount, .count = static_cast<uint8_t>(*count)};
}

}  // namespace

std::optional<node::Level> parse_level(std::string_view text, bool is_read, Connection& connection,
                                       Action& action) {
  const std::optional<node::Level> level = level_named(text, is_read, action);
  if (!level || is_read) return level;
  if (level->kind == node::Level::kOne || level->kind == node::Level::kSloppy)
    connection.fewest_copies = 1;
  if (level->kind == node::Level::kCount)
    connection.fewest_copies = std::min(connection.fewest_copies, level->count);
  return level;
}

std::optional<node::Level> level_option(const Arguments& arguments, size_t from, bool is_read,
                                        node::Level otherwise, Connection& connection,
                                        Action& action) {
  if (arguments.size() == from) return otherwise;
  if (arguments.size() != from + 2 || !equals_word(arguments[from], "LEVEL")) {
    answer_error("ERR syntax error: only LEVEL and a level may follow", action);
    return std::nullopt;
  }
  return parse_level(arguments[from + 1], is_read, connection, action);
}

namespace handlers {

void consistency(const Arguments& arguments, Connection& connection, Action& action) {
  connection.has_used_levels = true;
  ReplyWriter writer(action.answer, connection.protocol);
  if (arguments.size() == 1) {
    writer.map(2);
    writer.bulk("read");
    writer.bulk(name_of(connection.read_level));
    writer.bulk("write");
    return writer.bulk(name_of(connection.write_level));
  }
  node::Level read_level = connection.read_level;
  node::Level write_level = connection.write_level;
  for (size_t i = 1; i < arguments.size(); i += 2) {
    const bool read = equals_word(arguments[i], "READ");
    if ((!read && !equals_word(arguments[i], "WRITE")) || i + 1 == arguments.size()) {
      return answer_error("ERR syntax error: TORC.CONSISTENCY [READ level] [WRITE level]", action);
    }
    const std::optional<node::Level> level =
        parse_level(arguments[i + 1], read, connection, action);
    if (!level) return;
    (read ? read_level : write_level) = *level;
  }
  connection.read_level = read_level;
  connection.write_level = write_level;
  answer_ok(connection, action);
}

void owners(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_key(arguments[1], action)) return;
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kOwners;
  action.request = node::OwnersRequest{connection.stored_key(arguments[1])};
}

void ring(const Arguments&, Connection& connection, Action& action) {
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kDocument;
  action.request = node::RingRequest{connection.user == nullptr || connection.user->is_admin};
}

void status(const Arguments&, Connection&, Action& action) {
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kDocument;
  action.request = node::StatusRequest{};
}

// [WITHEXPIRY] [LEVEL l]
void get_at(const Arguments& arguments, Connection& connection, Action& action) {
  const bool with_expiry = arguments.size() > 2 && equals_word(arguments[2], "WITHEXPIRY");
  const auto level =
      level_option(arguments, with_expiry ? 3 : 2, true, connection.read_level, connection, action);
  if (!level) return;
  if (connection.transaction.is_open)
    return queue_get(arguments[1], with_expiry, connection, action);
  request_get(arguments[1], *level, with_expiry ? Rendering::kValueAndExpiry : Rendering::kValue,
              connection, action);
}

// [LEVEL l] [PXAT ms] [AT ms [NX]] [TYPE t]
void set_at(const Arguments& arguments, Connection& connection, Action& action) {
  node::ValueType type = node::ValueType::kString;
  node::PutRequest put;
  put.level = connection.write_level;
  for (size_t i = 3; i < arguments.size(); i += 2) {
    if (put.written_at_ms && equals_word(arguments[i], "NX")) {
      put.is_nx = true;
      --i;  // it has no value
      continue;
    }
    if (i + 1 < arguments.size() && equals_word(arguments[i], "TYPE")) {
      const auto named = storage::type_named(lower_case(arguments[i + 1]));
      constexpr size_t kElementsMax = 1 << 20;  // as many as the words of a command
      if (named != node::ValueType::kString &&
          storage::count_elements(arguments[2]) > kElementsMax &&
          storage::count_elements(arguments[2]) < arguments[2].size()) {
        return answer_refusal("TOOBIG the value has too many elements for one command", action);
      }
      if (!named || !storage::is_well_formed(*named, arguments[2]))
        return answer_error("ERR the value is not one of this type, as a backup holds it", action);
      type = *named;
      continue;
    }
    const bool is_expiry = equals_word(arguments[i], "PXAT");
    if (i + 1 == arguments.size() ||
        (!is_expiry && !equals_word(arguments[i], "AT") && !equals_word(arguments[i], "LEVEL"))) {
      return answer_error(
          "ERR syntax error: TORC.SET key value [LEVEL level] [PXAT ms] [AT ms [NX]]", action);
    }
    if (equals_word(arguments[i], "LEVEL")) {
      const auto level = parse_level(arguments[i + 1], false, connection, action);
      if (!level) return;
      put.level = *level;
      continue;
    }
    const std::optional<int64_t> ms = parse_integer(arguments[i + 1]);
    if (!ms || *ms <= 0 || (!is_expiry && *ms > kTimeMsMax)) {
      return answer_error("ERR a time is in milliseconds since the Unix epoch", action);
    }
    (is_expiry ? put.expires_at_ms : put.written_at_ms) = *ms;
  }
  if (!check_key(arguments[1], action) || !check_value(arguments[2], action)) return;
  put.key = connection.stored_key(arguments[1]);
  put.value = arguments[2];
  if (type != node::ValueType::kString) return request_typed_set(std::move(put), type, action);
  if (!connection.transaction.is_open || put.written_at_ms)  // EXEC refuses the latter
    return request(std::move(put), Rendering::kKept, action);
  if (!put.expires_at_ms)
    return request_call({"SET", arguments[1], put.value}, put.level, connection, action);
  request_call({"SET", arguments[1], put.value, "PXAT", std::to_string(*put.expires_at_ms)},
               put.level, connection, action);
}

void del_at(const Arguments& arguments, Connection& connection, Action& action) {
  const auto level = level_option(arguments, 2, false, connection.write_level, connection, action);
  if (!level || !check_key(arguments[1], action)) return;
  if (connection.transaction.is_open)
    return request_call({"DEL", arguments[1]}, *level, connection, action);
  node::PutRequest put;
  put.key = connection.stored_key(arguments[1]);
  put.tombstone = true;
  put.level = *level;
  request(std::move(put), Rendering::kExisted, action);
}

}  // namespace handlers
}  // namespace torc::resp
