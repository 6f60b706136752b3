// How the clients' sockets are let go when the daemon stops.
#include <doctest/doctest.h>

#include <string>

#include "tests/daemon/shell/clients/client_fixture.h"

namespace torc::shell::client_stop_test {

TEST_CASE("client stop: answers reach a client that is still sending, and all sockets close") {
  ClientLimits limits;
  SUBCASE("on the loop's thread") {}
  SUBCASE("on others") {
    limits.threads = 2;
  }
  Daemon daemon(limits);
  Client idle(daemon);
  Client client(daemon);
  const std::string value(4 << 20, 'v');
  client.write(set_command("k", value));
  REQUIRE(daemon.run_until([&] { return client.received == "+OK\r\n"; }));
  client.stop_reading();
  daemon.answering = false;
  client.write("GET k\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.waiting() == 1; }));

  daemon.server->stop(ClientStop::kFinish);
  daemon.answering = true;
  client.write(times(6, set_command("late", value)));
  REQUIRE(daemon.run_until([&] { return client.unsent() == 0 && idle.closed; }));
  CHECK(daemon.server->has_clients());
  client.read();
  REQUIRE(daemon.run_until([&] { return client.closed && !daemon.server->has_clients(); }));
  CHECK((client.received == "+OK\r\n" + bulk(value)));
}

TEST_CASE("client stop: a request that the Node never answers gets an error") {
  Daemon daemon;
  Client client(daemon);
  daemon.answering = false;
  client.write("SET k v\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.waiting() == 1; }));
  daemon.server->stop(ClientStop::kFinish);
  daemon.server->stop(ClientStop::kGiveUp);
  REQUIRE(daemon.run_until([&] { return client.closed && !daemon.server->has_clients(); }));
  CHECK(client.received == "-TIMEOUT outcome unknown: this daemon is stopping\r\n");
}

TEST_CASE("client stop: a command on several keys goes on key by key, and is the last") {
  Daemon daemon;
  Client client(daemon);
  daemon.answering = false;
  client.write("DEL a b\r\nPING\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.waiting() == 1; }));
  daemon.server->stop(ClientStop::kFinish);
  daemon.answering = true;
  REQUIRE(daemon.run_until([&] { return client.closed; }));
  CHECK(client.received == ":0\r\n");
}

}  // namespace torc::shell::client_stop_test
