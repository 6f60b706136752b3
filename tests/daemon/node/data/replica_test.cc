#include "daemon/node/data/replica.h"

#include <doctest/doctest.h>

#include <utility>

#include "storage/reconcile.h"
#include "tests/daemon/node/data/replica_env.h"

namespace torc::node::replica_test {
namespace {

TEST_CASE("replica: a write is acknowledged only when storage says it is durable") {
  DataEnv env;
  pb::Envelope message = merge_from(env, 2, "k", record_of("v", version_at(5, 2)));
  env.replica.on_merge(message);
  CHECK(env.sent.empty());
  CHECK(env.replica.pending() == 1);
  env.run_storage();
  const pb::MergeReply reply = only_reply(env, 2).merge_reply();
  CHECK(reply.status() == pb::OK);
  CHECK_FALSE(reply.existed());
  CHECK(reply.epoch() == 1);
  CHECK(env.replica.pending() == 0);
  CHECK(env.context.runtime.metrics.replica_merges == 1);
  CHECK(env.stored("k") == record_of("v", version_at(5, 2)));
}

TEST_CASE("replica: a read is answered with the record as it is stored, or with nothing") {
  DataEnv env;
  CHECK(read_reply(env, read_from(env, 2, "k")).record().empty());
  env.store("k", record_of("v", version_at(5, 2)));
  const pb::ReadReply reply = read_reply(env, read_from(env, 2, "k"));
  CHECK(reply.status() == pb::OK);
  CHECK(reply.record() == record_of("v", version_at(5, 2)));
  CHECK(env.context.runtime.metrics.replica_reads == 2);
}

TEST_CASE("replica: a write older than what is stored is answered STALE with the newer version") {
  DataEnv env;
  env.store("k", record_of("new", version_at(9, 3)));
  const pb::MergeReply reply =
      merge_reply(env, merge_from(env, 2, "k", record_of("old", version_at(5, 2))));
  CHECK(reply.status() == pb::STALE);
  CHECK(reply.stale_hlc() == 9);
  CHECK(reply.stale_node() == id_of(3).value);
  CHECK(env.stored("k") == record_of("new", version_at(9, 3)));
}

TEST_CASE("replica: an expiry alone has no value version that could be STALE") {
  DataEnv env;
  env.store("k", record_of("v", version_at(9, 3)));
  const std::string expiry = storage::encode({.version = {},
                                              .tombstone = false,
                                              .value = {},
                                              .expiry = {version_at(11, 2), version_at(9, 3), 77}});
  CHECK(merge_reply(env, merge_from(env, 2, "k", expiry)).status() == pb::OK);
  CHECK(storage::RecordView::parse(env.stored("k"))->expiry.expires_at == 77);
}

TEST_CASE("replica: storage is told a client's write from a repair") {
  DataEnv env;
  for (const auto kind : {pb::MergeRequest::WRITE, pb::MergeRequest::REPAIR}) {
    pb::Envelope merge = merge_from(env, 2, "k", record_of("v", version_at(5, 2)));
    merge.mutable_merge()->set_kind(kind);
    env.replica.on_merge(merge);
    CHECK(std::get<storage::MergeRecord>(env.submitted.back().op).origin ==
          (kind == pb::MergeRequest::WRITE ? storage::Origin::kClient : storage::Origin::kRepair));
    env.run_storage();
  }
}

TEST_CASE("replica: the same write twice is acknowledged twice") {
  DataEnv env;
  const std::string record = record_of("v", version_at(5, 2));
  CHECK(merge_reply(env, merge_from(env, 2, "k", record)).status() == pb::OK);
  CHECK(merge_reply(env, merge_from(env, 2, "k", record)).status() == pb::OK);
}

TEST_CASE("replica: the version of an arriving record advances the clock, however far ahead") {
  DataEnv env;
  const uint64_t far = storage::Hlc::from_ms(DataEnv::kStartWallMs) * 2;
  CHECK(merge_reply(env, merge_from(env, 2, "k", record_of("v", version_at(far, 2)))).status() ==
        pb::OK);
  CHECK(env.context.runtime.hlc.read(0) == far);
}

TEST_CASE("replica: a full storage queue is BUSY, which is asked again, and no alarm") {
  DataEnv env;
  pb::Envelope read = read_from(env, 2, "k");
  env.replica.on_read(read);
  env.fail_storage({StatusCode::kBusy, "full"});
  CHECK(only_reply(env, 2).read_reply().status() == pb::BUSY);
  pb::Envelope merge = merge_from(env, 2, "k", record_of("v", version_at(5, 2)));
  env.replica.on_merge(merge);
  env.fail_storage({StatusCode::kBusy, "full"});
  CHECK(only_reply(env, 2).merge_reply().status() == pb::BUSY);
  CHECK(env.context.runtime.conditions.alarms().empty());
}

TEST_CASE("replica: different reads are never taken for one that is sent again") {
  DataEnv env;
  constexpr uint64_t kReads = 100;
  const uint64_t first = env.context.runtime.clock() - kReads;
  for (uint64_t i = 0; i < kReads; ++i) {
    // A leader counts up both.
    pb::Envelope message = read_from(env, 2, "k" + std::to_string(i));
    message.mutable_read()->set_operation(first + i);
    message.mutable_read()->set_ballot(first + i);
    pb::Envelope again = message;
    env.replica.on_read(message);
    env.replica.on_read(again);
  }
  env.run_storage();
  CHECK(env.sent.size() == kReads);
}

TEST_CASE("replica: a disk that refuses is a STORAGE_ERROR and one alarm, never \"not found\"") {
  DataEnv env;
  pb::Envelope read = read_from(env, 2, "k");
  env.replica.on_read(read);
  env.fail_storage();
  CHECK(only_reply(env, 2).read_reply().status() == pb::STORAGE_ERROR);
  CHECK(env.context.disk.unreadable.contains(env.context.cluster.view->partition_of("k")));
  pb::Envelope merge = merge_from(env, 2, "k", record_of("v", version_at(5, 2)));
  env.replica.on_merge(merge);
  env.fail_storage();
  CHECK(only_reply(env, 2).merge_reply().status() == pb::STORAGE_ERROR);
  REQUIRE(env.context.runtime.conditions.alarms().size() == 1);
  CHECK(env.context.runtime.conditions.alarms()[0].find("broken disk") != std::string::npos);
  for (const size_t alarms : {1, 0}) {  // it ends after a while without errors
    env.context.runtime.now.at += std::chrono::minutes(6);
    read = read_from(env, 2, "k");
    env.replica.on_read(read);
    env.run_storage();
    CHECK(env.context.runtime.conditions.alarms().size() == alarms);
  }
}

TEST_CASE("replica: the alarm of a full disk stands until a write succeeds, and may come again") {
  DataEnv env;
  const auto write = [&env] {
    pb::Envelope merge = merge_from(env, 2, "k", record_of("v", version_at(5, 2)));
    env.replica.on_merge(merge);
  };
  for (int round = 0; round < 2; ++round) {
    CAPTURE(round);
    write();
    env.fail_storage({StatusCode::kDiskFull, "no space"});
    REQUIRE(env.context.runtime.conditions.alarms().size() == 1);
    CHECK(env.context.runtime.conditions.alarms()[0].find("no space") != std::string::npos);
    pb::Envelope read = read_from(env, 2, "k");
    env.replica.on_read(read);
    env.run_storage();
    CHECK(env.context.runtime.conditions.alarms().size() == 1);  // reading takes no space
    write();
    env.run_storage();
    CHECK(env.context.runtime.conditions.alarms().empty());
  }
}

struct RecordingSink final : ReplicaSink {
  void on_local_merge(uint64_t operation, const MergeOutcome& outcome) override {
    merges.emplace_back(operation, outcome);
  }
  void on_local_page(uint64_t, PageOutcome) override {}
  void on_local_read(uint64_t operation, ReadOutcome outcome) override {
    reads.emplace_back(operation, std::move(outcome));
  }
  std::vector<std::pair<uint64_t, MergeOutcome>> merges;
  std::vector<std::pair<uint64_t, ReadOutcome>> reads;
};

TEST_CASE("replica: local requests are told to the sink, later, and send nothing") {
  DataEnv env;
  RecordingSink sink;
  env.replica.attach(sink);
  const uint32_t partition = env.context.cluster.view->partition_of("k");
  const auto version = version_at(5, 1);
  CHECK(env.replica.merge_local(7, 1, partition, write_of("k", record_of("v", version), version)) ==
        pb::OK);
  CHECK(env.replica.read_local(8, 1, partition, {.key = "k"}) == pb::OK);
  CHECK(sink.merges.empty());
  CHECK(sink.reads.empty());
  env.run_storage();
  REQUIRE(sink.merges.size() == 1);
  CHECK(sink.merges[0].first == 7);
  CHECK(sink.merges[0].second.status == pb::OK);
  REQUIRE(sink.reads.size() == 1);
  CHECK(sink.reads[0].first == 8);
  CHECK(sink.reads[0].second.record == record_of("v", version));
  CHECK(env.sent.empty());
}

TEST_CASE("replica: a large record asked for again is sent again only when the first may be lost") {
  DataEnv env;
  env.store("k", record_of(std::string(kValueBytesMax, 'x'), version_at(100, 2)));
  const auto ask = [&](uint32_t waited_ms) {
    pb::Envelope message = read_from(env, 2, "k");
    message.mutable_read()->set_waited_ms(waited_ms);
    env.replica.on_read(message);
    env.run_storage();
    return std::exchange(env.sent, {}).size();
  };
  CHECK(ask(0) == 1);
  CHECK(ask(250) == 0);
  CHECK(ask(2500) == 1);
  CHECK(env.replica.pending() == 0);
  env.store("k", record_of("small", version_at(200, 2)));
  CHECK(ask(0) == 1);  // the replica learns the new size
  CHECK(ask(250) == 1);
}

TEST_CASE("replica: a large record is read by its head first, and then in a lane of its own") {
  DataEnv env;
  const std::string large = record_of(std::string(1 << 20, 'v'), version_at(5, 2));
  env.store("k", large);
  pb::Envelope read = read_from(env, 2, "k");
  env.replica.on_read(read);
  CHECK(storage::lane_of(env.submitted.at(0)) == storage::Lane::kReads);
  env.run_storage_once();
  CHECK(storage::lane_of(env.submitted.at(0)) == storage::Lane::kLargeReads);
  env.run_storage();
  CHECK((only_reply(env, 2).read_reply().record() == large));
}

}  // namespace
}  // namespace torc::node::replica_test
