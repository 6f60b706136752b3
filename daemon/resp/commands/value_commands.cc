// The general way of the commands on values (node/values/command_table.h), and scripts.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/lua/script.h"
#include "daemon/node/values/script_record.h"
#include "daemon/resp/call_step.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"

namespace torc::resp {
namespace {

// Of the name and the options of a command, beside its key and the longest value.
constexpr size_t kOptionsBytesMax = 256;

const Command& command_of(const Action& action) {
  return commands()[action.command - 1];
}

// `more_bytes` are allowed beyond the limit.
bool check_words(const Arguments& arguments, size_t more_bytes, Action& action) {
  size_t bytes = 0;
  for (size_t i = 0; i < arguments.size(); ++i) bytes += arguments[i].size() + 1;
  if (bytes <= Transaction::kBytesMax + more_bytes) return true;
  answer_refusal("TOOBIG the arguments have more than " +
                     std::to_string(Transaction::kBytesMax >> 20) + " MiB",
                 action);
  return false;
}

// The keys of a command: by name, each once.
struct CommandKeys {
  std::optional<std::string_view> only{};  // most have one, which takes no vector
  std::vector<std::string_view> others{};  // none, or several
};

// Without a result the action holds the error.
std::optional<CommandKeys> checked_keys(const Command& command, const Arguments& arguments,
                                        Action& action) {
  if (command.keys.first == 1 && command.keys.last == 1 && command.keys.count_at == 0) {
    if (!check_key(arguments[1], action)) return std::nullopt;
    return CommandKeys{.only = arguments[1]};
  }
  std::vector<std::string_view> keys;
  for (const size_t i : command.keys_in(arguments)) {
    if (!check_key(arguments[i], action)) return std::nullopt;
    keys.push_back(arguments[i]);
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  if (keys.size() == 1) return CommandKeys{.only = keys.front()};
  size_t bytes = 0;
  for (const std::string_view key : keys) bytes += key.size();
  if (keys.size() <= node::TransactionRequest::kKeysMax && bytes <= Transaction::kKeyBytesMax)
    return CommandKeys{.others = std::move(keys)};
  answer_refusal("TOOBIG one step can have at most " +
                     std::to_string(node::TransactionRequest::kKeysMax) + " keys, of " +
                     std::to_string(Transaction::kKeyBytesMax >> 20) + " MiB together",
                 action);
  return std::nullopt;
}

// Asks for one step on these keys, and returns it with what it has to know of its client.
pb::Step& request_step(const CommandKeys& keys, std::string words, bool is_read_only,
                       node::Level level, Connection& connection, Action& action) {
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kReply;
  if (is_read_only) level = {};
  if (keys.only) {
    action.request = node::StepsRequest{connection.stored_key(*keys.only), {}, level};
  } else {
    node::TransactionRequest transaction{.keys = {}, .command = {}, .level = level};
    for (const std::string_view key : keys.others)
      transaction.keys.push_back({connection.stored_key(key), !action.step.replaces});
    action.request = std::move(transaction);
  }
  pb::Step& step = add_call_step(*node::command_of(action.request), caller_of(connection),
                                 std::move(words), is_read_only);
  if (const User* const user = connection.user.get()) {
    step.set_denies_write(!user->may_write);
    step.set_denies_channels(!user->may_use_all());
    for (const node::Glob& pattern : user->keys) {
      if (step.denies_channels()) step.add_key_patterns(pattern.text());
    }
  }
  return step;
}

void request_blind_set(std::string key, const node::Outlook& outlook, node::Level level,
                       Action& action) {
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kOk;
  action.request = node::PutRequest{.key = std::move(key),
                                    .value = std::string(outlook.value),
                                    .expires_in_ms = outlook.expiry.in_ms,
                                    .expires_at_ms = outlook.expiry.at_ms,
                                    .level = level};
}

// The session runs the command on what the read finds. Its right to read is checked before.
void request_read(const Command& command, const Arguments& arguments, std::string_view key,
                  Connection& connection, Action& action) {
  const auto wanted = command.group == "keyspace" ? node::ValueKind::kAny : node::ValueKind::kPlain;
  request_get(key, connection.read_level, Rendering::kCall, connection, action, wanted);
  action.call = {.command = command.value,
                 .words = node::pack_words(arguments),
                 .caller = {.protocol = connection.protocol,
                            .random = next_seed(connection),
                            .is_tracked = connection.tracking.tracks_reads()}};
}

// Only the Node has the pages of a large collection, and threads for long work. And a plain read
// would notify a miss, which OBJECT does not.
bool needs_node(const Command& command) {
  if (command.name == "LCS" || command.name == "OBJECT") return true;
  if (command.group == "keyspace")
    return command.name.starts_with("SORT") || command.name == "MEMORY" || command.name == "DUMP";
  return command.group != "string" && command.group != "bitmap" && command.group != "hyperloglog";
}

// Makes the step that the action asks for one that waits.
void request_blocking(const node::Blocking& blocking, const Arguments& arguments,
                      const Connection& connection, Action& action) {
  // It holds no permit while it waits.
  constexpr size_t kBlockingBytesMax = 64 << 10;
  if (node::command_of(action.request)->steps(0).value().size() > kBlockingBytesMax)
    return answer_refusal("TOOBIG the arguments of a command that blocks have more than 64 KiB",
                          action);
  node::BlockingRequest request{
      .attempt = {}, .keys = {}, .line = blocking.line, .timeout_ms = blocking.timeout_ms};
  if (auto* const single = std::get_if<node::StepsRequest>(&action.request)) {
    request.attempt = {{{std::move(single->key)}}, std::move(single->command), single->level};
  } else {
    request.attempt = std::get<node::TransactionRequest>(std::move(action.request));
  }
  std::vector<std::string>& keys = request.keys;
  for (size_t i = 0; i < blocking.keys; ++i)
    keys.push_back(connection.stored_key(arguments[blocking.first_key + i]));
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  action.request = std::move(request);
  action.is_barrier = true;
}

// A blind write, a read of one key, or else one step, however many keys it has.
void request_command(const Command& command, const Arguments& arguments, node::Level write_level,
                     Connection& connection, Action& action) {
  const auto look = command.value->outlook;
  const node::Outlook outlook = look != nullptr ? look(arguments) : node::Outlook();
  const bool is_alone = !connection.transaction.is_open;
  const size_t value_bytes = outlook.value.size() + outlook.compared_bytes;
  // The length of all words bounds the work on their keys.
  if (value_bytes == 0 && !check_words(arguments, 0, action)) return;
  const auto keys = checked_keys(command, arguments, action);
  if (!keys || !check_value(outlook.value, action, outlook.compared_bytes)) return;
  if (!outlook.error.empty())
    return (outlook.is_refused ? answer_refusal : answer_error)(outlook.error, action);
  if (is_alone && outlook.is_blind_set)
    return request_blind_set(connection.stored_key(arguments[1]), outlook, write_level, action);
  if (value_bytes > 0 && !check_words(arguments, arguments[1].size() + kOptionsBytesMax, action))
    return;

  action.step = {value_bytes, outlook.replaces, outlook.reveals};
  const bool reads = command.reads() || outlook.only_reads;
  const bool is_single_read = is_alone && reads && keys->only;
  if (is_single_read && !needs_node(command))
    return request_read(command, arguments, *keys->only, connection, action);
  const bool writes = command.writes() && !reads;
  pb::Step& step =
      request_step(*keys, node::pack_words(arguments), !writes, write_level, connection, action);
  step.set_wants_value(reads || outlook.has_large_reply);
  step.set_publishes(command.publishes());
  if (is_alone && outlook.blocking)
    return request_blocking(*outlook.blocking, arguments, connection, action);
  if (!is_single_read) return;
  auto& read = std::get<node::StepsRequest>(action.request);
  read.level = connection.read_level;
  read.is_single_read = true;
}

// The number of keys; without a result the action holds the error.
std::optional<int64_t> check_key_count(const Arguments& arguments, Action& action) {
  const std::optional<int64_t> count = parse_number(arguments[2], action);
  if (count && std::cmp_greater(*count, arguments.size() - 3)) {
    answer_error("ERR Number of keys can't be greater than number of args", action);
  } else if (count && *count < 0) {
    answer_error("ERR Number of keys can't be negative", action);
  }
  return is_error(action) ? std::nullopt : count;
}

bool check_script(std::string_view script, Action& action) {
  if (script.size() <= node::kScriptBytesMax) return true;
  answer_refusal("TOOBIG script of " + std::to_string(script.size()) + " bytes, at most " +
                     std::to_string(node::kScriptBytesMax),
                 action);
  return false;
}

}  // namespace

void request_call(std::initializer_list<std::string_view> words, node::Level write_level,
                  Connection& connection, Action& action) {
  node::CollectionWriter list;
  list.add(words);
  const std::string packed = list.take();
  const node::UnpackedWords unpacked(packed);
  request_command(*find_command(*words.begin()), unpacked.arguments(), write_level, connection,
                  action);
}

namespace handlers {

void call(const Arguments& arguments, Connection& connection, Action& action) {
  request_command(command_of(action), arguments, connection.write_level, connection, action);
}

void queue_question(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_words(arguments, 0, action)) return;
  request_step({}, node::pack_words(arguments, 0), true, {}, connection, action);
}

void eval(const Arguments& arguments, Connection& connection, Action& action) {
  constexpr size_t kShaBytes = 40;
  const Command& command = command_of(action);
  const bool is_function = command.name.starts_with("FCALL");
  const bool has_sha = command.name.contains("SHA");
  if (has_sha && arguments[1].size() != kShaBytes) return answer_error(node::kNoScript, action);
  if (is_function && !parse_integer(arguments[2]))
    return answer_error("ERR Bad number of keys provided", action);
  if (!check_key_count(arguments, action) || !check_script(arguments[1], action)) return;
  if (!check_words(arguments, 0, action)) return;
  const auto keys = checked_keys(command, arguments, action);
  if (!keys) return;
  pb::Step& step = request_step(*keys, node::pack_words(arguments, 2), command.reads(),
                                connection.write_level, connection, action);
  step.set_kind(pb::Step::SCRIPT);
  step.set_wants_value(true);
  if (is_function) return step.set_function(lower_case(arguments[1]));
  step.set_sha(has_sha ? lower_case(arguments[1]) : node::sha_of(arguments[1]));
  if (!has_sha) step.set_script(std::string(arguments[1]));
}

void script(const Arguments& arguments, Connection& /*connection*/, Action& action) {
  using Verb = node::ScriptRequest::Verb;
  const std::string what = lower_case(arguments[1].substr(0, 64));
  node::ScriptRequest asked{Verb::kFlush};
  if (what == "load") {
    if (arguments.size() != 3) return answer_wrong_arity("script|load", action);
    if (!check_script(arguments[2], action)) return;
    asked = {Verb::kLoad, {std::string(arguments[2])}};
  } else if (what == "exists") {
    if (arguments.size() < 3) return answer_wrong_arity("script|exists", action);
    asked.verb = Verb::kExists;
    for (size_t i = 2; i < arguments.size(); ++i)
      asked.words.push_back(lower_case(arguments[i].substr(0, 64)));
  } else if (what == "list") {
    if (arguments.size() != 2) return answer_wrong_arity("script|list", action);
    asked.verb = Verb::kList;
  } else if (what == "show") {
    if (arguments.size() != 3) return answer_wrong_arity("script|show", action);
    asked = {Verb::kShow, {lower_case(arguments[2].substr(0, 64))}};
  } else if (what == "kill") {
    return answer_error(kNotBusy, action);
  } else if (what != "flush") {
    return answer_refusal("ERR unknown subcommand '" + escaped(arguments[1], 64) +
                              "': torc knows SCRIPT LOAD EXISTS SHOW LIST FLUSH",
                          action);
  } else if (arguments.size() > 3 || (arguments.size() == 3 && !equals_word(arguments[2], "SYNC") &&
                                      !equals_word(arguments[2], "ASYNC"))) {
    return answer_error("ERR SCRIPT FLUSH only support SYNC|ASYNC option", action);
  }
  request(std::move(asked), Rendering::kReply, action);
}

}  // namespace handlers
}  // namespace torc::resp
