// The client listener where clients must log in or speak TLS.
#include <doctest/doctest.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/daemon/shell/certificate.h"
#include "tests/daemon/shell/client_fixture.h"

namespace torc::shell::client_access_test {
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

// The TLS of one test's client.
class TlsClient {
 public:
  TlsClient(Daemon& daemon, int version_max = TLS1_3_VERSION,
            const Certificate* certificate = nullptr)
      : daemon_(daemon),
        socket_(daemon),
        tls_(context(version_max, certificate), TlsChannel::Side::kClient) {}

  // Sends, and waits until `bytes` of answers have come, or the end.
  std::string say(std::string plain, size_t bytes) {
    if (!plain.empty()) tls_.send(plain);
    std::string heard;
    REQUIRE(daemon_.run_until([&] {
      if (!socket_.received.empty()) tls_.receive(std::exchange(socket_.received, {}), heard);
      if (!tls_.output().empty()) socket_.write(std::exchange(tls_.output(), {}));
      return heard.size() >= bytes || socket_.closed;
    }));
    return heard;
  }
  std::string certificate_name() const {
    const std::unique_ptr<X509, decltype(&X509_free)> shown(SSL_get1_peer_certificate(tls_.ssl()),
                                                            X509_free);
    std::string name(64, '\0');
    const int size = X509_NAME_get_text_by_NID(X509_get_subject_name(shown.get()), NID_commonName,
                                               name.data(), static_cast<int>(name.size()));
    name.resize(static_cast<size_t>(size));
    return name;
  }
  // Says through TLS that nothing follows; whether the daemon then does so, too.
  bool end() {
    tls_.end();
    std::string rest = say({}, 1);
    tls_.receive(socket_.received, rest);
    return tls_.is_ended();
  }
  bool is_closed() const { return socket_.closed; }

 private:
  static TlsContext context(int version_max, const Certificate* certificate) {
    TlsContext context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
    SSL_CTX_set_security_level(context.get(), 0);  // old versions are this side's only offer
    SSL_CTX_set_min_proto_version(context.get(), TLS1_VERSION);
    SSL_CTX_set_max_proto_version(context.get(), version_max);
    if (certificate != nullptr) {
      SSL_CTX_use_certificate_chain_file(context.get(), certificate->path.c_str());
      SSL_CTX_use_PrivateKey_file(context.get(), certificate->key_path.c_str(), SSL_FILETYPE_PEM);
    }
    return context;
  }

  Daemon& daemon_;
  Client socket_;
  TlsChannel tls_;
};

ClientAccess tls_access(const Certificate& certificate, const std::string& authorities = "") {
  return {.accounts = nullptr,
          .tls = TlsFiles::open({certificate.path, certificate.key_path, authorities}).value()};
}

}  // namespace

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
  CHECK(daemon.server->stats().commands == 1);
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

TEST_CASE("client access: TLS carries commands and large values both ways") {
  const Certificate certificate("server");
  Daemon daemon({}, tls_access(certificate));
  TlsClient client(daemon);
  const std::string value(3 * 1024 * 1024, 'v');
  CHECK(client.say("SET k v\r\n", 5) == "+OK\r\n");
  const std::string set = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3145728\r\n" + value + "\r\n";
  CHECK(client.say(set + "GET k\r\n", value.size() + 5) == "+OK\r\n$3145728\r\n" + value + "\r\n");
  CHECK(client.say("QUIT\r\n", 6) == "+OK\r\n");
  CHECK(client.is_closed());
}

TEST_CASE(
    "client access: a command does not wait for a crowd of handshakes, and all of these end") {
  constexpr int kCrowd = 400;
  const Certificate certificate("server");
  Daemon daemon({}, tls_access(certificate));
  TlsClient client(daemon);
  CHECK(client.say("PING\r\n", 7) == "+PONG\r\n");
  std::vector<std::unique_ptr<Client>> crowd;
  for (int i = 0; i < kCrowd; ++i) crowd.push_back(std::make_unique<Client>(daemon));
  TlsChannel hello({SSL_CTX_new(TLS_client_method()), SSL_CTX_free}, TlsChannel::Side::kClient);
  for (const auto& one : crowd) one->write(hello.output());
  const auto answered = [&] {
    return std::ranges::count_if(crowd, [](const auto& one) { return !one->received.empty(); });
  };
  CHECK(client.say("PING\r\n", 7) == "+PONG\r\n");
  CHECK(answered() < kCrowd);
  CHECK(daemon.run_until([&] { return answered() == kCrowd; }));
}

