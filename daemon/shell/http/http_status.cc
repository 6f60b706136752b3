#include "daemon/shell/http/http_status.h"

#include <openssl/evp.h>
#include <spdlog/spdlog.h>
#include <strings.h>

#include <atomic>
#include <chrono>
#include <optional>
#include <string_view>

#include "daemon/shell/http/host_header.h"
#include "daemon/shell/http/metrics_text.h"
#include "daemon/shell/http/page.h"
#include "daemon/shell/recent_log.h"

namespace torc::shell {
namespace {

using namespace std::chrono_literals;

// A loop that has not finished a turn for this long is stuck.
constexpr auto kAliveWithin = 5s;
constexpr auto kStatusWait = 2000ms;
constexpr size_t kQuotedBytesMax = 260;  // a name of the DNS, and a port
constexpr const char* kPlain = "text/plain; charset=utf-8";
constexpr const char* kProbesOnlyWords =
    "only /healthz and /readyz are answered beyond loopback, since HTTP has no TLS here; "
    "torcd --insecure opens the other pages\n";

HttpPage refusal_page(int code) {
  if (code == 401) return {code, kPlain, "needs a user and its password\n"};
  if (code == 403)
    return {code, kPlain, "this needs the right 'read', and for the log the keys '*'\n"};
  return {code, kPlain, "too many requests at once, try again\n"};
}

HttpPage denial_page(int code) {
  return {code, kPlain, std::string(node::kLacksUsersWords) + "\n"};
}

HttpPage answer_page(StatusBoard& board, node::Request request) {
  auto json = board.ask(std::move(request), kStatusWait);
  if (board.is_denied()) return denial_page(403);  // the members' answers may have told of users
  if (!json) return {503, kPlain, json.error() + "\n"};
  return {200, "application/json", *std::move(json) + "\n"};
}

HttpPage page_of(StatusBoard& board, std::string_view method, std::string_view path,
                 const node::VisibleKeys& visible = {}) {
  if (method != "GET" && method != "HEAD")
    return {405, kPlain, "only GET and HEAD are answered here\n"};
  if (board.is_denied() && path != "/healthz") return denial_page(path == "/readyz" ? 503 : 403);
  // These pages show what the loop published last, which is old if it is stuck.
  const auto snapshot = board.snapshot();
  if (path == "/healthz" || path == "/readyz" || path == "/metrics" || path == "/traffic") {
    if (snapshot == nullptr) return {503, kPlain, "the daemon is starting\n"};
    if (!board.is_alive(kAliveWithin)) return {503, kPlain, "the daemon's event loop is stuck\n"};
  }
  if (path == "/healthz") return {200, kPlain, "ok\n"};
  if (path == "/readyz") {
    const node::NodeMetrics& node = snapshot->node;
    if (node.is_useful()) return {200, kPlain, "ready: " + node.service + "\n"};
    // Both reasons, since either can be the graver one.
    std::string why = node.ready ? "" : std::string(node.unready) + "\n";
    if (node.ready || node.partitions_unavailable > 0) why += node.service + "\n";
    return {503, kPlain, std::move(why)};
  }
  if (path == "/status") return answer_page(board, node::StatusRequest{});
  if (path == "/hotkeys") return answer_page(board, node::HotKeysRequest{visible});
  if (path == "/slowlog") return {200, "application/json", board.slowest_commands() + "\n"};
  if (path == "/metrics") {
    return {200, "text/plain; version=0.0.4; charset=utf-8",
            metrics_text(*snapshot, read_process_figures())};
  }
  if (path == "/traffic") return {200, "application/json", board.traffic() + "\n"};
  if (path == "/log") {
    std::string lines;
    for (const std::string& line : recent_log()->last_formatted()) lines += line;
    return {200, kPlain, std::move(lines)};
  }
  if (path == "/") return {200, "text/html; charset=utf-8", std::string(kPage)};
  return {404, kPlain,
          "here are / /healthz /readyz /status /metrics /traffic /hotkeys /slowlog /log\n"};
}

// "user:password" of a header like "Basic dXNlcjpwYXNzd29yZA==".
std::optional<std::string> credentials_of(std::string_view authorization) {
  constexpr std::string_view kBasic = "Basic ";
  constexpr size_t kBytesMax = 8 * 1024;
  if (authorization.size() < kBasic.size() || authorization.size() > kBytesMax) return std::nullopt;
  if (strncasecmp(authorization.data(), kBasic.data(), kBasic.size()) != 0) return std::nullopt;
  authorization.remove_prefix(kBasic.size());
  std::string text(authorization.size() / 4 * 3 + 3, '\0');
  const int size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                                   reinterpret_cast<const unsigned char*>(authorization.data()),
                                   static_cast<int>(authorization.size()));
  if (size < 3) return std::nullopt;
  text.resize(static_cast<size_t>(size) - (authorization.ends_with("==")  ? 2
                                           : authorization.ends_with("=") ? 1
                                                                          : 0));
  return text;
}

}  // namespace

