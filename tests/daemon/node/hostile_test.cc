// What clients and peers may send a whole Node: it answers each request once and goes on.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/operators/status_desk.h"
#include "tests/daemon/node/node_harness.h"

namespace torc::node::hostile_test {
namespace {

using std::chrono::seconds;

// n1, n2 and n3, the same cluster in each test.
struct Cluster : NodeHarness {
  Cluster() {
    for (uint32_t i = 1; i <= 3; ++i) {
      daemon(i).operations_max = 100'000;
      daemon(i).start(i == 1, i == 1 ? std::vector<Address>() : std::vector{peer_of(1)});
      run(seconds(1));
    }
    run(seconds(3));
  }
  // Without waiting for the answer.
  void send(Request request) { daemon(1).node->on_command(++sent, std::move(request), now()); }

  // Does what is due until a daemon sends commands on an atomic key to another; the message.
  pb::Envelope next_bundle() {
    for (size_t seen = delivered().size();; seen = delivered().size()) {
      step();
      pb::Envelope message;
      if (delivered().size() > seen && message.ParseFromString(delivered().back()) &&
          message.has_atomic_bundle()) {
        return message;
      }
    }
  }

  RequestId sent = 1'000'000;
};

AtomicRequest step(std::string key, pb::AtomicStep::Kind kind, std::string value = {}) {
  AtomicRequest request{.key = std::move(key), .command = {}};
  pb::AtomicStep& step = *request.command.add_steps();
  step.set_kind(kind);
  step.set_value(std::move(value));
  step.set_wants_value(true);
  return request;
}

PutRequest deletion(std::string key) {
  PutRequest request;
  request.key = std::move(key);
  request.tombstone = true;
  return request;
}

}  // namespace

// The harness throws when a request is answered twice.
TEST_CASE("hostile: more requests of every kind than a daemon takes are answered once each") {
  Cluster cluster;
  const RequestId first = cluster.sent + 1;
  for (size_t i = 0; i < StatusDesk::kOperationsMax; ++i) cluster.send(SizeRequest{});
  for (int i = 0; i < 100; ++i) {
    cluster.send(PlanRequest{{.weights = {{"n2", 5}}}});
    cluster.send(CommitRequest{"n2-0000abcd"});
    cluster.send(CommitRequest{"n1-0000abcd"});
    cluster.send(AbortRequest{});
    cluster.send(StatusRequest{});
    cluster.send(RingRequest{});
    cluster.send(OwnersRequest{"k"});
    cluster.send(GetRequest{"k", {.kind = Level::kCount, .count = 200}});
    cluster.send(deletion("k"));
  }
  cluster.run(seconds(10));
  for (RequestId id = first; id <= cluster.sent; ++id) {
    CHECK(cluster.daemon(1).answers.contains(id));
  }
}

TEST_CASE("hostile: a plan id that is no text reaches its maker, and cuts no stream") {
  Cluster cluster;
  const Reply reply = cluster.ask(1, CommitRequest{"n2-" + std::string(8, '\xff')});
  CHECK(std::get<ErrorReply>(reply).message.starts_with("n2 has no plan 'n2-" +
                                                        std::string(8, '?') + "': "));
}

TEST_CASE("hostile: no time of a stranger or a single member decides when keys expire") {
  Cluster cluster;
  std::vector<pb::Envelope> gossip(4);  // of n2 and n3, by number
  for (const std::string& bytes : cluster.delivered()) {
    pb::Envelope message;
    if (!message.ParseFromString(bytes) || !message.has_gossip()) continue;
    for (const uint32_t number : {2, 3}) {
      if (message.sender() == peer_of(number).to_bytes()) gossip[number] = message;
    }
  }
  const int64_t later = cluster.now().wall_ms + 600'000;
  const auto expires_later = [&](pb::Envelope message) {
    REQUIRE(message.has_gossip());
    message.set_expiry_floor(static_cast<uint64_t>(later));
    cluster.daemon(1).node->on_peer_message(message, cluster.now());
    PutRequest put;
    put.key = "k";
    put.expires_in_ms = 10'000;
    REQUIRE(std::holds_alternative<PutReply>(cluster.ask(1, put)));
    return std::get<GetReply>(cluster.ask(1, GetRequest{"k", {}})).expires_at_ms > later;
  };
  pb::Envelope stranger = gossip[3];
  stranger.set_from(stranger.from() + 1);
  CHECK_FALSE(expires_later(stranger));
  CHECK_FALSE(expires_later(gossip[2]));
  CHECK(expires_later(gossip[3]));
}

// Together the writes are too large for one message, and so are the answers of the reads.
TEST_CASE("hostile: large commands on one atomic key, through all daemons at once") {
  Cluster cluster;
  const std::string value(4 << 20, 'v');
  RequestId next = 1'000'000;
  const auto count_values_seen = [&](pb::AtomicStep::Kind kind, const std::string& written) {
    constexpr RequestId kEach = 5;
    const RequestId first = std::exchange(next, next + kEach);
    for (RequestId id = first; id < next; ++id) {
      for (uint32_t number = 1; number <= 3; ++number) {
        cluster.daemon(number).node->on_command(id, step("k", kind, written), cluster.now());
      }
    }
    cluster.run(seconds(6));
    int seen = 0;
    for (RequestId id = first; id < next; ++id) {
      for (uint32_t number = 1; number <= 3; ++number) {
        const auto* done = std::get_if<AtomicReply>(&cluster.daemon(number).answers.at(id));
        REQUIRE(done != nullptr);
        seen += done->outcome.steps(0).value() == value;
      }
    }
    return seen;
  };
  CHECK(count_values_seen(pb::AtomicStep::SET, value) == 14);  // the first one saw none
  CHECK(count_values_seen(pb::AtomicStep::GET, {}) == 15);
}

TEST_CASE("hostile: the largest value fits beside what its key remembers of earlier commands") {
  Cluster cluster;
  const std::string text(12 * 1024, 't');
  for (uint32_t number : {1, 2, 3, 1, 2, 3}) {
    cluster.ask(number, step("k", pb::AtomicStep::SET, text));
  }
  const std::string value(kValueBytesMax, 'v');
  const Reply written = cluster.ask(1, step("k", pb::AtomicStep::SET, value));
  REQUIRE(std::holds_alternative<AtomicReply>(written));
  const Reply read = cluster.ask(2, GetRequest{"k", {}});
  REQUIRE(std::holds_alternative<GetReply>(read));
  CHECK(std::get<GetReply>(read).value() == value);
}

TEST_CASE("hostile: a reply to atomic commands that cannot be one is an unknown outcome") {
  pb::AtomicReply none;
  pb::AtomicReply empty;
  empty.add_outcomes();
  pb::AtomicReply too_many;
  for (int i = 0; i < 2; ++i) too_many.add_outcomes()->add_steps();
  pb::AtomicReply not_watched;
  not_watched.add_outcomes()->set_is_changed(true);
  for (const pb::AtomicReply& forged : {none, empty, too_many, not_watched}) {
    Cluster cluster;
    for (int i = 0; i < 20; ++i) {  // some of the keys are led by others
      cluster.send(step("k" + std::to_string(i), pb::AtomicStep::GET));
    }
    pb::Envelope message = cluster.next_bundle();
    const pb::AtomicBundle bundle = message.atomic_bundle();
    message.set_from(1);  // anyone but n1
    *message.mutable_atomic_reply() = forged;
    message.mutable_atomic_reply()->set_operation(bundle.operation());
    message.mutable_atomic_reply()->set_id(bundle.id());
    message.mutable_atomic_reply()->set_is_final(true);
    const auto unknown = [&] {
      return std::ranges::count_if(cluster.daemon(1).answers, [](const auto& answer) {
        const auto* error = std::get_if<ErrorReply>(&answer.second);
        return error != nullptr && error->code == ErrorReply::kTimeout;
      });
    };
    REQUIRE(unknown() == 0);
    cluster.daemon(1).node->on_peer_message(message, cluster.now());
    CHECK(unknown() == 1);
  }
}

}  // namespace torc::node::hostile_test
