// Streams between daemons with a cluster key: who gets in, who does not, and what each is told.
#include <doctest/doctest.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "daemon/shell/peers/peer_tls.h"
#include "daemon/shell/peers/peer_transport.h"
#include "tests/daemon/shell/peers/peer_fixture.h"

namespace torc::shell::peer_key_test {
namespace {

constexpr size_t kValueBytes = 16 * 1024 * 1024;

struct KeyedPeer : Peer {
  KeyedPeer(Loop& loop, const char* letters, const PeerLimits& limits = quick_limits())
      : Peer(loop, limits) {
    transport.set_keys(keys(letters));
  }
};

// Carries bytes between two channels until both are silent; returns what the client has sent.
std::string handshake(TlsChannel& client, TlsChannel& server, std::string& at_server) {
  std::string sent, ignored;
  while (!client.output().empty() || !server.output().empty()) {
    const std::string out = std::exchange(client.output(), {});
    sent += out;
    if (!out.empty()) server.receive(out, at_server);
    const std::string back = std::exchange(server.output(), {});
    if (!back.empty()) client.receive(back, ignored);
  }
  return sent;
}

TEST_CASE("peer key: messages of every size arrive whole and in order") {
  Loop loop;
  KeyedPeer receiver(loop, "a"), sender(loop, "a");
  const Address to = receiver.listen();
  std::vector<size_t> sizes = {0, 1, 300, 16 * 1024, kValueBytes, 5, 1'000'000};
  for (size_t i = 0; i < 500; ++i) sizes.push_back(i * 7);
  for (size_t i = 0; i < sizes.size(); ++i) {
    REQUIRE(sender.transport.send(to, message(i, sizes[i])));
    if (i % 50 == 0) sender.transport.flush();
  }
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == sizes.size(); }));
  CHECK(std::ranges::is_sorted(receiver.numbers));
  CHECK(receiver.key_bytes == sizes);
  CHECK(sender.lost.empty());
  CHECK(sender.transport.is_drained());
  CHECK(receiver.transport.stats().links_in == 1);
}

TEST_CASE("peer key: a connection that sends much gets new keys on the way") {
  const TlsContext context = peer_tls(keys("a"));
  TlsChannel client(context, TlsChannel::Side::kClient), server(context, TlsChannel::Side::kServer);
  size_t updates = 0;
  SSL_set_msg_callback(
      server.ssl(), [](int is_sent, int, int type, const void* bytes, size_t, SSL*, void* count) {
        const bool is_update = type == SSL3_RT_HANDSHAKE &&
                               *static_cast<const unsigned char*>(bytes) == SSL3_MT_KEY_UPDATE;
        if (is_sent == 0 && is_update) ++*static_cast<size_t*>(count);
      });
  SSL_set_msg_callback_arg(server.ssl(), &updates);
  std::string plain;
  handshake(client, server, plain);
  for (size_t i = 0; i < TlsChannel::kRecordsPerKeyMax + 10; ++i) {
    std::string letter(1, 'x');
    client.send(letter);
    REQUIRE(server.receive(client.output(), plain));
    client.output().clear();
  }
  CHECK(plain == std::string(TlsChannel::kRecordsPerKeyMax + 10, 'x'));
  CHECK(updates == 1);
}

TEST_CASE("peer key: daemons without the same key refuse each other, in both directions") {
  struct Row {
    const char* receiver;  // nullptr: no key
    const char* sender;
  };
  for (const Row& row : {Row{"a", "b"}, Row{"a", nullptr}, Row{nullptr, "a"}}) {
    CAPTURE(row.receiver);
    CAPTURE(row.sender);
    Loop loop;
    Peer receiver(loop), sender(loop);
    if (row.receiver != nullptr) receiver.transport.set_keys(keys(row.receiver));
    if (row.sender != nullptr) sender.transport.set_keys(keys(row.sender));
    const Address to = receiver.listen();
    sender.transport.send(to, message(1));
    REQUIRE(sender.run_until([&] { return !sender.lost.empty(); }));
    CHECK(receiver.numbers.empty());
    CHECK(receiver.transport.stats().key_mismatches == 1);
    CHECK(receiver.transport.stats().links_in == 0);
  }
}

