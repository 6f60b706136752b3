// CLIENT LIST, KILL and UNBLOCK, and MONITOR, which are about the connections of the whole cluster.
#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

using Filter = pb::ClientFilter;
using Order = pb::ClientsOrder;

Filter& add_filter(Filter::Kind kind, Order& order, std::string_view text = {}) {
  Filter& filter = *order.add_filters();
  filter.set_kind(kind);
  filter.set_text(std::string(text));
  return filter;
}

// These return the error, if there is one. `next` is the first argument that is not yet read.
std::string read_client_ids(const Arguments& arguments, size_t& next, Filter& filter) {
  for (; next < arguments.size(); ++next) {
    const std::optional<int64_t> id = parse_integer(arguments[next]);
    if (!id) break;
    if (*id < 1) return "ERR client-id should be greater than 0";
    filter.add_numbers(static_cast<uint64_t>(*id));
  }
  std::ranges::sort(*filter.mutable_numbers());
  return filter.numbers().empty() ? "ERR syntax error" : "";
}

std::string read_filter_value(std::string_view value, Filter& filter) {
  const Filter::Kind kind = filter.kind();
  if (kind <= Filter::DB) {
    const std::string name = kind == Filter::DB ? "DB" : kind == Filter::IDLE ? "idle" : "maxage";
    const std::optional<int64_t> number = parse_integer(value);
    if (!number) return "ERR " + name + " is not an integer or out of range";
    if (kind != Filter::DB && *number < 1) return "ERR " + name + " should be greater than 0";
    if (kind == Filter::DB && (*number < 0 || *number >= node::kDatabases))
      return "ERR DB number should be between 0 and " + std::to_string(node::kDatabases - 1);
    filter.add_numbers(static_cast<uint64_t>(*number));
    return {};
  }
  constexpr std::array kTypes = {"normal", "pubsub", "primary", "master", "replica", "slave"};
  filter.set_text(kind == Filter::TYPE ? lower_case(value) : std::string(value));
  if (kind == Filter::TYPE && !std::ranges::contains(kTypes, filter.text()))
    return "ERR Unknown client type '" + escaped(value, 64) + "'";
  if (kind == Filter::FLAGS && value.find_first_not_of("OSMPxbtRBdcuAUreTIiEN") != value.npos)
    return "ERR Unknown flags found in the provided filter: " + escaped(value, 64);
  if (kind == Filter::CAPA && value.find_first_not_of('r') != value.npos)
    return "ERR Unknown capa found in the provided filter: " + escaped(value, 64);
  return {};
}

std::string read_client_filters(const Arguments& arguments, const Connection& caller,
                                Order& order) {
  // In the order of Filter::Kind.
  constexpr auto kNames = std::to_array<std::string_view>({"id", "maxage", "idle", "db", "type",
                                                           "user", "addr", "laddr", "ip", "name",
                                                           "lib-name", "lib-ver", "flags", "capa"});
  static_assert(kNames.size() == Filter::Kind_ARRAYSIZE);
  // Each is tried on every connection.
  constexpr int kFiltersMax = 64;
  bool skips_caller = order.verb() == Order::KILL;
  for (size_t next = 2; next < arguments.size();) {
    std::string name = lower_case(arguments[next++]);
    if (next == arguments.size() || order.filters_size() == kFiltersMax) return "ERR syntax error";
    if (name == "skipme") {
      skips_caller = equals_word(arguments[next], "YES");
      if (!equals_word(arguments[next++], "NO") && !skips_caller) return "ERR syntax error";
      continue;
    }
    const bool is_negated = name.starts_with("not-") && name != "not-maxage" && name != "not-idle";
    const auto* const known = std::ranges::find(kNames, name.erase(0, is_negated ? 4 : 0));
    if (known == kNames.end()) return "ERR syntax error";
    Filter& filter = add_filter(static_cast<Filter::Kind>(known - kNames.begin()), order);
    filter.set_is_negated(is_negated);
    std::string error = filter.kind() == Filter::ID ? read_client_ids(arguments, next, filter)
                                                    : read_filter_value(arguments[next++], filter);
    if (!error.empty()) return error;
  }
  if (skips_caller) {
    Filter& others = add_filter(Filter::ID, order);
    others.set_is_negated(true);
    others.add_numbers(caller.info.client_id());
  }
  return {};
}

void request_clients(node::ClientsRequest asked, Rendering rendering, const Connection& caller,
                     Action& action) {
  asked.order.set_caller(caller.info.client_id());
  asked.is_cluster_port = caller.info.is_cluster_port();
  request(std::move(asked), rendering, action);
  action.is_barrier = true;  // later commands neither show in the list, nor outlive the connection
}

}  // namespace

namespace handlers {

// [filter value ...]
void client_list(const Arguments& arguments, Connection& connection, Action& action) {
  node::ClientsRequest asked;
  const std::string error = read_client_filters(arguments, connection, asked.order);
  if (!error.empty()) return answer_error(error, action);
  if (connection.user && !connection.user->is_admin)
    add_filter(Filter::USER, asked.order, connection.user->name);
  request_clients(std::move(asked), Rendering::kVerbatim, connection, action);
}

// address | filter value ...
void client_kill(const Arguments& arguments, Connection& connection, Action& action) {
  node::ClientsRequest asked{.needs_one = arguments.size() == 3};
  asked.order.set_verb(Order::KILL);
  if (asked.needs_one) {
    add_filter(Filter::ADDR, asked.order, arguments[2]);
    return request_clients(std::move(asked), Rendering::kOk, connection, action);
  }
  const std::string error = read_client_filters(arguments, connection, asked.order);
  if (!error.empty()) return answer_error(error, action);
  request_clients(std::move(asked), Rendering::kNumber, connection, action);
}

// id [TIMEOUT | ERROR]
void client_unblock(const Arguments& arguments, Connection& connection, Action& action) {
  if (arguments.size() > 4) return answer_wrong_arity("client|unblock", action);
  const bool with_error = arguments.size() == 4 && equals_word(arguments[3], "ERROR");
  if (arguments.size() == 4 && !with_error && !equals_word(arguments[3], "TIMEOUT"))
    return answer_error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR", action);
  const std::optional<int64_t> id = parse_number(arguments[2], action);
  if (!id) return;
  node::ClientsRequest asked;
  asked.order.set_verb(with_error ? Order::UNBLOCK_WITH_ERROR : Order::UNBLOCK);
  add_filter(Filter::ID, asked.order).add_numbers(static_cast<uint64_t>(*id));
  request_clients(std::move(asked), Rendering::kNumber, connection, action);
}

void monitor(const Arguments& /*arguments*/, Connection& connection, Action& action) {
  request(node::SubscribeRequest{node::SubscribeRequest::Verb::kAdd,
                                 node::TopicKind::kMonitor,
                                 connection.protocol,
                                 {""},
                                 client_of(connection)},
          Rendering::kReply, action);
  action.is_barrier = true;
}

}  // namespace handlers
}  // namespace torc::resp
