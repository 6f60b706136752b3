#include "daemon/shell/listener.h"

#include <doctest/doctest.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <vector>

#include "daemon/shell/socket_address.h"

namespace torc::shell::listener_test {
namespace {

constexpr size_t kCrowd = 200;

// A listener, and connections that wait for it.
struct Crowd {
  Crowd() {
    uv_loop_init(&loop);
    Address any = Address::parse("127.0.0.1:1").value();
    any.port = 0;
    listener = Listener::open(&loop, any, "a test", kCrowd, [this](uv_os_sock_t socket) {
                 ++accepted;
                 close(socket);
               }).value();
    const sockaddr_storage address = to_sockaddr(listener->address());
    for (size_t i = 0; i < kCrowd; ++i) {
      clients.push_back(socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
      REQUIRE(connect(clients.back(), reinterpret_cast<const sockaddr*>(&address),
                      sizeof(sockaddr_in)) == 0);
    }
  }
  ~Crowd() {
    for (const int client : clients) close(client);
    listener.reset();
    uv_run(&loop, UV_RUN_DEFAULT);
    CHECK(uv_loop_close(&loop) == 0);
  }
  void turn() { uv_run(&loop, UV_RUN_NOWAIT); }

  uv_loop_t loop;
  std::unique_ptr<Listener> listener;
  std::vector<int> clients;
  size_t accepted = 0;
};

TEST_CASE("listener: a crowd leaves the loop its turns, and waits while there is no room") {
  Crowd crowd;
  crowd.turn();
  CHECK(crowd.accepted < kCrowd / 2);
  for (const size_t room : {kCrowd / 2, kCrowd}) {
    crowd.listener->accept_only_while([&crowd, room] { return crowd.accepted < room; });
    usleep(100'000);  // after a long turn it catches up at once
    for (int turn = 0; turn < 2; ++turn) crowd.turn();
    CHECK(crowd.accepted == room);
  }
}

TEST_CASE("listener: without descriptors the loop goes on, and the connections wait") {
  Crowd crowd;
  rlimit usual{};
  REQUIRE(getrlimit(RLIMIT_NOFILE, &usual) == 0);
  const rlimit none{0, usual.rlim_max};
  const int lowered = setrlimit(RLIMIT_NOFILE, &none);
  crowd.turn();
  setrlimit(RLIMIT_NOFILE, &usual);
  REQUIRE(lowered == 0);
  CHECK(crowd.accepted == 0);
  for (int ms = 0; ms < 10'000 && crowd.accepted < kCrowd; ++ms, usleep(1000)) crowd.turn();
  CHECK(crowd.accepted == kCrowd);
}

}  // namespace
}  // namespace torc::shell::listener_test