TEST_CASE("peer key: whoever comes without TLS is told what to do") {
  Loop loop;
  KeyedPeer receiver(loop, "a");
  const Address to = receiver.listen();
  Stranger daemon(loop, to, frame_of(message(1), kCluster));
  REQUIRE(receiver.run_until([&] { return daemon.is_closed(); }));
  CHECK(daemon.heard().find("start yours with --cluster-key") != std::string::npos);
  Stranger client(loop, to, "*1\r\n$4\r\nPING\r\n");
  REQUIRE(receiver.run_until([&] { return client.is_closed(); }));
  CHECK(client.heard().find("clients connect to") != std::string::npos);

  // The first bytes of TLS reach a daemon that has no key.
  Peer plain(loop);
  TlsChannel greeting(peer_tls(keys("a")), TlsChannel::Side::kClient);
  Stranger keyed(loop, plain.listen(), greeting.output());
  REQUIRE(plain.run_until([&] { return keyed.is_closed(); }));
  CHECK(keyed.heard().find("this daemon has no cluster key") != std::string::npos);
  CHECK(receiver.numbers.empty());
  CHECK(plain.numbers.empty());
}

TEST_CASE("peer key: a key is replaced in three steps, and no message is lost") {
  Loop loop;
  KeyedPeer one(loop, "a"), other(loop, "a");
  const Address at_one = one.listen(), at_other = other.listen();
  uint64_t sent = 0;
  const auto talk = [&] {
    one.transport.send(at_other, message(++sent));
    other.transport.send(at_one, message(sent));
    REQUIRE(one.run_until([&] {
      other.transport.flush();
      return one.numbers.size() == sent && other.numbers.size() == sent;
    }));
  };
  talk();
  // One after the other, as an operator changes the files.
  for (const char* letters : {"ab", "ba", "b"}) {
    for (KeyedPeer* peer : {&one, &other}) {
      peer->transport.set_keys(keys(letters));
      talk();
    }
    // Within a second, idle connections change to the key that is first now.
    const uint64_t since = uv_now(loop.get());
    REQUIRE(loop.run_until([] {}, [&] { return uv_now(loop.get()) - since > 2000; }));
  }
  CHECK(one.lost.empty());
  CHECK(other.lost.empty());
}

TEST_CASE("peer key: a key that was removed ends the connections of those who still use it") {
  Loop loop;
  KeyedPeer receiver(loop, "ba"), thief(loop, "a");
  const Address to = receiver.listen();
  thief.transport.send(to, message(1));
  REQUIRE(thief.run_until([&] { return receiver.numbers.size() == 1; }));
  receiver.transport.set_keys(keys("b"));
  REQUIRE(thief.run_until([&] { return thief.lost.size() == 1; }));
  thief.transport.send(to, message(2));
  REQUIRE(thief.run_until([&] { return thief.lost.size() == 2; }));
  CHECK(receiver.numbers == std::vector<uint64_t>{1});
}

TEST_CASE("tls: many new keys at once end a connection") {
  const TlsContext context = peer_tls(keys("a"));
  TlsChannel client(context, TlsChannel::Side::kClient), server(context, TlsChannel::Side::kServer);
  std::string plain;
  handshake(client, server, plain);
  const auto takes = [&](int updates) {
    for (; updates > 0; --updates) {
      REQUIRE(SSL_key_update(client.ssl(), SSL_KEY_UPDATE_NOT_REQUESTED) == 1);
      REQUIRE(SSL_do_handshake(client.ssl()) == 1);
    }
    return server.receive(std::exchange(client.output(), {}), plain);
  };
  for (int i = 0; i < 3; ++i) CHECK(takes(TlsChannel::kKeyUpdatesMax));
  CHECK_FALSE(takes(100));
  CHECK(server.error() == "it changes its key too often");
}

TEST_CASE("peer key: a recorded stream that is sent again is refused") {
  const TlsContext context = peer_tls(keys("a"));
  TlsChannel client(context, TlsChannel::Side::kClient), server(context, TlsChannel::Side::kServer);
  std::string words = frame_of(message(1), kCluster), plain;
  client.send(words);
  const std::string recorded = handshake(client, server, plain);
  REQUIRE(plain == frame_of(message(1), kCluster));
  CHECK(recorded.find("TORC") == std::string::npos);

  Loop loop;
  KeyedPeer receiver(loop, "a");
  Stranger replayer(loop, receiver.listen(), recorded);
  REQUIRE(receiver.run_until([&] { return replayer.is_closed(); }));
  CHECK(receiver.numbers.empty());
  CHECK(receiver.transport.stats().key_mismatches == 1);
}

