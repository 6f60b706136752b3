#include "daemon/shell/peers/peer_transport.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "daemon/shell/peers/gossip_socket.h"
#include "tests/daemon/shell/peers/peer_fixture.h"

namespace torc::shell::peer_transport_test {
namespace {

constexpr size_t kValueBytes = 16 * 1024 * 1024;  // the largest a record may hold

TEST_CASE("peer transport: messages arrive once and in the order they were sent") {
  Loop loop;
  Peer receiver(loop), sender(loop);
  const Address to = receiver.listen();
  constexpr uint64_t kMessages = 5000;
  for (uint64_t i = 0; i < kMessages; ++i) {
    sender.transport.send(to, message(i, i % 300));
    if (i % 700 == 0) sender.transport.flush();
  }
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() >= kMessages; }));
  for (uint64_t i = 0; i < kMessages; ++i) REQUIRE(receiver.numbers[i] == i);
  CHECK(sender.transport.stats().messages_sent == kMessages);
  CHECK(receiver.transport.stats().messages_received == kMessages);
  CHECK(receiver.transport.stats().links_in == 1);
  CHECK(sender.transport.is_drained());
  CHECK(sender.lost.empty());
}

TEST_CASE(
    "peer transport: the largest value crosses whole, and small messages behind it keep order") {
  Loop loop;
  Peer receiver(loop), sender(loop);
  const Address to = receiver.listen();
  sender.transport.send(to, message(1, kValueBytes));
  sender.transport.send(to, message(2, 7));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 2; }));
  CHECK(receiver.numbers == std::vector<uint64_t>{1, 2});
  CHECK(receiver.key_bytes == std::vector<size_t>{kValueBytes, 7});
}

TEST_CASE("peer transport: nobody there means lost, and the next try succeeds when somebody is") {
  Loop loop;
  Peer sender(loop);
  Address to;
  {
    Peer gone(loop);
    to = gone.listen();
  }
  sender.transport.send(to, message(1));
  CHECK(sender.lost.empty());  // never from within send()
  REQUIRE(sender.run_until([&] { return !sender.lost.empty(); }));
  CHECK(sender.lost.front() == to);
  CHECK(sender.last_loss == membership::StreamLoss::kRefused);
  CHECK(sender.transport.stats().queued_bytes == 0);

  Peer receiver(loop);
  receiver.listen(to, to.port);
  sender.transport.send(to, message(2));
  REQUIRE(sender.run_until([&] { return !receiver.numbers.empty(); }));
  CHECK(receiver.numbers == std::vector<uint64_t>{2});
}

TEST_CASE("peer transport: a peer that dies is lost at once, and a restarted one is found again") {
  Loop loop;
  Peer sender(loop);
  auto receiver = std::make_unique<Peer>(loop);
  const Address to = receiver->listen();
  sender.transport.send(to, message(1));
  REQUIRE(sender.run_until([&] { return receiver->numbers.size() == 1; }));
  receiver.reset();
  REQUIRE(sender.run_until([&] { return sender.lost.size() == 1; }));
  CHECK(sender.last_loss == membership::StreamLoss::kBroken);

  receiver = std::make_unique<Peer>(loop);
  receiver->listen(to, to.port);
  sender.transport.send(to, message(2));
  REQUIRE(sender.run_until([&] { return receiver->numbers.size() == 1; }));
  CHECK(receiver->numbers.front() == 2);
}

TEST_CASE("peer transport: the answer to a peer that is back does not wait for the backoff") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.outgoing.backoff_ms_max = 100 * kPatienceMs;
  Peer stayed(loop, limits);
  const Address here = stayed.listen();
  const Address there = Peer(loop).listen();
  // Each failure doubles the backoff, in the end far beyond the patience of this test.
  for (size_t failures = 0; failures < 20; ++failures) {
    const Stranger calls(loop, here, frame_of(message(1), kCluster));
    stayed.transport.send(there, message(2));
    REQUIRE(stayed.run_until(
        [&] { return stayed.lost.size() > failures && stayed.numbers.size() > failures; }));
  }
  auto back = std::make_unique<Peer>(loop);
  back->listen(there, there.port);
  back->transport.send(here, message(3));
  REQUIRE(back->run_until([&] { return stayed.numbers.back() == 3; }));
  stayed.transport.send(there, message(4));
  CHECK(stayed.run_until([&] { return !back->numbers.empty(); }));

  // Nor does the news that it has gone again.
  const size_t losses = stayed.lost.size();
  back.reset();
  REQUIRE(stayed.run_until([&] { return stayed.lost.size() > losses; }));
  stayed.transport.send(there, message(5));
  CHECK(stayed.run_until([&] { return stayed.last_loss == membership::StreamLoss::kRefused; }));
}

