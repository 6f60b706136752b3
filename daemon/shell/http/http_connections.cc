#include "daemon/shell/http/http_connections.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <charconv>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "daemon/shell/socket_address.h"

namespace torc::shell {
namespace {

constexpr int kSilentSecondsMax = 30;
// A search for the sockets visits every open file. Fewer than the threads that no quota covers.
constexpr size_t kNewcomersPerSearch = 8;

// `get` is getsockname or getpeername. The default address if there is none.
Address end_of_socket(int fd, int (*get)(int, sockaddr*, socklen_t*)) {
  sockaddr_storage storage{};
  auto* const name = reinterpret_cast<sockaddr*>(&storage);
  socklen_t bytes = sizeof storage;
  return get(fd, name, &bytes) == 0 ? from_sockaddr(name) : Address();
}

// The socket of this process that listens at `listener`, and those that it has accepted.
std::vector<int> sockets_at(const Address& listener) {
  std::vector<int> sockets;
  std::error_code error;
  for (std::filesystem::directory_iterator file("/proc/self/fd", error), end; !error && file != end;
       file.increment(error)) {
    const std::string name = file->path().filename();
    int fd = -1;
    std::from_chars(name.data(), name.data() + name.size(), fd);
    const Address own = end_of_socket(fd, getsockname);
    if (own == listener || (listener.is_unspecified() && own.port == listener.port))
      sockets.push_back(fd);
  }
  return sockets;
}

}  // namespace

void HttpConnections::defer_silent() const {
  // The option means nothing to a socket that does not listen.
  for (const int fd : sockets_at(listener_))
    setsockopt(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &kSilentSecondsMax, sizeof kSilentSecondsMax);
}

void HttpConnections::on_open() {
  const std::lock_guard lock(mutex_);
  ++open_;
  ++newcomers_;
  if (open_ >= threads_ && newcomers_ >= kNewcomersPerSearch) stop_reading();
}

void HttpConnections::before_close() {
  mutex_.lock();
}

void HttpConnections::after_close() {
  --open_;
  mutex_.unlock();
}

void HttpConnections::stop_waiting() {
  const std::lock_guard lock(mutex_);
  if (open_ > 0) stop_reading();
}

void HttpConnections::stop_reading() {
  newcomers_ = 0;
  for (const int fd : sockets_at(listener_)) {
    const bool is_connected = static_cast<bool>(end_of_socket(fd, getpeername));
    if (is_connected) shutdown(fd, SHUT_RD);  // what has arrived can still be read
  }
}

}  // namespace torc::shell
