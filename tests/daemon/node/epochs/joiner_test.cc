#include "daemon/node/epochs/joiner.h"

#include <doctest/doctest.h>

#include <set>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::joiner_test {
namespace {

struct JoinerBench : Bench {
  JoinerBench() : Bench(3) { config.join = {peer_of(1), peer_of(2), peer_of(3)}; }

  void wait(Duration by) { advance(by); }
  void refuse(const std::string& reason, NodeId newcomer = id_of(3)) {
    pb::Envelope message = Bench::message(1);
    message.mutable_join_refused()->set_reason(reason);
    message.mutable_join_refused()->set_newcomer(newcomer.value);
    joiner.on_refused(message);
  }
  std::set<Address> take_asked() {
    std::set<Address> asked;
    for (const auto& sent : env.take_sent()) asked.insert(sent.to);
    return asked;
  }
  Joiner joiner{context.runtime, context.cluster};
};

TEST_CASE("joiner: it asks the others it was told of in turn, never itself") {
  JoinerBench bench;
  bench.joiner.start();
  bench.wait(std::chrono::seconds(5));
  const auto sent = bench.env.take_sent();
  CHECK(sent.size() >= 8);   // at most 625 ms apart
  CHECK(sent.size() <= 14);  // at least 375 ms apart
  for (size_t i = 0; i < sent.size(); ++i) {
    CHECK(sent[i].to == peer_of(i % 2 == 0 ? 1 : 2));
    CHECK(sent[i].channel == Channel::kStream);
    CHECK(sent[i].message.join().member().id() == id_of(3).value);
    CHECK(sent[i].message.join().member().name() == "n3");
  }
}

TEST_CASE(
    "joiner: it waits for a cluster that does not answer for as long as it takes, and says so now "
    "and then") {
  JoinerBench bench;
  bench.joiner.start();
  bench.wait(std::chrono::minutes(1));
  CHECK(bench.env.sent.size() > 90);
  CHECK(bench.env.logged_at(LogLevel::kWarning) >= 4);
  CHECK(bench.env.logged_at(LogLevel::kWarning) <= 7);
  CHECK(!bench.env.stopped);
}

TEST_CASE(
    "joiner: one that has lost its store speaks only with its own cluster, and says who it was") {
  JoinerBench bench;
  bench.config.former_cluster = 77;
  bench.config.former_id = id_of(8);
  bench.joiner.start();
  CHECK(bench.env.cluster_id == 77);
  CHECK(bench.env.sent.at(0).message.join().former_id() == id_of(8).value);
}

TEST_CASE("joiner: it logs why it must wait, whichever seed tells it, and not each time") {
  JoinerBench bench;
  bench.joiner.start();
  pb::Envelope message = bench.message(2);
  message.mutable_join_refused()->set_kind(pb::JoinRefused::WAIT);
  message.mutable_join_refused()->set_reason("data moves");
  message.mutable_join_refused()->set_newcomer(id_of(3).value);
  for (const int seconds : {2, 13}) {
    bench.wait(std::chrono::seconds(seconds));
    const auto before = bench.env.logged_at(LogLevel::kWarning);
    for (int i = 0; i < 3; ++i) bench.joiner.on_refused(message);
    CHECK(bench.env.logged_at(LogLevel::kWarning) == before + 1);
  }
}

TEST_CASE("joiner: a refusal stops the daemon with the cluster's words") {
  JoinerBench bench;
  bench.joiner.start();
  bench.refuse("the name\nis taken");
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == ExitCode::kRefused);
  CHECK(bench.env.stopped->second.find("the name?is taken") != std::string::npos);
}

TEST_CASE("joiner: a refusal meant for whoever had this address before is not heard") {
  JoinerBench bench;
  bench.joiner.start();
  bench.refuse("this daemon is no longer a member", id_of(2));
  CHECK(!bench.env.stopped);
  bench.refuse("the name is taken");
  CHECK(bench.env.stopped);
}

TEST_CASE("joiner: once a member, it asks no more and late refusals mean nothing") {
  JoinerBench bench;
  bench.joiner.start();
  bench.joiner.finish();
  bench.env.take_sent();
  bench.wait(std::chrono::seconds(5));
  bench.refuse("too late");
  CHECK(bench.env.sent.empty());
  CHECK(!bench.env.stopped);
}

TEST_CASE("joiner: it asks those as well whom it has heard of, and whoever calls it by its id") {
  JoinerBench bench;
  bench.config.join = {peer_of(1)};
  bench.joiner.start();
  pb::Envelope wait = Bench::message(1);
  wait.mutable_join_refused()->set_newcomer(id_of(3).value);
  wait.mutable_join_refused()->set_kind(pb::JoinRefused::WAIT);
  for (const uint32_t i : {1, 2, 3})
    wait.mutable_join_refused()->add_members(peer_of(i).to_bytes());
  wait.mutable_join_refused()->add_members("nonsense");
  bench.joiner.on_refused(wait);
  pb::Envelope ping = Bench::message(4);
  ping.mutable_gossip()->mutable_ping()->set_target(id_of(3).value);
  bench.joiner.on_gossip(ping);
  // Another cluster may still call whoever had this address before.
  pb::Envelope strange = Bench::message(5);
  strange.mutable_gossip()->mutable_ping()->set_target(id_of(9).value);
  bench.joiner.on_gossip(strange);

  bench.env.take_sent();
  bench.wait(std::chrono::seconds(4));
  CHECK(bench.take_asked() == std::set<Address>{peer_of(1), peer_of(2), peer_of(4)});
}

