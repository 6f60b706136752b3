// What a replica still takes while little of its disk is free.
#include <doctest/doctest.h>

#include <utility>

#include "tests/daemon/node/data/data_env.h"

namespace torc::node::disk_reserve_test {
namespace {

using Kind = pb::MergeRequest;
constexpr uint64_t kReserve = DiskSpace::kReserveMax;

struct ReserveEnv : DataEnv {
  // What another member is answered, with so many bytes free.
  pb::ReplicaStatus status_of(uint64_t free, Kind::Kind kind, std::string record) {
    context.disk.space = DiskSpace{.free = free, .total = kReserve * 100};
    replica.on_disk_space();
    return status_now(kind, std::move(record));
  }
  void submit_merge(Kind::Kind kind, std::string record) {
    pb::Envelope message = from(2);
    pb::MergeRequest& merge = *message.mutable_merge();
    merge.set_epoch(1);
    merge.set_partition(context.cluster.view->partition_of("k"));
    merge.set_key("k");
    merge.set_kind(kind);
    merge.set_record(std::move(record));
    merge.set_ballot(kind == Kind::ATOMIC ? 9 : 0);
    replica.on_merge(message);
  }
  pb::ReplicaStatus status_now(Kind::Kind kind, std::string record) {
    submit_merge(kind, std::move(record));
    run_storage();
    REQUIRE(sent.size() == 1);
    return std::exchange(sent, {})[0].message.merge_reply().status();
  }
};

TEST_CASE("replica: what a nearly full disk refuses to clients does not come as repairs instead") {
  ReserveEnv env;
  const std::string value = record_of("v", version_at(5, 2));
  CHECK(env.status_of(kReserve, Kind::WRITE, value) == pb::OK);
  CHECK(env.status_of(kReserve - 1, Kind::WRITE, value) == pb::DISK_FULL);
  CHECK(env.status_of(kReserve / 4 * 3, Kind::REPAIR, value) == pb::OK);
  CHECK(env.status_of(kReserve / 4 * 3 - 1, Kind::REPAIR, value) == pb::DISK_FULL);
  CHECK(env.status_of(kReserve * 2, Kind::REPAIR, value) == pb::OK);
}

TEST_CASE("replica: what it writes counts before the disk is looked at again") {
  ReserveEnv env;
  const std::string value = record_of(std::string(1000, 'v'), version_at(5, 2));
  const uint64_t free = kReserve + 7 * value.size();
  REQUIRE(env.status_of(free, Kind::WRITE, value) == pb::OK);
  int taken = 1;
  while (taken < 10 && env.status_now(Kind::WRITE, value) == pb::OK) ++taken;
  CHECK(taken == 4);
}

TEST_CASE("replica: repairs count as well, and no value takes the room for deletions") {
  ReserveEnv env;
  const std::string value = record_of(std::string(1 << 20, 'v'), version_at(5, 2));
  CHECK(env.status_of(kReserve / 4 * 3 + value.size(), Kind::REPAIR, value) == pb::OK);
  CHECK(env.status_now(Kind::REPAIR, value) == pb::DISK_FULL);
  env.context.disk.space = DiskSpace{.free = 2 << 20, .total = 4 << 20};
  env.replica.on_disk_space();
  CHECK_FALSE(env.replica.is_disk_low());
  CHECK(env.status_now(Kind::WRITE, value) == pb::DISK_FULL);
}

TEST_CASE("replica: large values leave room for their compaction") {
  ReserveEnv env;
  const std::string value = record_of(std::string(5 << 20, 'v'), version_at(5, 2));
  CHECK(env.status_of(kReserve / 4 * 3 + value.size(), Kind::REPAIR, value) == pb::OK);
  CHECK(env.status_now(Kind::REPAIR, value) == pb::DISK_FULL);
  env.context.disk.space = DiskSpace{.free = 4 << 20, .total = 32 << 20};
  CHECK(env.status_now(Kind::REPAIR, record_of(std::string(3 << 20, 'v'), version_at(5, 2))) ==
        pb::DISK_FULL);
  env.context.disk.space = DiskSpace{.free = 79 << 20, .total = 120 << 20};
  env.replica.on_disk_space();
  CHECK_FALSE(env.replica.is_disk_low());
  CHECK(env.status_now(Kind::WRITE, value) == pb::DISK_FULL);
  CHECK(env.status_now(Kind::WRITE, record_of("v", version_at(6, 2))) == pb::OK);
}

TEST_CASE("replica: what waits for the disk still counts when that is looked at again") {
  ReserveEnv env;
  env.submit_merge(Kind::WRITE, record_of(std::string(1000, 'v'), version_at(5, 2)));
  env.context.disk.space = DiskSpace{.free = kReserve + 1000, .total = kReserve * 100};
  env.replica.on_disk_space();
  CHECK(env.replica.is_disk_low());
}

TEST_CASE("get: beside a dead owner, one without room for the result is DISKFULL at once") {
  DataEnv env;
  env.store("k", record_of("v", version_at(5, 2)));
  env.set_liveness(3, pb::DEAD);
  const RequestId get = env.get("k");
  const uint64_t operation = env.take_read(2).operation();
  env.run_storage();
  env.reply_read(2, operation, "");
  env.reply_merge(2, operation, pb::DISK_FULL);
  REQUIRE(env.reply<ErrorReply>(get) != nullptr);
  CHECK(env.reply<ErrorReply>(get)->code == ErrorReply::kDiskFull);
}

TEST_CASE("get: a write that only a minority had room for does not hide the value before") {
  ReserveEnv env;
  const std::string before = record_of("before", version_at(5, 2));
  env.store("k", before);
  env.context.disk.space = DiskSpace{.free = kReserve / 4, .total = kReserve * 100};
  env.replica.on_disk_space();
  const RequestId get = env.get("k");
  uint64_t operation = env.take_read(2).operation();
  env.run_storage();
  env.reply_read(2, operation, record_of("refused", version_at(6, 2)));
  env.reply_read(3, operation, before);
  env.sent.clear();
  env.reply_merge(3, operation, pb::DISK_FULL);
  CHECK(env.sent_to(2) == 0);
  operation = env.take_read(3).operation();
  env.run_storage();
  SUBCASE("the full owners agree") {
    env.reply_read(3, operation, before);
    CHECK(env.told(get) == "before");
  }
  SUBCASE("one of them was full earlier") {
    env.reply_read(3, operation, record_of("between", version_at(5, 3)));
    CHECK_FALSE(env.answered(get));
    env.reply_read(2, env.take_read(2).operation(), record_of("refused", version_at(6, 2)));
    CHECK(env.told(get) == "between");
  }
}

TEST_CASE("replica: a nearly full disk takes deletions until a quarter of the reserve is left") {
  ReserveEnv env;
  const std::string tombstone = tombstone_of(version_at(5, 2));
  for (const auto kind : {Kind::WRITE, Kind::REPAIR}) {
    CHECK(env.status_of(kReserve / 4, kind, tombstone) == pb::OK);
    CHECK(env.status_of(kReserve / 4 - 1, kind, tombstone) == pb::DISK_FULL);
  }
}

TEST_CASE("replica: a nearly full disk lets no key become atomic") {
  ReserveEnv env;
  for (const std::string& claimed :
       {record_of("v", version_at(5, 2)), tombstone_of(version_at(5, 2))}) {
    CHECK(env.status_of(kReserve, Kind::ATOMIC, claimed) == pb::PROMISED);  // the disk allows it
    CHECK(env.status_of(kReserve - 1, Kind::ATOMIC, claimed) == pb::DISK_FULL);
    CHECK(env.status_of(kReserve * 2, Kind::ATOMIC, claimed) == pb::PROMISED);
  }
}

TEST_CASE("disk reserve: compactions that are behind take their room, up to six reserves") {
  const auto left = [](uint64_t free, uint64_t backlog) {
    DiskSpace disk{.free = free * kReserve, .total = 100 * kReserve};
    disk.take_backlog(backlog * kReserve);
    return disk.free / kReserve;
  };
  CHECK(left(10, 2) == 8);
  CHECK(left(10, 50) == 4);
  CHECK(left(1, 2) == 0);
}

}  // namespace
}  // namespace torc::node::disk_reserve_test
