// The client listener where clients must speak TLS.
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
#include "tests/daemon/shell/clients/client_fixture.h"

namespace torc::shell::client_access_test {
namespace {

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
  CHECK(daemon.requests == 0);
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
