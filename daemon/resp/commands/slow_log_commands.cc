// SLOWLOG and COMMANDLOG, and CONFIG SET, which takes their settings and that of notifications.
#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/values/key_events.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/slow_log.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

constexpr auto kSlowLogHelp = std::to_array<std::string_view>({
    "SLOWLOG shows the slow commands of this daemon, with their waits for other daemons.",
    "GET [<count> [WITHTIMES]]",
    "    The newest entries: 10, or <count>, or all for -1. Each has an id, the Unix time, the",
    "    microseconds, the command, and the client's address and name. WITHTIMES adds the",
    "    microseconds of waiting for a key, of waiting for daemons and disks, and of running.",
    "LEN",
    "    The number of entries.",
    "RESET",
    "    Deletes all entries.",
    "HELP",
    "    This text.",
});

constexpr auto kCommandLogHelp = std::to_array<std::string_view>({
    "COMMANDLOG shows commands of this daemon. <type> is slow, large-request or large-reply.",
    "GET <count> <type>",
    "    The newest <count> entries, or all for -1. Each has an id, the Unix time, the",
    "    microseconds or bytes, the command, and the client's address and name.",
    "LEN <type>",
    "    The number of entries.",
    "RESET <type>",
    "    Deletes all entries.",
    "HELP",
    "    This text.",
});

constexpr const char* kNotInTransaction =
    "ERR SLOWLOG, COMMANDLOG and CONFIG SET cannot be in a transaction";

using WhichLog = SlowLog* CommandLogs::*;

void write_entries(const std::vector<SlowCommand>& commands, bool with_times, ReplyWriter& writer) {
  writer.array(commands.size());
  for (const SlowCommand& command : commands) {
    writer.array(with_times ? 9 : 6);
    writer.integer(static_cast<int64_t>(command.id));
    writer.integer(command.unix_seconds);
    writer.integer(static_cast<int64_t>(command.amount));
    writer.array(command.words.size());
    for (const std::string& word : command.words) writer.bulk(word);
    writer.bulk(command.remote);
    writer.bulk(command.client_name);
    if (!with_times) continue;
    writer.integer(static_cast<int64_t>(command.times.key_us));
    writer.integer(static_cast<int64_t>(command.times.daemons_us));
    writer.integer(static_cast<int64_t>(command.times.running_us));
  }
}

// Null, and the action holds the error, if the command cannot run.
SlowLog* log_of(WhichLog which, const Connection& connection, Action& action) {
  if (connection.transaction.is_open) {
    answer_refusal(kNotInTransaction, action);
    return nullptr;
  }
  if (connection.info.logs.*which == nullptr) answer_error("ERR there is no such log", action);
  return connection.info.logs.*which;
}

// Null if there is none.
WhichLog log_named(std::string_view type) {
  if (equals_word(type, "SLOW")) return &CommandLogs::slow;
  if (equals_word(type, "LARGE-REQUEST")) return &CommandLogs::large_requests;
  return equals_word(type, "LARGE-REPLY") ? &CommandLogs::large_replies : nullptr;
}

// In small letters. Empty, and the action holds the error, if it is unknown.
std::string subcommand_of(const Arguments& arguments, std::string_view command, Action& action) {
  std::string what = lower_case(arguments[1].substr(0, 64));
  if (what == "get" || what == "len" || what == "reset" || what == "help") return what;
  answer_refusal("ERR unknown subcommand '" + escaped(arguments[1], 64) + "'. Try " +
                     std::string(command) + " HELP.",
                 action);
  return {};
}

void answer_help(std::span<const std::string_view> lines, const Connection& connection,
                 Action& action) {
  ReplyWriter writer(action.answer, connection.protocol);
  writer.array(lines.size());
  for (const std::string_view line : lines) writer.simple(line);
}

