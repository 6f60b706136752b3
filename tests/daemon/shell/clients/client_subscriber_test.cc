// Subscribers share the memory of their messages, and may pause while there is enough of it.
#include <doctest/doctest.h>

#include <chrono>
#include <deque>
#include <string>

#include "tests/daemon/shell/clients/client_fixture.h"

namespace torc::shell::client_subscriber_test {
namespace {

constexpr size_t kMib = 1 << 20;

void subscribe(Daemon& daemon, Client& client) {
  client.write("SUBSCRIBE c\r\n");
  REQUIRE(daemon.run_until([&] { return client.received == "+subscribed\r\n"; }));
  client.received.clear();
}

std::string message_of(const std::string& payload) {
  return "*3\r\n" + bulk("message") + bulk("c") + bulk(payload);
}

TEST_CASE("subscribers: one copy of a message serves all, however long they pause") {
  ClientLimits limits{.evicted_after_ms = 100, .stalled_ms_max = 100};
  SUBCASE("the loop's thread serves them") {}
  SUBCASE("two threads serve them") {
    limits.threads = 2;
  }
  Daemon daemon(limits);
  std::deque<Client> clients;
  for (int i = 0; i < 10; ++i) {
    subscribe(daemon, clients.emplace_back(daemon));
    clients.back().stop_reading();
  }
  const std::string payload(8 * kMib, 'm');
  daemon.publish(payload);
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().held_bytes >= 8 * kMib; }));
  run_for(daemon, std::chrono::seconds(2));
  REQUIRE(daemon.server->stats().connected == clients.size());
  CHECK(daemon.server->stats().held_bytes >= 8 * kMib);
  CHECK(daemon.server->stats().held_bytes < 9 * kMib);

  const std::string expected = message_of(payload) + "*2\r\n" + bulk("pong") + bulk("");
  for (Client& client : clients) {
    client.write("PING\r\n");
    client.read();
    REQUIRE(daemon.run_until([&] { return client.received.size() >= expected.size(); }));
    CHECK((client.received == expected));
  }
  CHECK(daemon.run_until([&] { return daemon.server->stats().held_bytes < kMib; }));
}

TEST_CASE("subscribers: when memory is short, one that has stalled goes, and a reader stays") {
  Daemon daemon({.budget = {.buffer_bytes = 8 * kMib}, .evicted_after_ms = 500});
  Client stalled(daemon), reader(daemon);
  subscribe(daemon, stalled);
  subscribe(daemon, reader);
  stalled.stop_reading();
  const std::string payload(12 * kMib, 'm');
  daemon.publish(payload);
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().cut_off == 1; }));
  const std::string expected = message_of(payload);
  CHECK(daemon.run_until([&] { return reader.received.size() == expected.size(); }));
  CHECK(daemon.server->stats().connected == 1);
}

}  // namespace
}  // namespace torc::shell::client_subscriber_test