TEST_CASE("client access: no handshake is begun for a client that has hung up") {
  const Certificate certificate("server");
  Daemon daemon({}, tls_access(certificate));
  Client client(daemon);
  TlsChannel hello({SSL_CTX_new(TLS_client_method()), SSL_CTX_free}, TlsChannel::Side::kClient);
  client.write(hello.output());
  client.half_close();
  REQUIRE(daemon.run_until([&] { return client.closed; }));
  CHECK(client.received.empty());
}

TEST_CASE("client access: a client that ends TLS is answered in kind, and its connection ends") {
  const Certificate certificate("server");
  Daemon daemon({}, tls_access(certificate));
  TlsClient client(daemon);
  CHECK(client.say("SET k v\r\n", 5) == "+OK\r\n");
  CHECK(client.end());
  CHECK(client.is_closed());
}

TEST_CASE("client access: plain bytes are told what is spoken here, and end") {
  const Certificate certificate("server");
  Daemon daemon({}, tls_access(certificate));
  Client plain(daemon);
  plain.write("SET k v\r\n");
  REQUIRE(daemon.run_until([&] { return plain.closed; }));
  CHECK(plain.received.starts_with("-ERR this daemon speaks TLS only"));
  Client garbage(daemon);
  garbage.write("\x16" + std::string(5000, 'x'));
  REQUIRE(daemon.run_until([&] { return garbage.closed; }));
  CHECK(daemon.server->stats().commands == 0);
}

TEST_CASE("client access: TLS 1.2 is spoken, 1.1 is not") {
  const Certificate certificate("server");
  Daemon daemon({}, tls_access(certificate));
  TlsClient current(daemon, TLS1_2_VERSION);
  CHECK(current.say("PING\r\n", 7) == "+PONG\r\n");
  TlsClient old(daemon, TLS1_1_VERSION);
  CHECK(old.say("PING\r\n", 7).empty());
  CHECK(old.is_closed());
}

TEST_CASE("client access: who must show a certificate is refused without one, and with another") {
  const Certificate certificate("server"), known("known"), unknown("unknown");
  Daemon daemon({}, tls_access(certificate, known.path));
  TlsClient friendly(daemon, TLS1_3_VERSION, &known);
  CHECK(friendly.say("PING\r\n", 7) == "+PONG\r\n");
  TlsClient nobody(daemon);
  CHECK(nobody.say("PING\r\n", 7).empty());
  TlsClient other(daemon, TLS1_3_VERSION, &unknown);
  CHECK(other.say("PING\r\n", 7).empty());
}

TEST_CASE("client access: a new certificate is shown without a restart, a broken one is not") {
  const Certificate certificate("old");
  const ClientAccess access = tls_access(certificate);
  Daemon daemon({}, access);
  TlsClient first(daemon);
  CHECK(first.say("PING\r\n", 7) == "+PONG\r\n");
  CHECK(first.certificate_name() == "old");

  const TlsContext before = access.tls->context();
  std::ofstream(certificate.path) << "broken";
  const auto reload = [&] {
    access.tls->reload();
    access.tls->reload();
  };
  reload();
  CHECK(access.tls->context() == before);
  certificate.make("new");
  REQUIRE(daemon.run_until([&] { return access.tls->context() != before; }));
  TlsClient second(daemon);
  CHECK(second.say("PING\r\n", 7) == "+PONG\r\n");
  CHECK(second.certificate_name() == "new");
  CHECK(first.say("PING\r\n", 7) == "+PONG\r\n");
}

TEST_CASE("client access: a file is read again when only its mode has changed") {
  const Certificate certificate("mode");
  FileWatch watch({certificate.path});
  std::this_thread::sleep_for(std::chrono::milliseconds(20));  // the times of files are coarse
  std::filesystem::permissions(certificate.path, std::filesystem::perms::owner_read);
  CHECK_FALSE(watch.has_changed());
  CHECK(watch.has_changed());
}

TEST_CASE("client access: files that do not fit together are named") {
  const Certificate one("one"), other("other");
  const auto error = [](const TlsFiles::Paths& paths) {
    const auto files = TlsFiles::open(paths);
    return files ? "" : files.error();
  };
  CHECK(error({one.path, other.key_path, ""}).starts_with("--tls-key " + other.key_path + ": "));
  other.make("other", true);
  CHECK(error({one.path, other.key_path, ""}).ends_with("is not the key of the certificate"));
  CHECK(error({other.path, one.key_path, ""}).ends_with("is not the key of the certificate"));
  CHECK(error({"/nowhere", one.key_path, ""}).starts_with("--tls-cert /nowhere: "));
  CHECK(error({one.path, one.key_path, one.key_path}).starts_with("--tls-ca " + one.key_path));
}

}  // namespace torc::shell::client_access_test