TEST_CASE("peer transport: a full queue drops messages, counts them, and goes on") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.outgoing.queue_bytes_max = 1000;
  Peer receiver(loop), sender(loop, limits);
  const Address to = receiver.listen();
  for (uint64_t i = 0; i < 10; ++i) sender.transport.send(to, message(i, 400));
  CHECK(sender.transport.stats().messages_sent == 3);
  CHECK(sender.transport.stats().messages_dropped == 7);
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 3; }));
  sender.transport.send(to, message(99));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 4; }));
  CHECK(receiver.numbers == std::vector<uint64_t>{0, 1, 2, 99});
}

TEST_CASE("peer transport: whoever does not speak the protocol is told so, closed and counted") {
  Loop loop;
  Peer receiver(loop);
  const Address to = receiver.listen();
  std::string lies = frame_of(message(1), kCluster);
  lies[11] = 0x7f;  // the length's highest byte
  std::string damaged = frame_of(message(1, 100), kCluster);
  damaged.back() = static_cast<char>(damaged.back() ^ 1);

  std::string newer = frame_of(message(1), kCluster);
  newer[4] = static_cast<char>(node::kNewestVersion + 1);

  struct Row {
    std::string bytes;
    node::FrameError error;
    const char* words;
  };
  for (const Row& row :
       {Row{"GET / HTTP/1.1\r\nHost: here\r\n\r\n", node::FrameError::kNotTorc,
            "clients connect to"},
        Row{std::move(lies), node::FrameError::kTooLong, "longer than its cap"},
        Row{std::move(damaged), node::FrameError::kChecksum, "checksum"},
        Row{std::move(newer), node::FrameError::kVersion, "speaks versions 11 and 12"},
        Row{frame_of(message(1), kCluster + 1), node::FrameError::kCluster, "another cluster"}}) {
    CAPTURE(node::to_string(row.error));
    Stranger stranger(loop, to, row.bytes);
    REQUIRE(receiver.run_until([&] { return stranger.is_closed(); }));
    CHECK(stranger.heard().find(row.words) != std::string::npos);
    const PeerStats stats = receiver.transport.stats();
    CHECK(stats.frame_errors[static_cast<size_t>(row.error)] == 1);
    CHECK(stats.links_in == 0);
  }
  CHECK(receiver.numbers.empty());

  Peer sender(loop);
  sender.transport.send(to, message(5));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 1; }));
}

TEST_CASE("peer transport: a silent connection is closed after a while, a half-sent message too") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.first_message_ms_max = 0;
  Peer receiver(loop, limits);
  const Address to = receiver.listen();
  Stranger silent(loop, to, "");
  Stranger slow(loop, to, frame_of(message(1), kCluster).substr(0, 20));
  REQUIRE(receiver.run_until([&] { return silent.is_closed() && slow.is_closed(); }));
  CHECK(receiver.transport.stats().links_refused == 2);
}

TEST_CASE("peer transport: connections over the limit are closed, those within it live") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.links_in_max = 1;
  Peer receiver(loop, limits), sender(loop);
  const Address to = receiver.listen();
  sender.transport.send(to, message(1));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 1; }));
  Stranger second(loop, to, "");
  REQUIRE(receiver.run_until([&] { return second.is_closed(); }));
  CHECK(receiver.transport.stats().links_refused == 1);
  sender.transport.send(to, message(2));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 2; }));
}

