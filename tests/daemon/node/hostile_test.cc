// What clients and peers may send a whole Node: it answers each request once and goes on.
#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/operators/status_desk.h"
#include "storage/common/hlc.h"
#include "tests/daemon/node/batches.h"
#include "tests/daemon/node/node_harness.h"
#include "tests/sim/calls.h"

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

  // n1 gets a batch with these entries from n2. Returns its answers to the rounds below 1000.
  std::map<RoundId, ReplyEntry> forge(const std::string& entries) {
    std::map<RoundId, ReplyEntry> answers;
    bool is_sent = false;
    on_the_way = [&](const Address& to, pb::Envelope& message) {
      if (message.has_batch() && to == peer_of(1) && !std::exchange(is_sent, true))
        *message.mutable_batch()->mutable_entries() = entries;
      for (ReplyEntry& entry : entries_of(message.batch_reply())) {
        if (const RoundId round = entry.head.round; round < 1000) answers[round] = std::move(entry);
      }
    };
    daemon(2).node->on_command(++sent, RecordRequest{"other", {.kind = Level::kAll}}, now());
    run(seconds(1));
    on_the_way = {};
    REQUIRE(is_sent);
    return answers;
  }
  uint64_t refusals() { return daemon(1).node->metrics().replica_refusals; }

  // Its value, or the error.
  std::string read(uint32_t number, Level level = {}) {
    const Reply reply = ask(number, RecordRequest{"k", level});
    const auto* const error = std::get_if<ErrorReply>(&reply);
    return error != nullptr ? "-" + error->message
                            : std::string(std::get<RecordReply>(reply).value());
  }
  bool writes(std::string value, Level level = {}) {
    PutRequest request;
    request.key = "k";
    request.value = std::move(value);
    request.level = level;
    return std::holds_alternative<PutReply>(ask(1, std::move(request)));
  }

  RequestId sent = 1'000'000;
};

PutRequest deletion(std::string key) {
  PutRequest request;
  request.key = std::move(key);
  request.tombstone = true;
  return request;
}

constexpr Level kAll{.kind = Level::kAll};

std::string read_entry(RoundId round) {
  return bytes_of({.round = round, .ballot = 0, .key_bytes = 1, .record_bytes = 100}, "k");
}

std::string store_entry(RoundId round, Verb verb, const std::string& record) {
  const auto bytes = static_cast<uint32_t>(record.size());
  return bytes_of(
      {.round = round, .ballot = 0, .key_bytes = 1, .record_bytes = bytes, .verb = verb},
      "k" + record);
}

// It would win against all that the cluster has written.
std::string later_record(const Cluster& cluster) {
  const uint64_t hlc = storage::Hlc::from_ms(cluster.now().wall_ms + 60'000);
  return storage::encode({.version = {hlc, {9}}, .value = "forged"});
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
    cluster.send(RecordRequest{"k", {.kind = Level::kCount, .count = 200}});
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
    return std::get<RecordReply>(cluster.ask(1, RecordRequest{"k", {}})).expires_at_ms > later;
  };
  pb::Envelope stranger = gossip[3];
  stranger.set_from(stranger.from() + 1);
  CHECK_FALSE(expires_later(stranger));
  CHECK_FALSE(expires_later(gossip[2]));
  CHECK(expires_later(gossip[3]));
}

// Together the writes are too large for one message, and so are the answers of the reads.
TEST_CASE("hostile: large commands on one key, through all daemons at once") {
  Cluster cluster;
  const std::string value(4 << 20, 'v');
  RequestId next = 1'000'000;
  const auto count_values_seen = [&](const sim::Words& words) {
    constexpr RequestId kEach = 5;
    const RequestId first = std::exchange(next, next + kEach);
    for (RequestId id = first; id < next; ++id) {
      for (uint32_t number = 1; number <= 3; ++number) {
        cluster.daemon(number).node->on_command(id, sim::call_request(words), cluster.now());
      }
    }
    cluster.run(seconds(6));
    int seen = 0;
    for (RequestId id = first; id < next; ++id) {
      for (uint32_t number = 1; number <= 3; ++number) {
        const auto* done = std::get_if<StepsReply>(&cluster.daemon(number).answers.at(id));
        REQUIRE(done != nullptr);
        seen += done->outcome.steps(0).value().contains(value);
      }
    }
    return seen;
  };
  CHECK(count_values_seen({"GETSET", "k", value}) == 14);  // the first one saw none
  CHECK(count_values_seen({"GET", "k"}) == 15);
}

