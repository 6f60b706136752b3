#include "daemon/shell/listener.h"

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <vector>

#include "daemon/shell/socket_address.h"

namespace torc::shell::listener_test {
namespace {

TEST_CASE(
    "listener: a crowd of connections leaves the loop its turns, and waits while there is no "
    "room") {
  constexpr size_t kCrowd = 200;
  uv_loop_t loop;
  uv_loop_init(&loop);
  {
    std::vector<UvHandle<uv_tcp_t>> accepted;
    Address any = Address::parse("127.0.0.1:1").value();
    any.port = 0;
    const auto listener = Listener::open(&loop, any, "a test", kCrowd, [&](uv_stream_t* stream) {
      accepted.push_back(make_handle(uv_tcp_init, &loop, nullptr));
      CHECK(uv_accept(stream, as_stream(accepted.back().get())) == 0);
    });
    REQUIRE(listener);
    const sockaddr_storage address = to_sockaddr((*listener)->address());
    std::vector<int> crowd;
    for (size_t i = 0; i < kCrowd; ++i) {
      crowd.push_back(socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
      REQUIRE(connect(crowd.back(), reinterpret_cast<const sockaddr*>(&address),
                      sizeof(sockaddr_in)) == 0);
    }
    uv_run(&loop, UV_RUN_NOWAIT);
    CHECK(accepted.size() < kCrowd / 2);
    for (const size_t room : {kCrowd / 2, kCrowd}) {
      (*listener)->accept_only_while([&accepted, room] { return accepted.size() < room; });
      usleep(100'000);  // after a long turn it catches up at once
      for (int turn = 0; turn < 2; ++turn) uv_run(&loop, UV_RUN_NOWAIT);
      CHECK(accepted.size() == room);
    }
    for (const int client : crowd) close(client);
  }
  uv_run(&loop, UV_RUN_DEFAULT);
  CHECK(uv_loop_close(&loop) == 0);
}

}  // namespace
}  // namespace torc::shell::listener_test
