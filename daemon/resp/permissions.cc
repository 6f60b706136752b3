#include "daemon/resp/permissions.h"

#include <string>
#include <string_view>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/words.h"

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

}  // namespace

bool is_permitted(const User& user, const Command& command, const Arguments& arguments,
                  Action& action) {
  if (command.flags.starts_with("readonly") && !user.may_read) {
    return refuse(user, command, "read", action);
  }
  if (command.flags.starts_with("write") && !user.may_write) {
    return refuse(user, command, "write", action);
  }
  if (command.flags.starts_with("admin") && !user.is_admin) {
    return refuse(user, command, "admin", action);
  }
  // Its cursor can be any key, and shows which keys follow.
  if (command.handler == handlers::scan_all && !user.may_use_all()) {
    answer_error("NOPERM 'torc.scan' is for users who may use all keys: use SCAN", action);
    return false;
  }
  if (command.first_key == 0) return true;
  const size_t end = command.last_key < 0
                         ? arguments.size() + 1 - static_cast<size_t>(-command.last_key)
                         : static_cast<size_t>(command.last_key) + 1;
  uint64_t steps = 0;
  for (auto i = static_cast<size_t>(command.first_key); i < end;
       i += static_cast<size_t>(command.key_step)) {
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
    if (node::any_matches(user.keys, arguments[i], steps)) continue;
    answer_error("NOPERM user '" + user.name + "' may not use the key '" +
                     escaped(arguments[i], kQuotedBytesMax) + "'" +
                     std::string(likely_cause(user, arguments[i])),
                 action);
    return false;
  }
  return true;
}

bool is_permitted(const User& user, const Command& command, Action& action) {
  const auto* const causal = action.kind == Action::Kind::kRequest
                                 ? std::get_if<node::CausalPutRequest>(&action.request)
                                 : nullptr;
  if (causal != nullptr && causal->is_oversize && !user.is_admin) {
    return refuse(user, command, "admin", action);
  }
  const bool shows_value =
      (action.kind == Action::Kind::kRequest || action.kind == Action::Kind::kReadThenWrite) &&
      (action.rendering == Rendering::kValue || action.rendering == Rendering::kSum ||
       action.rendering == Rendering::kFloatSum);
  return !shows_value || user.may_read || refuse(user, command, "read", action);
}

}  // namespace torc::resp