TEST_CASE("hostile: the largest value fits beside what its key remembers of earlier commands") {
  Cluster cluster;
  const std::string text(12 * 1024, 't');
  for (uint32_t number : {1, 2, 3, 1, 2, 3}) {
    cluster.ask(number, sim::call_request({"GETSET", "k", text}));
  }
  const std::string value(kValueBytesMax, 'v');
  const Reply written = cluster.ask(1, sim::call_request({"GETSET", "k", value}));
  REQUIRE(std::holds_alternative<StepsReply>(written));
  const Reply read = cluster.ask(2, RecordRequest{"k", {}});
  REQUIRE(std::holds_alternative<RecordReply>(read));
  CHECK(std::get<RecordReply>(read).value() == value);
}

TEST_CASE("hostile: a batch is served up to its first entry that cannot be one") {
  Cluster cluster;
  REQUIRE(cluster.writes("v", kAll));
  std::vector<std::string> broken;
  const std::string whole = store_entry(2, Verb::kWeak, later_record(cluster));
  for (size_t bytes = 1; bytes < whole.size(); ++bytes) broken.push_back(whole.substr(0, bytes));
  constexpr auto kLongKey = static_cast<uint32_t>(kStoredKeyBytesMax + 1);
  for (const std::string& entry : {
           bytes_of({.round = 2, .ballot = 0, .verb = Verb{12}}, ""),
           bytes_of({.round = 2, .ballot = 0, .verb = Verb{255}}, ""),
           bytes_of({.round = 2, .ballot = 0, .wanted = storage::Wanted{3}}, ""),
           bytes_of({.round = 2, .ballot = 0, .key_bytes = UINT32_MAX}, "k"),
           bytes_of(
               {.round = 2, .alive_until = 0, .record_bytes = UINT32_MAX, .verb = Verb::kStore},
               "k"),
           bytes_of({.round = 2, .ballot = 0, .key_bytes = kLongKey}, std::string(kLongKey, 'k')),
       }) {
    broken.push_back(entry + read_entry(3));
  }
  for (size_t i = 0; i < broken.size(); ++i) {
    CAPTURE(i);
    const uint64_t before = cluster.refusals();
    const auto answers = cluster.forge(read_entry(1) + broken[i]);
    REQUIRE(answers.size() == 1);
    CHECK(storage::RecordView::parse(answers.at(1).record)->value == "v");
    CHECK(cluster.refusals() == before + 1);
  }
  CHECK(cluster.read(1, kAll) == "v");
}

TEST_CASE("hostile: a batch gets no more than the most entries, and a read no more than there is") {
  Cluster cluster;
  REQUIRE(cluster.writes("v", kAll));
  std::string entries;
  for (RoundId round = 1; round < 1000; ++round) entries += read_entry(round);
  CHECK(cluster.forge(entries).size() == kBatchEntriesMax);

  const auto answers = cluster.forge(
      bytes_of({.round = 1, .ballot = 0, .key_bytes = 1, .record_bytes = UINT32_MAX}, "k"));
  CHECK(storage::RecordView::parse(answers.at(1).record)->value == "v");
  CHECK(cluster.daemon(1).node->metrics().operation_bytes == 0);
}

