#include "daemon/shell/tls_channel.h"

#include <doctest/doctest.h>

#include <cstring>
#include <utility>

namespace torc::shell::tls_channel_test {
namespace {

unsigned fill_key(char byte, unsigned char* key) {
  std::memset(key, byte, 32);
  return 32;
}

// Both sides know one key, so that no certificates are needed.
TlsContext context_with(bool client_knows_it) {
  const TlsContext context(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  SSL_CTX_set_max_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_cipher_list(context.get(), "PSK-AES128-GCM-SHA256");
  SSL_CTX_set_psk_server_callback(context.get(), [](SSL*, const char*, unsigned char* key,
                                                    unsigned) { return fill_key('k', key); });
  const auto known = [](SSL*, const char*, char* identity, unsigned, unsigned char* key, unsigned) {
    std::strcpy(identity, "k");
    return fill_key('k', key);
  };
  const auto guessed = [](SSL*, const char*, char* identity, unsigned, unsigned char* key,
                          unsigned) {
    std::strcpy(identity, "k");
    return fill_key('g', key);
  };
  SSL_CTX_set_psk_client_callback(context.get(), client_knows_it ? +known : +guessed);
  return context;
}

struct Pair {
  explicit Pair(bool client_knows_it = true) : context(context_with(client_knows_it)) {}

  // Carries bytes both ways, in pieces, until nothing is left. False: one side has given up.
  bool run(size_t piece = 7) {
    while (!client.output().empty() || !server.output().empty()) {
      if (!carry(client, server, at_server, piece) || !carry(server, client, at_client, piece)) {
        return false;
      }
    }
    return true;
  }
  static bool carry(TlsChannel& from, TlsChannel& to, std::string& plain, size_t piece) {
    const std::string bytes = std::exchange(from.output(), {});
    for (size_t at = 0; at < bytes.size(); at += piece) {
      if (!to.receive(std::string_view(bytes).substr(at, piece), plain)) return false;
    }
    return true;
  }

  TlsContext context;
  TlsChannel client{context, TlsChannel::Side::kClient};
  TlsChannel server{context, TlsChannel::Side::kServer};
  std::string at_client;
  std::string at_server;
};

TEST_CASE(
    "tls channel: what one side sends comes out at the other, and is not to be read between") {
  Pair pair;
  std::string early = "said before the handshake";
  pair.client.send(early);
  CHECK(early.empty());
  REQUIRE(pair.run());
  CHECK(pair.server.is_ready());
  CHECK(pair.at_server == "said before the handshake");

  std::string large(100'000, 'x');
  pair.server.send(large);
  CHECK(pair.server.output().size() > 100'000);
  CHECK(pair.server.output().find("xxxx") == std::string::npos);
  REQUIRE(pair.run(1 << 20));
  CHECK(pair.at_client == std::string(100'000, 'x'));
}

TEST_CASE("tls channel: the memory of a large answer is given back") {
  Pair pair;
  REQUIRE(pair.run());
  std::string large(4 << 20, 'x');
  pair.server.send(large);
  std::string().swap(pair.server.output());
  CHECK(pair.server.held_bytes() < 1 << 20);
}

TEST_CASE("tls channel: a stranger is refused, with words for the log") {
  Pair pair(false);
  CHECK(!pair.run());
  CHECK(pair.at_server.empty());
  CHECK(!(pair.server.error() + pair.client.error()).empty());
}

TEST_CASE("tls channel: bytes that are not TLS end it") {
  Pair pair;
  std::string plain;
  CHECK(!pair.server.receive("PING\r\n*1\r\n$4\r\nPING\r\n", plain));
  CHECK(plain.empty());
  CHECK(!pair.server.error().empty());
}

TEST_CASE("tls channel: an attempt to renegotiate ends it") {
  Pair pair;
  REQUIRE(pair.run());
  REQUIRE(SSL_renegotiate(pair.client.ssl()) == 1);
  SSL_do_handshake(pair.client.ssl());
  CHECK_FALSE(Pair::carry(pair.client, pair.server, pair.at_server, 1 << 20));
  CHECK(pair.server.error() == "it asks for a new handshake");
}

TEST_CASE("tls channel: a handshake that goes on and on ends it") {
  Pair pair;
  std::string plain;
  REQUIRE(
      pair.server.receive(std::string("\x16\3\1\0\4\1\2\0\0", 9), plain));  // a hello of 128 KiB
  const std::string one_byte("\x16\3\1\0\1x", 6);
  size_t sent = 0;
  while (pair.server.receive(one_byte, plain)) sent += one_byte.size();
  CHECK(sent <= TlsChannel::kIdleBytesMax);
  CHECK(pair.server.error().contains("no data"));
}

}  // namespace
}  // namespace torc::shell::tls_channel_test
