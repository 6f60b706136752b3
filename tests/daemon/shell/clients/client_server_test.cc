#include "daemon/shell/clients/client_pool.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "tests/daemon/shell/clients/client_fixture.h"

namespace torc::shell::client_server_test {
namespace {

// Each test runs twice.
ClientLimits each_way(ClientLimits limits = {}) {
  SUBCASE("the loop's thread serves the clients") {}
  SUBCASE("two threads serve the clients") {
    limits.threads = 2;
  }
  return limits;
}

TEST_CASE("client server: idle clients that once sent much leave the memory to others") {
  ClientLimits limits;
  limits.budget.buffer_bytes = 256 * 1024;
  Daemon daemon(each_way(limits));
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < 30; ++i) {
    Client& client = *clients.emplace_back(std::make_unique<Client>(daemon));
    client.write(set_command("k", std::string(100'000, 'v')));
    REQUIRE(daemon.run_until([&] { return client.closed || client.received == "+OK\r\n"; }));
  }
  CHECK(daemon.run_until([&] { return daemon.server->stats().held_bytes < 64 * 1024; }));
  CHECK(daemon.server->stats().connected == 30);
}

TEST_CASE("client server: while many requests run, each pipeline gets only one more") {
  ClientLimits limits;
  limits.budget.running_max = 100;
  Daemon daemon(limits);
  daemon.answering = false;
  std::string commands;
  for (int i = 0; i < 500; ++i) commands += "SET " + std::to_string(i) + " v\r\n";
  Client first(daemon);
  Client second(daemon);
  first.write(commands);
  REQUIRE(daemon.run_until([&] { return daemon.waiting() >= 100; }));
  std::string many = "DEL";
  for (int i = 0; i < 500; ++i) many += " " + std::to_string(i);
  second.write(many + "\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.waiting() >= 101; }));
  run_for(daemon, std::chrono::milliseconds(20));
  CHECK(daemon.waiting() == 101);
  daemon.answering = true;
  CHECK(daemon.run_until([&] { return first.received.size() + second.received.size() == 2504; }));
}

TEST_CASE("client server: large MGETs that do not fit together are sent while they are read") {
  ClientLimits limits;
  limits.budget.answer_bytes = 1 << 20;
  Daemon daemon(each_way(limits));
  const std::string value(100'000, 'v');
  Client writer(daemon);
  std::string command = "MGET", answer = "*150\r\n";
  for (int k = 0; k < 150; ++k) {
    writer.write(set_command(std::to_string(k), value));
    command += " " + std::to_string(k);
    answer += bulk(value);
  }
  REQUIRE(daemon.run_until([&] { return writer.received.size() == 750; }));
  std::vector<std::unique_ptr<Client>> clients(8);
  for (auto& client : clients) client = std::make_unique<Client>(daemon);
  for (auto& client : clients) client->write(command + "\r\n");
  for (auto& client : clients) {
    client->half_close();
    REQUIRE(daemon.run_until([&] { return client->closed; }));
    CHECK((client->received == answer));
  }
}

TEST_CASE("client server: an MGET that fails half-way closes the connection behind its values") {
  Daemon daemon(each_way());
  const std::string value(2 << 20, 'v');
  daemon.store("large", value);
  for (const int more_keys : {1, 5000}) {
    Client client(daemon);
    client.write("MGET large broken" + times(more_keys, " k") + "\r\nPING\r\n");
    REQUIRE(daemon.run_until([&] { return client.closed; }));
    CHECK((client.received == "*" + std::to_string(2 + more_keys) + "\r\n" + bulk(value)));
  }
  CHECK(daemon.run_until([&] { return daemon.server->stats().connected == 0; }));
}

}  // namespace

TEST_CASE("client server: what was set is got, and each client hears only its own answers") {
  Daemon daemon(each_way());
  Client one(daemon), two(daemon);
  one.write(set_command("k", "v1"));
  REQUIRE(daemon.run_until([&] { return one.received == "+OK\r\n"; }));
  two.write("GET k\r\n");
  REQUIRE(daemon.run_until([&] { return two.received == bulk("v1"); }));
  CHECK(one.received == "+OK\r\n");
  CHECK(daemon.server->stats().connected == 2);
}

TEST_CASE("client server: after four billion clients a reply still finds its thread") {
  for (uint32_t threads = 1; threads <= 7; ++threads) {
    uint32_t id = UINT32_MAX - 20;
    for (int i = 0; i < 50; ++i) {
      const uint32_t next = ClientServer::next_id(id, threads);
      CHECK(next != id);
      CHECK(next % threads == id % threads);
      id = next;
    }
  }
}

TEST_CASE("client server: a pipeline far longer than one may run is answered whole and in order") {
  Daemon daemon(each_way());
  Client client(daemon);
  std::string commands, answers;
  for (int i = 0; i < 5000; ++i) {
    const std::string key = "key" + std::to_string(i);
    commands += set_command(key, std::to_string(i)) + "GET " + key + "\r\n";
    answers += "+OK\r\n" + bulk(std::to_string(i));
  }
  client.write(commands);
  REQUIRE(daemon.run_until([&] { return client.received.size() >= answers.size(); }));
  CHECK(client.received == answers);
}

TEST_CASE("client server: answers larger than the socket's buffer arrive whole") {
  Daemon daemon(each_way());
  Client client(daemon);
  const std::string value(4 * 1024 * 1024, 'v');
  client.write(set_command("big", value));
  REQUIRE(daemon.run_until([&] { return client.received == "+OK\r\n"; }));
  client.received.clear();
  client.stop_reading();
  client.write("GET big\r\nGET big\r\nGET big\r\nPING\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.requests >= 2; }));
  client.read();
  const std::string all = bulk(value) + bulk(value) + bulk(value) + "+PONG\r\n";
  REQUIRE(daemon.run_until([&] { return client.received.size() >= all.size(); }));
  CHECK(client.received == all);
}

TEST_CASE("client server: a client may send a long pipeline before it reads the first answer") {
  Daemon daemon(each_way());
  Client client(daemon);
  client.stop_reading();
  const std::string value(100'000, 'v');
  std::string commands, answers;
  for (int i = 0; i < 300; ++i) {  // 30 MB each way, more than the sockets hold
    commands += set_command("k", value) + "GET k\r\n";
    answers += "+OK\r\n" + bulk(value);
  }
  client.write(commands);
  REQUIRE(daemon.run_until([&] { return client.unsent() == 0; }));
  client.read();
  REQUIRE(daemon.run_until([&] { return client.received.size() >= answers.size(); }));
  CHECK(client.received == answers);
}

TEST_CASE("client server: commands that have piled up run in turns, and others have theirs") {
  Daemon daemon;
  Client client(daemon);
  Client other(daemon);
  client.stop_reading();
  std::string commands = set_command("k", std::string(100'000, 'v'));
  for (int i = 0; i < 200; ++i) commands += "GET k\r\n";
  constexpr uint64_t kPings = 500'000;
  for (uint64_t i = 0; i < kPings; ++i) commands += "PING\r\n";
  client.write(commands);
  REQUIRE(daemon.run_until([&] { return client.unsent() == 0; }));
  const auto pings = [&] {
    uint64_t count = 0;
    for (const resp::CommandCount& command : daemon.server->stats().by_command) {
      count += command.requests;
    }
    return count;
  };
  REQUIRE(pings() < 1000);
  client.read();
  REQUIRE(daemon.run_until([&] { return pings() > 1000; }));
  other.write("PING\r\n");
  REQUIRE(daemon.run_until([&] { return !other.received.empty(); }));
  CHECK(pings() < kPings);
  REQUIRE(daemon.run_until([&] { return pings() == kPings + 202; }));
}

TEST_CASE(
    "client server: a client that has sent its last byte still gets its answers, then the end") {
  Daemon daemon(each_way());
  daemon.answering = false;
  Client client(daemon);
  client.write("GET a\r\nPING\r\n");
  client.half_close();
  REQUIRE(daemon.run_until([&] { return daemon.waiting() == 1; }));
  CHECK_FALSE(client.closed);
  daemon.answering = true;
  REQUIRE(daemon.run_until([&] { return client.closed; }));
  CHECK(client.received == "$-1\r\n+PONG\r\n");
  CHECK(daemon.server->stats().connected == 0);
}

TEST_CASE("client server: QUIT and broken commands are answered before the connection ends") {
  Daemon daemon(each_way());
  Client polite(daemon);
  polite.write("GET a\r\nQUIT\r\n");
  REQUIRE(daemon.run_until([&] { return polite.closed; }));
  CHECK(polite.received == "$-1\r\n+OK\r\n");

  Client broken(daemon);
  broken.write("*1\r\n$999999999999\r\n" + std::string(2 * 1024 * 1024, 'z'));
  REQUIRE(daemon.run_until([&] { return broken.closed; }));
  CHECK(broken.received.starts_with("-ERR "));
  CHECK(broken.received.ends_with("\r\n"));
}

TEST_CASE(
    "client server: one client too many is told so, and a place that is given up is free again") {
  ClientLimits limits;
  limits.clients_max = 1;
  Daemon daemon(each_way(limits));
  {
    Client first(daemon);
    first.write("PING\r\n");
    REQUIRE(daemon.run_until([&] { return first.received == "+PONG\r\n"; }));
    Client second(daemon);
    REQUIRE(daemon.run_until([&] { return second.closed; }));
    CHECK(second.received == "-ERR max number of clients reached\r\n");
    CHECK(daemon.run_until([&] { return daemon.server->stats().refused == 1; }));
  }
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().connected == 0; }));
  Client third(daemon);
  third.write("PING\r\n");
  REQUIRE(daemon.run_until([&] { return third.received == "+PONG\r\n"; }));
}

TEST_CASE("client server: a client that leaves with a request running disturbs nobody") {
  Daemon daemon(each_way());
  daemon.answering = false;
  {
    Client client(daemon);
    client.write("GET a\r\n");
    REQUIRE(daemon.run_until([&] { return daemon.waiting() == 1; }));
    // A half command and its reset end the connection for good.
    client.write("*1\r\n");
    client.write(std::string(1024 * 1024, 'x'));
    REQUIRE(daemon.run_until([&] { return true; }));
  }
  daemon.answering = true;
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().connected == 0; }));
  Client next(daemon);
  next.write("PING\r\n");
  REQUIRE(daemon.run_until([&] { return next.received == "+PONG\r\n"; }));
}

TEST_CASE("client server: a client that leaves answers unread for long is cut off, however few") {
  ClientLimits limits;
  limits.stalled_ms_max = 100;
  Daemon daemon(each_way(limits));
  Client client(daemon);
  client.write(set_command("big", std::string(16 * 1024 * 1024, 'v')));
  REQUIRE(daemon.run_until([&] { return client.received == "+OK\r\n"; }));
  client.stop_reading();
  client.write("GET big\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.requests >= 2; }));
  CHECK(daemon.run_until([&] { return daemon.server->stats().connected == 0; }));
}

TEST_CASE("client server: an answer counts as held until all of it is sent") {
  constexpr size_t kBytes = 16 << 20;
  Daemon daemon;
  Client client(daemon);
  client.write(set_command("k", std::string(kBytes, 'v')) + "GET k\r\n");
  REQUIRE(daemon.run_until([&] { return client.received.size() > (1 << 20); }));
  client.stop_reading();
  run_for(daemon, std::chrono::milliseconds(300));
  CHECK(daemon.server->stats().held_bytes >= kBytes);
}

}  // namespace torc::shell::client_server_test
