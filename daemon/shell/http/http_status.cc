#include "daemon/shell/http/http_status.h"

#include <civetweb.h>
#include <openssl/evp.h>
#include <spdlog/spdlog.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <optional>
#include <string_view>
#include <thread>

#include "daemon/shell/http/metrics_text.h"
#include "daemon/shell/http/page.h"
#include "daemon/shell/recent_log.h"
#include "daemon/shell/socket_address.h"

namespace torc::shell {
namespace {

using namespace std::chrono_literals;

// A loop that has not finished a turn for this long is stuck.
constexpr auto kAliveWithin = 5s;
constexpr auto kStatusWait = 2000ms;
constexpr auto kStopKnockEvery = 5ms;
// Each connection occupies one thread.
constexpr size_t kHttpThreads = 64;
constexpr const char* kRequestTimeoutMs = "5000";
// Silent connections wait there, too.
constexpr const char* kHttpBacklog = "4096";
constexpr const char* kPlain = "text/plain; charset=utf-8";

// The library's first error on this thread. It opens its listener on the caller's thread.
thread_local std::string first_message;

struct Page {
  int code = 200;
  const char* type = kPlain;
  std::string body;
};

Page refusal_page(int code) {
  if (code == 401) return {code, kPlain, "needs a user and its password\n"};
  if (code == 403)
    return {code, kPlain, "this needs the right 'read', and for the log the keys '*'\n"};
  return {code, kPlain, "too many requests at once, try again\n"};
}

Page page_of(StatusBoard& board, std::string_view method, std::string_view path) {
  if (method != "GET" && method != "HEAD")
    return {405, kPlain, "only GET and HEAD are answered here\n"};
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
  if (path == "/status") {
    auto status = board.ask_status(kStatusWait);
    if (!status) return {503, kPlain, status.error() + "\n"};
    return {200, "application/json", *std::move(status) + "\n"};
  }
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
  return {404, kPlain, "here are / /healthz /readyz /status /metrics /traffic /log\n"};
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

// Returns the page's code.
int send(mg_connection* connection, const Page& page) {
  mg_printf(
      connection,
      "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n%s"
      "Cache-Control: no-store\r\nConnection: close\r\n\r\n",
      page.code, mg_get_response_code_text(connection, page.code), page.type, page.body.size(),
      page.code == 401 ? "WWW-Authenticate: Basic realm=\"torc\", charset=\"UTF-8\"\r\n" : "");
  const char* const method = mg_get_request_info(connection)->request_method;  // null if malformed
  if (method == nullptr || std::string_view(method) != "HEAD")
    mg_write(connection, page.body.data(), page.body.size());
  return page.code;
}

HttpStatus& server_of(const mg_connection* connection) {
  return *static_cast<HttpStatus*>(mg_get_user_data(mg_get_context(connection)));
}

}  // namespace

HttpStatus::HttpStatus(const Address& address, StatusBoard& board,
                       std::shared_ptr<Accounts> accounts)
    : address_(address),
      board_(board),
      accounts_(std::move(accounts)),
      connections_(address, kHttpThreads) {}

bool HttpStatus::Quota::run(const std::string& host, const std::function<void()>& work) {
  std::unique_lock lock(mutex_);
  if (hosts_.size() >= all_max_ || hosts_.count(host) >= host_max_) return false;
  const auto entry = hosts_.insert(host);
  lock.unlock();
  work();
  lock.lock();
  hosts_.erase(entry);
  return true;
}

int HttpStatus::admit(const char* authorization, const std::string& host, bool shows_keys) {
  const auto credentials = credentials_of(authorization == nullptr ? "" : authorization);
  if (!credentials) return 401;
  const size_t colon = credentials->find(':');
  if (colon == std::string::npos) return 401;
  const std::string name = credentials->substr(0, colon);
  const std::string password = credentials->substr(colon + 1);
  resp::UserPtr user = accounts_->recall(name, password, host);
  if (!user) {
    if (!logins_.run(host, [&] { user = accounts_->check(name, password, host); })) {
      note_failed_login(host, "too many are logging in");
      return 503;
    }
    if (!user) note_failed_login(host, "wrong password");
  }
  if (!user) return 401;
  return user->may_read && (!shows_keys || user->may_use_all()) ? 200 : 403;
}

void HttpStatus::note_failed_login(const std::string& host, std::string_view why) {
  ++wrong_passwords_;
  const auto now = std::chrono::steady_clock::now();
  auto before = warned_at_.load();
  if (now - before < 1s || !warned_at_.compare_exchange_strong(before, now)) return;
  spdlog::warn("refused HTTP client {}: {}", host, why);
}

int HttpStatus::answer(mg_connection* connection) {
  HttpStatus& self = server_of(connection);
  // Else the library waits for the rest of a request's body, however slowly that comes.
  mg_disable_connection_keep_alive(connection);
  const mg_request_info* request = mg_get_request_info(connection);
  const std::string_view path = request->local_uri == nullptr ? "" : request->local_uri;
  const bool is_probe = path == "/healthz" || path == "/readyz";
  int code = is_probe || self.accounts_ == nullptr
                 ? 200
                 : self.admit(mg_get_header(connection, "Authorization"), request->remote_addr,
                              path == "/log");
  if (code != 200) return send(connection, refusal_page(code));
  const auto serve = [&] {
    code = send(connection, page_of(self.board_, request->request_method, path));
  };
  if (is_probe) {
    serve();
  } else if (!self.pages_.run(request->remote_addr, serve)) {
    code = send(connection, refusal_page(503));
  }
  return code;
}

std::expected<void, std::string> HttpStatus::check(const Address& address) {
  if (address.is_v4() || mg_check_feature(MG_FEATURES_IPV6) != 0) return {};
  return std::unexpected("cannot listen for HTTP on " + address.to_string() +
                         ": the library civetweb of this system was built without IPv6; give "
                         "--http an IPv4 address, like 127.0.0.1:" +
                         std::to_string(address.port));
}

std::expected<std::unique_ptr<HttpStatus>, std::string> HttpStatus::open(
    const Address& address, StatusBoard& board, std::shared_ptr<Accounts> accounts) {
  if (auto usable = check(address); !usable) return std::unexpected(std::move(usable.error()));
  std::unique_ptr<HttpStatus> http(new HttpStatus(address, board, std::move(accounts)));
  const std::string listen = address.to_string();
  const std::string threads = std::to_string(kHttpThreads);
  const char* options[] = {"listening_ports", listen.c_str(), "num_threads", threads.c_str(),
                           "request_timeout_ms", kRequestTimeoutMs, "listen_backlog", kHttpBacklog,
                           // Else a request for "http://host:port/path" gets no answer.
                           "enable_auth_domain_check", "no", nullptr};
  mg_callbacks callbacks{};
  callbacks.log_message = [](const mg_connection*, const char* message) {
    spdlog::debug("http: {}", message);
    if (first_message.empty()) first_message = message;
    return 1;
  };
  callbacks.init_connection = [](const mg_connection* connection, void** /*data*/) {
    server_of(connection).connections_.on_open();
    return 0;
  };
  callbacks.connection_close = [](const mg_connection* connection) {
    server_of(connection).connections_.before_close();
  };
  callbacks.connection_closed = [](const mg_connection* connection) {
    server_of(connection).connections_.after_close();
  };
  // A handler of paths would not see every request: none that asks for a WebSocket.
  callbacks.begin_request = answer;
  // The library's own error page repeats bytes of the request in its status line.
  callbacks.http_error = [](mg_connection* connection, int code, const char* /*message*/) {
    mg_disable_connection_keep_alive(connection);
    send(connection, {code, kPlain, "this request cannot be read\n"});
    return 0;
  };
  first_message.clear();
  http->server_ = mg_start(&callbacks, http.get(), options);
  if (http->server_ == nullptr) {
    return std::unexpected("cannot listen for HTTP on " + listen + ": " + first_message);
  }
  http->connections_.defer_silent();
  return http;
}

// The library checks its stop flag every two seconds, or when a connection arrives. So this makes a
// connection.
HttpStatus::~HttpStatus() {
  if (server_ == nullptr) return;
  connections_.stop_waiting();
  std::atomic<bool> stopped = false;
  std::thread stopper([&] {
    mg_stop(server_);
    stopped = true;
  });
  const sockaddr_storage address = to_sockaddr(address_);
  while (!stopped) {
    const int fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0) {
      // It need not be accepted.
      static_cast<void>(connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address));
      close(fd);
    }
    std::this_thread::sleep_for(kStopKnockEvery);
  }
  stopper.join();
}

}  // namespace torc::shell