TEST_CASE("hostile: a record that cannot be one is not stored, and the batch goes on") {
  Cluster cluster;
  REQUIRE(cluster.writes("v", kAll));
  const std::string endless = storage::encode({.version = {UINT64_MAX, {9}}, .value = "forged"});
  for (const Verb verb :
       {Verb::kStore, Verb::kIntend, Verb::kRewrite, Verb::kWeak, Verb::kRepair}) {
    for (const std::string& record :
         {std::string(), std::string(40, '\xff'), later_record(cluster).substr(0, 5), endless}) {
      const auto answers = cluster.forge(store_entry(1, verb, record) + read_entry(2));
      CHECK((answers.at(1).head.status == ReplyHead::kFailed));
      CHECK(storage::RecordView::parse(answers.at(2).record)->value == "v");
    }
  }
  CHECK(cluster.writes("w", kAll));
}

TEST_CASE("hostile: a ballot from the end of time is not promised") {
  Cluster cluster;
  const RequestHead ask{
      .round = 1, .ballot = UINT64_MAX, .key_bytes = 1, .lease_ms = UINT16_MAX, .verb = Verb::kAsk};
  CHECK(cluster.forge(bytes_of(ask, "k")).empty());
  CHECK(cluster.writes("v", kAll));
}

TEST_CASE("hostile: an answer that cannot be one counts for no majority") {
  using Damage = std::function<std::string(ReplyHead, const std::string&)>;
  const std::map<std::string, Damage> damages{
      {"a head is cut", [](ReplyHead head, auto&) { return bytes_of(head).substr(0, 9); }},
      {"a record is cut",
       [](ReplyHead head, auto& record) { return bytes_of(head, record.substr(1)); }},
      {"an unknown status",
       [](ReplyHead head, auto& record) {
         head.status = ReplyHead::Status{99};
         return bytes_of(head, record);
       }},
      {"an unknown round",
       [](ReplyHead head, auto& record) {
         head.round = UINT64_MAX;
         return bytes_of(head, record);
       }},
      {"more is to follow than does",
       [](ReplyHead head, auto& record) {
         head.kept_bytes = UINT32_MAX;
         return bytes_of(head, record);
       }},
      {"more follows than the record has",
       [](ReplyHead head, auto& record) {
         head.record_bytes = 1;
         return bytes_of(head, record);
       }},
      {"a head of too large a record",
       [](ReplyHead head, auto& record) {
         head.record_bytes = UINT32_MAX;
         return bytes_of(head, record);
       }},
      {"nothing of too large a record",
       [](ReplyHead head, auto&) {
         return bytes_of(ReplyHead{.round = head.round, .record_bytes = UINT32_MAX});
       }},
      {"a broken record",
       [](ReplyHead head, auto& record) {
         return bytes_of(head, std::string(record.size(), '\xff'));
       }},
  };
  for (const auto& [name, damage] : damages) {
    CAPTURE(name);
    Cluster cluster;
    REQUIRE(cluster.writes("v", kAll));
    std::vector<uint32_t> faulty;
    cluster.on_the_way = [&](const Address& /*to*/, pb::Envelope& message) {
      const auto has_sent = [&](uint32_t i) { return message.sender() == peer_of(i).to_bytes(); };
      if (!message.batch_reply().has_records() || std::ranges::none_of(faulty, has_sent)) return;
      std::string entries;
      for (const ReplyEntry& entry : entries_of(message.batch_reply()))
        entries += damage(entry.head, entry.record);
      message.mutable_batch_reply()->set_entries(entries);
    };
    const auto appends = [&] {
      return std::holds_alternative<StepsReply>(
          cluster.ask(1, sim::call_request({"APPEND", "k", "+"})));
    };
    const RecordRequest limited{.key = "k", .level = {}, .bytes_max = kSmallBytesMax};
    for (const uint32_t one : {2, 3}) {
      faulty = {one};
      CHECK(std::holds_alternative<RecordReply>(cluster.ask(1, limited)));
      CHECK(appends());
    }
    faulty = {2, 3};
    CHECK(std::holds_alternative<ErrorReply>(cluster.ask(1, limited)));
    CHECK_FALSE(appends());
    faulty = {};
    CHECK(cluster.read(1) == "v++");
    CHECK(cluster.daemon(1).node->metrics().operation_bytes == 0);
  }
}

}  // namespace torc::node::hostile_test
