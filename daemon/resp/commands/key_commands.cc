// GET, and the commands that become one request for each key if they cannot be one for all.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "daemon/node/values/numbers.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"
#include "storage/key_codec.h"

namespace torc::resp {
namespace {

// Weak levels promise no moment, and a transaction would need a majority.
bool may_be_whole(const Arguments& arguments, Action::Part part, const Connection& connection) {
  const size_t stride = part == Action::Part::kSet ? 2 : 1;
  const size_t keys = (arguments.size() - 1) / stride;
  const node::Level level =
      part == Action::Part::kGet ? connection.read_level : connection.write_level;
  const bool is_weak = level.kind == node::Level::kOne || level.kind == node::Level::kSloppy ||
                       (level.kind == node::Level::kCount && level.count == 1);
  if (keys == 1 || keys > node::TransactionRequest::kKeysMax || is_weak ||
      connection.transaction.is_open) {
    return false;
  }
  for (size_t i = 1 + stride; i < arguments.size(); i += stride) {
    if (arguments[i] != arguments[1]) return true;
  }
  return false;
}

void request_each_key(const Arguments& arguments, Rendering part, Rendering end,
                      Action::Part request, Connection& connection, Action& action) {
  if (may_be_whole(arguments, request, connection)) {
    handlers::call(arguments, connection, action);
    action.is_whole_first = !is_error(action);
    action.is_refused = false;
    action.answer.clear();
    if (action.is_whole_first && request == Action::Part::kGet) {
      auto& whole = std::get<node::TransactionRequest>(action.request);
      whole.level = connection.read_level;
      for (auto& key : whole.keys) key.needs_value = part == Rendering::kPartValue;
    }
  }
  action.kind = Action::Kind::kEachKey;
  action.rendering = part;
  action.end = end;
  action.part = request;
  action.keys.clear();
  action.next_key = 1;
}

// Of a key that is named several times, only the last value is written. Weak writes to one key run
// one after another, so a thousand of them would take a thousand syncs. The keys are sorted, since
// a table would be slow for those that were chosen for their hashes.
void drop_repeated(const Arguments& arguments, std::vector<size_t>& keys) {
  struct Named {
    size_t hash;  // compared first, since that is quick
    std::string_view key;
    size_t at;
  };
  std::vector<Named> named;
  named.reserve(keys.size());
  for (const size_t i : keys) {
    named.push_back({std::hash<std::string_view>()(arguments[i]), arguments[i], i});
  }
  std::ranges::sort(named, {},
                    [](const Named& one) { return std::tie(one.hash, one.key, one.at); });
  keys.clear();
  for (size_t i = 0; i < named.size(); ++i) {
    const bool is_last = i + 1 == named.size() || named[i].key != named[i + 1].key;
    if (is_last) keys.push_back(named[i].at);
  }
  std::ranges::sort(keys);
}

bool check_keys(const Arguments& arguments, size_t stride, Action& action) {
  for (size_t i = 1; i < arguments.size(); i += stride) {
    if (!check_key(arguments[i], action)) return false;
  }
  return true;
}

}  // namespace

bool check_key(std::string_view key, Action& action) {
  if (storage::is_reserved(key)) {
    answer_refusal("ERR keys that begin so are reserved for torc itself", action);
    return false;
  }
  if (key.size() <= node::kKeyBytesMax) return true;
  answer_refusal("TOOBIG key of " + std::to_string(key.size()) + " bytes, at most " +
                     std::to_string(node::kKeyBytesMax),
                 action);
  return false;
}

bool check_value(std::string_view value, Action& action, size_t other_bytes) {
  const size_t bytes = value.size() + other_bytes;
  if (bytes <= node::kValueBytesMax) return true;
  answer_refusal((other_bytes == 0 ? "TOOBIG value of " : "TOOBIG both values have ") +
                     std::to_string(bytes) + " bytes, at most " +
                     std::to_string(node::kValueBytesMax),
                 action);
  return false;
}

std::optional<int64_t> parse_number(std::string_view text, Action& action) {
  const std::optional<int64_t> number = parse_integer(text);
  if (!number) answer_error(node::kNotAnInteger, action);
  return number;
}

void request(node::Request asked, Rendering rendering, Action& action) {
  action.kind = Action::Kind::kRequest;
  action.rendering = rendering;
  action.request = std::move(asked);
}

void request_get(std::string_view key, node::Level level, Rendering rendering, Action& action,
                 node::ValueKind wanted) {
  if (!check_key(key, action)) return;
  action.kind = Action::Kind::kRequest;
  action.rendering = rendering;
  action.request = node::GetRequest{std::string(key), level, wanted};
}

bool name_next_keys(const Arguments& arguments, Action& action) {
  constexpr size_t kKeysAtOnce = 1024;
  const size_t step = action.part == Action::Part::kSet ? 2 : 1;
  action.keys.clear();
  while (action.next_key < arguments.size() && action.keys.size() < kKeysAtOnce) {
    action.keys.push_back(action.next_key);
    action.next_key += step;
  }
  if (action.part != Action::Part::kGet) drop_repeated(arguments, action.keys);
  return !action.keys.empty();
}

bool needs_parts(const Action& action, const node::Reply& reply) {
  if (const auto* const done = std::get_if<node::AtomicReply>(&reply))
    return action.part == Action::Part::kGet &&
           done->outcome.steps(0).error().starts_with("TOOBIG");
  const auto code = std::get<node::ErrorReply>(reply).code;
  // A transaction needs room on the disks, and a deletion is to make some.
  return code == node::ErrorReply::kTooBig ||
         (code == node::ErrorReply::kDiskFull && action.part == Action::Part::kDelete);
}

node::Request part_request(const Action& action, const Arguments& arguments, size_t part,
                           const Connection& connection) {
  const size_t i = action.keys[part];
  if (action.part == Action::Part::kWatch)
    return node::GetRequest{std::string(arguments[i]), {}, node::ValueKind::kAny};
  if (action.part == Action::Part::kGet) {
    const bool counts_only = action.rendering == Rendering::kPartFound;
    return node::GetRequest{std::string(arguments[i]), connection.read_level,
                            counts_only ? node::ValueKind::kAny : node::ValueKind::kPlain};
  }
  node::PutRequest put;
  put.key = arguments[i];
  put.level = connection.write_level;
  if (action.part == Action::Part::kSet) {
    put.value = arguments[i + 1];
  } else {
    put.tombstone = true;
  }
  return put;
}

namespace handlers {

void get(const Arguments& arguments, Connection& connection, Action& action) {
  if (connection.transaction.is_open) return call(arguments, connection, action);
  request_get(arguments[1], connection.read_level, Rendering::kValue, action);
}

void del(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_keys(arguments, 1, action)) return;
  request_each_key(arguments, Rendering::kPartExisted, Rendering::kEndCount, Action::Part::kDelete,
                   connection, action);
}

void exists(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_keys(arguments, 1, action)) return;
  request_each_key(arguments, Rendering::kPartFound, Rendering::kEndCount, Action::Part::kGet,
                   connection, action);
}

void mget(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_keys(arguments, 1, action)) return;
  request_each_key(arguments, Rendering::kPartValue, Rendering::kEndValues, Action::Part::kGet,
                   connection, action);
}

void mset(const Arguments& arguments, Connection& connection, Action& action) {
  if (arguments.size() % 2 == 0) {
    return answer_error("ERR wrong number of arguments for 'mset' command", action);
  }
  if (!check_keys(arguments, 2, action)) return;
  for (size_t i = 2; i < arguments.size(); i += 2) {
    if (!check_value(arguments[i], action)) return;
  }
  request_each_key(arguments, Rendering::kPartOk, Rendering::kEndOk, Action::Part::kSet, connection,
                   action);
}

}  // namespace handlers
}  // namespace torc::resp