TEST_CASE("peer transport: connections that say nothing keep no daemon out") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.links_in_max = 3;
  Peer receiver(loop, limits), sender(loop);
  const Address to = receiver.listen();
  std::vector<std::unique_ptr<Stranger>> silent;
  for (int i = 0; i < 5; ++i) silent.push_back(std::make_unique<Stranger>(loop, to, ""));
  REQUIRE(receiver.run_until([&] { return receiver.transport.stats().links_refused == 2; }));
  sender.transport.send(to, message(1));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 1; }));
  CHECK(receiver.transport.stats().links_in == 3);
}

TEST_CASE("peer transport: with all outgoing links taken those that lead nowhere make room") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.links_out_max = 3;
  Peer sender(loop, limits);
  Peer friendly(loop);
  const Address to = friendly.listen();
  sender.transport.send(to, message(6));
  REQUIRE(sender.run_until([&] { return friendly.numbers.size() == 1; }));
  // No process listens at these addresses.
  Address nobody = to;
  nobody.ip[13] = 9;
  for (uint16_t port = 1; port <= 50; ++port) {
    nobody.port = port;
    sender.transport.send(nobody, message(1));
    sender.transport.flush();
  }
  Peer late(loop);
  sender.transport.send(late.listen(), message(7));
  sender.transport.send(to, message(8));
  REQUIRE(sender.run_until([&] { return !late.numbers.empty() && friendly.numbers.size() == 2; }));
  CHECK(late.numbers == std::vector<uint64_t>{7});
  CHECK(friendly.transport.stats().links_in == 1);
  CHECK(sender.transport.stats().links_out == 3);
  CHECK(sender.transport.stats().messages_dropped == 0);
}

TEST_CASE("peer transport: an outgoing connection that nobody uses is closed without a word") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.idle_ms_max = 0;
  Peer receiver(loop), sender(loop, limits);
  const Address to = receiver.listen();
  sender.transport.send(to, message(1));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 1; }));
  REQUIRE(sender.run_until([&] { return receiver.transport.stats().links_in == 0; }));
  CHECK(sender.transport.stats().links_out == 0);
  CHECK(sender.lost.empty());
}

TEST_CASE("peer transport: an address that is taken is an error that names it") {
  Loop loop;
  Peer first(loop), second(loop);
  const Address taken = first.listen();
  const auto refused = second.transport.listen(taken);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().find(taken.to_string()) != std::string::npos);
}

TEST_CASE(
    "gossip socket: datagrams of the cluster arrive, everything else is counted and forgotten") {
  Loop loop;
  ReadBuffer buffer;
  std::vector<uint64_t> heard;
  GossipSocket receiver(loop.get(), buffer, [&](pb::Envelope& m) { heard.push_back(m.from()); });
  GossipSocket sender(loop.get(), buffer, [](pb::Envelope&) {});
  GossipSocket stranger(loop.get(), buffer, [](pb::Envelope&) {});
  Address any = Address::parse("127.0.0.1:1").value();
  any.port = 0;
  const Address to = receiver.listen(any).value();
  REQUIRE(sender.listen(any));
  REQUIRE(stranger.listen(any));
  receiver.set_cluster(kCluster);
  sender.set_cluster(kCluster);
  stranger.set_cluster(kCluster + 1);

  const auto packet = [](uint64_t number, size_t bytes = 0) {
    pb::Envelope envelope;
    envelope.set_from(number);
    envelope.mutable_gossip()->add_rumors()->set_name(std::string(bytes, 'x'));
    return envelope;
  };
  stranger.send(to, packet(1));
  sender.send(to, packet(2, 2 * node::kDatagramBytesMax));
  sender.send(to, message(4));  // no gossip
  sender.send(to, packet(3));
  REQUIRE(loop.run_until([] {}, [&] { return !heard.empty(); }));
  CHECK(heard == std::vector<uint64_t>{3});
  CHECK(receiver.stats().errors == 2);
  CHECK(receiver.take_foreign());
  CHECK_FALSE(receiver.take_foreign());
  CHECK(sender.stats().dropped == 1);
  CHECK(sender.stats().sent == 2);
}

}  // namespace
}  // namespace torc::shell::peer_transport_test
