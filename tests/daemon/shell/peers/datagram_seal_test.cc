#include "daemon/shell/peers/datagram_seal.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "daemon/shell/peers/gossip_socket.h"
#include "tests/daemon/shell/peers/peer_fixture.h"

namespace torc::shell::datagram_seal_test {
namespace {

TEST_CASE("datagram seal: who has the key reads it, and no other does") {
  DatagramSeal sender(keys("a")), receiver(keys("ba")), stranger(keys("b"));
  const std::string sealed(sender.seal("alive and well"));
  CHECK(sealed.size() == 14 + DatagramSeal::kOverheadBytes);
  CHECK(sealed.find("alive") == std::string::npos);
  CHECK(receiver.open(sealed) == "alive and well");
  CHECK(stranger.open(sealed).empty());
  // The same words never look the same.
  CHECK(sender.seal("alive and well") != sealed);
}

TEST_CASE("datagram seal: a datagram that was changed anywhere, cut or made up is refused") {
  DatagramSeal seal(keys("a"));
  const std::string sealed(seal.seal("alive and well"));
  for (size_t at = 0; at < sealed.size(); ++at) {
    std::string changed = sealed;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    REQUIRE(seal.open(changed).empty());
    REQUIRE(seal.open(sealed.substr(0, at)).empty());
  }
  CHECK(seal.open(sealed + "x").empty());
  CHECK(seal.open(sealed) == "alive and well");
}

// A gossip socket that keeps what it hears.
struct Ear {
  explicit Ear(Loop& loop, const char* letters = nullptr)
      : socket(loop.get(), buffer, [this](pb::Envelope& m) { heard.push_back(m.hlc()); }) {
    Address any = Address::parse("127.0.0.1:1").value();
    any.port = 0;
    at = socket.listen(any).value();
    socket.set_cluster(kCluster);
    if (letters != nullptr) socket.set_keys(keys(letters));
  }
  ReadBuffer buffer;
  std::vector<uint64_t> heard;
  GossipSocket socket;
  Address at;
};

pb::Envelope gossip(uint64_t from, uint64_t hlc) {
  pb::Envelope envelope;
  envelope.set_from(from);
  envelope.set_hlc(hlc);
  envelope.mutable_gossip()->set_topology_epoch(1);
  return envelope;
}

TEST_CASE("gossip socket: only datagrams of our cluster key count, and plain ones neither way") {
  Loop loop;
  Ear receiver(loop, "ab"), sender(loop, "b"), stranger(loop, "c"), plain(loop);
  stranger.socket.send(receiver.at, gossip(1, 1));
  plain.socket.send(receiver.at, gossip(2, 2));
  sender.socket.send(receiver.at, gossip(3, 3));
  sender.socket.send(plain.at, gossip(3, 4));
  REQUIRE(loop.run_until(
      [] {}, [&] { return !receiver.heard.empty() && plain.socket.stats().errors == 1; }));
  CHECK(receiver.heard == std::vector<uint64_t>{3});
  CHECK(receiver.socket.stats().errors == 2);
  CHECK(plain.heard.empty());
}

TEST_CASE("gossip socket: a datagram that was recorded and is sent again changes nothing") {
  Loop loop;
  Ear sender(loop, "a");
  auto receiver = std::make_unique<Ear>(loop, "a");
  const auto sealed = [](const pb::Envelope& message) {
    return std::string(DatagramSeal(keys("a")).seal(frame_of(message, kCluster)));
  };
  // Whoever listens on the network can send the same bytes again.
  const auto replay = [&](const std::string& bytes) {
    const sockaddr_storage to = to_sockaddr(receiver->at);
    auto socket = make_handle(uv_udp_init, loop.get(), &loop);
    const uv_buf_t buffer =
        uv_buf_init(const_cast<char*>(bytes.data()), static_cast<unsigned>(bytes.size()));
    REQUIRE(uv_udp_try_send(socket.get(), &buffer, 1, reinterpret_cast<const sockaddr*>(&to)) > 0);
  };
  const std::string recorded = sealed(gossip(1, 100));
  replay(recorded);
  replay(recorded);
  replay(sealed(gossip(1, 99)));  // overtaken
  replay(sealed(gossip(2, 50)));  // another sender, whose clock is behind
  replay(sealed(gossip(1, 101)));
  const auto all_came = [&] {
    return receiver->heard.size() + receiver->socket.stats().repeated == 5;
  };
  REQUIRE(loop.run_until([] {}, all_came));
  CHECK(receiver->heard == std::vector<uint64_t>{100, 50, 101});

  // A daemon that was restarted knows no senders, but when it began: its first datagram says so.
  receiver = std::make_unique<Ear>(loop, "a");
  receiver->socket.send(sender.at, gossip(3, 200));
  replay(sealed(gossip(1, 101)));
  replay(sealed(gossip(1, 201)));
  REQUIRE(loop.run_until([] {}, [&] { return !receiver->heard.empty(); }));
  CHECK(receiver->heard == std::vector<uint64_t>{201});
  CHECK(receiver->socket.stats().repeated == 1);
}

}  // namespace
}  // namespace torc::shell::datagram_seal_test
