// What the streams between daemons may hold in memory.
#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "daemon/shell/peers/peer_transport.h"
#include "tests/daemon/shell/peers/peer_fixture.h"

namespace torc::shell::peer_memory_test {
namespace {

TEST_CASE("peer transport: frames of strangers that never come whole share little memory") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.stranger_bytes_max = 1024 * 1024;
  Peer receiver(loop, limits), sender(loop);
  const Address to = receiver.listen();
  sender.transport.send(to, message(1));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 1; }));

  const std::string half = frame_of(message(2, 400'000), kCluster).substr(0, 300'000);
  std::vector<std::unique_ptr<Stranger>> strangers;
  for (int i = 0; i < 10; ++i) strangers.push_back(std::make_unique<Stranger>(loop, to, half));
  const auto closed = [&] {
    return std::ranges::count_if(strangers, [](const auto& one) { return one->is_closed(); });
  };
  // What a string holds is at most twice what came in, so at least one and at most three may stay.
  REQUIRE(receiver.run_until([&] { return closed() >= 7; }));
  const PeerStats stats = receiver.transport.stats();
  CHECK(stats.unfinished_bytes <= limits.stranger_bytes_max);
  CHECK(stats.links_cut_off == static_cast<uint64_t>(closed()));

  // Who has spoken is not one of them, however large what it says.
  sender.transport.send(to, message(3, 4 * limits.stranger_bytes_max));
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == 2; }));
  CHECK(sender.lost.empty());
  const PeerStats after = receiver.transport.stats();
  CHECK(after.links_cut_off == stats.links_cut_off);
  CHECK(after.unfinished_bytes <= limits.stranger_bytes_max + node::FrameReader::kKeptBytesMax);
}

TEST_CASE("peer transport: of all links with unfinished frames the largest are closed") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.unfinished_bytes_max = 1024 * 1024;
  Peer receiver(loop, limits), sender(loop);
  const Address to = receiver.listen();
  const std::string greeting = frame_of(message(1), kCluster);
  Stranger small(loop, to, greeting + frame_of(message(2, 1000), kCluster).substr(0, 900));
  std::vector<std::unique_ptr<Stranger>> large;
  for (int i = 0; i < 10; ++i) {
    large.push_back(std::make_unique<Stranger>(
        loop, to, greeting + frame_of(message(2, 400'000), kCluster).substr(0, 300'000)));
  }
  const auto closed = [&] {
    return std::ranges::count_if(large, [](const auto& one) { return one->is_closed(); });
  };
  REQUIRE(receiver.run_until([&] { return closed() >= 7 && receiver.numbers.size() >= 11; }));
  CHECK(receiver.transport.stats().unfinished_bytes <= limits.unfinished_bytes_max);
  CHECK(receiver.transport.stats().links_cut_off == static_cast<uint64_t>(closed()));
  CHECK_FALSE(small.is_closed());
}

TEST_CASE("peer transport: what waits for all peers together is bounded") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.queued_bytes_max = 1000;
  Peer sender(loop, limits);
  std::vector<std::unique_ptr<Peer>> receivers;
  std::vector<Address> to;
  for (int i = 0; i < 8; ++i) {
    receivers.push_back(std::make_unique<Peer>(loop));
    to.push_back(receivers.back()->listen());
  }
  for (uint64_t i = 0; i < 8; ++i) sender.transport.send(to[i], message(i, 400));
  CHECK(sender.transport.stats().messages_sent == 5);
  CHECK(sender.transport.stats().messages_dropped == 3);
  CHECK(sender.transport.stats().queued_bytes >= 2000);
  REQUIRE(sender.run_until([&] { return sender.transport.stats().queued_bytes == 0; }));

  // A peer that is lost takes along what waited for it.
  receivers.clear();
  REQUIRE(sender.run_until([&] { return sender.lost.size() == 5; }));
  for (const Address& gone : to) sender.transport.send(gone, message(9, 400));
  REQUIRE(sender.run_until([&] { return sender.lost.size() >= 10; }));
  CHECK(sender.transport.stats().queued_bytes == 0);
}

TEST_CASE("peer transport: a peer that takes nothing leaves room for the others") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.queued_bytes_max = 100'000;
  Peer sender(loop, limits), stalled(loop), healthy(loop);
  const Address to = stalled.listen();
  while (sender.transport.send(to, message(1, 10'000))) continue;
  CHECK(sender.transport.send(to, message(2)));  // such as a refusal
  while (sender.transport.send(to, message(2))) continue;
  CHECK(sender.transport.send(healthy.listen(), message(3, 10'000)));
  CHECK(sender.run_until([&] { return healthy.numbers.size() == 1; }));
}

TEST_CASE("peer transport: each stream has its own connection, and room when the others are full") {
  Loop loop;
  PeerLimits limits = quick_limits();
  limits.queued_bytes_max = 100'000;
  Peer sender(loop, limits), receiver(loop);
  const Address to = receiver.listen();
  size_t sent = 0;
  for (const auto stream : {node::Channel::kBulk, node::Channel::kMedium, node::Channel::kStream}) {
    const size_t before = sent;
    while (sender.transport.send(to, message(1, 10'000), stream)) ++sent;
    CHECK(sent > before);
  }
  CHECK(sender.transport.stats().queued_bytes >= sent * 10'000);
  REQUIRE(sender.run_until([&] { return receiver.numbers.size() == sent; }));
  CHECK(sender.transport.stats().links_out == 3);
  CHECK(receiver.transport.stats().links_in == 3);
}

}  // namespace
}  // namespace torc::shell::peer_memory_test
