// Many clients at once, each within its own limits.
#include <doctest/doctest.h>

#include <chrono>
#include <deque>
#include <string>
#include <thread>

#include "tests/daemon/shell/clients/client_fixture.h"

namespace torc::shell::client_crowd_test {
namespace {

TEST_CASE("client crowd: a long command of a client that has hung up ends, that of another not") {
  Daemon daemon({.stalled_ms_max = 300});
  daemon.answering = false;
  Client gone(daemon);
  Client waiting(daemon);
  for (Client* client : {&gone, &waiting}) client->write("EXISTS" + times(5000, " k") + "\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().connected == 2; }));
  gone.half_close();
  CHECK(daemon.run_until([&] { return daemon.server->stats().connected == 1; }));
  daemon.answering = true;
  CHECK(daemon.run_until([&] { return waiting.received == ":0\r\n"; }));
  CHECK(gone.received.empty());
}

TEST_CASE("client crowd: a connection that was reset ends, although it is not read from") {
  Daemon daemon;
  daemon.answering = false;
  Client gone(daemon);
  Client waiting(daemon);
  for (Client* client : {&gone, &waiting}) {
    const size_t before = daemon.waiting();
    client->write("EXISTS" + times(5000, " k") + "\r\n");
    REQUIRE(daemon.run_until([&] { return daemon.waiting() > before; }));
  }
  waiting.half_close();
  gone.reset();
  CHECK(daemon.run_until([&] { return daemon.server->stats().connected == 1; }));
  daemon.answering = true;
  CHECK(daemon.run_until([&] { return waiting.received == ":0\r\n"; }));
}

TEST_CASE("client crowd: commands that arrive together do not all run in one turn of the loop") {
  Daemon daemon;
  std::deque<Client> clients;
  for (int i = 0; i < 100; ++i) clients.emplace_back(daemon);
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().connected == 100; }));
  int commands = 0;
  daemon.on_each_command = [&] {
    ++commands;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  };
  for (Client& client : clients) client.write("GET k\r\n");
  int most = 0;
  CHECK(daemon.run_until([&] {
    most = std::max(most, std::exchange(commands, 0));
    return std::ranges::all_of(clients,
                               [](const Client& one) { return one.received == "$-1\r\n"; });
  }));
  CHECK(most <= 12);  // 10 ms of reads, and 10 ms of those that waited
}

// Each request takes longer than a turn may, so each has a turn of its own.
struct SlowDaemon : Daemon {
  explicit SlowDaemon(size_t count) {
    for (size_t i = 0; i < count; ++i) clients.emplace_back(*this);
    REQUIRE(run_until([&] { return server->stats().connected == count; }));
    on_each_command = [this] {
      ++turns;
      std::this_thread::sleep_for(std::chrono::milliseconds(11));
    };
  }
  std::deque<Client> clients;
  int turns = 0;
};

TEST_CASE("client crowd: a client with one command does not wait for all that have many") {
  SlowDaemon daemon(101);
  for (int i = 0; i < 100; ++i) daemon.clients[i].write("GET k\r\n" + times(1000, "PING\r\n"));
  std::string word = "short";
  SUBCASE("a short one, later") {
    REQUIRE(daemon.run_until([&] { return daemon.turns >= 5; }));
  }
  SUBCASE("a long one, when the turn has no time left") {
    word.assign(5000, 'x');
  }
  daemon.clients.back().write("ECHO " + word + "\r\n");
  REQUIRE(
      daemon.run_until([&] { return daemon.clients.back().received.ends_with(word + "\r\n"); }));
  CHECK(daemon.turns < 30);
}

