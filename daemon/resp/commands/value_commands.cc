// The general way of the commands on values (node/values/command_table.h), and scripts.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/lua/script.h"
#include "daemon/node/values/script_record.h"
#include "daemon/node/values/steps.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"
#include "placement/hash.h"

namespace torc::resp {
namespace {

// With what the step has to know of its client.
pb::AtomicStep step_for_client(pb::AtomicStep::Kind kind, std::string words,
                               Connection& connection) {
  pb::AtomicStep step;
  step.set_kind(kind);
  step.set_value(std::move(words));
  step.set_is_resp3(connection.protocol == Protocol::kResp3);
  if (connection.random == 0)
    connection.random = placement::hash_bytes(connection.info.remote, connection.info.id);
  step.set_seed(node::next_random(connection.random));
  if (const User* const user = connection.user.get()) {
    step.set_denies_read(!user->may_read);
    step.set_denies_write(!user->may_write);
    step.set_denies_channels(!user->may_use_all());
  }
  return step;
}

// By name, each once. Without a result the action holds the error.
std::optional<std::vector<std::string_view>> checked_keys(const Command& command,
                                                          const Arguments& arguments,
                                                          Action& action) {
  size_t bytes = 0;
  for (size_t i = 0; i < arguments.size(); ++i) bytes += arguments[i].size() + 1;
  if (bytes > Transaction::kBytesMax) {
    answer_refusal("TOOBIG the arguments have more than " +
                       std::to_string(Transaction::kBytesMax >> 20) + " MiB",
                   action);
    return std::nullopt;
  }
  std::vector<std::string_view> keys;
  for (const size_t i : command.keys_in(arguments)) {
    if (!check_key(arguments[i], action)) return std::nullopt;
    keys.push_back(arguments[i]);
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  if (keys.size() <= node::TransactionRequest::kKeysMax) return keys;
  answer_refusal("TOOBIG one step can have at most " +
                     std::to_string(node::TransactionRequest::kKeysMax) + " keys",
                 action);
  return std::nullopt;
}

// `is_blind`: the step replaces all its keys, whatever they hold.
void request_on_keys(const std::vector<std::string_view>& keys, pb::AtomicStep step, bool is_blind,
                     const Connection& connection, Action& action) {
  const node::Level level = step.is_read_only() ? node::Level() : connection.write_level;
  if (keys.size() == 1) {
    request(node::AtomicRequest{std::string(keys.front()), {}, level}, Rendering::kReply, action);
  } else {
    node::TransactionRequest transaction{.keys = {}, .command = {}, .level = level};
    for (const std::string_view key : keys)
      transaction.keys.push_back({std::string(key), !is_blind});
    request(std::move(transaction), Rendering::kReply, action);
    action.is_barrier = true;
  }
  *node::command_of(action.request)->add_steps() = std::move(step);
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

// Libraries send EVALSHA right behind the first EVAL of a script, which must not be overtaken.
bool is_new_script(const std::string& sha, Connection& connection) {
  constexpr size_t kRememberedMax = 32;
  std::vector<size_t>& known = connection.scripts;
  const size_t hash = std::hash<std::string>()(sha);
  if (std::ranges::count(known, hash) > 0) return false;
  if (known.size() == kRememberedMax) known.erase(known.begin());
  known.push_back(hash);
  return true;
}

}  // namespace

void request_call(const Arguments& arguments, Connection& connection, Action& action) {
  const Command& command = *find_command(arguments[0]);
  const auto keys = checked_keys(command, arguments, action);
  if (!keys) return;
  pb::AtomicStep step =
      step_for_client(pb::AtomicStep::CALL, node::pack_words(arguments), connection);
  step.set_is_read_only(!command.writes());
  step.set_wants_value(command.reads() || command.value->takes_elements);
  step.set_publishes(command.publishes());
  if (command.name == "SETBIT")
    step.set_number(std::max<int64_t>(parse_integer(arguments[2]).value_or(0) / 8, 0));
  // Such a read needs no leader: it is a GET, whose reply the session works out.
  if (keys->size() == 1 && command.reads() && !connection.transaction.is_open) {
    request_get(keys->front(), connection.read_level, Rendering::kCall, action);
    action.call = std::move(step);
    return;
  }
  const bool is_blind = command.handler == handlers::del || command.handler == handlers::mset;
  request_on_keys(*keys, std::move(step), is_blind, connection, action);
}

namespace handlers {

void call(const Arguments& arguments, Connection& connection, Action& action) {
  request_call(arguments, connection, action);
}

void eval(const Arguments& arguments, Connection& connection, Action& action) {
  constexpr size_t kShaBytes = 40;
  const Command& command = *find_command(arguments[0]);
  const bool has_text = !command.name.contains("SHA");
  if (!has_text && arguments[1].size() != kShaBytes) return answer_error(node::kNoScript, action);
  if (!check_key_count(arguments, action) || !check_script(arguments[1], action)) return;
  const auto keys = checked_keys(command, arguments, action);
  if (!keys) return;
  pb::AtomicStep step =
      step_for_client(pb::AtomicStep::SCRIPT, node::pack_words(arguments, 2), connection);
  step.set_is_read_only(command.reads());
  step.set_wants_value(true);
  step.set_sha(has_text ? node::sha_of(arguments[1]) : lower_case(arguments[1]));
  if (has_text) step.set_script(std::string(arguments[1]));
  action.is_barrier = has_text && is_new_script(step.sha(), connection);
  request_on_keys(*keys, std::move(step), false, connection, action);
}

void script(const Arguments& arguments, Connection& /*connection*/, Action& action) {
  using Verb = node::ScriptRequest::Verb;
  const std::string what = lower_case(arguments[1].substr(0, 64));
  node::ScriptRequest asked{Verb::kFlush};
  if (what == "load") {
    if (arguments.size() != 3) return answer_wrong_arity("script|load", action);
    if (!check_script(arguments[2], action)) return;
    if (const std::string flaw = node::flaw_of_script(arguments[2]); !flaw.empty())
      return answer_error(flaw, action);
    asked = {Verb::kLoad, {std::string(arguments[2])}};
  } else if (what == "exists") {
    if (arguments.size() < 3) return answer_wrong_arity("script|exists", action);
    asked.verb = Verb::kExists;
    for (size_t i = 2; i < arguments.size(); ++i)
      asked.words.push_back(lower_case(arguments[i].substr(0, 64)));
  } else if (what == "list") {
    if (arguments.size() != 2) return answer_wrong_arity("script|list", action);
    asked.verb = Verb::kList;
  } else if (what == "kill") {  // each ends at its limits
    return answer_error("NOTBUSY No scripts in execution right now.", action);
  } else if (what != "flush") {
    return answer_refusal("ERR unknown subcommand '" + escaped(arguments[1], 64) +
                              "': torc knows SCRIPT LOAD EXISTS LIST FLUSH",
                          action);
  } else if (arguments.size() > 3 || (arguments.size() == 3 && !equals_word(arguments[2], "SYNC") &&
                                      !equals_word(arguments[2], "ASYNC"))) {
    return answer_error("ERR SCRIPT FLUSH only support SYNC|ASYNC option", action);
  }
  request(std::move(asked), Rendering::kReply, action);
  action.is_barrier = true;
}

}  // namespace handlers
}  // namespace torc::resp
