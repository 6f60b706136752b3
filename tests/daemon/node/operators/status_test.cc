#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "daemon/node/epochs/gossip_link.h"
#include "daemon/node/health/flap_watch.h"
#include "daemon/node/health/service_watch.h"
#include "daemon/node/operators/status_desk.h"
#include "daemon/node/operators/status_json.h"
#include "tests/daemon/node/fake_env.h"

namespace torc::node::status_test {
namespace {

using nlohmann::json;

// n1 of three; n2 and n3 are alive unless the test says otherwise.
struct StatusBench : Bench {
  StatusBench() : Bench(1) {
    context.cluster.view = joined(*founded(), {2, 3});
    link.on_view_changed(nullptr, 1);
    desk.start();
    answer_disk({});
  }
  void greet(uint32_t from, uint64_t incarnation = 1, uint64_t start = 0) {
    pb::Envelope message = Bench::message(from);
    pb::MemberState& self = *message.mutable_push_pull()->add_members();
    self.set_id(id_of(from).value);
    self.set_name("n" + std::to_string(from));
    self.set_peer(peer_of(from).to_bytes());
    self.set_client(client_of(from).to_bytes());
    self.set_incarnation(incarnation);
    self.set_start(start);
    self.set_version("1.2." + std::to_string(from));
    link.on_push_pull(message);
    env.take_sent();
  }
  // Counts that come first find so many keys.
  void answer_disk(storage::ReadUsageResult usage, uint64_t keys = 0) {
    auto request = take_request();
    for (; std::holds_alternative<storage::CountKeys>(request.op); request = take_request()) {
      complete({request.tag, Status(),
                storage::CountKeysResult{.all = storage::KeyTally{keys}, .is_final = true}});
    }
    REQUIRE(std::holds_alternative<storage::ReadUsage>(request.op));
    complete({request.tag, Status(), usage});
  }
  void reply(uint32_t from, uint64_t operation, uint64_t keys) {
    pb::Envelope message = Bench::message(from);
    pb::StatusReply& reply = *message.mutable_status_reply();
    reply.set_operation(operation);
    reply.set_epoch(3);
    reply.set_digest(context.cluster.view->digest());
    reply.set_keys(keys);
    reply.set_bytes(10 * keys);
    desk.on_reply(message);
    context.runtime.scheduler.run();
  }
  void wait(Duration by) { advance(by); }
  json status() { return json::parse(std::get<TextReply>(env.answers.at(5)).text); }

