// How clients share the limits on the bytes of small requests, and of answers.
#include <doctest/doctest.h>

#include <string>

#include "daemon/node/base/node_config.h"
#include "tests/daemon/shell/clients/client_fixture.h"

namespace torc::shell::client_share_test {
namespace {

// It has room for so many commands that send a record of unknown size, and answers none.
struct TightDaemon : Daemon {
  explicit TightDaemon(size_t room = 3)
      : Daemon({.request_bytes_crowded = room * node::kSmallBytesMax}) {
    answering = false;
  }

  // How many of 50 such commands begin, on so many keys.
  size_t begun(Client& client, const std::string& command, int keys = 50) {
    std::string commands;
    for (int i = 0; i < 50; ++i) commands += command + " " + std::to_string(i % keys) + " 9\r\n";
    const size_t before = waiting();
    client.write(commands);
    int turns = 0;
    REQUIRE(run_until([&] { return waiting() > before && ++turns == 5; }));
    return waiting() - before;
  }
  void answer_all(size_t commands) {
    answering = true;
    REQUIRE(run_until([&] { return server->stats().commands == commands && waiting() == 0; }));
    answering = false;
  }
};

TEST_CASE("client share: pipelines that write whole records share a limit, and light ones go on") {
  TightDaemon daemon;
  Client first(daemon), second(daemon), light(daemon), late(daemon);
  CHECK(daemon.begun(first, "APPEND") == 3);
  CHECK(daemon.begun(second, "TORC.SETV") == 2);  // idle clients have no share
  CHECK(daemon.begun(light, "SET") == 50);
  daemon.answer_all(150);
  CHECK(daemon.begun(late, "APPEND") == 3);
}

TEST_CASE("client share: pipelines of large writes share it, too") {
  Daemon daemon({.request_bytes_crowded = 100'000});
  daemon.answering = false;
  Client first(daemon), second(daemon);
  for (Client* const client : {&first, &second}) {
    const size_t begun = client == &first ? 4 : 6;  // of both
    for (int i = 0; i < 5; ++i)
      client->write("*3\r\n$3\r\nSET\r\n$1\r\n" + std::to_string(i) + "\r\n$50000\r\n" +
                    std::string(50'000, 'v') + "\r\n");
    int turns = 0;
    REQUIRE(daemon.run_until([&] { return daemon.waiting() >= begun && ++turns == 50; }));
    CHECK(daemon.waiting() == begun);
  }
  daemon.answering = true;
  CHECK(daemon.run_until([&] { return daemon.server->stats().commands == 10; }));
}

TEST_CASE("client share: commands that wait in their pipeline take nothing from others") {
  TightDaemon daemon(4);
  Client parked(daemon), other(daemon);
  CHECK(daemon.begun(parked, "APPEND", 1) == 1);
  CHECK(daemon.begun(other, "APPEND") == 3);  // an equal share would be 2
}

TEST_CASE("client share: a change of expiry counts with a record like the last ones") {
  TightDaemon daemon;
  Client client(daemon);
  daemon.begun(client, "SET");
  daemon.answer_all(50);
  for (int i = 0; i < 50; ++i) client.write("GET 0\r\n");  // it may read far ahead from now on
  daemon.answer_all(100);
  CHECK(daemon.begun(client, "EXPIRE") == 3);
  daemon.answer_all(200);
  CHECK(daemon.begun(client, "EXPIRE") == 12);  // tiny ones count 4 KiB
}

TEST_CASE("client share: untaken answers of huge values are counted apart from others") {
  Daemon daemon;
  Client huge(daemon), small(daemon);
  huge.write(set_command("huge", std::string(12 << 20, 'v')) +
             set_command("k", std::string(1 << 20, 'v')));
  REQUIRE(daemon.run_until([&] { return huge.received.size() == 10; }));
  small.stop_reading();
  for (int i = 0; i < 20; ++i) small.write("GET k\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.server->answer_bytes().all > 2 << 20; }));
  CHECK(daemon.server->answer_bytes().huge == 0);
  huge.stop_reading();
  huge.write("GET huge\r\n");
  CHECK(daemon.run_until([&] { return daemon.server->answer_bytes().huge >= 12 << 20; }));
  huge.read();
  CHECK(daemon.run_until([&] { return daemon.server->answer_bytes().huge == 0; }));
}

TEST_CASE("client share: a client is prompt once it has taken answers, until it stalls") {
  Daemon daemon;
  Client client(daemon);
  client.write(set_command("huge", std::string(12 << 20, 'v')) +
               set_command("k", std::string(200'000, 'v')));
  for (size_t reads = 1; reads <= 6; ++reads) {
    client.write("GET k\r\n");
    REQUIRE(daemon.run_until([&] { return client.received.size() > reads * 200'000; }));
    CHECK(daemon.prompt_reads == (reads == 6 ? 1 : 0));
  }
  client.stop_reading();
  client.write("GET huge\r\n");
  REQUIRE(daemon.run_until([&] { return daemon.server->answer_bytes().all >= 12 << 20; }));
  CHECK(daemon.prompt_reads == 2);
  CHECK(daemon.run_until([&] { return daemon.server->answer_bytes().prompt == 0; }));
}

TEST_CASE("client share: while memory is tight, one that does not read holds only one value") {
  Daemon daemon({.held_bytes_tight = 20 << 20});
  Client client(daemon);
  client.write(set_command("huge", std::string(12 << 20, 'v')) + "GET huge\r\n");
  REQUIRE(daemon.run_until([&] { return client.received.size() > 12 << 20; }));
  client.stop_reading();
  client.write("GET huge\r\nGET huge\r\nGET huge\r\n");
  int turns = 0;
  REQUIRE(daemon.run_until([&] { return daemon.server->answer_bytes().all > 0 && ++turns == 5; }));
  CHECK(daemon.server->answer_bytes().all < 13 << 20);
  client.read();
  CHECK(daemon.run_until([&] { return client.received.size() > 48 << 20; }));
}

}  // namespace
}  // namespace torc::shell::client_share_test
