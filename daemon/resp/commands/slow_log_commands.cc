// SLOWLOG, and CONFIG SET, which takes only its settings.
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/slow_log.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

constexpr auto kSlowLogHelp = std::to_array<std::string_view>({
    "SLOWLOG shows the slow commands of this daemon, with their waits for other daemons.",
    "GET [<count>]",
    "    The newest entries: 10, or <count>, or all for -1. Each has an id, the Unix time, the",
    "    microseconds, the command, and the client's address and name.",
    "LEN",
    "    The number of entries.",
    "RESET",
    "    Deletes all entries.",
    "HELP",
    "    This text.",
});

void answer_slow_commands(const Arguments& arguments, const SlowLog& log, ReplyWriter& writer,
                          Action& action) {
  constexpr int64_t kDefaultCount = 10;
  const std::optional<int64_t> count =
      arguments.size() == 2 ? kDefaultCount : parse_integer(arguments[2]);
  if (!count || *count < -1)
    return answer_error("ERR count should be greater than or equal to -1", action);
  const std::vector<SlowCommand> commands =
      log.newest(*count == -1 ? SIZE_MAX : static_cast<size_t>(*count));
  writer.array(commands.size());
  for (const SlowCommand& command : commands) {
    writer.array(6);
    writer.integer(static_cast<int64_t>(command.id));
    writer.integer(command.unix_seconds);
    writer.integer(static_cast<int64_t>(command.duration_us));
    writer.array(command.words.size());
    for (const std::string& word : command.words) writer.bulk(word);
    writer.bulk(command.remote);
    writer.bulk(command.client_name);
  }
}

// Null, and the action holds the error, if the command cannot run.
SlowLog* slow_log_of(const Connection& connection, Action& action) {
  if (connection.transaction.is_open) {
    answer_refusal("ERR SLOWLOG and CONFIG SET cannot be in a transaction", action);
    return nullptr;
  }
  if (connection.info.slow_log == nullptr) answer_error("ERR there is no slow log", action);
  return connection.info.slow_log;
}

}  // namespace

namespace handlers {

void slowlog(const Arguments& arguments, Connection& connection, Action& action) {
  const std::string what = lower_case(arguments[1].substr(0, 64));
  if (what != "get" && what != "len" && what != "reset" && what != "help") {
    return answer_refusal(
        "ERR unknown subcommand '" + escaped(arguments[1], 64) + "'. Try SLOWLOG HELP.", action);
  }
  if (arguments.size() > (what == "get" ? 3U : 2U))
    return answer_wrong_arity("slowlog|" + what, action);
  SlowLog* const log = slow_log_of(connection, action);
  if (log == nullptr) return;
  ReplyWriter writer(action.answer, connection.protocol);
  if (what == "get") return answer_slow_commands(arguments, *log, writer, action);
  if (what == "len") return writer.integer(static_cast<int64_t>(log->size()));
  if (what == "help") {
    writer.array(kSlowLogHelp.size());
    for (const std::string_view line : kSlowLogHelp) writer.simple(line);
    return;
  }
  log->clear();
  action.is_audited = true;
  answer_ok(connection, action);
}

// name value ...; all are set, or none.
void config_set(const Arguments& arguments, Connection& connection, Action& action) {
  if (arguments.size() < 4 || arguments.size() % 2 != 0)
    return answer_wrong_arity("config|set", action);
  std::optional<int64_t> slower_than_us;
  std::optional<int64_t> max_len;
  for (size_t i = 2; i < arguments.size(); i += 2) {
    const std::string name = lower_case(arguments[i]);
    if (name != kSlowerThanName && name != kMaxLenName) return answer_refusal(kConfigWords, action);
    std::optional<int64_t>& value = name == kMaxLenName ? max_len : slower_than_us;
    value = parse_integer(arguments[i + 1]);
    if (!value) return answer_error("ERR CONFIG SET " + name + " takes an integer", action);
  }
  if (max_len && (*max_len < 0 || *max_len > SlowLogSettings::kLengthLimit)) {
    return answer_error(
        "ERR CONFIG SET slowlog-max-len takes 0.." + std::to_string(SlowLogSettings::kLengthLimit),
        action);
  }
  SlowLog* const log = slow_log_of(connection, action);
  if (log == nullptr) return;
  const SlowLogSettings before = log->settings();
  log->configure({slower_than_us.value_or(before.slower_than_us),
                  static_cast<uint32_t>(max_len.value_or(before.max_len))});
  action.is_audited = true;
  answer_ok(connection, action);
}

}  // namespace handlers
}  // namespace torc::resp