std::shared_ptr<const void> HttpStatus::Quota::take(const std::string& host) {
  const std::lock_guard lock(mutex_);
  if (hosts_.size() >= all_max_ || hosts_.count(host) >= host_max_) return nullptr;
  return {this, [this, entry = hosts_.insert(host)](const void*) {
            const std::lock_guard done(mutex_);
            hosts_.erase(entry);
          }};
}

HttpServer::Answer HttpStatus::answer(const HttpRequest& request) {
  const bool is_probe = request.path == "/healthz" || request.path == "/readyz";
  const bool is_remote = !access_.is_public && !request.is_from_loopback;
  if (is_remote || !is_own_host(request.host_header, access_.names)) {
    // Before any login: a password must not be asked for over a network without TLS, nor for a
    // stranger's web page.
    if (!is_probe && is_remote) return HttpPage{403, kPlain, kProbesOnlyWords};
    if (!is_probe) {
      const std::string why =
          fmt::format("{:?} is no name of this daemon; use its address, or torcd --http-hosts NAME",
                      request.host_header.substr(0, kQuotedBytesMax));
      log_refusal(request.host, why);
      return HttpPage{403, kPlain, why + "\n"};
    }
    HttpPage page = page_of(board_, request.method, request.path);
    // The reasons name members.
    if (request.path == "/readyz" && page.code != 405)
      page.body = page.code == 200 ? "ready\n" : "not ready\n";
    return page;
  }
  if (is_probe) return serve(request);
  if (accounts_ == nullptr) return answer_without_users(request);
  const auto credentials = credentials_of(request.authorization);
  const size_t colon = credentials ? credentials->find(':') : std::string::npos;
  if (colon == std::string::npos) return refusal_page(401);
  const std::string name = credentials->substr(0, colon);
  const std::string password = credentials->substr(colon + 1);
  if (const auto user = accounts_->recall(name, password, request.host))
    return answer_user(request, user);
  auto place = logins_.take(request.host);
  if (place == nullptr) {
    note_failed_login(request.host, "too many are logging in");
    return refusal_page(503);
  }
  return [this, request, name, password, login = std::move(place)]() mutable {
    const resp::UserPtr user = accounts_->check(name, password, request.host);
    login.reset();
    if (!user) note_failed_login(request.host, "wrong password");
    HttpServer::Answer answer = answer_user(request, user);
    return answer.index() == 0 ? std::get<0>(std::move(answer)) : std::get<1>(answer)();
  };
}

HttpServer::Answer HttpStatus::answer_user(const HttpRequest& request, const resp::UserPtr& user) {
  if (!user) return refusal_page(401);
  if (request.path == "/slowlog" && !(user->is_admin && user->may_read && user->may_use_all())) {
    return HttpPage{
        403, kPlain,
        "the slow log shows values, and needs the rights 'admin' and 'read' and the keys '*'\n"};
  }
  const bool may_see = user->may_read && (request.path != "/log" || user->may_use_all());
  return may_see ? serve(request, resp::keys_of(user)) : refusal_page(403);
}

HttpServer::Answer HttpStatus::answer_without_users(const HttpRequest& request) {
  const bool shows_keys = request.path == "/hotkeys" || request.path == "/slowlog";
  if (shows_keys && access_.clients_need_certificate)
    return HttpPage{403, kPlain, "keys and commands are only for clients with a certificate\n"};
  if (shows_keys && access_.clients_are_local && !request.is_from_loopback)
    return HttpPage{403, kPlain, "keys and commands are only for clients on this machine\n"};
  return serve(request);
}

HttpServer::Answer HttpStatus::serve(const HttpRequest& request, node::VisibleKeys visible) {
  // The first two wait for the event loop, and the metrics read /proc.
  const bool is_slow =
      request.path == "/status" || request.path == "/hotkeys" || request.path == "/metrics";
  if (!is_slow) return page_of(board_, request.method, request.path);
  auto place = statuses_.take(request.host);
  if (place == nullptr) return refusal_page(503);
  return [this, request, keys = std::move(visible), held = std::move(place)] {
    return page_of(board_, request.method, request.path, keys);
  };
}

void HttpStatus::note_failed_login(const std::string& host, std::string_view why) {
  ++wrong_passwords_;
  log_refusal(host, why);
}

void HttpStatus::log_refusal(const std::string& host, std::string_view why) {
  const auto now = std::chrono::steady_clock::now();
  auto before = warned_at_.load();
  if (now - before < 1s || !warned_at_.compare_exchange_strong(before, now)) return;
  spdlog::warn("refused HTTP client {}: {}", host, why);
}

std::expected<std::unique_ptr<HttpStatus>, std::string> HttpStatus::open(
    const Address& address, StatusBoard& board, std::shared_ptr<Accounts> accounts,
    HttpAccess access) {
  std::unique_ptr<HttpStatus> http(new HttpStatus(board, std::move(accounts), std::move(access)));
  auto server = HttpServer::open(address, [status = http.get()](const HttpRequest& request) {
    return status->answer(request);
  });
  if (!server) return std::unexpected(std::move(server.error()));
  http->server_ = *std::move(server);
  return http;
}

}  // namespace torc::shell
