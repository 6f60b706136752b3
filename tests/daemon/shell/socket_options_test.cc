#include "daemon/shell/socket_options.h"

#include <doctest/doctest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "daemon/shell/clients/client_server.h"
#include "tests/daemon/shell/peers/peer_fixture.h"

namespace torc::shell::socket_options_test {
namespace {

TEST_CASE("socket options: an idle connection is probed five times before its timeout") {
  for (const unsigned ms : {ClientLimits().stalled_ms_max, OutgoingLimits().stalled_ms_max}) {
    CAPTURE(ms);
    Loop loop;
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    const auto tcp = adopt_socket(loop.get(), fd, nullptr);
    set_stream_options(tcp.get(), ms);
    const auto option = [fd](int level, int name) {
      int value = 0;
      socklen_t bytes = sizeof value;
      REQUIRE(getsockopt(fd, level, name, &value, &bytes) == 0);
      return value;
    };
    CHECK(option(SOL_SOCKET, SO_KEEPALIVE) == 1);
    const int timeout_ms = option(IPPROTO_TCP, TCP_USER_TIMEOUT);
    CHECK(timeout_ms == static_cast<int>(ms));
    const int probing_s = timeout_ms / 1000 - option(IPPROTO_TCP, TCP_KEEPIDLE);
    CHECK(probing_s >= 5 * option(IPPROTO_TCP, TCP_KEEPINTVL));
  }
}

}  // namespace
}  // namespace torc::shell::socket_options_test
