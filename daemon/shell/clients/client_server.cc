#include "daemon/shell/clients/client_server.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <iterator>
#include <ranges>
#include <string_view>
#include <utility>

#include "daemon/resp/held_bytes.h"
#include "daemon/shell/socket_address.h"
#include "daemon/shell/socket_options.h"

namespace torc::shell {
namespace {

// Whatever the rhythm of a client's commands, and however few each connection sends. Fibonacci
// hashing (Knuth, TAOCP vol. 3, 6.4).
constexpr bool is_one_in(uint64_t count, node::RequestId id) {
  return (id + node::connection_of(id)) * 0x9e3779b97f4a7c15 <= UINT64_MAX / count;
}

constexpr uint64_t kSweepMs = 250;
constexpr unsigned kUnsentBytesMax = 256 * 1024;  // one slice of a SocketWriter
constexpr std::string_view kTooMany = "-ERR max number of clients reached\r\n";
// How long the reads of one turn of the loop may hold up everything else; likewise each line of its
// flush.
constexpr uint64_t kTurnNsMax = 10'000'000;
// A client with more commands than these goes on in the line of the busy ones.
constexpr size_t kQuickCommandsMax = 4;
constexpr uint64_t kAheadWeightMs = 1000;       // see cut_off_heaviest()
constexpr uint64_t kInputWeightMsMax = 10'000;  // likewise
constexpr uint64_t kRefusalsLogged = 10;        // a second; strangers must not fill the log

// A socket that was reset has no address.
std::string client_at(const std::string& remote) {
  return remote == Address().to_string() ? "a client" : "client " + remote;
}

constexpr std::string_view kWrongPassword =
    "WRONGPASS invalid username-password pair or user is disabled.";
constexpr std::string_view kTooManyLogins = "BUSY too many clients are logging in, try again";

}  // namespace

ClientServer::ClientServer(uv_loop_t* loop, ReadBuffer& buffer, const ClientLimits& limits,
                           const ClientAccess& access, std::string version, unsigned number,
                           ClientTotals& totals, CommandSink& sink)
    : loop_(loop),
      buffer_(buffer),
      limits_(limits),
      access_(access),
      version_(std::move(version)),
      servers_(std::max(limits.threads, 1u)),
      strangers_max_(
          std::max<size_t>(std::min(limits.strangers_max, limits.clients_max / 2) / servers_, 1)),
      totals_(totals),
      sink_(sink),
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
  } while (last_id_ == kNoClient || connections_.contains(last_id_));
  std::unique_ptr<TlsChannel> tls;
  if (access_.tls) {
    tls = std::make_unique<TlsChannel>(access_.tls->context(), TlsChannel::Side::kServer);
  }
  auto connection = std::make_unique<ClientConnection>(
      std::move(socket), last_id_, version_, access_.accounts != nullptr, std::move(tls), buffer_,
      static_cast<ClientConnection::Owner&>(*this), stats_.by_command);
  if (!connection->start_reading()) return;
  ++stats_.accepted;
  ++totals_.connected;
  count_stranger(last_id_, *connection, connection->is_stranger());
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

void ClientServer::on_client_command(node::RequestId id, node::Request request) {
  ++stats_.commands;
  ++running_;
  if (is_one_in(kTimedEvery, id)) {
    const bool is_read = std::holds_alternative<node::GetRequest>(request);
    const bool is_write = std::holds_alternative<node::PutRequest>(request);
    if (is_read || is_write) {
      const auto& connection = *connections_.at(node::connection_of(id));
      timed_.emplace(id, Timed{is_read ? &stats_.reads : &stats_.writes, connection.command_of(id),
                               uv_hrtime()});
    }
  }
  sink_.on_command(id, std::move(request));
}

// Only by what this thread changes: a session and its connection must get the same answer.
bool ClientServer::is_crowded(size_t running, size_t submitted_bytes) const {
  const size_t if_all_alike = submitted_bytes * submitters_;
  if (std::min(submitted_bytes_, if_all_alike) * servers_ >= limits_.request_bytes_crowded)
    return true;
  const auto are_many = [this](size_t requests) {
    return requests >= limits_.running_crowded ||
           requests * reply_bytes_ >= limits_.reply_bytes_crowded;
  };
  return are_many(running_ * servers_) &&
         (running >= kShareMax || are_many(running * connections_.size() * servers_));
}

// Half of the memory is for those who come first, the other half for all in equal shares.
bool ClientServer::has_room_to_hold(size_t bytes) const {
  const size_t half = limits_.held_bytes_tight / 2;
  return totals_.held_bytes + bytes <= half || bytes * totals_.connected <= half;
}

void ClientServer::on_reply(node::RequestId id, node::Reply reply) {
  --running_;
  if (is_one_in(kTimedEvery, id)) {
    if (const auto timed = timed_.extract(id); !timed.empty()) {
      const uint64_t us = (uv_hrtime() - timed.mapped().since_ns) / 1000;
      timed.mapped().latency->add(us, kTimedEvery);
      stats_.latencies.at(timed.mapped().command).add(us, kTimedEvery);
    }
  }
  const auto at = connections_.find(node::connection_of(id));
  if (at == connections_.end()) return;
  reply_bytes_ = (reply_bytes_ * 63 + resp::replica_bytes_of(reply)) / 64;
  const bool is_large = at->second->on_reply(id, std::move(reply));
  if (is_large) count_held(*at->second);  // at once, not at the end of the turn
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
      if (totals_.held_bytes > limits_.held_bytes_tight) at->second->trim();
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
  read_bytes_ = 0;
  handshakes_.end_turn();
  serve(dirty_);
  serve(bulk_line_);
  serve(busy_line_);
  if (dirty_.empty() && bulk_line_.empty() && busy_line_.empty()) {
    uv_idle_stop(busy_.get());
  } else {
    uv_idle_start(busy_.get(), [](uv_idle_t*) {});
  }
  // One server at least holds more than its share.
  while (totals_.held_bytes > limits_.held_bytes_max &&
         held_bytes_ > limits_.held_bytes_max / servers_) {
    cut_off_heaviest();
  }
}

