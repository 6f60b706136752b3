// Clients that send a whole pipeline before they read get all answers, or an error; none hangs.
#include <doctest/doctest.h>

#include <chrono>
#include <deque>
#include <string>
#include <string_view>

#include "tests/daemon/shell/clients/client_fixture.h"

namespace torc::shell::client_backlog_test {
namespace {

constexpr size_t kMib = 1 << 20;

// Pairs of SET and GET, whose values differ.
struct Load {
  explicit Load(size_t bytes, const std::string& key = "k", size_t value_bytes = 10'000) {
    for (size_t i = 0; commands.size() < bytes; ++i) {
      const std::string value = std::to_string(i) + std::string(value_bytes, 'v');
      commands += set_command(key, value) + "GET " + key + "\r\n";
      answers += "+OK\r\n" + bulk(value);
    }
  }
  std::string commands;
  std::string answers;
};

void send_unread(Client& client, const std::string& commands) {
  client.stop_reading();
  client.write(commands);
}

// The error that ends what the client has received. All before it must be right.
std::string last_error(const Client& client, const Load& load) {
  const size_t at = client.received.find('-');
  REQUIRE(at != std::string::npos);
  CHECK(load.answers.starts_with(std::string_view(client.received).substr(0, at)));
  CHECK(client.received.find('\n', at) == client.received.size() - 1);
  return client.received.substr(at);
}

TEST_CASE("backlog: 92 MiB are sent before the first answer is read, and others go on") {
  Daemon daemon({.budget = {.buffer_bytes = 16 * kMib}});
  const Load load(92 * kMib);
  Client client(daemon), other(daemon);
  send_unread(client, load.commands);
  REQUIRE(daemon.run_until([&] { return client.unsent() == 0; }));
  CHECK(daemon.server->stats().held_bytes < 96 * kMib);

  other.write("SET other v\r\nGET other\r\n");
  REQUIRE(daemon.run_until([&] { return other.received == "+OK\r\n" + bulk("v"); }));

  client.half_close();
  client.read();
  REQUIRE(daemon.run_until([&] { return client.closed; }));
  CHECK((client.received == load.answers));
}

TEST_CASE("backlog: beyond its limit a client sends to its end, and then reads the cause") {
  Daemon daemon({.budget = {.backlog_bytes = 4 * kMib}, .evicted_after_ms = 100});
  size_t value_bytes = 10'000;
  SUBCASE("small values") {}
  SUBCASE("values that need permits") {
    value_bytes = kMib;
  }
  const Load load(64 * kMib, "k", value_bytes);
  Client client(daemon);
  send_unread(client, load.commands);
  REQUIRE(daemon.run_until([&] {
    REQUIRE(daemon.server->stats().held_bytes < 12 * kMib);
    return client.unsent() == 0;
  }));
  client.read();
  REQUIRE(daemon.run_until([&] { return client.closed; }));
  const std::string error = last_error(client, load);
  CHECK(error.starts_with("-TOOBIG 4 MiB of commands wait behind replies"));
  CHECK(error.contains("that is the limit"));
  CHECK(daemon.server->stats().cut_off == 1);
}

TEST_CASE("backlog: a client that reads in time is only held back at the limit") {
  Daemon daemon({.budget = {.backlog_bytes = 4 * kMib}, .evicted_after_ms = kClientPatienceMs});
  const Load load(64 * kMib, "k", 300'000);
  Client client(daemon);
  send_unread(client, load.commands);
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().held_bytes > 4 * kMib; }));
  run_for(daemon, std::chrono::milliseconds(600));
  client.half_close();
  client.read();
  REQUIRE(daemon.run_until([&] { return client.closed; }));
  CHECK((client.received == load.answers));
}

TEST_CASE("backlog: of clients that use up the memory together, the longest makes room") {
  Daemon daemon({.budget = {.input_bytes = 48 * kMib}, .evicted_after_ms = 100});
  const Load longer(44 * kMib, "a"), shorter(36 * kMib, "b");
  Client first(daemon), second(daemon);
  send_unread(first, longer.commands);
  REQUIRE(daemon.run_until([&] { return first.unsent() == 0; }));
  run_for(daemon, std::chrono::milliseconds(300));
  send_unread(second, shorter.commands);
  REQUIRE(daemon.run_until([&] {
    REQUIRE(daemon.server->stats().held_bytes < 56 * kMib);
    return second.unsent() == 0;
  }));
  second.half_close();
  first.read();
  second.read();
  REQUIRE(daemon.run_until([&] { return first.closed && second.closed; }));
  CHECK(last_error(first, longer).contains("the memory for all clients is used up"));
  CHECK((second.received == shorter.answers));
}

TEST_CASE("backlog: clients of several threads that each need more than there is all get an end") {
  Daemon daemon({.threads = 2, .budget = {.input_bytes = 16 * kMib}, .evicted_after_ms = 100});
  std::deque<Load> loads;
  std::deque<Client> clients;
  for (const char* const key : {"a", "b", "c"})
    send_unread(clients.emplace_back(daemon), loads.emplace_back(64 * kMib, key).commands);
  for (size_t i = 0; i < clients.size(); ++i) {
    REQUIRE(daemon.run_until([&] { return clients[i].unsent() == 0; }));
    clients[i].read();
    REQUIRE(daemon.run_until([&] { return clients[i].closed; }));
    CHECK(last_error(clients[i], loads[i]).starts_with("-TOOBIG "));
  }
}

TEST_CASE(
    "backlog: a client that still sends has not stalled, though another waits for its memory") {
  Daemon daemon({.budget = {.answer_bytes = 20 * kMib}, .evicted_after_ms = 1500});
  const std::string value(16 * kMib, 'v');
  daemon.store("large", value);
  Client sender(daemon), waiter(daemon);
  send_unread(sender, "GET large\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().held_bytes >= 16 * kMib; }));
  waiter.write("GET large\r\n");
  for (int i = 0; i < 25; ++i) {
    sender.write(set_command("k", std::string(2 * kMib, 'v')));
    run_for(daemon, std::chrono::milliseconds(100));
  }
  CHECK(daemon.server->stats().cut_off == 0);
  // Now it neither sends nor reads.
  REQUIRE(daemon.run_until([&] { return waiter.received.size() > value.size(); }));
  CHECK(daemon.server->stats().cut_off == 1);
}

TEST_CASE("backlog: a client that goes on sending behind a protocol error gets to read it") {
  Daemon daemon;
  const std::string value(16 * kMib, 'v');
  daemon.store("k", value);
  Client client(daemon);
  send_unread(client, "GET k\r\n*x\r\n" + std::string(48 * kMib, 'z'));
  REQUIRE(daemon.run_until([&] { return client.unsent() == 0; }));
  client.read();
  REQUIRE(daemon.run_until([&] { return client.closed; }));
  CHECK(client.received.starts_with(bulk(value) + "-ERR Protocol error"));
}

}  // namespace
}  // namespace torc::shell::client_backlog_test