// `what` is get, len or reset; only the first has a count.
void answer_about(std::string_view type, std::string_view what, std::string_view count_text,
                  bool with_times, const Connection& connection, Action& action) {
  const std::optional<int64_t> count = what == "get" ? parse_integer(count_text) : 0;
  if (!count || *count < -1)
    return answer_error("ERR count should be greater than or equal to -1", action);
  const WhichLog which = log_named(type);
  if (which == nullptr) {
    return answer_error("ERR type should be one of the following: slow, large-request, large-reply",
                        action);
  }
  SlowLog* const log = log_of(which, connection, action);
  if (log == nullptr) return;
  ReplyWriter writer(action.answer, connection.protocol);
  if (what == "get")
    return write_entries(log->newest(*count == -1 ? SIZE_MAX : static_cast<size_t>(*count)),
                         with_times, writer);
  if (what == "len") return writer.integer(static_cast<int64_t>(log->size()));
  log->clear();
  action.is_audited = true;
  answer_ok(connection, action);
}

}  // namespace

namespace handlers {

void slowlog(const Arguments& arguments, Connection& connection, Action& action) {
  const std::string what = subcommand_of(arguments, "SLOWLOG", action);
  if (what.empty()) return;
  const bool with_times =
      what == "get" && arguments.size() == 4 && equals_word(arguments[3], "WITHTIMES");
  if (!with_times && arguments.size() > (what == "get" ? 3U : 2U))
    return answer_wrong_arity("slowlog|" + what, action);
  if (what == "help") return answer_help(kSlowLogHelp, connection, action);
  answer_about("slow", what, arguments.size() >= 3 ? arguments[2] : "10", with_times, connection,
               action);
}

void commandlog(const Arguments& arguments, Connection& connection, Action& action) {
  const std::string what = subcommand_of(arguments, "COMMANDLOG", action);
  if (what.empty()) return;
  if (what == "help" && arguments.size() == 2)
    return answer_help(kCommandLogHelp, connection, action);
  if (what == "help" || arguments.size() != (what == "get" ? 4U : 3U))
    return answer_wrong_arity("commandlog|" + what, action);
  answer_about(arguments[arguments.size() - 1], what, arguments[2], false, connection, action);
}

// name value ...; all are set, or none.
void config_set(const Arguments& arguments, Connection& connection, Action& action) {
  if (arguments.size() < 4 || arguments.size() % 2 != 0)
    return answer_wrong_arity("config|set", action);
  std::vector<std::pair<LogSetting, int64_t>> changes;
  std::optional<node::EventClasses> classes;
  for (size_t i = 2; i < arguments.size(); i += 2) {
    const std::string name = lower_case(arguments[i]);
    if (name.starts_with("maxmemory")) {
      return answer_refusal(
          "ERR torc has a limit for each database: set it with `torc database N --max-size SIZE "
          "[--evict]`. `torcd --memory` bounds the RAM of a daemon",
          action);
    }
    if (name == node::ConfigRequest::kEvents) {
      if (connection.transaction.is_open) return answer_refusal(kNotInTransaction, action);
      classes = node::parse_event_classes(arguments[i + 1]);
      if (classes) continue;
      return answer_error("ERR CONFIG SET failed (possibly related to argument '" + name +
                              "') - Invalid event class character. Use 'Ag$lshzxeKEtmdn'.",
                          action);
    }
    const auto* const setting = std::ranges::find(kLogSettings, name, &LogSetting::name);
    if (setting == kLogSettings.end()) return answer_refusal(kConfigWords, action);
    const std::optional<int64_t> value = parse_integer(arguments[i + 1]);
    if (!value) return answer_error("ERR CONFIG SET " + name + " takes an integer", action);
    if (setting->is_length && (*value < 0 || *value > SlowLogSettings::kLengthLimit)) {
      return answer_error(
          "ERR CONFIG SET " + name + " takes 0.." + std::to_string(SlowLogSettings::kLengthLimit),
          action);
    }
    if (log_of(setting->log, connection, action) == nullptr) return;
    changes.emplace_back(*setting, *value);
  }
  for (const auto& [setting, value] : changes) {
    SlowLog& log = *(connection.info.logs.*setting.log);
    SlowLogSettings settings = log.settings();
    if (setting.is_length) {
      settings.max_len = static_cast<uint32_t>(value);
    } else {
      settings.threshold = value;
    }
    log.configure(settings);
  }
  action.is_audited = true;
  if (!classes) return answer_ok(connection, action);
  request(node::NotificationsRequest{classes}, Rendering::kOk, action);
  action.is_barrier = true;
}

}  // namespace handlers
}  // namespace torc::resp