TEST_CASE("joiner: after a restart it asks those it has heard of, unless --join has changed") {
  JoinerBench before;
  JoinerBench bench;
  std::set<Address> expected{peer_of(1), peer_of(2), peer_of(4)};
  SUBCASE("the same") {}
  SUBCASE("changed") {
    bench.config.join = {peer_of(5)};
    expected = {peer_of(5)};
  }
  SUBCASE("the same name, which has no address any more") {
    before.config.join_names = bench.config.join_names = {"seed:7101"};
    bench.config.join.clear();
  }
  SUBCASE("another name") {
    before.config.join_names = {"seed:7101"};
    bench.config.join_names = {"other:7101"};
    expected.erase(peer_of(4));
  }
  before.joiner.start();
  before.joiner.learn(peer_of(4));
  before.wait(std::chrono::seconds(4));
  REQUIRE(before.env.submitted.size() == 1);
  const auto& [name, stored] =
      std::get<storage::WriteMeta>(before.env.submitted.front().op).values.at(0);

  bench.joiner.start(stored);
  bench.wait(std::chrono::seconds(4));
  CHECK(bench.take_asked() == expected);
}

TEST_CASE("joiner: it waits until a name has the address of another daemon, and says so") {
  JoinerBench bench;
  bench.config.join_names = {"seed:7101"};
  SUBCASE("the name has none") {
    bench.config.join.clear();
  }
  SUBCASE("the name has only its own") {
    bench.config.join = {peer_of(3)};
  }
  bench.joiner.start();
  bench.wait(std::chrono::minutes(1));
  CHECK(!bench.env.stopped);
  CHECK(bench.take_asked().empty());
  CHECK(bench.env.logged_at(LogLevel::kWarning) >= 5);
  CHECK(bench.env.logged_at(LogLevel::kWarning) <= 8);
  bench.joiner.on_seed_found(peer_of(1));
  bench.wait(std::chrono::seconds(1));
  CHECK(bench.take_asked() == std::set{peer_of(1)});
}

TEST_CASE("joiner: it asks the newest address of a name, however many that has had") {
  JoinerBench bench;
  bench.config.join_names = {"seed:7101"};
  bench.joiner.start();
  for (uint32_t i = 0; i < 2 * Joiner::kSeedsMax; ++i) {
    bench.config.join.back() = peer_of(10 + i);
    bench.joiner.on_seed_found(bench.config.join.back());
  }
  bench.wait(std::chrono::minutes(1));
  const std::set<Address> asked = bench.take_asked();
  CHECK(asked.size() == Joiner::kSeedsMax);
  for (const Address& given : bench.config.join) CHECK(asked.contains(given));
}

TEST_CASE("joiner: one that has lost its store asks those who call, if its cluster has moved") {
  JoinerBench bench;
  bench.config.former_cluster = 77;
  bench.config.left = {peer_of(6)};
  const auto greet = [&](uint32_t from) {
    pb::Envelope greeting = Bench::message(from);
    greeting.mutable_push_pull();
    bench.joiner.on_gossip(greeting);
  };
  bench.joiner.start();
  greet(4);  // those that it knows may yet answer
  bench.wait(std::chrono::seconds(2));
  greet(5);
  greet(6);
  bench.wait(std::chrono::seconds(4));
  CHECK(bench.take_asked() == std::set<Address>{peer_of(1), peer_of(2), peer_of(5)});
}

TEST_CASE("joiner: once it has heard from a member it asks that one again, and shows it") {
  JoinerBench bench;
  bench.joiner.start();
  CHECK(bench.env.take_sent().at(0).message.join().cluster_id() == 0);
  pb::Envelope answer = Bench::message(2);
  answer.mutable_join_refused()->set_newcomer(id_of(3).value);
  answer.mutable_join_refused()->set_kind(pb::JoinRefused::WAIT);
  answer.mutable_join_refused()->set_cluster_id(77);
  bench.joiner.on_refused(answer);
  bench.joiner.on_refused(answer);
  const auto sent = bench.env.take_sent();
  REQUIRE(sent.size() == 1);
  CHECK(sent[0].to == peer_of(2));
  CHECK(sent[0].message.join().cluster_id() == 77);
}

TEST_CASE("joiner: who knows nobody else, or is nobody himself, does not start") {
  JoinerBench bench;
  SUBCASE("only itself to ask") {
    bench.config.join = {peer_of(3)};
  }
  SUBCASE("a name too long") {
    bench.config.name = std::string(256, 'n');
  }
  bench.joiner.start();
  REQUIRE(bench.env.stopped);
  CHECK(bench.env.stopped->first == ExitCode::kRefused);
  CHECK(bench.env.sent.empty());
}

}  // namespace
}  // namespace torc::node::joiner_test
