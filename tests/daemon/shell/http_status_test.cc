#include "daemon/shell/http_status.h"

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>
#include <thread>

#include "daemon/shell/metrics_text.h"
#include "daemon/shell/socket_address.h"

namespace torc::shell::http_status_test {
namespace {

Address free_address() {
  sockaddr_storage storage = to_sockaddr(*Address::parse("127.0.0.1:1"));
  reinterpret_cast<sockaddr_in&>(storage).sin_port = 0;
  auto* const name = reinterpret_cast<sockaddr*>(&storage);
  socklen_t bytes = sizeof storage;
  const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
  REQUIRE(::bind(fd, name, bytes) == 0);
  REQUIRE(::getsockname(fd, name, &bytes) == 0);
  ::close(fd);
  return from_sockaddr(name);
}

std::string get(const Address& address, const std::string& path) {
  const sockaddr_storage storage = to_sockaddr(address);
  const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
  REQUIRE(::connect(fd, reinterpret_cast<const sockaddr*>(&storage), sizeof storage) == 0);
  const std::string request = "GET " + path + " HTTP/1.0\r\n\r\n";
  REQUIRE(::write(fd, request.data(), request.size()) == std::ssize(request));
  std::string answer;
  char buffer[4096];
  for (ssize_t bytes = 0; (bytes = ::read(fd, buffer, sizeof buffer)) > 0;)
    answer.append(buffer, static_cast<size_t>(bytes));
  ::close(fd);
  return answer;
}

TEST_CASE("http status: health, metrics and traffic fail while the loop is stuck") {
  StatusBoard board([] {});
  const Address address = free_address();
  const auto http = HttpStatus::open(address, board, nullptr);
  REQUIRE(http);
  board.publish({});
  CHECK(get(address, "/metrics").starts_with("HTTP/1.1 200"));
  std::this_thread::sleep_for(std::chrono::seconds(5));
  for (const char* const path : {"/healthz", "/readyz", "/metrics", "/traffic"}) {
    CAPTURE(path);
    const std::string answer = get(address, path);
    CHECK(answer.starts_with("HTTP/1.1 503"));
    CHECK(answer.ends_with("event loop is stuck\n"));
  }
  CHECK(get(address, "/log").starts_with("HTTP/1.1 200"));
}

}  // namespace
}  // namespace torc::shell::http_status_test
