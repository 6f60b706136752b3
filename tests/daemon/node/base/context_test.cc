#include "tests/daemon/node/node_context.h"

#include <doctest/doctest.h>

#include "daemon/node/owners/links.h"
#include "daemon/node/replica/answers.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::context_test {
namespace {

TEST_CASE("context: every message says who sends it, from where, and what time it is there") {
  Bench bench(2);
  pb::Envelope message;
  message.mutable_topology_pull();
  bench.context.runtime.send(peer_of(1), Channel::kStream, message);
  REQUIRE(bench.env.sent.size() == 1);
  const pb::Envelope& sent = bench.env.sent[0].message;
  CHECK(sent.from() == id_of(2).value);
  CHECK(Address::from_bytes(sent.sender()) == peer_of(2));
  CHECK(sent.hlc() >= storage::Hlc::from_ms(bench.context.runtime.now.wall_ms));
}

TEST_CASE(
    "context: keys and values take a stream by their size, and none waits behind larger ones") {
  const size_t small_max = NodeConfig().summary_bytes_min;
  for (const size_t bytes : {kTinyBytesMax, kTinyBytesMax + 1, small_max, small_max + 1}) {
    CAPTURE(bytes);
    Bench bench(2);
    Runtime& runtime = bench.context.runtime;
    bench.context.cluster.view = joined(*founded(), {2});
    // A large one is only offered, and goes in pieces when it is pulled.
    const bool is_large = bytes > small_max;
    const auto check_sent = [&] {
      const auto sent = bench.env.take_sent();
      REQUIRE_FALSE(sent.empty());
      CHECK(sent.back().message.has_parcel_offer() == is_large);
      CHECK(sent.back().channel ==
            (is_large || bytes == kTinyBytesMax ? Channel::kStream : Channel::kMedium));
    };
    const std::string value(bytes, 'v');
    std::vector<pb::Envelope> messages(3);
    messages[0].mutable_handoff()->set_key(value);
    messages[1].mutable_handoff()->set_record(value);
    messages[1].mutable_handoff()->set_operation(1);
    messages[2].mutable_range_reply()->set_keys(value);
    for (pb::Envelope& message : messages) {
      runtime.send(peer_of(1), Channel::kStream, message);
      check_sent();
    }

    Links links(runtime, bench.context.cluster, bench.context.health);
    links.send(links.to(id_of(1)), 1, {.round = 1, .alive_until = 0, .verb = Verb::kStore}, {},
               value);
    bench.advance({});
    check_sent();
    Answers answers;
    answers.add({.round = 1}, value);
    answers.send(runtime, bench.context.cluster, {}, {id_of(1), peer_of(1)});
    check_sent();
  }
}

TEST_CASE(
    "context: without gossip's word the topology tells addresses, and nobody but self is alive") {
  Bench bench;
  bench.context.cluster.view = joined(*founded(), {2});
  CHECK(bench.context.cluster.address_of(id_of(1)) == peer_of(1));
  CHECK(bench.context.cluster.address_of(id_of(2)) == peer_of(2));
  CHECK(bench.context.cluster.client_address_of(id_of(2)) == client_of(2));
  bench.context.cluster.last_met[id_of(2)] = peer_of(7);
  CHECK(!bench.context.cluster.client_address_of(id_of(2)));
  CHECK(!bench.context.cluster.address_of(id_of(9)));
  CHECK(bench.context.cluster.liveness_of(id_of(1)) == membership::Liveness::kAlive);
  CHECK(bench.context.cluster.liveness_of(id_of(2)) == membership::Liveness::kDead);
  CHECK(bench.context.cluster.name_of(id_of(2)) == "n2");
  CHECK(bench.context.cluster.name_of(id_of(9)) == id_of(9).to_string());
}

TEST_CASE("context: other clocks are followed, except those that are too far ahead to be one") {
  Bench bench;
  const uint64_t own = storage::Hlc::from_ms(kClockMsMax);  // the latest that it could have
  const uint64_t lead_max = storage::Hlc::from_ms(kClockLeadMsMax);
  CHECK(bench.context.runtime.observe(0));
  CHECK(bench.context.runtime.observe(own + lead_max));
  CHECK(bench.context.runtime.hlc.read(bench.context.runtime.now.wall_ms) == own + lead_max);
  CHECK(!bench.context.runtime.observe(~uint64_t{0}));
  CHECK(!bench.context.runtime.observe(own + lead_max + lead_max / 100));  // nor step by step
  CHECK(bench.context.runtime.hlc.read(bench.context.runtime.now.wall_ms) == own + lead_max);
  CHECK(bench.context.runtime.observe(own + lead_max + storage::Hlc::from_ms(60'000)));
}

}  // namespace
}  // namespace torc::node::context_test
