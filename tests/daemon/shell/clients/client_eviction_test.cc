// While others wait for memory, the largest holder that has stalled is closed.
#include <doctest/doctest.h>

#include <chrono>
#include <deque>
#include <string>

#include "tests/daemon/shell/clients/client_fixture.h"

namespace torc::shell::client_eviction_test {
namespace {

constexpr size_t kMib = 1 << 20;

TEST_CASE("eviction: of readers that have stalled the largest goes, and only when another waits") {
  Daemon daemon({.budget = {.answer_bytes = 30 * kMib}, .evicted_after_ms = 100});
  daemon.store("large", std::string(16 * kMib, 'v'));
  daemon.store("less", std::string(12 * kMib, 'v'));
  Client large(daemon), less(daemon), reader(daemon);
  large.stop_reading();
  less.stop_reading();
  large.write("GET large\r\n");
  less.write("GET less\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().held_bytes >= 28 * kMib; }));
  run_for(daemon, std::chrono::seconds(1));
  CHECK(daemon.server->stats().cut_off == 0);
  reader.write("GET less\r\n");
  REQUIRE(daemon.run_until([&] { return reader.received.size() > 12 * kMib; }));
  CHECK(daemon.server->stats().cut_off == 1);
  less.read();
  CHECK(daemon.run_until([&] { return less.received.size() > 12 * kMib; }));
}

TEST_CASE("eviction: an unfinished command or transaction yields to a writer") {
  Daemon daemon({.budget = {.command_bytes = kMib}, .evicted_after_ms = 100});
  const std::string command = set_command("k", std::string(kMib * 3 / 4, 'v'));
  Client idle(daemon), stalled(daemon), writer(daemon);
  SUBCASE("command") {
    stalled.write(command.substr(0, kMib / 2));
  }
  SUBCASE("transaction") {
    stalled.write("MULTI\r\n" + command);
  }
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().held_bytes >= kMib / 2; }));
  writer.write(command);
  CHECK(daemon.run_until([&] { return stalled.closed && writer.received == "+OK\r\n"; }));
  CHECK_FALSE(idle.closed);
}

TEST_CASE(
    "eviction: writers that wait for the cluster have not stalled, and hold no more than fits") {
  Daemon daemon({.budget = {.command_bytes = 7 * kMib}, .evicted_after_ms = 500});
  daemon.answering = false;
  std::deque<Client> clients;
  for (int i = 0; i < 6; ++i)
    clients.emplace_back(daemon).write(set_command("k", std::string(3 * kMib, 'v')));
  REQUIRE(daemon.run_until([&] { return daemon.waiting() == 2; }));
  Client small(daemon);
  small.write("PING\r\n");
  CHECK(daemon.run_until([&] { return small.received == "+PONG\r\n"; }));
  run_for(daemon, std::chrono::seconds(1));
  CHECK(daemon.waiting() == 2);
  CHECK(daemon.server->stats().held_bytes < 9 * kMib);
  daemon.answering = true;
  for (const Client& client : clients)
    CHECK(daemon.run_until([&] { return client.closed || client.received == "+OK\r\n"; }));
  CHECK(daemon.server->stats().cut_off == 0);
}

TEST_CASE("eviction: a client that leaves small answers unread goes when the buffers are full") {
  Daemon daemon({.budget = {.buffer_bytes = kMib}, .evicted_after_ms = 100});
  daemon.store("k", std::string(10'000, 'v'));
  Client stalled(daemon), other(daemon);
  stalled.stop_reading();
  stalled.write(times(300'000, "GET k\r\n"));
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().cut_off == 1; }));
  other.write("PING\r\n");
  CHECK(daemon.run_until([&] { return other.received == "+PONG\r\n"; }));
}

}  // namespace
}  // namespace torc::shell::client_eviction_test
