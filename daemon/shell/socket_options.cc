#include "daemon/shell/socket_options.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>

namespace torc::shell {

void set_stream_options(uv_tcp_t* tcp, unsigned stalled_ms_max) {
  uv_tcp_nodelay(tcp, 1);
  uv_os_fd_t fd = 0;
  if (uv_fileno(reinterpret_cast<uv_handle_t*>(tcp), &fd) != 0) return;
  const auto set = [fd](int level, int option, unsigned value) {
    setsockopt(fd, level, option, &value, sizeof value);
  };
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, stalled_ms_max);
  // That timeout also ends an idle connection, however few probes were sent (tcp(7)). So five of
  // them go into its second half.
  const unsigned seconds = stalled_ms_max / 1000;
  set(IPPROTO_TCP, TCP_KEEPIDLE, std::max(seconds / 2, 1U));
  set(IPPROTO_TCP, TCP_KEEPINTVL, std::max(seconds / 10, 1U));
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
}

void allow_stalling(uv_tcp_t* tcp) {
  uv_os_fd_t fd = 0;
  if (uv_fileno(reinterpret_cast<uv_handle_t*>(tcp), &fd) != 0) return;
  const unsigned none = 0;
  setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &none, sizeof none);
}

void limit_unsent(uv_tcp_t* tcp, unsigned bytes) {
  uv_os_fd_t fd = 0;
  if (uv_fileno(reinterpret_cast<uv_handle_t*>(tcp), &fd) != 0) return;
  setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
}

size_t unacknowledged_bytes(uv_tcp_t* tcp) {
  uv_os_fd_t fd = 0;
  int bytes = 0;
  if (uv_fileno(reinterpret_cast<uv_handle_t*>(tcp), &fd) == 0) ioctl(fd, SIOCOUTQ, &bytes);
  return static_cast<size_t>(bytes);
}

size_t unread_bytes(uv_tcp_t* tcp) {
  uv_os_fd_t fd = 0;
  int bytes = 0;
  if (uv_fileno(reinterpret_cast<uv_handle_t*>(tcp), &fd) == 0) ioctl(fd, SIOCINQ, &bytes);
  return static_cast<size_t>(bytes);
}

bool has_hung_up(uv_tcp_t* tcp) {
  pollfd socket{.fd = -1, .events = POLLRDHUP, .revents = 0};
  uv_fileno(reinterpret_cast<uv_handle_t*>(tcp), &socket.fd);
  return poll(&socket, 1, 0) > 0;
}

int take_error(uv_tcp_t* tcp) {
  if (!has_hung_up(tcp)) return 0;  // SO_ERROR also tells of errors that may pass
  uv_os_fd_t fd = 0;
  int error = 0;
  socklen_t size = sizeof error;
  if (uv_fileno(reinterpret_cast<uv_handle_t*>(tcp), &fd) == 0)
    getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
  return uv_translate_sys_error(error);
}

}  // namespace torc::shell
