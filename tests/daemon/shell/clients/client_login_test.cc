// The client listener where clients must log in.
#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "tests/daemon/shell/clients/client_fixture.h"

namespace torc::shell::client_login_test {
namespace {

// The password is "pleaseletmein"; the hash is cheap.
constexpr const char* kUser =
    " = { password = "
    "\"$scrypt$ln=10,r=8,p=1$U29kaXVtQ2hsb3JpZGU$VBc2h9Jl5DImvZFLAVJn4v3UEIqgWTf7VJ7OsMJ2ooU\", "
    "rights = [\"read\", \"write\"], keys = [\"*\"] }\n";
constexpr const char* kNoAuth = "-NOAUTH Authentication required.\r\n";

struct UserFile {
  UserFile() { write({"alice", "bob"}); }
  ~UserFile() { std::filesystem::remove(path); }
  void write(const std::vector<std::string>& names) const {
    std::ofstream file(path);
    for (const std::string& name : names) file << name << kUser;
  }
  ClientAccess access() const { return {.accounts = Accounts::open(path).value(), .tls = nullptr}; }

  std::string path = "/tmp/torc_client_access_test." + std::to_string(getpid());
};

void log_in(Daemon& daemon, Client& client, const std::string& name) {
  client.received.clear();
  client.write("AUTH " + name + " pleaseletmein\r\n");
  REQUIRE(daemon.run_until([&] { return !client.received.empty(); }));
  REQUIRE(client.received == "+OK\r\n");
  client.received.clear();
}

TEST_CASE("client access: a password is checked beside the loop, and others go on") {
  const UserFile file;
  Daemon daemon({}, file.access());
  Client stranger(daemon), alice(daemon);
  stranger.write("GET k\r\nAUTH alice wrong\r\nGET k\r\n");
  log_in(daemon, alice, "alice");
  alice.write("SET k v\r\n");
  REQUIRE(daemon.run_until([&] { return alice.received == "+OK\r\n"; }));
  const std::string refusals =
      kNoAuth + std::string("-WRONGPASS invalid username-password pair or user is disabled.\r\n") +
      kNoAuth;
  REQUIRE(daemon.run_until([&] { return stranger.received.size() >= refusals.size(); }));
  CHECK(stranger.received == refusals);
  CHECK(daemon.server->stats().wrong_passwords == 1);
  CHECK(daemon.requests == 1);
}

TEST_CASE("client access: a client that has sent its last byte still hears about its password") {
  const UserFile file;
  Daemon daemon({}, file.access());
  Client client(daemon);
  client.write("AUTH alice pleaseletmein\r\nPING\r\n");
  client.half_close();
  REQUIRE(daemon.run_until([&] { return client.closed; }));
  CHECK(client.received == "+OK\r\n+PONG\r\n");
}

TEST_CASE(
    "client access: too many waiting passwords are refused, and a daemon can stop meanwhile") {
  const UserFile file;
  Daemon daemon({}, file.access());
  std::vector<std::unique_ptr<Client>> clients;
  const size_t count = LoginQueue::kLoginsMax + 10;
  for (size_t i = 0; i < count; ++i) clients.push_back(std::make_unique<Client>(daemon));
  for (const auto& client : clients) client->write("AUTH nobody x\r\n");  // slow
  const auto is_busy = [](const auto& client) { return client->received.starts_with("-BUSY"); };
  CHECK(daemon.run_until([&] { return std::ranges::any_of(clients, is_busy); }));
  clients.clear();
}

TEST_CASE("client access: only a few guesses of clients that have hung up keep their places") {
  const UserFile file;
  Daemon daemon({}, file.access());
  std::deque<Client> guessers;
  while (guessers.size() < LoginQueue::kLoginsOfHostMax) guessers.emplace_back(daemon);
  for (Client& guesser : guessers) {
    guesser.write("AUTH nobody x\r\n");  // slow
    guesser.half_close();
  }
  REQUIRE(daemon.run_until([&] { return std::ranges::all_of(guessers, &Client::closed); }));
  const auto is_answered = [](const Client& guesser) { return !guesser.received.empty(); };
  const size_t checked = std::ranges::count_if(guessers, is_answered);
  CHECK(checked >= LoginQueue::kHungUpOfHostMax);
  CHECK(checked < guessers.size() / 2);
  CHECK(daemon.server->stats().wrong_passwords == guessers.size());
}

TEST_CASE("client access: who guesses passwords keeps no client of another host waiting") {
  const UserFile file;
  Daemon daemon({}, file.access());
  std::vector<uint32_t> checked;
  LoginQueue queue;
  std::deque<LoginQueue::Desk> desks;  // as of several threads
  for (int i = 0; i < 8; ++i) {
    desks.emplace_back(queue, daemon.loop(), file.access().accounts,
                       [&](uint32_t client, const resp::UserPtr&) { checked.push_back(client); });
  }
  uint32_t guesses = 0;
  // The checks have begun meanwhile; that of an unknown user is slow.
  while (desks[guesses % 8].add(guesses + 1, "10.0.0.1", "nobody", "guess")) ++guesses;
  CHECK(guesses < LoginQueue::kLoginsMax);
  CHECK(desks[0].add(1000, "10.0.0.2", "alice", "pleaseletmein"));
  CHECK(desks[1].add(1001, "10.0.0.2", "bob", "pleaseletmein"));
  REQUIRE(daemon.run_until([&] { return checked.size() >= 4; }));
  checked.resize(4);
  CHECK(checked == std::vector<uint32_t>{1, 1000, 2, 1001});
}

TEST_CASE("client access: who has not logged in cannot send much before it reads the answers") {
  const UserFile file;
  Daemon daemon({}, file.access());
  Client stranger(daemon);
  stranger.stop_reading();
  std::string commands;
  while (commands.size() < 30'000'000) commands += "GET k\r\n";
  stranger.write(commands);
  int turns = 0;
  REQUIRE(daemon.run_until([&] { return ++turns == 2000; }));
  CHECK(stranger.unsent() > 0);
  CHECK(daemon.server->stats().held_bytes < 4 << 20);
}

TEST_CASE("client access: of those that do not log in the oldest leave, the others stay") {
  const UserFile file;
  ClientLimits limits;
  SUBCASE("of too many strangers") {
    limits.strangers_max = 3;
  }
  SUBCASE("of half of the places") {
    limits.clients_max = 6;
  }
  Daemon daemon(limits, file.access());
  Client alice(daemon);
  log_in(daemon, alice, "alice");
  std::vector<std::unique_ptr<Client>> strangers;
  for (int i = 0; i < 10; ++i) strangers.push_back(std::make_unique<Client>(daemon));
  REQUIRE(daemon.run_until([&] { return strangers[6]->closed; }));
  CHECK(daemon.server->stats().connected == 4);
  CHECK_FALSE(strangers[7]->closed);
  log_in(daemon, *strangers[7], "bob");
  alice.write("PING\r\n");
  REQUIRE(daemon.run_until([&] { return alice.received == "+PONG\r\n"; }));
}

TEST_CASE("client access: who does not log in for long leaves, also one byte after the other") {
  const UserFile file;
  ClientLimits limits;
  limits.stranger_ms_max = 300;
  Daemon daemon(limits, file.access());
  Client alice(daemon);
  log_in(daemon, alice, "alice");
  Client silent(daemon), slow(daemon);
  REQUIRE(daemon.run_until([&] {
    if (!slow.closed) slow.write("A");
    return silent.closed && slow.closed;
  }));
  CHECK(daemon.server->stats().strangers == 2);
  CHECK_FALSE(alice.closed);
}

TEST_CASE("client access: a guess counts although its connection ends before it is checked") {
  const UserFile file;
  ClientLimits limits;
  limits.stranger_ms_max = 1000;
  Daemon daemon(limits, file.access());
  std::vector<std::unique_ptr<Client>> clients;
  for (size_t i = 0; i < 100; ++i) clients.push_back(std::make_unique<Client>(daemon));
  for (const auto& client : clients) client->write("AUTH nobody x\r\n");  // slow
  const auto is_closed = [](const auto& client) { return client->closed; };
  REQUIRE(daemon.run_until([&] { return std::ranges::all_of(clients, is_closed); }));
  CHECK(daemon.server->stats().wrong_passwords == clients.size());
}

TEST_CASE("client access: the connections of a user that is taken out of the file end") {
  const UserFile file;
  Daemon daemon({}, file.access());
  Client alice(daemon), bob(daemon);
  log_in(daemon, alice, "alice");
  log_in(daemon, bob, "bob");
  file.write({"bob"});
  REQUIRE(daemon.run_until([&] { return alice.closed; }));
  bob.write("PING\r\n");
  REQUIRE(daemon.run_until([&] { return bob.received == "+PONG\r\n"; }));
  Client again(daemon);
  again.write("AUTH alice pleaseletmein\r\n");
  REQUIRE(daemon.run_until([&] { return again.received.starts_with("-WRONGPASS"); }));
}

TEST_CASE("client access: silent connections do not displace one whose password is checked") {
  const UserFile file;
  ClientLimits limits;
  limits.strangers_max = 4;
  Daemon daemon(limits, file.access());
  Client client(daemon);
  client.write("PING\r\nAUTH nobody guess\r\n");  // the check of an unknown user is slow
  REQUIRE(daemon.run_until([&] { return client.received.starts_with(kNoAuth); }));
  std::vector<std::unique_ptr<Client>> silent;
  for (int i = 0; i < 6; ++i) silent.push_back(std::make_unique<Client>(daemon));
  REQUIRE(daemon.run_until([&] { return client.closed || client.received.contains("WRONGPASS"); }));
  CHECK(client.received.contains("WRONGPASS"));
}

}  // namespace
}  // namespace torc::shell::client_login_test
