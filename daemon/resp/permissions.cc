#include "daemon/resp/permissions.h"

#include <numeric>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/values/key_events.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/tracking.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

constexpr size_t kQuotedBytesMax = 128;

bool refuse(const User& user, const Command& command, std::string_view right, Action& action) {
  answer_error("NOPERM '" + lower_case(command.name) + "' needs the right '" + std::string(right) +
                   "', which user '" + user.name + "' does not have",
               action);
  return false;
}

// The two slips in a users file that refuse every key.
std::string_view likely_cause(const User& user, std::string_view key) {
  if (user.keys.empty()) return ": the users file gives it no keys";
  uint64_t steps = 0;
  return node::any_matches(user.keys, "~" + std::string(key), steps)
             ? ": its pattern begins with ~, which the users file takes for a part of the key"
             : "";
}

// A pattern may be any: its subscriber gets only the messages that are for its user.
std::vector<size_t> channel_places(const Command& command, const Arguments& arguments) {
  size_t first = arguments.size();
  if (command.publishes()) return {1};
  if (command.name == "SUBSCRIBE" || command.name == "SSUBSCRIBE") first = 1;
  if (command.name == "PUBSUB" && lower_case(arguments[1]).ends_with("numsub")) first = 2;
  std::vector<size_t> places(arguments.size() - first);
  std::iota(places.begin(), places.end(), first);
  return places;
}

// Whether it begins or ends listening to a Sentinel, which takes no right. The other messages of
// its patterns reach only a user who may receive them; one with a star is meant for those.
bool is_for_sentinel(const Command& command, const Arguments& arguments) {
  if (command.handler != handlers::subscribe || arguments.size() < 2) return false;
  const bool has_patterns = command.name.starts_with('P');
  for (size_t i = 1; i < arguments.size(); ++i) {
    if (!has_patterns) {
      if (!node::is_sentinel_channel(arguments[i])) return false;
    } else if (arguments[i].size() <= node::kPatternBytesMax && !arguments[i].contains('*')) {
      const node::Glob pattern(arguments[i]);
      if (pattern.matches(node::kSwitchChannel) || pattern.matches(node::kDownChannel)) return true;
    }
  }
  return !has_patterns;
}

// A library runs with the rights of each caller, so it is not for a user with fewer keys to change.
bool may_use_libraries(const User& user, const Command& command, const node::ScriptRequest& asked,
                       Action& action) {
  using enum node::ScriptRequest::Verb;
  if (asked.change == pb::LibraryChange::FLUSH) {
    if (!user.may_flush) return refuse(user, command, "flush", action);
    if (asked.verb == kRemoveLibraries) return true;
  }
  const bool changes = asked.verb == kLoadLibrary || asked.verb == kRestoreLibraries ||
                       asked.verb == kRemoveLibraries;
  if (!changes && asked.verb != kDumpLibraries && !asked.with_code) return true;
  if (user.may_use_all() && (changes ? user.may_write : user.may_read)) return true;
  answer_error(changes ? "NOPERM libraries are changed only by users who may write all keys"
                       : "NOPERM the code of libraries is for users who may read all keys",
               action);
  return false;
}

}  // namespace

bool is_permitted(const User& user, const Command& command, const Arguments& arguments,
                  Action& action) {
  if (command.handler == handlers::flush ||
      ((command.handler == handlers::script || command.handler == handlers::function) &&
       equals_word(arguments[1], "FLUSH"))) {
    return user.may_flush || refuse(user, command, "flush", action);
  }
  if ((command.reads() || (command.group == "pubsub" && !command.publishes())) && !user.may_read) {
    return is_for_sentinel(command, arguments) || refuse(user, command, "read", action);
  }
  if ((command.writes() || command.publishes()) && !user.may_write) {
    return refuse(user, command, "write", action);
  }
  if (command.flags.starts_with("admin") && !user.is_admin) {
    return refuse(user, command, "admin", action);
  }
  if (command.handler == handlers::client && !user.is_admin &&
      (equals_word(arguments[1], "KILL") || equals_word(arguments[1], "UNBLOCK")))
    return refuse(user, command, "admin", action);
  // Its cursor can be any key, and shows which keys follow.
  if (command.handler == handlers::scan_all && !user.may_use_all()) {
    answer_error("NOPERM 'torc.scan' is for users who may use all keys: use SCAN", action);
    return false;
  }
  if (command.group == "scripting" && !user.may_read && !user.may_write)
    return refuse(user, command, "write", action);
  // A program may have put values into the text of a script.
  if (command.handler == handlers::script &&
      (equals_word(arguments[1], "LIST") || equals_word(arguments[1], "SHOW")) &&
      !(user.may_read && user.may_use_all())) {
    answer_error(
        "NOPERM 'script " + lower_case(arguments[1]) + "' is for users who may read all keys",
        action);
    return false;
  }
  const bool reads_log =
      (command.handler == handlers::slowlog || command.handler == handlers::commandlog) &&
      equals_word(arguments[1], "GET");
  if ((reads_log || command.handler == handlers::monitor) &&
      !(user.may_read && user.may_use_all())) {
    answer_error("NOPERM '" + lower_case(command.name) + (reads_log ? " get" : "") +
                     "' shows values, and is for users who may read all keys",
                 action);
    return false;
  }
  uint64_t steps = 0;
  for (const size_t i : command.group == "pubsub" ? channel_places(command, arguments)
                                                  : command.keys_in(arguments)) {
    if (steps > node::kUserStepsMax) {
      answer_error("TOOBIG the keys take too long to match with the patterns of user '" +
                       user.name + "': ask for fewer at once",
                   action);
      return false;
    }
    if (arguments[i].size() > node::kKeyBytesMax) {
      answer_error("TOOBIG " + node::long_key_error().message, action);
      return false;
    }
    if (command.group == "pubsub" && node::is_reserved_channel(arguments[i])) continue;
    if (node::any_matches(user.keys, arguments[i], steps)) continue;
    // Its subscriber hears only of its user's keys.
    if (command.name == "SUBSCRIBE" &&
        (arguments[i].starts_with(node::kKeyspacePrefix) ||
         arguments[i].starts_with(node::kKeyeventPrefix) || arguments[i] == kInvalidationChannel)) {
      continue;
    }
    answer_error("NOPERM user '" + user.name + "' may not use the " +
                     (command.group == "pubsub" ? "channel '" : "key '") +
                     escaped(arguments[i], kQuotedBytesMax) + "'" +
                     std::string(likely_cause(user, arguments[i])),
                 action);
    return false;
  }
  return true;
}

bool is_permitted(const User& user, const Command& command, Action& action) {
  if (command.handler == handlers::function && action.kind == Action::Kind::kRequest)
    return may_use_libraries(user, command, std::get<node::ScriptRequest>(action.request), action);
  const auto* const causal = action.kind == Action::Kind::kRequest
                                 ? std::get_if<node::CausalPutRequest>(&action.request)
                                 : nullptr;
  if (causal != nullptr && causal->is_oversize && !user.is_admin) {
    return refuse(user, command, "admin", action);
  }
  return !action.step.reveals || user.may_read || refuse(user, command, "read", action);
}

}  // namespace torc::resp