void ClientServer::stop(ClientStop step) {
  for (const auto& [id, connection] : connections_) connection->stop(step);
}

void ClientServer::count_held(ClientConnection& connection, bool is_open) {
  const node::ClientBytes now = is_open ? connection.answer_bytes_by_kind() : node::ClientBytes();
  const node::ClientBytes before = std::exchange(connection.counted_answers, now);
  totals_.answer_bytes += now.all - before.all;
  totals_.huge_bytes += now.huge - before.huge;
  totals_.prompt_bytes += now.prompt - before.prompt;
  const size_t bytes = is_open ? connection.held_bytes() : 0;
  held_bytes_ += bytes - connection.counted_bytes;
  totals_.held_bytes += bytes - connection.counted_bytes;
  connection.counted_bytes = bytes;
}

ClientServer::Connections::iterator ClientServer::end(Connections::iterator at) {
  at->second->tell_hang_up();
  on_client_submitted_bytes(at->second->submitted_bytes(), 0);
  count_held(*at->second, false);
  count_stranger(at->first, *at->second, false);
  if (at->second->is_logging_in()) {
    logins_->drop(at->first);
    note_failed_login(at->second->remote(), "its connection ended before the password was checked");
  }
  --totals_.connected;
  return connections_.erase(at);
}

void ClientServer::cut_off(Connections::iterator at, std::string_view why) {
  spdlog::warn("closed {}: clients hold {} MiB, and {}", client_at(at->second->remote()),
               totals_.held_bytes >> 20, why);
  end(at);
  ++stats_.cut_off;
}

// Each client is within its own limits, but many together may hold too much. Bytes count for as
// long as their client has stalled, or one that reads a large answer would go before many that read
// none. Likewise those go first who ask for more before they have their answers. Input counts
// for as long as it is held, or each new upload would go before many old and smaller ones.
void ClientServer::cut_off_heaviest() {
  const auto weight = [now_ms = uv_now(loop_)](const auto& entry) {
    const ClientConnection& connection = *entry.second;
    const auto age = [now_ms](uint64_t since_ms) { return since_ms != 0 ? now_ms - since_ms : 0; };
    const uint64_t ms = std::max(age(connection.stalled_since_ms()),
                                 std::min(age(connection.input_since_ms()), kInputWeightMsMax));
    const size_t bytes = connection.counted_bytes + connection.announced_bytes();
    return connection.counted_bytes == 0
               ? 0
               : bytes * (ms + (connection.asks_ahead() ? kAheadWeightMs : 1));
  };
  cut_off(std::ranges::max_element(connections_, {}, weight), "it holds most for longest");
}

// While memory is tight, a client that has stalled must not stand in the way of others.
void ClientServer::cut_off_slowest(uint64_t now_ms) {
  std::set<std::pair<uint64_t, uint32_t>> stalled;  // since when, and their ids
  for (const auto& [id, connection] : connections_) {
    const uint64_t since_ms = connection->stalled_since_ms();
    if (since_ms != 0 && since_ms + limits_.unsent_ms_max <= now_ms) stalled.emplace(since_ms, id);
  }
  for (const auto& [since_ms, id] : stalled) {
    if (totals_.held_bytes <= limits_.held_bytes_tight) return;
    cut_off(connections_.find(id), "it has stalled, or reads too slowly");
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

void ClientServer::sweep() {
  const uint64_t now_ms = uv_now(loop_);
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
  cut_off_slowest(now_ms);
  end_hung_up();
}

void ClientStats::add(const ClientStats& other) {
  accepted += other.accepted;
  refused += other.refused;
  cut_off += other.cut_off;
  strangers += other.strangers;
  wrong_passwords += other.wrong_passwords;
  commands += other.commands;
  connected += other.connected;
  held_bytes += other.held_bytes;
  reads.add(other.reads);
  writes.add(other.writes);
  for (size_t i = 0; i < by_command.size(); ++i) {
    by_command[i].requests += other.by_command[i].requests;
    by_command[i].errors += other.by_command[i].errors;
    by_command[i].hits += other.by_command[i].hits;
    by_command[i].misses += other.by_command[i].misses;
    latencies[i].add(other.latencies[i]);
  }
}

// ---- How a ClientServer has passwords checked, and ends the clients that do not log in.

std::optional<resp::LoginResult> ClientServer::on_client_login(uint32_t id, const std::string& user,
                                                               const std::string& password) {
  const std::string remote = connections_.at(id)->remote();
  const std::string host = remote.substr(0, remote.rfind(':'));
  if (resp::UserPtr known = access_.accounts->recall(user, password, host)) return known;
  if (logins_->add(id, host, user, password)) return std::nullopt;
  note_failed_login(remote, "too many are logging in");
  return std::unexpected(kTooManyLogins);
}

void ClientServer::on_login(uint32_t id, resp::UserPtr user) {
  const auto at = connections_.find(id);
  if (at == connections_.end()) return;
  if (user) user = access_.accounts->renewed(*user);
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
