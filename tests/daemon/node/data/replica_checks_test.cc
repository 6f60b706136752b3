// Which requests a Replica refuses.
#include <doctest/doctest.h>

#include "storage/reconcile.h"
#include "tests/daemon/node/data/replica_env.h"

namespace torc::node::replica_checks_test {
namespace {

TEST_CASE("replica: a request stamped before the partition's last change is BEHIND") {
  DataEnv env;
  env.set_view(4, {.replication = 2, .first_member = 1});  // every partition changes
  const std::string key = env.key_owned_by({1, 2});
  CHECK(merge_reply(env, merge_from(env, 2, key, record_of("v", version_at(5, 2)), 3)).status() ==
        pb::BEHIND);
  const pb::ReadReply reply = read_reply(env, read_from(env, 2, key, 3));
  CHECK(reply.status() == pb::BEHIND);
  CHECK(reply.epoch() == 4);
  CHECK(env.stored(key).empty());
}

TEST_CASE("replica: an older epoch is good enough for a partition that has not changed since") {
  DataEnv env;
  env.set_view(2);
  CHECK(merge_reply(env, merge_from(env, 2, "k", record_of("v", version_at(5, 2)), 1)).status() ==
        pb::OK);
  CHECK(read_reply(env, read_from(env, 2, "k", 1)).status() == pb::OK);
}

TEST_CASE("replica: a request of a newer epoch is AHEAD, and the newer epoch is fetched") {
  DataEnv env;
  CHECK(merge_reply(env, merge_from(env, 2, "k", record_of("v", version_at(5, 2)), 8)).status() ==
        pb::AHEAD);
  CHECK(read_reply(env, read_from(env, 3, "k", 9), 3).status() == pb::AHEAD);
  REQUIRE(env.behind_told.size() == 2);
  CHECK(env.behind_told[0] == std::pair(peer_of(2), uint64_t{8}));
  CHECK(env.behind_told[1] == std::pair(peer_of(3), uint64_t{9}));
  CHECK(env.stored("k").empty());
}

TEST_CASE("replica: before it is a member every request is ahead of it") {
  DataEnv env;
  pb::Envelope merge = merge_from(env, 2, "k", record_of("v", version_at(5, 2)));
  pb::Envelope unstamped = merge_from(env, 2, "k", record_of("v", version_at(5, 2)), 0);
  env.context.cluster.view = nullptr;
  CHECK(merge_reply(env, merge).status() == pb::AHEAD);
  CHECK(merge_reply(env, unstamped).status() == pb::STORAGE_ERROR);
}

TEST_CASE("replica: a key that it does not own is refused") {
  DataEnv env(4);
  const std::string key = env.key_owned_by({2, 3, 4});
  CHECK(merge_reply(env, merge_from(env, 2, key, record_of("v", version_at(5, 2)))).status() ==
        pb::NOT_OWNER);
  CHECK(read_reply(env, read_from(env, 2, key)).status() == pb::NOT_OWNER);
}

TEST_CASE("replica: malformed requests are refused, counted and change nothing") {
  DataEnv env;
  const std::string record = record_of("v", version_at(5, 2));
  std::vector<pb::Envelope> bad;
  bad.push_back(merge_from(env, 2, "k", "not a record"));
  bad.push_back(merge_from(env, 2, "k", ""));
  bad.push_back(merge_from(env, 2, "k", record_of("v", {~uint64_t{0}, id_of(2)})));
  bad.push_back(merge_from(env, 2, std::string(kKeyBytesMax + 1, 'k'), record));
  bad.push_back(
      merge_from(env, 2, "k", record_of(std::string(kRecordBytesMax, 'v'), version_at(5, 2))));
  bad.push_back(merge_from(env, 2, "k", record));
  bad.back().mutable_merge()->set_partition(16);
  bad.push_back(merge_from(env, 2, "k", record));
  bad.back().mutable_merge()->set_partition(env.context.cluster.view->partition_of("k") ^ 1);
  for (const pb::Envelope& message : bad) {
    CHECK(merge_reply(env, message).status() == pb::STORAGE_ERROR);
  }
  CHECK(read_reply(env, read_from(env, 2, std::string(kKeyBytesMax + 1, 'k'))).status() ==
        pb::STORAGE_ERROR);
  CHECK(env.context.runtime.metrics.replica_refusals == bad.size() + 1);
  CHECK(env.context.runtime.metrics.replica_merges == 0);
  CHECK(env.stored("k").empty());
  CHECK(env.context.runtime.conditions.alarms().empty());
}

TEST_CASE("replica: a request without a sender's address gets no answer") {
  DataEnv env;
  pb::Envelope message = merge_from(env, 2, "k", record_of("v", version_at(5, 2)));
  message.set_sender("??");
  env.replica.on_merge(message);
  env.run_storage();
  CHECK(env.sent.empty());
  CHECK(env.stored("k").empty());
  CHECK(env.context.runtime.metrics.replica_refusals == 1);
}

TEST_CASE("replica: largest keys and values are accepted") {
  DataEnv env;
  const std::string key(kKeyBytesMax, 'k');
  const std::string record = record_of(std::string(kValueBytesMax, 'v'), version_at(5, 2));
  CHECK(merge_reply(env, merge_from(env, 2, key, record)).status() == pb::OK);
  CHECK(env.stored(key) == record);
}

TEST_CASE("replica: pages that pile up are refused, and reads are not") {
  DataEnv env;
  pb::PageRequest page;
  page.set_epoch(1);
  REQUIRE(env.replica.read_page_local(page) == pb::OK);
  SUBCASE("by their number") {
    for (size_t i = 1; i < kWaitingPagesMax; ++i)
      REQUIRE(env.replica.read_page_local(page) == pb::OK);
  }
  SUBCASE("by their age") {
    env.wait_ms(1001);
  }
  CHECK(env.replica.read_page_local(page) == pb::BUSY);
  CHECK(read_reply(env, read_from(env, 2, "k")).status() == pb::OK);
  env.run_storage();
  CHECK(env.replica.read_page_local(page) == pb::OK);
}

TEST_CASE("replica: when its queue is full it answers BUSY, and again takes requests afterwards") {
  DataEnv env;
  env.config.replica_requests_max = 2;
  for (uint64_t i = 0; i < 2; ++i) {
    pb::Envelope message = read_from(env, 2, "k");
    message.mutable_read()->set_operation(i);
    env.replica.on_read(message);
  }
  pb::Envelope read = read_from(env, 2, "k");
  env.replica.on_read(read);
  CHECK(only_reply(env, 2).read_reply().status() == pb::BUSY);
  pb::Envelope merge = merge_from(env, 2, "k", record_of("v", version_at(5, 2)));
  env.replica.on_merge(merge);
  CHECK(only_reply(env, 2).merge_reply().status() == pb::BUSY);
  CHECK(env.replica.read_local(1, 1, env.context.cluster.view->partition_of("k"), {.key = "k"}) ==
        pb::BUSY);
  env.run_storage();
  env.sent.clear();
  CHECK(read_reply(env, read_from(env, 2, "k")).status() == pb::OK);
}

TEST_CASE("replica: its queue is bounded in bytes too") {
  DataEnv env;
  env.config.replica_bytes_max = 1000;
  const std::string large = record_of(std::string(600, 'v'), version_at(5, 2));
  for (uint64_t i = 0; i < 3; ++i) {
    pb::Envelope merge = merge_from(env, 2, "k", large);
    merge.mutable_merge()->set_operation(i);
    env.replica.on_merge(merge);
  }
  CHECK(only_reply(env, 2).merge_reply().status() == pb::BUSY);
  CHECK(env.submitted.size() == 2);
  CHECK(env.replica.merge_local(1, 1, env.context.cluster.view->partition_of("k"),
                                write_of("k", large, version_at(5, 2))) == pb::BUSY);
  env.run_storage();
  env.sent.clear();
  CHECK(merge_reply(env, merge_from(env, 2, "k", large)).status() == pb::OK);
}

TEST_CASE("replica: a causal write that builds on what may be purged is OUTDATED") {
  DataEnv env;
  storage::CausalValue value;
  value.write({}, version_at(100, 2), "old");
  value.write({}, version_at(1000, 2), "new");
  const std::string causal = value.encode();
  const std::string record =
      storage::encode({.version = value.newest(), .tombstone = true, .causal = causal});
  while (!env.fence.close(200)) env.run_storage();
  const auto status_of = [&](uint64_t closed) {
    pb::Envelope message = merge_from(env, 2, "k", record);
    message.mutable_merge()->set_kind(pb::MergeRequest::WRITE);
    message.mutable_merge()->set_closed(closed);
    return merge_reply(env, message).status();
  };
  CHECK(status_of(199) == pb::OUTDATED);
  CHECK(status_of(200) == pb::OK);
  CHECK(status_of(0) == pb::OK);  // from a daemon of an older version
}

TEST_CASE("replica: a slow repair is OUTDATED only if its partition was purged meanwhile") {
  DataEnv env;
  while (!env.fence.close(200)) env.run_storage();
  const uint32_t partition = env.context.cluster.view->partition_of("k");
  const auto status_of = [&](uint64_t closed) {
    pb::Envelope message = merge_from(env, 2, "k", record_of("v", version_at(5, 2)));
    message.mutable_merge()->set_kind(pb::MergeRequest::REPAIR);
    message.mutable_merge()->set_closed(closed);
    return merge_reply(env, message).status();
  };
  CHECK(status_of(0) == pb::OUTDATED);  // a kept write, which no owner may have
  pb::ReplicaStatus wanted = pb::OUTDATED;
  SUBCASE("here") {
    env.fence.note_purge(partition);
  }
  SUBCASE("by a copy") {
    env.fence.refuse(100);
  }
  SUBCASE("before the start, perhaps") {
    env.fence.start(200);
  }
  SUBCASE("only another one") {
    env.fence.note_purge(partition + 1);
    wanted = pb::OK;
  }
  CHECK(status_of(199) == wanted);
}

TEST_CASE("replica: while its disk may have gone back in time it takes repairs, but no writes") {
  DataEnv env;
  env.context.disk.is_doubtful = true;
  pb::Envelope message = merge_from(env, 2, "k", record_of("v", version_at(5, 2)));
  message.mutable_merge()->set_kind(pb::MergeRequest::WRITE);
  CHECK(merge_reply(env, message).status() == pb::BUSY);
  message.mutable_merge()->set_kind(pb::MergeRequest::REPAIR);
  CHECK(merge_reply(env, message).status() == pb::OK);
  storage::CausalValue value;
  value.write({}, version_at(5, 2), "v");
  const std::string causal = value.encode();
  pb::Envelope joins =
      merge_from(env, 2, "c",
                 storage::encode({.version = value.newest(), .tombstone = true, .causal = causal}));
  joins.mutable_merge()->set_kind(pb::MergeRequest::REPAIR);
  CHECK(merge_reply(env, joins).status() == pb::BUSY);
  env.context.disk.is_doubtful = false;
  message.mutable_merge()->set_kind(pb::MergeRequest::WRITE);
  CHECK(merge_reply(env, message).status() == pb::OK);
}

}  // namespace
}  // namespace torc::node::replica_checks_test
