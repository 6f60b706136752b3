#include "daemon/shell/http/http_status.h"

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <memory>
#include <string>
#include <thread>

#include "daemon/shell/http/metrics_text.h"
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

class Visitor {
 public:
  explicit Visitor(const Address& address) {
    const sockaddr_storage storage = to_sockaddr(address);
    fd_ = ::socket(storage.ss_family, SOCK_STREAM, 0);
    REQUIRE(::connect(fd_, reinterpret_cast<const sockaddr*>(&storage), sizeof storage) == 0);
  }
  Visitor(const Visitor&) = delete;
  ~Visitor() { ::close(fd_); }

  void say(const std::string& words) const {
    ::send(fd_, words.data(), words.size(), MSG_NOSIGNAL);
  }
  bool is_waiting() const {
    char byte = 0;
    return ::recv(fd_, &byte, 1, MSG_PEEK | MSG_DONTWAIT) < 0 && errno == EAGAIN;
  }
  std::string answer() const {
    std::string answer;
    char buffer[4096];
    for (ssize_t bytes = 0; (bytes = ::read(fd_, buffer, sizeof buffer)) > 0;)
      answer.append(buffer, static_cast<size_t>(bytes));
    return answer;
  }

 private:
  int fd_ = -1;
};

std::string get(const Address& address, const std::string& path) {
  const Visitor visitor(address);
  visitor.say("GET " + path + " HTTP/1.0\r\n\r\n");
  return visitor.answer();
}

// Its page /log is there whether or not a loop runs.
struct Server {
  StatusBoard board{[] {}};
  const Address address = free_address();
  const std::unique_ptr<HttpStatus> http = HttpStatus::open(address, board, nullptr).value();
};

TEST_CASE("http status: a request may come late, and in pieces") {
  const Server server;
  const Visitor visitor(server.address);
  for (const char* const piece : {"GET /log HTTP/1.0\r\n", "\r\n"}) {
    std::this_thread::sleep_for(std::chrono::milliseconds(400));
    visitor.say(piece);
  }
  CHECK(visitor.answer().starts_with("HTTP/1.1 200"));
}

TEST_CASE("http status: more silent connections than threads keep nobody out, and are served") {
  const Server server;
  std::deque<Visitor> crowd;
  for (int i = 0; i < 100; ++i) crowd.emplace_back(server.address);
  CHECK(get(server.address, "/log").starts_with("HTTP/1.1 200"));
  CHECK(std::ranges::all_of(crowd, &Visitor::is_waiting));
  crowd.front().say("GET /log HTTP/1.0\r\n\r\n");
  CHECK(crowd.front().answer().starts_with("HTTP/1.1 200"));
}

TEST_CASE("http status: whole requests are answered among more unfinished ones than threads") {
  const Server server;
  std::deque<Visitor> unfinished, whole;
  for (int i = 0; i < 200; ++i) {
    unfinished.emplace_back(server.address).say("GET /log HT");
    if (i % 10 == 0) whole.emplace_back(server.address).say("GET /log HTTP/1.0\r\n\r\n");
  }
  for (const Visitor& visitor : whole) CHECK(visitor.answer().starts_with("HTTP/1.1 200"));
}

TEST_CASE("http status: an IPv6 address is served") {
  StatusBoard board([] {});
  const Address address = *Address::parse("[::1]:" + std::to_string(free_address().port));
  const auto http = HttpStatus::open(address, board, nullptr);
  REQUIRE(http);
  CHECK(get(address, "/log").starts_with("HTTP/1.1 200"));
}

TEST_CASE("http status: no keys or commands where only a certificate guards the client port") {
  StatusBoard board([] {});
  const Address address = free_address();
  const auto http = HttpStatus::open(address, board, nullptr, {.clients_need_certificate = true});
  REQUIRE(http);
  CHECK(get(address, "/hotkeys").starts_with("HTTP/1.1 403"));
  CHECK(get(address, "/slowlog").starts_with("HTTP/1.1 403"));
  CHECK(get(address, "/log").starts_with("HTTP/1.1 200"));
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
