// Which client is closed when all together hold too much memory.
#include <doctest/doctest.h>

#include <chrono>
#include <deque>
#include <string>

#include "tests/daemon/shell/clients/client_fixture.h"

namespace torc::shell::client_cut_off_test {
namespace {

TEST_CASE("client crowd: who has stalled is cut off before a reader that holds more") {
  ClientLimits limits;
  limits.held_bytes_max = 24 << 20;
  Daemon daemon(limits);
  Client reader(daemon), stalled(daemon);
  reader.write(set_command("k", std::string(14 << 20, 'v')));
  REQUIRE(daemon.run_until([&] { return reader.received == "+OK\r\n"; }));
  stalled.write(set_command("half", std::string(12 << 20, 'v')));
  REQUIRE(daemon.run_until([&] { return stalled.received == "+OK\r\n"; }));
  stalled.stop_reading();
  stalled.write("GET half\r\n");
  const uint64_t begin_ms = uv_now(daemon.loop());
  REQUIRE(daemon.run_until([&] { return uv_now(daemon.loop()) > begin_ms + 2000; }));
  reader.write("GET k\r\n");
  REQUIRE(daemon.run_until([&] { return reader.closed || reader.received.size() > (14 << 20); }));
  CHECK_FALSE(reader.closed);
  CHECK(daemon.server->stats().cut_off == 1);
}

TEST_CASE("client crowd: who asks ahead of its answers is cut off before one that holds more") {
  ClientLimits limits;
  limits.held_bytes_max = 12 << 20;
  Daemon daemon(limits);
  daemon.answering = false;
  Client patient(daemon), eager(daemon);
  for (int i = 0; i < 1100; ++i)
    eager.write(set_command(std::to_string(i), std::string(i < 130 ? 40'000 : 1, 'v')));
  REQUIRE(daemon.run_until([&] { return daemon.waiting() == resp::SessionLimits().pipeline_max; }));
  patient.write(set_command("k", std::string(8 << 20, 'v')));
  REQUIRE(daemon.run_until([&] { return patient.closed || eager.closed; }));
  CHECK_FALSE(patient.closed);
}

TEST_CASE("client crowd: open transactions are cut off before one command that holds more") {
  ClientLimits limits;
  limits.held_bytes_max = 12 << 20;
  Daemon daemon(limits);
  daemon.answering = false;
  Client writer(daemon);
  writer.write(set_command("k", std::string(8 << 20, 'v')));
  REQUIRE(daemon.run_until([&] { return daemon.waiting() == 1; }));
  std::deque<Client> others;
  for (int i = 0; i < 20; ++i) others.emplace_back(daemon);
  for (Client& other : others)
    other.write("MULTI\r\n" + times(100, set_command("k", std::string(4000, 'v'))));
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().cut_off >= 3 || writer.closed; }));
  CHECK_FALSE(writer.closed);
}

TEST_CASE("client crowd: open transactions are cut off before a reader of one value at a time") {
  constexpr size_t kBytes = 8 << 20;
  Daemon daemon({.held_bytes_max = 12 << 20});
  Client reader(daemon);
  reader.write(set_command("k", std::string(kBytes, 'v')) + "GET k\r\n");
  REQUIRE(daemon.run_until([&] { return reader.received.size() > kBytes; }));
  std::deque<Client> others;
  for (int i = 0; i < 10; ++i)
    others.emplace_back(daemon).write("MULTI\r\n" + set_command("k", std::string(1 << 20, 'v')));
  REQUIRE(daemon.run_until([&] { return others.back().received.contains("QUEUED"); }));
  reader.write("GET k\r\n");
  REQUIRE(daemon.run_until([&] { return reader.closed || reader.received.size() > 2 * kBytes; }));
  CHECK_FALSE(reader.closed);
  CHECK(daemon.server->stats().cut_off > 0);
}

TEST_CASE("client crowd: uploads count with what they announce when one has to be cut off") {
  ClientLimits limits;
  limits.held_bytes_max = 6 << 20;
  Daemon daemon(limits);
  daemon.answering = false;
  Client writer(daemon);
  std::deque<Client> others;
  for (int i = 0; i < 20; ++i) others.emplace_back(daemon);
  writer.write(set_command("k", std::string(4 << 20, 'v')));
  REQUIRE(daemon.run_until([&] { return daemon.waiting() == 1; }));
  const std::string begun = set_command("k", std::string(16 << 20, 'v')).substr(0, 400'000);
  for (Client& other : others) other.write(begun);
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().cut_off >= 3 || writer.closed; }));
  CHECK_FALSE(writer.closed);
}

TEST_CASE("client crowd: old uploads are cut off before a new and larger one") {
  ClientLimits limits;
  limits.held_bytes_max = 10 << 20;
  Daemon daemon(limits);
  daemon.answering = false;
  Client writer(daemon);
  std::deque<Client> others;
  for (int i = 0; i < 18; ++i) others.emplace_back(daemon);
  const std::string command = set_command("k", std::string(500'000, 'v'));
  // While a request of theirs runs, they do not count as stalled.
  for (Client& other : others) other.write("GET a\r\n" + command.substr(0, 490'000));
  run_for(daemon, std::chrono::seconds(3));
  REQUIRE(daemon.run_until([&] { return daemon.server->stats().held_bytes > 18 * 490'000; }));
  REQUIRE(daemon.server->stats().cut_off == 0);
  writer.write(set_command("k", std::string(3 << 20, 'v')));
  REQUIRE(daemon.run_until([&] { return daemon.waiting() == 19 || writer.closed; }));
  CHECK(daemon.server->stats().cut_off > 0);
  CHECK_FALSE(writer.closed);
}

TEST_CASE("client crowd: the input of a pipeline that gets its answers does not grow old") {
  Daemon daemon({.held_bytes_max = 10 << 20});
  const std::string small = set_command("k", std::string(500'000, 'v'));
  const std::string large = set_command("k", std::string(3 << 20, 'v'));
  Client steady(daemon);
  steady.write(small.substr(0, 499'000));
  std::deque<Client> others;
  for (int i = 0; i < 18; ++i) others.emplace_back(daemon).write(small.substr(0, 490'000));
  run_for(daemon, std::chrono::seconds(3));
  steady.write(small.substr(499'000) + large.substr(0, 8000));
  REQUIRE(daemon.run_until([&] { return steady.received == "+OK\r\n"; }));
  steady.write(large.substr(8000));
  REQUIRE(daemon.run_until([&] { return steady.received.size() > 5 || steady.closed; }));
  CHECK(daemon.server->stats().cut_off > 0);
  CHECK_FALSE(steady.closed);
}

}  // namespace
}  // namespace torc::shell::client_cut_off_test