  TopologyKeeper keeper{context.runtime, context.cluster};
  Twin twin{context.runtime, context.cluster, context.disk};
  GossipLink link{context.runtime, context.cluster, context.time, context.disk, keeper, twin};
  ExpiryClock expiry{context.runtime, context.cluster, context.time};
  KeyCounter counter{context.runtime, context.cluster, expiry};
  StatusDesk desk{context.runtime, context.cluster, context.time,           context.health,
                  context.disk,    counter,         [](pb::StatusReply&) {}};
};

TEST_CASE("status: a daemon whose disk hangs says so without it") {
  StatusBench bench;
  bench.context.disk.pace = DiskPace::kStuck;
  pb::Envelope question = Bench::message(2);
  question.mutable_status()->set_operation(1);
  bench.env.take_sent();
  bench.desk.on_question(question);
  CHECK(bench.env.take_sent().at(0).message.status_reply().is_disk_stuck());
  bench.desk.on_status(5);
  bench.context.runtime.conditions.raise(Symptom::kLoss, {.detail = "the disk hangs"});
  bench.wait(std::chrono::seconds(5));
  CHECK(bench.status()["alarms"].dump().contains("the disk hangs"));
}

TEST_CASE("status: all living members are asked, and the last reply answers") {
  StatusBench bench;
  bench.greet(2);
  bench.greet(3);
  bench.desk.on_status(5);
  const auto asked = bench.env.take_sent();
  REQUIRE(asked.size() == 2);
  CHECK(asked[0].to == peer_of(2));
  CHECK(asked[1].to == peer_of(3));
  const uint64_t operation = asked[0].message.status().operation();

  bench.reply(2, operation, 20);
  bench.reply(3, operation, 20);
  CHECK(bench.env.answers.empty());
  CHECK(bench.desk.running() == 1);
  bench.answer_disk({150, ""}, 6);
  CHECK(bench.desk.running() == 0);

  const json status = bench.status();
  CHECK(status["cluster_id"] == "000000000000004d");
  CHECK(status["epoch"] == 3);
  CHECK(status["digest"] == NodeId{bench.context.cluster.view->digest()}.to_string());
  CHECK(status["policy"] == "token-ring");
  CHECK(status["partitions"] == 64);
  CHECK(status["replication"] == 3);
  CHECK(status["me"] == "n1");
  CHECK(status["transition"].is_null());
  CHECK(status["settled"] == true);
  CHECK(status["shortfall"] == 0);
  CHECK(status["hints"] == json({{"count", 0}, {"bytes", 0}}));
  CHECK(status["alarms"] == json::array());
  REQUIRE(status["members"].size() == 3);
  const json& n2 = status["members"][1];
  CHECK(n2["id"] == id_of(2).to_string());
  CHECK(n2["name"] == "n2");
  CHECK(n2["state"] == "active");
  CHECK(n2["liveness"] == "alive");
  CHECK(n2["version"] == "1.2.2");
  CHECK(n2["client"] == client_of(2).to_string());
  CHECK(n2["peer"] == peer_of(2).to_string());
  CHECK(n2["weight"] == 1);
  CHECK(n2["rack"] == "");
  CHECK(n2["partitions"] == 64);
  CHECK(n2["keys"] == 20);
  CHECK(n2["bytes"] == 200);
  CHECK(n2["epoch"] == 3);
  CHECK(n2["digest"] == status["digest"]);
  CHECK(status["members"][0]["keys"] == 6);
}

TEST_CASE(
    "status: members are shown with the round trip of a ping and what they say of their health") {
  StatusBench bench;
  bench.greet(2);
  // n2 is the only one alive, so it is the one that is probed.
  pb::GossipPacket ping;
  for (int i = 0; i < 20 && !ping.has_ping(); ++i) {
    bench.context.runtime.now.at += std::chrono::milliseconds(100);
    bench.link.on_time();
    for (const auto& sent : bench.env.take_sent()) {
      if (sent.message.gossip().ping().target() == id_of(2).value) ping = sent.message.gossip();
    }
  }
  REQUIRE(ping.has_ping());
  bench.context.runtime.now.at += std::chrono::microseconds(2500);
  pb::Envelope ack = Bench::message(2);
  ack.mutable_gossip()->mutable_ack()->set_sequence(ping.ping().sequence());
  ack.mutable_gossip()->set_local_health(2);
  bench.link.on_packet(ack);

  bench.desk.on_status(5);
  bench.answer_disk({});
  bench.wait(StatusDesk::kPollTimeout);
  const json status = bench.status();
  CHECK(status["members"][0]["rtt_ms"].is_null());  // of itself
  CHECK(status["members"][0]["local_health"] == 0);
  CHECK(status["members"][1]["rtt_ms"] == 2.5);
  CHECK(status["members"][1]["local_health"] == 2);
  CHECK(status["members"][2]["rtt_ms"].is_null());  // dead
  CHECK(status["members"][2]["local_health"].is_null());
}

TEST_CASE(
    "status: a silent member is shown as silent at the deadline, and the cluster is not settled") {
  StatusBench bench;
  bench.greet(2);
  bench.greet(3);
  bench.context.runtime.conditions.raise(Symptom::kLoss, {.detail = "smoke"});
  bench.desk.on_status(5);
  const uint64_t operation = bench.env.take_sent().at(0).message.status().operation();
  bench.answer_disk({});
  bench.reply(2, operation, 1);
  CHECK(bench.env.answers.empty());
  bench.wait(StatusDesk::kPollTimeout);

  const json status = bench.status();
  CHECK(status["settled"] == false);
  CHECK(status["members"][2]["keys"].is_null());
  CHECK(status["members"][2]["epoch"] == 0);
  CHECK(status["members"][2]["digest"] == "");
  CHECK(status["alarms"] == json({"n1: smoke"}));
  bench.reply(3, operation, 1);  // too late, and harmless
  CHECK(bench.desk.running() == 0);
}

TEST_CASE("status: nobody waits for the dead") {
  StatusBench bench;
  bench.greet(2);
  bench.desk.on_status(5);
  const auto asked = bench.env.take_sent();
  REQUIRE(asked.size() == 1);
  bench.answer_disk({});
  bench.reply(2, asked[0].message.status().operation(), 1);
  const json status = bench.status();
  CHECK(status["members"][2]["liveness"] == "dead");
  CHECK(status["settled"] == false);
}

TEST_CASE("status: a member in another epoch is not settled") {
  StatusBench bench;
  bench.context.cluster.view = later(*bench.context.cluster.view);
  bench.greet(2);
  bench.greet(3);
  bench.desk.on_status(5);
  const uint64_t operation = bench.env.take_sent().at(0).message.status().operation();
  bench.answer_disk({});
  bench.reply(2, operation, 0);
  bench.reply(3, operation, 0);
  CHECK(bench.status()["settled"] == false);
}

TEST_CASE("status: a peer's question is answered from the disk, several from one asking") {
  StatusBench bench;
  const auto ask = [&](uint32_t from, uint64_t operation) {
    pb::Envelope message = Bench::message(from);
    message.mutable_status()->set_operation(operation);
    bench.desk.on_question(message);
  };
  ask(2, 21);
  ask(3, 31);
  ask(3, 32);
  CHECK(bench.env.submitted.size() == 1);
  bench.answer_disk({70, ""});
  // What came after the disk was asked waits for a fresh answer.
  CHECK(bench.env.sent.size() == 1);
  bench.answer_disk({80, ""});
  REQUIRE(bench.env.sent.size() == 3);
  CHECK(bench.env.sent[0].to == peer_of(2));
  CHECK(bench.env.sent[0].message.status_reply().operation() == 21);
  CHECK(bench.env.sent[0].message.status_reply().bytes() == 70);
  CHECK(bench.env.sent[2].to == peer_of(3));
  CHECK(bench.env.sent[2].message.status_reply().operation() == 32);
  CHECK(bench.env.sent[2].message.status_reply().bytes() == 80);
}

TEST_CASE("status: too many questions are dropped, too many commands refused") {
  StatusBench bench;
  pb::Envelope question = Bench::message(2);
  question.mutable_status();
  for (size_t i = 0; i < 2 * StatusDesk::kQuestionsMax; ++i) bench.desk.on_question(question);
  bench.answer_disk({});
  bench.answer_disk({});
  CHECK(bench.env.submitted.empty());
  CHECK(bench.env.sent.size() <= StatusDesk::kQuestionsMax + 1);

  for (RequestId id = 1; id <= StatusDesk::kOperationsMax + 1; ++id) {
    bench.desk.on_size(id);
  }
  REQUIRE(bench.env.answers.size() == 1);
  CHECK(std::holds_alternative<ErrorReply>(bench.env.answers.begin()->second));
}

TEST_CASE("status: a crowd shares one report, which begins after all of it has asked") {
  StatusBench bench;
  bench.greet(2);
  for (RequestId id = 1; id <= 900; ++id) bench.desk.on_status(id);
  bench.wait(StatusDesk::kPollTimeout);
  CHECK(bench.env.answers.size() == StatusDesk::kReportsAtOnce);
  bench.wait(StatusDesk::kPollTimeout);
  CHECK(bench.env.answers.size() == 900);
  CHECK(bench.env.sent.size() == StatusDesk::kReportsAtOnce + 1);
  CHECK(bench.desk.running() == 0);
}

TEST_CASE("status: the starts of a copy do not count as restarts of an original that runs on") {
  for (const bool runs_on : {true, false}) {
    StatusBench bench;
    FlapWatch watch(bench.context.runtime, bench.context.cluster, bench.context.health);
    watch.start(1);
    for (uint64_t i = 1; i <= 8; ++i) {
      bench.greet(2, i, runs_on && i % 2 == 1 ? 1 : i);
      bench.wait(FlapWatch::kInterval);
    }
    CHECK(bench.context.health.flapping.empty() == runs_on);
  }
}

TEST_CASE("status: a disk that fails shows this daemon as silent") {
  StatusBench bench;
  bench.desk.on_status(5);
  bench.refuse();  // the count
  bench.refuse();
  CHECK(bench.env.answers.empty());
  bench.wait(StatusDesk::kPollTimeout);
  CHECK(bench.status()["members"][0]["keys"].is_null());
}

TEST_CASE("status: the gauges of keys and bytes follow the disk") {
  StatusBench bench;
  bench.wait(KeyCounter::kFirstGaugeDelay);
  bench.answer_disk({100, ""});
  bench.wait(StatusDesk::kGaugeInterval);
  bench.answer_disk({100, ""}, 6);
  CHECK(bench.context.runtime.metrics.keys == 6);
  CHECK(bench.context.runtime.metrics.bytes == 100);
}

TEST_CASE("status: what the disk knows to be damaged is an alarm") {
  StatusBench bench;
  bench.wait(StatusDesk::kGaugeInterval);
  bench.answer_disk({70, "block 7 of x.sst"});
  REQUIRE(bench.context.runtime.conditions.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms()[0].find("block 7 of x.sst") != std::string::npos);
  bench.wait(StatusDesk::kGaugeInterval);
  bench.answer_disk({});
  CHECK(bench.context.runtime.conditions.alarms().empty());
}

TEST_CASE("status: what cannot be served is said, with the reason, and how much more may fail") {
  StatusBench bench;
  ServiceWatch watch{bench.context.runtime, bench.context.cluster, bench.context.time,
                     bench.context.health, bench.context.disk};
  const auto ask = [&] {
    bench.env.answers.clear();
    bench.desk.on_status(5);
    bench.answer_disk({});
    bench.wait(StatusDesk::kPollTimeout);
    return bench.status();
  };
  json status = ask();  // nobody else was heard
  CHECK(status["partitions_unavailable"] == 64);
  CHECK(status["copies_missing"] == 128);
  CHECK(status["shortfall"] == 0);
  CHECK(status["failures_survived"] == 0);
  CHECK(status["service"] ==
        "64 of 64 partitions can be neither read nor written at quorum: n2, n3 are down");
  CHECK(status["unsettled_because"] == json({"n2 is dead", "n3 is dead"}));

  bench.greet(2);
  status = ask();
  CHECK(status["partitions_unavailable"] == 0);
  CHECK(status["copies_missing"] == 64);
  const std::string words =
      "n3 is down, but all keys can be read and written; one more failure can make keys "
      "unavailable";
  CHECK(status["service"] == words + "; n2 did not answer, and may be down or busy");
  CHECK(status["unsettled_because"] == json({"n2 did not say in which epoch it is", "n3 is dead"}));

  watch.start();
  CHECK(bench.context.runtime.metrics.copies_missing == 64);
  CHECK(bench.context.runtime.conditions.alarms().empty());  // it may only be restarted
  bench.wait(ServiceWatch::kPatience);
  REQUIRE(bench.context.runtime.conditions.alarms().size() == 1);
  CHECK(bench.context.runtime.conditions.alarms()[0] == words);

  bench.greet(3);
  bench.wait(ServiceWatch::kInterval);
  CHECK(bench.context.runtime.conditions.alarms().empty());
  CHECK(bench.context.runtime.metrics.service ==
        "all keys can be read and written; one more member may fail");
}

TEST_CASE("status: the same alarm of several members is told once") {
  StatusBench bench;
  bench.greet(2);
  bench.context.runtime.conditions.raise(Symptom::kLoss, {.detail = "smoke"});
  bench.desk.on_status(5);
  const uint64_t operation = bench.env.take_sent().at(0).message.status().operation();
  pb::Envelope message = Bench::message(2);
  message.mutable_status_reply()->set_operation(operation);
  for (const char* alarm : {"smoke", "fire; run"})
    message.mutable_status_reply()->add_alarms(alarm);
  bench.desk.on_reply(message);
  bench.context.runtime.scheduler.run();
  bench.answer_disk({});
  CHECK(bench.status()["alarms"] == json::array({"n1, n2: smoke", "n2: fire; run"}));
}

}  // namespace
}  // namespace torc::node::status_test
