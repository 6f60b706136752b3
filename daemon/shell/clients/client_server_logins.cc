// How a ClientServer has passwords checked, and ends the clients that do not log in.
#include <iterator>
#include <ranges>
#include <string_view>
#include <utility>

#include "daemon/shell/clients/client_server.h"

namespace torc::shell {
namespace {

constexpr std::string_view kWrongPassword =
    "WRONGPASS invalid username-password pair or user is disabled.";
constexpr std::string_view kTooManyLogins = "BUSY too many clients are logging in, try again";

}  // namespace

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
