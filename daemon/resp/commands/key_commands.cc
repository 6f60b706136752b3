// The commands on keys and their values.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "daemon/node/values/numbers.h"
#include "daemon/resp/atomic_form.h"
#include "daemon/resp/commands.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"
#include "storage/key_codec.h"

namespace torc::resp {
namespace {

void request_each_key(Rendering part, Rendering end, Action::Part request, Action& action) {
  action.kind = Action::Kind::kEachKey;
  action.rendering = part;
  action.end = end;
  action.part = request;
  action.keys.clear();
  action.next_key = 1;
}

// Of a key that is named several times, only the last value is written. Writes to one key run one
// after another, so a thousand of them would take a thousand syncs. The keys are sorted, since a
// table would be slow for those that were chosen for their hashes.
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

// Of a read that decides what is written. One owner with a wrong time must not make a majority
// store a key that has expired.
node::Level read_level_before(node::Level write, node::Level read) {
  using node::Level;
  const bool may_be_few = read.kind == Level::kOne || read.kind == Level::kCount;
  if (!may_be_few || write.kind == Level::kOne || write.kind == Level::kSloppy) return read;
  if (write.kind != Level::kCount) return {Level::kQuorum};
  return read.count > write.count ? read : write;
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

node::PutRequest put_of(std::string_view key, pb::AtomicStep step, const Connection& connection) {
  node::PutRequest put;
  put.key = key;
  put.value = std::move(*step.mutable_value());
  put.level = connection.write_level;
  if (step.has_expires_in_ms()) put.expires_in_ms = step.expires_in_ms();
  if (step.has_expires_at_ms()) put.expires_at_ms = step.expires_at_ms();
  return put;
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
  action.request = as_its_level_wants(node::GetRequest{std::string(key), level, wanted});
}

void request_put(node::PutRequest put, Rendering rendering, Action& action) {
  action.kind = Action::Kind::kRequest;
  action.rendering = rendering;
  action.request = as_its_level_wants(std::move(put));
}

void request_read_then_write(Pipeline::ReadThenWrite command, Rendering rendering, Action& action) {
  action.rendering = rendering;
  if (command.put.level.kind == node::Level::kLinear) {
    action.kind = Action::Kind::kRequest;
    action.request = atomic_form(std::move(command), rendering);
  } else {
    action.kind = Action::Kind::kReadThenWrite;
    command.read_level = read_level_before(command.put.level, command.read_level);
    action.read_then_write = std::move(command);
  }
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

node::Request part_request(const Action& action, const Arguments& arguments, size_t part,
                           const Connection& connection) {
  const size_t i = action.keys[part];
  if (action.part == Action::Part::kWatch)
    return node::GetRequest{std::string(arguments[i]), {}, node::ValueKind::kAny};
  if (action.part == Action::Part::kGet) {
    const bool counts_only = action.rendering == Rendering::kPartFound;
    return as_its_level_wants(
        node::GetRequest{std::string(arguments[i]), connection.read_level,
                         counts_only ? node::ValueKind::kAny : node::ValueKind::kPlain});
  }
  node::PutRequest put;
  put.key = arguments[i];
  put.level = connection.write_level;
  if (action.part == Action::Part::kSet) {
    put.value = arguments[i + 1];
  } else {
    put.tombstone = true;
  }
  return as_its_level_wants(std::move(put));
}

namespace handlers {

void get(const Arguments& arguments, Connection& connection, Action& action) {
  request_get(arguments[1], connection.read_level, Rendering::kValue, action);
}

void getrange(const Arguments& arguments, Connection& connection, Action& action) {
  const std::optional<int64_t> first = parse_number(arguments[2], action);
  const std::optional<int64_t> last = parse_number(arguments[3], action);
  if (!first || !last) return;
  action.range = {*first, *last};
  request_get(arguments[1], connection.read_level, Rendering::kRange, action);
}

void strlen(const Arguments& arguments, Connection& connection, Action& action) {
  request_get(arguments[1], connection.read_level, Rendering::kLength, action);
}

void type(const Arguments& arguments, Connection& connection, Action& action) {
  request_get(arguments[1], connection.read_level, Rendering::kType, action, node::ValueKind::kAny);
}

void set(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_key(arguments[1], action) || !check_value(arguments[2], action)) return;
  if (arguments.size() == 3) {
    node::PutRequest put;
    put.key = arguments[1];
    put.value = arguments[2];
    put.level = connection.write_level;
    return request_put(std::move(put), Rendering::kOk, action);
  }
  node::ParsedStep step = node::parse_set(arguments);
  if (!step || step->wants_value() || step->condition() != pb::AtomicStep::ALWAYS) {
    const Rendering rendering = step && step->wants_value() ? Rendering::kValue : Rendering::kOk;
    return request_step(arguments[1], std::move(step), rendering, connection, action);
  }
  const bool keeps_expiry = step->keeps_expiry();
  node::PutRequest put = put_of(arguments[1], *std::move(step), connection);
  if (!keeps_expiry) return request_put(std::move(put), Rendering::kOk, action);
  request_read_then_write({{}, connection.read_level, std::move(put)}, Rendering::kOk, action);
}

void setex(const Arguments& arguments, Connection& connection, Action& action) {
  if (!check_key(arguments[1], action) || !check_value(arguments[3], action)) return;
  node::ParsedStep step = node::parse_setex(arguments);
  if (!step) return answer_error(step.error(), action);
  request_put(put_of(arguments[1], *std::move(step), connection), Rendering::kOk, action);
}

void del(const Arguments& arguments, Connection&, Action& action) {
  if (!check_keys(arguments, 1, action)) return;
  request_each_key(Rendering::kPartExisted, Rendering::kEndCount, Action::Part::kDelete, action);
}

void exists(const Arguments& arguments, Connection&, Action& action) {
  if (!check_keys(arguments, 1, action)) return;
  request_each_key(Rendering::kPartFound, Rendering::kEndCount, Action::Part::kGet, action);
}

void mget(const Arguments& arguments, Connection&, Action& action) {
  if (!check_keys(arguments, 1, action)) return;
  request_each_key(Rendering::kPartValue, Rendering::kEndValues, Action::Part::kGet, action);
}

void mset(const Arguments& arguments, Connection&, Action& action) {
  if (arguments.size() % 2 == 0) {
    return answer_error("ERR wrong number of arguments for 'mset' command", action);
  }
  if (!check_keys(arguments, 2, action)) return;
  for (size_t i = 2; i < arguments.size(); i += 2) {
    if (!check_value(arguments[i], action)) return;
  }
  request_each_key(Rendering::kPartOk, Rendering::kEndOk, Action::Part::kSet, action);
}

}  // namespace handlers
}  // namespace torc::resp
