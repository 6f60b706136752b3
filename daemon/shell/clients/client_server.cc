#include "daemon/shell/clients/client_server.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <ranges>
#include <string_view>
#include <utility>

#include "daemon/node/base/interface/condition_table.h"
#include "daemon/resp/client_list.h"
#include "daemon/shell/socket_address.h"
#include "daemon/shell/socket_options.h"

namespace torc::shell {
namespace {

constexpr uint64_t kSweepMs = 250;
constexpr unsigned kUnsentBytesMax = 256 * 1024;  // one slice of a SocketWriter
constexpr std::string_view kTooMany = "-ERR max number of clients reached\r\n";
// How long the reads of one turn of the loop may hold up everything else; likewise each line of its
// flush.
constexpr uint64_t kTurnNsMax = 10'000'000;
// A client with more commands than these goes on in the line of the busy ones.
constexpr size_t kQuickCommandsMax = 4;
constexpr uint64_t kRefusalsLogged = 10;  // a second; strangers must not fill the log

// A socket that was reset has no address.
std::string client_at(const std::string& remote) {
  return remote == Address().to_string() ? "a client" : "client " + remote;
}

constexpr std::string_view kWrongPassword =
    "WRONGPASS invalid username-password pair or user is disabled.";
constexpr std::string_view kTooManyLogins = "BUSY too many clients are logging in, try again";

}  // namespace

ClientServer::ClientServer(uv_loop_t* loop, ReadBuffer& buffer, const ClientLimits& limits,
                           const ClientAccess& access, ServerFacts facts, unsigned number,
                           ClientTotals& totals, CommandSink& sink)
    : loop_(loop),
      buffer_(buffer),
      limits_(limits),
      access_(access),
      facts_(std::move(facts)),
      servers_(std::max(limits.threads, 1u)),
      strangers_max_(
          std::max<size_t>(std::min(limits.strangers_max, limits.clients_max / 2) / servers_, 1)),
      totals_(totals),
      sink_(sink),
      budget_(limits.budget, servers_),
      last_id_(number),
      busy_(make_handle(uv_idle_init, loop, this)),
      sweeper_(make_handle(uv_timer_init, loop, this)) {
  if (access_.accounts) {
    logins_ = std::make_unique<LoginQueue::Desk>(
        totals.logins, loop, access_.accounts,
        [this](uint32_t id, resp::UserPtr user) { on_login(id, std::move(user)); });
  }
  uv_timer_start(
      sweeper_.get(), [](uv_timer_t* timer) { static_cast<ClientServer*>(timer->data)->sweep(); },
      kSweepMs, kSweepMs);
}

ClientServer::~ClientServer() = default;

void ClientServer::add(UvHandle<uv_tcp_t> socket) {
  follow_denial();
  if (totals_.connected >= limits_.clients_max) {
    ++stats_.refused;
    on_client_refused(remote_address(socket.get()).to_string(), "too many clients are connected");
    std::string words(kTooMany);
    const uv_buf_t buffer = uv_buf_init(words.data(), static_cast<unsigned>(words.size()));
    uv_try_write(as_stream(socket.get()), &buffer, 1);
    return;
  }
  set_stream_options(socket.get(), limits_.stalled_ms_max);
  limit_unsent(socket.get(), kUnsentBytesMax);

  do {
    last_id_ = next_id(last_id_, servers_);
  } while (last_id_ == kNoClient || last_id_ == node::kInnerConnection ||
           connections_.contains(last_id_) || closed_.contains(last_id_));
  std::unique_ptr<TlsChannel> tls;
  if (access_.tls) {
    tls = std::make_unique<TlsChannel>(access_.tls->context(), TlsChannel::Side::kServer);
  }
  const bool needs_user = access_.accounts != nullptr || !facts_.denial.empty();
  auto connection = std::make_unique<ClientConnection>(
      std::move(socket), last_id_, facts_, needs_user, std::move(tls), buffer_,
      static_cast<ClientConnection::Owner&>(*this), budget_, stats_.by_command);
  if (!connection->start_reading()) return;
  ++stats_.accepted;
  ++totals_.connected;
  count_stranger(last_id_, *connection, connection->is_stranger());
  if (!access_.accounts) totals_.directory.set(last_id_, resp::kDefaultUser);
  connections_.emplace(last_id_, std::move(connection));
  if (strangers_.size() > strangers_max_) end_strangers();
}

void ClientServer::on_client_refused(const std::string& remote, std::string_view why) {
  const uint64_t second = uv_now(loop_) / 1000;
  if (second != refusals_second_) {
    if (refusals_ > kRefusalsLogged) {
      spdlog::warn("refused {} more clients like these", refusals_ - kRefusalsLogged);
    }
    refusals_second_ = second;
    refusals_ = 0;
  }
  if (++refusals_ <= kRefusalsLogged) spdlog::warn("refused {}: {}", client_at(remote), why);
}

void ClientServer::on_client_command(node::RequestId id, node::Request&& request) {
  sink_.on_command(id, std::move(request));
}

void ClientServer::on_reply(node::RequestId id, node::Reply&& reply, const node::TimeSpent& spent) {
  const auto* const message = std::get_if<node::MessageReply>(&reply);
  const auto at = connections_.find(node::connection_of(id));
  if (message != nullptr && message->publication->invalidation().source() != 0) {
    const pb::Invalidation& redirected = message->publication->invalidation();
    if (at == connections_.end() || at->second->has_stopped() || at->second->is_stranger() ||
        at->second->settings().user_name() != redirected.user()) {
      return sink_.on_command(node::first_request_of(redirected.source()),
                              node::TrackRequest{.verb = node::TrackRequest::Verb::kBroken,
                                                 .redirect = node::connection_of(id)});
    }
  }
  if (at != connections_.end()) return at->second->on_reply(id, std::move(reply), spent);
  if (message == nullptr) on_reply_to_closed(node::connection_of(id));
}

void ClientServer::on_reply_to_closed(uint32_t id) {
  const auto at = closed_.find(id);
  if (at == closed_.end() || --at->second.requests > 0) return;
  budget_.running -= at->second.leftovers.running;
  closed_.erase(at);
}

SelectedClients ClientServer::select(const pb::ClientsOrder& order) {
  using Order = pb::ClientsOrder;
  using enum node::UnblockRequest::Verb;
  SelectedClients selected;
  for (const auto& [id, connection] : connections_) {
    if (!resp::is_selected(connection->settings(), order)) continue;
    if (order.verb() == Order::LIST) {
      selected.emplace(id, resp::client_line(connection->settings()));
    } else if (order.verb() == Order::KILL) {
      selected.emplace(id, "");
    } else if (connection->is_blocked()) {
      selected.emplace(id, "");
      sink_.on_command(
          node::first_request_of(kNoClient),
          node::UnblockRequest{order.verb() == Order::UNBLOCK ? kTimeout : kError, id});
    }
  }
  if (order.verb() != Order::KILL) return selected;
  for (const uint32_t id : selected | std::views::keys) {
    const auto at = connections_.find(id);
    if (at->second->settings().info.client_id() == order.caller()) {
      at->second->stop(ClientStop::kFinish);
    } else {
      end(at);
    }
  }
  return selected;
}

bool ClientServer::has_time() {
  const uint64_t now_ns = uv_hrtime();
  if (!began_ns_) began_ns_ = now_ns;
  return now_ns - *began_ns_ <= kTurnNsMax;
}

void ClientServer::serve(std::vector<uint32_t>& line) {
  const bool is_busy_line = &line == &busy_line_;
  flushing_.swap(line);
  began_ns_.reset();
  for (auto next = flushing_.begin(); next != flushing_.end(); ++next) {
    // Those that are not reached come first in the next turn.
    if (!has_time()) {
      line.insert(line.begin(), next, flushing_.end());
      break;
    }
    const uint32_t id = *next;
    const auto at = connections_.find(id);
    if (at == connections_.end()) continue;
    if (!is_busy_line && at->second->has_backlog()) {
      busy_line_.push_back(id);
    } else if (&line == &dirty_ && at->second->has_bulk_output()) {
      bulk_line_.push_back(id);
    } else if (at->second->flush(is_busy_line ? resp::Session::kAllCommands : kQuickCommandsMax)) {
      if (budget_.is_tight()) at->second->trim();
      count_held(*at->second);
      count_stranger(id, *at->second, at->second->is_stranger());
    } else {
      end(at);
    }
  }
  flushing_.clear();
  began_ns_.reset();
}

void ClientServer::flush() {
  follow_denial();
  read_bytes_ = 0;
  handshakes_.end_turn();
  serve(dirty_);
  serve(bulk_line_);
  serve(busy_line_);
  budget_.grant();
  if (dirty_.empty() && bulk_line_.empty() && busy_line_.empty()) {
    uv_idle_stop(busy_.get());
  } else {
    uv_idle_start(busy_.get(), [](uv_idle_t*) {});
  }
}

void ClientServer::stop(ClientStop step) {
  for (const auto& [id, connection] : connections_) connection->stop(step);
}

void ClientServer::count_held(ClientConnection& connection, bool is_open) {
  const size_t bytes = is_open ? connection.held_bytes() : 0;
  const size_t backlog_bytes = is_open ? connection.backlog_bytes() : 0;
  const size_t buffer_bytes = bytes - std::min(bytes, connection.permitted_bytes() + backlog_bytes);
  budget_.backlog_bytes = totals_.backlog_bytes +=
      backlog_bytes - std::exchange(connection.counted_backlog_bytes, backlog_bytes);
  totals_.held_bytes += bytes - std::exchange(connection.counted_bytes, bytes);
  budget_.buffer_bytes = totals_.buffer_bytes +=
      buffer_bytes - std::exchange(connection.counted_buffer_bytes, buffer_bytes);
}

ClientServer::Connections::iterator ClientServer::end(Connections::iterator at) {
  at->second->cancel_blocked();
  if (const size_t requests = at->second->running(); requests > 0)
    closed_.emplace(at->first, Closed{requests, at->second->take_leftovers()});
  if (at->second->has_subscribed()) {
    sink_.on_command(node::first_request_of(at->first),
                     node::SubscribeRequest{node::SubscribeRequest::Verb::kClose});
  }
  count_held(*at->second, false);
  count_stranger(at->first, *at->second, false);
  if (at->second->is_logging_in()) {
    logins_->drop(at->first);
    note_failed_login(at->second->remote(), "its connection ended before the password was checked");
  }
  if (at->second->overflowed()) {
    spdlog::warn("closed {}: too many messages or replies wait for it to read them",
                 client_at(at->second->remote()));
    ++stats_.cut_off;
  }
  totals_.directory.erase(at->first);
  --totals_.connected;
  const auto next = connections_.erase(at);
  budget_.buffer_bytes = totals_.buffer_bytes;  // it may have been the last to keep some messages
  return next;
}

void ClientServer::refuse_backlogs(uint64_t now_ms) {
  std::set<std::pair<size_t, uint32_t>, std::greater<>> stuck;  // their bytes, and their ids
  for (const auto& [id, connection] : connections_) {
    const uint64_t since_ms = connection->backlog_stuck_since_ms();
    if (since_ms != 0 && since_ms + limits_.evicted_after_ms <= now_ms)
      stuck.emplace(connection->backlog_bytes(), id);
  }
  for (const uint32_t id : stuck | std::views::values) {
    ClientConnection& connection = *connections_.at(id);
    if (!connection.is_backlog_full()) return;
    connection.refuse_backlog();
    count_held(connection);
    ++stats_.cut_off;
  }
}

void ClientServer::evict(uint64_t now_ms) {
  const auto awaited_bytes = [this](const ClientConnection& connection) {
    return connection.contended_bytes() +
           (budget_.is_tight() ? connection.counted_buffer_bytes + connection.message_bytes() : 0);
  };
  std::set<std::pair<size_t, uint32_t>, std::greater<>> stalled;  // their bytes, and their ids
  for (const auto& [id, connection] : connections_) {
    const uint64_t since_ms = connection->stalled_since_ms();
    if (since_ms != 0 && since_ms + limits_.evicted_after_ms <= now_ms)
      stalled.emplace(awaited_bytes(*connection), id);
  }
  for (const auto& [bytes, id] : stalled) {
    budget_.grant();
    const auto at = connections_.find(id);
    if (awaited_bytes(*at->second) == 0) continue;
    spdlog::warn("closed {}: it has stalled, or is too slow, and holds {} KiB that others wait for",
                 client_at(at->second->remote()), bytes >> 10);
    end(at);
    ++stats_.cut_off;
  }
}

// Such a client needs no socket of its own any more, so one could take all places. The newest go
// first: the others have done more of their work.
void ClientServer::end_hung_up() {
  if (totals_.connected <= limits_.clients_max / 2) return;
  std::vector<uint32_t> ids;
  for (const auto& [id, connection] : connections_) {
    if (connection->has_hung_up()) ids.push_back(id);
  }
  std::ranges::sort(ids);
  for (; ids.size() > 1 + limits_.clients_max / kHungUpShare / servers_; ids.pop_back()) {
    const auto at = connections_.find(ids.back());
    on_client_refused(at->second->remote(), "too many have hung up before their answers");
    ++stats_.refused;
    end(at);
  }
}

void ClientServer::measure_rate(uint64_t now_ms) {
  if (now_ms - measured_ms_ < 1000) return;
  const uint64_t commands = resp::totals_of(stats_.by_command).all.requests;
  stats_.commands_per_second = (commands - std::exchange(measured_commands_, commands)) * 1000 /
                               (now_ms - std::exchange(measured_ms_, now_ms));
}

void ClientServer::sweep() {
  const uint64_t now_ms = uv_now(loop_);
  measure_rate(now_ms);
  end_strangers();
  if (access_.accounts &&
      std::exchange(users_read_, access_.accounts->times_read()) != users_read_) {
    renew_users();
  }
  for (auto at = connections_.begin(); at != connections_.end();) {
    ClientConnection& connection = *at->second;
    const bool is_broken = !connection.on_time();
    count_held(connection);
    const bool over = connection.is_drained(limits_.drain_ms_max);
    const uint64_t since_ms = connection.unanswered_since_ms();
    const bool may_be_gone = since_ms != 0 && now_ms - since_ms > limits_.stalled_ms_max;
    if (may_be_gone)
      on_client_refused(connection.remote(), "it has hung up, and its command takes too long");
    const bool yields_login =
        connection.is_logging_in() && connection.has_hung_up() && !logins_->hang_up(at->first);
    at = is_broken || over || may_be_gone || yields_login ? end(at) : std::next(at);
  }
  refuse_backlogs(now_ms);
  evict(now_ms);
  end_hung_up();
}

void ClientStats::add(const ClientStats& other) {
  accepted += other.accepted;
  refused += other.refused;
  cut_off += other.cut_off;
  strangers += other.strangers;
  wrong_passwords += other.wrong_passwords;
  received_bytes += other.received_bytes;
  sent_bytes += other.sent_bytes;
  commands_per_second += other.commands_per_second;
  connected += other.connected;
  held_bytes += other.held_bytes;
  for (size_t i = 0; i < by_command.size(); ++i) by_command[i].add(other.by_command[i]);
}

// ---- How a ClientServer has passwords checked, and ends the clients that do not log in.

std::optional<resp::LoginResult> ClientServer::on_client_login(uint32_t id, const std::string& user,
                                                               const std::string& password) {
  const std::string remote = connections_.at(id)->remote();
  const std::string host = remote.substr(0, remote.rfind(':'));
  if (resp::UserPtr known = access_.accounts->recall(user, password, host)) {
    totals_.directory.set(id, known->name);
    return known;
  }
  if (logins_->add(id, host, user, password)) return std::nullopt;
  note_failed_login(remote, "too many are logging in");
  return std::unexpected(kTooManyLogins);
}

void ClientServer::on_login(uint32_t id, resp::UserPtr user) {
  const auto at = connections_.find(id);
  if (at == connections_.end()) return;
  if (user) user = access_.accounts->renewed(*user);
  if (user) totals_.directory.set(id, user->name);
  if (user) return at->second->on_login(std::move(user));
  note_failed_login(at->second->remote(), "wrong password");
  at->second->on_login(std::unexpected(kWrongPassword));
}

// A password that was right before passes at once, so any other outcome answers a guess.
void ClientServer::note_failed_login(const std::string& remote, std::string_view why) {
  ++stats_.wrong_passwords;
  on_client_refused(remote, why);
}

// The users' file was read again.
void ClientServer::renew_users() {
  for (auto at = connections_.begin(); at != connections_.end();) {
    const resp::UserPtr user = at->second->user();
    resp::UserPtr renewed = user ? access_.accounts->renewed(*user) : nullptr;
    const bool is_gone = user && (!renewed || !at->second->set_user(std::move(renewed)));
    at = is_gone ? end(at) : std::next(at);
  }
}

void ClientServer::follow_denial() {
  const bool is_denied = totals_.is_denied;
  const bool was_denied = !facts_.denial.empty();
  if (is_denied == was_denied) return;
  facts_.denial = is_denied ? std::string("DENIED ") + node::kLacksUsersWords : "";
  for (const auto& [id, connection] : connections_) {
    connection->cancel_blocked();
    connection->stop(ClientStop::kFinish);
  }
}

void ClientServer::count_stranger(uint32_t id, ClientConnection& connection, bool is_stranger) {
  const uint64_t since_ms = connection.stranger_since_ms;
  if (is_stranger == (since_ms != 0)) return;
  connection.stranger_since_ms = is_stranger ? uv_now(loop_) + 1 : 0;
  if (is_stranger) {
    strangers_.emplace(connection.stranger_since_ms, id);
  } else {
    strangers_.erase({since_ms, id});
  }
}

void ClientServer::end_strangers() {
  while (!strangers_.empty()) {
    const auto [since_ms, oldest] = *strangers_.begin();
    const bool is_late = uv_now(loop_) > since_ms + limits_.stranger_ms_max;
    if (!is_late && strangers_.size() <= strangers_max_) return;
    ++stats_.strangers;
    end(connections_.find(is_late ? oldest : stranger_to_end()));
  }
}

// Silent connections cost their sender nothing, so they must not displace one whose password is
// being checked. Only half are spared, or guesses would displace each new connection.
uint32_t ClientServer::stranger_to_end() const {
  for (const auto& [since_ms, id] : strangers_ | std::views::take(strangers_max_ / 2 + 1)) {
    if (!connections_.at(id)->is_logging_in()) return id;
  }
  return strangers_.begin()->second;
}

}  // namespace torc::shell
