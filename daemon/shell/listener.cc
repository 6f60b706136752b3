#include "daemon/shell/listener.h"

#include <netinet/in.h>
#include <spdlog/spdlog.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "daemon/shell/socket_address.h"

namespace torc::shell {
namespace {

// So many in a turn, and more after a long one: else the backlog would fill while turns are long.
constexpr uint64_t kAcceptedAtOnce = 32;
constexpr uint64_t kAcceptedPerMs = 4;
constexpr uint64_t kAcceptedMax = 256;
constexpr uint64_t kPauseAfterErrorMs = 100;

}  // namespace

std::expected<std::unique_ptr<Listener>, std::string> Listener::open(
    uv_loop_t* loop, const Address& address, const std::string& whom, int backlog,
    std::function<void(uv_os_sock_t)> on_connection) {
  std::unique_ptr<Listener> listener(new Listener(loop, std::move(on_connection)));
  if (const int error = listener->listen(address, backlog); error != 0) {
    return std::unexpected(
        socket_error(("cannot listen for " + whom + " on").c_str(), address, error));
  }
  return listener;
}

Listener::~Listener() {
  poll_.reset();  // before its socket
  if (socket_ >= 0) ::close(socket_);
}

int Listener::listen(const Address& address, int backlog) {
  sockaddr_storage storage = to_sockaddr(address);
  auto* const name = reinterpret_cast<sockaddr*>(&storage);
  socklen_t bytes = sizeof storage;
  socket_ = ::socket(storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const auto set = [this](int level, int option, int value) {
    return ::setsockopt(socket_, level, option, &value, sizeof value) == 0;
  };
  if (socket_ < 0 || !set(SOL_SOCKET, SO_REUSEADDR, 1) ||
      (storage.ss_family == AF_INET6 && !set(IPPROTO_IPV6, IPV6_V6ONLY, 0)) ||
      ::bind(socket_, name, bytes) != 0 || ::listen(socket_, backlog) != 0 ||
      ::getsockname(socket_, name, &bytes) != 0) {
    return uv_translate_sys_error(errno);
  }
  address_ = from_sockaddr(name);
  auto poll = std::make_unique<uv_poll_t>();
  if (const int error = uv_poll_init_socket(pause_->loop, poll.get(), socket_); error != 0)
    return error;
  poll_.reset(poll.release());
  poll_->data = this;
  watch();
  return 0;
}

void Listener::watch() {
  uv_poll_start(poll_.get(), UV_READABLE, [](uv_poll_t* poll, int, int) {
    static_cast<Listener*>(poll->data)->accept_some();
  });
}

void Listener::accept_some() {
  const uint64_t waited_ms = left_at_ns_ ? (uv_hrtime() - *left_at_ns_) / 1'000'000 : 0;
  uint64_t left = std::min(kAcceptedAtOnce + waited_ms * kAcceptedPerMs, kAcceptedMax);
  left_at_ns_.reset();
  for (; left > 0 && has_room_(); --left) {
    const uv_os_sock_t socket = ::accept4(socket_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (socket >= 0) {
      has_failed_ = false;
      on_connection_(socket);
      continue;
    }
    const int error = uv_translate_sys_error(errno);
    if (error == UV_EAGAIN) return;
    if (error == UV_ECONNABORTED || error == UV_EINTR) continue;
    if (!std::exchange(has_failed_, true))
      spdlog::warn("{}", socket_error("cannot accept connections on", address_, error));
    return pause(kPauseAfterErrorMs);
  }
  left_at_ns_ = uv_hrtime();
  if (left > 0) pause(1);
}

void Listener::pause(uint64_t ms) {
  uv_poll_stop(poll_.get());
  uv_timer_start(
      pause_.get(), [](uv_timer_t* timer) { static_cast<Listener*>(timer->data)->watch(); }, ms, 0);
}

}  // namespace torc::shell