TEST_CASE("client crowd: ... nor for all pipelines that are short in bytes") {
  SlowDaemon daemon(21);
  // Only the last command of each takes long.
  for (int i = 0; i < 20; ++i) daemon.clients[i].write(times(100, "PING\r\n") + "GET k\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.turns >= 2; }));
  daemon.clients.back().write("PING\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.clients.back().received == "+PONG\r\n"; }));
  CHECK(daemon.turns < 15);
}

TEST_CASE("client crowd: large answers do not wait for all clients that have many commands") {
  SlowDaemon daemon(101);
  Client& reader = daemon.clients.back();
  reader.write(set_command("large", std::string(20'000, 'v')));
  REQUIRE(daemon.run_until([&] { return reader.received == "+OK\r\n"; }));
  for (int i = 0; i < 100; ++i) daemon.clients[i].write("GET k\r\n" + times(1000, "PING\r\n"));
  reader.write("GET large\r\nGET");
  REQUIRE(daemon.run_until([&] { return reader.received.size() > 20'000; }));
  CHECK(daemon.turns < 50);
}

TEST_CASE("client crowd: short commands with long answers run in turns") {
  Daemon daemon;
  Client client(daemon);
  client.write(times(100, "COMMAND DOCS\r\n"));
  const auto answered = [&] {
    uint64_t count = 0;
    for (const auto& command : daemon.server->stats().by_command) count += command.requests;
    return count;
  };
  REQUIRE(daemon.run_until([&] { return answered() > 0; }));
  CHECK(answered() < 30);
  CHECK(daemon.run_until([&] { return answered() == 100; }));
}

TEST_CASE("client crowd: long pipelines get shorter when memory is tight, and none is cut off") {
  ClientLimits limits;
  limits.budget.buffer_bytes = 1 << 20;
  Daemon daemon(limits);
  daemon.answering = false;
  std::deque<Client> clients;
  for (size_t i = 1; i <= 30; ++i) {
    clients.emplace_back(daemon).write(times(1000, "SET k v\r\n"));
    REQUIRE(daemon.run_until([&] { return daemon.waiting() == i; }));
  }
  daemon.answering = true;
  for (const Client& client : clients) {
    CHECK(daemon.run_until([&] { return client.closed || client.received.size() == 5000; }));
  }
  CHECK(daemon.server->stats().cut_off == 0);
}

TEST_CASE("client crowd: an upload that is read slowly because of others has not stalled") {
  ClientLimits limits;
  limits.budget.buffer_bytes = 1;
  limits.evicted_after_ms = 1000;
  Daemon daemon(limits);
  // Each turn begins with a command that uses up its time.
  daemon.on_each_command = [] { std::this_thread::sleep_for(std::chrono::milliseconds(100)); };
  Client busy(daemon);
  Client uploader(daemon);
  const std::string command =
      "*33\r\n" + bulk("MSET") + times(16, bulk("k") + bulk(std::string(4000, 'v')));
  for (size_t sent = 0; sent < command.size() && !uploader.closed; sent += 4096) {
    busy.received.clear();
    busy.write("GET k\r\n");
    uploader.write(command.substr(sent, 4096));
    REQUIRE(daemon.run_until([&] { return !busy.received.empty(); }));
  }
  CHECK(daemon.run_until([&] { return uploader.closed || !uploader.received.empty(); }));
  CHECK(uploader.received == "+OK\r\n");
}

TEST_CASE("client crowd: a steady reader of a long answer has not stalled, a trickling one has") {
  constexpr size_t kBytes = 16 << 20;
  ClientLimits limits;
  limits.budget.answer_bytes = 2 * kBytes;
  limits.evicted_after_ms = 3500;  // longer than a pause of this process, shorter than the reading
  Daemon daemon(limits);
  Client steady(daemon), trickling(daemon), waiting(daemon);
  steady.write(set_command("k", std::string(kBytes, 'v')));
  daemon.store("more", std::string(kBytes + 1, 'v'));
  REQUIRE(daemon.run_until([&] { return steady.received == "+OK\r\n"; }));
  steady.write("GET k\r\n");
  trickling.write("GET k\r\n");
  REQUIRE(
      daemon.run_until([&] { return steady.received.size() > 5 && !trickling.received.empty(); }));
  waiting.write("GET more\r\n");  // which fits beside neither
  const uint64_t begin_ms = uv_now(daemon.loop());
  const auto pace = [&](Client& client, size_t bytes_per_ms) {
    const size_t due = (uv_now(daemon.loop()) - begin_ms) * bytes_per_ms;
    client.received.size() < due ? client.read() : client.stop_reading();
  };
  REQUIRE(daemon.run_until([&] {
    pace(steady, 2 * SocketWriter::kBytesPerMsMin);
    pace(trickling, SocketWriter::kBytesPerMsMin / 4);
    return steady.closed || steady.received.size() > kBytes;
  }));
  CHECK_FALSE(steady.closed);
  CHECK(daemon.run_until([&] {
    pace(trickling, SocketWriter::kBytesPerMsMin / 4);
    return waiting.received.size() > kBytes;
  }));
  CHECK(daemon.server->stats().cut_off == 1);
}

TEST_CASE(
    "client crowd: a large value does not arrive in small parts behind a client that is busy") {
  Daemon daemon;
  Client busy(daemon);
  Client uploader(daemon);
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().connected == 2; }));
  // Each turn begins with a command that uses up its time.
  int turns = 0;
  daemon.on_each_command = [&] {
    busy.write("GET k" + std::to_string(++turns) + "\r\n");
    std::this_thread::sleep_for(std::chrono::milliseconds(11));
  };
  busy.write("GET k\r\n");
  REQUIRE(daemon.run_until([&] { return turns >= 2; }));
  uploader.write(set_command("k", std::string(1 << 20, 'v')));
  REQUIRE(daemon.run_until([&] { return uploader.received == "+OK\r\n"; }));
  CHECK(turns < 100);
}

TEST_CASE("client crowd: clients that have hung up do not keep the places of new ones") {
  Daemon daemon({.clients_max = 16});
  daemon.answering = false;
  std::string command = "DEL k";
  SUBCASE("it has read their end") {}
  SUBCASE("it reads no more from them") {
    for (int i = 0; i < 2000; ++i) command += " " + std::to_string(i);
  }
  std::deque<Client> clients;
  for (int i = 0; i < 16; ++i) clients.emplace_back(daemon).write(command + "\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().connected == 16; }));
  for (int i = 1; i < 16; ++i) clients[i].half_close();
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().connected == 4; }));
  // The one that is still there, and the oldest of the others, get their answers.
  daemon.answering = true;
  CHECK(daemon.run_until(
      [&] { return !clients[0].received.empty() && !clients[1].received.empty(); }));
}

}  // namespace
}  // namespace torc::shell::client_crowd_test
