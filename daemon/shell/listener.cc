#include "daemon/shell/listener.h"

#include <algorithm>
#include <utility>

#include "daemon/shell/socket_address.h"

namespace torc::shell {
namespace {

// So many in a turn, and more after a long one: else the backlog would fill while turns are long.
constexpr uint64_t kAcceptedAtOnce = 32;
constexpr uint64_t kAcceptedPerMs = 4;
constexpr uint64_t kAcceptedMax = 256;

}  // namespace

std::expected<std::unique_ptr<Listener>, std::string> Listener::open(
    uv_loop_t* loop, const Address& address, const std::string& whom, int backlog,
    std::function<void(uv_stream_t*)> on_connection) {
  std::unique_ptr<Listener> listener(new Listener(loop, std::move(on_connection)));
  const sockaddr_storage storage = to_sockaddr(address);
  int error = uv_tcp_bind(listener->socket_.get(), reinterpret_cast<const sockaddr*>(&storage), 0);
  if (error == 0) {
    error =
        uv_listen(as_stream(listener->socket_.get()), backlog, [](uv_stream_t* stream, int status) {
          if (status == 0) static_cast<Listener*>(stream->data)->on_connection();
        });
  }
  if (error != 0) {
    return std::unexpected(
        socket_error(("cannot listen for " + whom + " on").c_str(), address, error));
  }
  return listener;
}

void Listener::on_connection() {
  if (!has_room_()) return accept_in(1);
  if (left_ == 0 && !paused_at_ns_) {
    paused_at_ns_ = uv_hrtime();
    return accept_in(0);
  }
  if (const auto since_ns = std::exchange(paused_at_ns_, std::nullopt)) {
    const uint64_t ms = (uv_hrtime() - *since_ns) / 1'000'000;
    left_ = std::min(kAcceptedAtOnce + ms * kAcceptedPerMs, kAcceptedMax);
  }
  --left_;
  on_connection_(as_stream(socket_.get()));
}

// libuv asks for the next connection when this one is accepted.
void Listener::accept_in(uint64_t ms) {
  uv_timer_start(
      next_turn_.get(),
      [](uv_timer_t* timer) { static_cast<Listener*>(timer->data)->on_connection(); }, ms, 0);
}

Address Listener::address() const {
  return local_address(socket_.get());
}

}  // namespace torc::shell