// What somebody has who sits between two daemons and does not know the key.
TlsContext with_certificate() {
  const TlsContext context(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(EVP_EC_gen("P-256"), EVP_PKEY_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(X509_new(), X509_free);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 3600);
  X509_set_pubkey(certificate.get(), key.get());
  REQUIRE(X509_sign(certificate.get(), key.get(), EVP_sha256()) != 0);
  REQUIRE(SSL_CTX_use_certificate(context.get(), certificate.get()) == 1);
  REQUIRE(SSL_CTX_use_PrivateKey(context.get(), key.get()) == 1);
  return context;
}

TEST_CASE("peer key: a server with a certificate and without the key gets not a byte") {
  TlsChannel client(peer_tls(keys("a")), TlsChannel::Side::kClient);
  TlsChannel server(with_certificate(), TlsChannel::Side::kServer);
  std::string secret = "secret", plain;
  client.send(secret);
  handshake(client, server, plain);
  CHECK(plain.empty());
  CHECK_FALSE(client.is_ready());
  CHECK_FALSE(client.error().empty());
}

TEST_CASE("peer key: strangers do not take the place or the memory of a daemon's handshake") {
  for (const bool lacks_places : {true, false}) {
    Loop loop;
    PeerLimits limits = quick_limits();
    if (lacks_places) limits.links_in_max = 4;
    if (!lacks_places) limits.stranger_bytes_max = 256 * 1024;
    KeyedPeer receiver(loop, "a", limits);
    const Address to = receiver.listen();
    TlsChannel greeting(peer_tls(keys("a")), TlsChannel::Side::kClient);
    std::vector<std::unique_ptr<Stranger>> strangers;
    const auto pass_time = [&] {
      receiver.run_until([turns = 0]() mutable { return ++turns > 20; });
    };
    const auto storm = [&] {
      for (int i = 0; i < 10; ++i)
        strangers.push_back(std::make_unique<Stranger>(loop, to, "\x16"));
      pass_time();
    };
    storm();
    Stranger daemon(loop, to, greeting.output());
    pass_time();
    storm();
    CHECK(receiver.run_until([&] { return strangers[15]->is_closed(); }));
    CHECK_FALSE(daemon.is_closed());
  }
}

TEST_CASE("peer key: a frame that is too large for the memory ends no handshake of others") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.unfinished_bytes_max = 256 * 1024;
  limits.first_message_ms_max = 60'000;
  KeyedPeer receiver(loop, "a", limits), sender(loop, "a");
  const Address to = receiver.listen();
  Stranger beginner(loop, to, "\x16");
  sender.transport.send(to, message(1));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 1; }));
  sender.transport.send(to, message(2, 2'000'000));
  REQUIRE(sender.run_until([&] { return !sender.lost.empty(); }));
  CHECK(receiver.transport.stats().links_cut_off == 1);
  CHECK_FALSE(beginner.is_closed());
}

TEST_CASE("peer key: handshakes that never end share the memory of strangers") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.stranger_bytes_max = 512 * 1024;
  KeyedPeer receiver(loop, "a", limits), sender(loop, "a");
  const Address to = receiver.listen();
  sender.transport.send(to, message(1));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 1; }));
  TlsChannel greeting(peer_tls(keys("a")), TlsChannel::Side::kClient);
  std::vector<std::unique_ptr<Stranger>> strangers;
  for (int i = 0; i < 20; ++i) {
    strangers.push_back(std::make_unique<Stranger>(loop, to, greeting.output()));
  }
  const auto closed = [&] {
    return std::ranges::count_if(strangers, [](const auto& one) { return one->is_closed(); });
  };
  REQUIRE(receiver.run_until([&] { return closed() >= 12; }));
  CHECK(receiver.transport.stats().links_cut_off == static_cast<uint64_t>(closed()));
  CHECK(closed() < 20);
  sender.transport.send(to, message(2));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 2; }));

  // A first message that is longer than any handshake.
  Stranger talker(loop, to, "\x16\x03\x01\x40\x00\x01\x00\x3f\xf0" + std::string(10'000, 'x'));
  REQUIRE(receiver.run_until([&] { return talker.is_closed(); }));
  CHECK(sender.lost.empty());
}

}  // namespace
}  // namespace torc::shell::peer_key_test
