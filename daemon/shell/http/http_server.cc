#include "daemon/shell/http/http_server.h"

#include <microhttpd.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <condition_variable>
#include <filesystem>
#include <list>
#include <mutex>
#include <optional>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "daemon/shell/socket_address.h"

namespace torc::shell {
namespace {

constexpr unsigned kIdleSecondsMax = 5;
// A connection that sends nothing waits in the kernel for so long, without a file.
constexpr int kSilentSecondsMax = 30;
constexpr int kListenBacklog = 4096;
// The library accepts some connections at once, and stops accepting at its limit.
constexpr size_t kSpareConnections = 16;

std::expected<int, std::string> listen_at(const Address& address) {
  const sockaddr_storage name = to_sockaddr(address);
  const int fd = socket(name.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int on = 1;
  if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
      setsockopt(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &kSilentSecondsMax, sizeof(int)) == 0 &&
      bind(fd, reinterpret_cast<const sockaddr*>(&name), sizeof name) == 0 &&
      listen(fd, kListenBacklog) == 0) {
    return fd;
  }
  const std::string why = std::generic_category().message(errno);
  if (fd >= 0) close(fd);
  return std::unexpected(why);
}

// Of "/path" or "http://host:port/path". A base URL that ends in a slash makes "//path".
std::string path_of(std::string_view target) {
  const size_t scheme = target.starts_with('/') ? std::string_view::npos : target.find("://");
  if (scheme != std::string_view::npos)
    target.remove_prefix(std::min(target.find('/', scheme + 3), target.size()));
  target.remove_prefix(std::min(target.find_first_not_of('/'), target.size()));
  return ("/" / std::filesystem::path(target)).lexically_normal().string();
}

Address client_of(MHD_Connection* connection) {
  const auto* const info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
  return from_sockaddr(info->client_addr);
}

std::string host_of(const Address& address) {
  const std::string text = address.to_string();
  return text.substr(0, text.rfind(':'));
}

std::string header_of(MHD_Connection* connection, const char* name) {
  const char* const value = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
  return value != nullptr ? value : "";
}

MHD_Result send_page(MHD_Connection* connection, HttpPage page) {
  MHD_Response* const response =
      MHD_create_response_from_buffer(page.body.size(), page.body.data(), MHD_RESPMEM_MUST_COPY);
  if (response == nullptr) return MHD_NO;
  MHD_add_response_header(response, "Content-Type", page.type);
  MHD_add_response_header(response, "Cache-Control", "no-store");
  MHD_add_response_header(response, "Connection", "close");
  if (page.code == MHD_HTTP_UNAUTHORIZED)
    MHD_add_response_header(response, "WWW-Authenticate", R"(Basic realm="torc", charset="UTF-8")");
  const MHD_Result queued = MHD_queue_response(connection, page.code, response);
  MHD_destroy_response(response);
  return queued;
}

}  // namespace

struct HttpServer::Impl {
  struct Connection {
    int fd = -1;
    bool is_cut = false;
    std::thread worker;  // until its page is sent
    HttpPage page;       // the worker's
  };

  static void on_connection(void* self, MHD_Connection* connection, void** context,
                            MHD_ConnectionNotificationCode code) {
    auto& connections = static_cast<Impl*>(self)->connections;
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
      Connection& opened = connections.emplace_back();
      opened.fd =
          MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
      *context = &opened;
      return static_cast<Impl*>(self)->make_room();
    }
    auto* const closed = static_cast<Connection*>(*context);
    if (closed->worker.joinable()) closed->worker.join();
    connections.remove_if([closed](const Connection& one) { return &one == closed; });
  }

  // Ends the oldest connection that waits for its client.
  void make_room() {
    const auto open = std::ranges::count(connections, false, &Connection::is_cut);
    if (std::cmp_less_equal(open, kConnectionsMax - kSpareConnections)) return;
    const auto oldest = std::ranges::find_if(
        connections, [](const Connection& one) { return !one.is_cut && !one.worker.joinable(); });
    oldest->is_cut = true;
    shutdown(oldest->fd, SHUT_RDWR);
  }

  // Called when the headers are there, so that no body is waited for; and again after a worker.
  static MHD_Result on_request(void* self, MHD_Connection* connection, const char* target,
                               const char* method, const char* /*version*/, const char* /*body*/,
                               size_t* /*body_bytes*/, void** /*context*/) {
    auto& own = *static_cast<Connection*>(
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context);
    if (own.worker.joinable()) {
      own.worker.join();
      return send_page(connection, std::move(own.page));
    }
    const Address client = client_of(connection);
    Answer answer = static_cast<Impl*>(self)->handler(
        {method, path_of(target), host_of(client), header_of(connection, "Authorization"),
         header_of(connection, "Host"), client.is_loopback()});
    if (auto* const page = std::get_if<HttpPage>(&answer))
      return send_page(connection, std::move(*page));
    return static_cast<Impl*>(self)->work(connection, own, std::get<1>(std::move(answer)));
  }

  MHD_Result work(MHD_Connection* connection, Connection& own, std::function<HttpPage()> task) {
    const std::lock_guard lock(mutex);
    if (is_stopping) return MHD_NO;
    try {
      own.worker = std::thread([this, connection, &own, run = std::move(task)] {
        own.page = run();
        const std::lock_guard done(mutex);  // and so after the connection was suspended
        MHD_resume_connection(connection);
        --working;
        idle.notify_one();
      });
    } catch (const std::system_error&) {  // the process may have no more threads
      return MHD_NO;
    }
    ++working;
    MHD_suspend_connection(connection);
    return MHD_YES;
  }

  Handler handler;
  MHD_Daemon* daemon = nullptr;
  std::list<Connection> connections;  // the oldest first; the server thread's own
  std::mutex mutex;
  std::condition_variable idle;
  size_t working = 0;
  bool is_stopping = false;
};

HttpServer::HttpServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

std::expected<std::unique_ptr<HttpServer>, std::string> HttpServer::open(const Address& address,
                                                                         Handler handler) {
  const auto fail = [&](const std::string& why) {
    return std::unexpected("cannot listen for HTTP on " + address.to_string() + ": " + why);
  };
  const auto listener = listen_at(address);
  if (!listener) return fail(listener.error());
  auto impl = std::make_unique<Impl>();
  impl->handler = std::move(handler);
  impl->daemon =
      MHD_start_daemon(MHD_USE_EPOLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME, 0, nullptr,
                       nullptr, &Impl::on_request, impl.get(), MHD_OPTION_LISTEN_SOCKET, *listener,
                       MHD_OPTION_NOTIFY_CONNECTION, &Impl::on_connection, impl.get(),
                       MHD_OPTION_CONNECTION_LIMIT, static_cast<unsigned>(kConnectionsMax),
                       MHD_OPTION_CONNECTION_TIMEOUT, kIdleSecondsMax, MHD_OPTION_END);
  if (impl->daemon == nullptr) return fail("the process has no thread or file left for it");
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(impl)));
}

HttpServer::~HttpServer() {
  // The library cannot stop while a connection is suspended.
  std::unique_lock lock(impl_->mutex);
  impl_->is_stopping = true;
  impl_->idle.wait(lock, [this] { return impl_->working == 0; });
  lock.unlock();
  MHD_stop_daemon(impl_->daemon);
}

}  // namespace torc::shell
