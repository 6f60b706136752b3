#include "daemon/node/repair/handoff.h"

#include <doctest/doctest.h>

#include "storage/key_codec.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node::handoff_test {
namespace {

TEST_CASE("handoff: while the disk is nearly full, no writes are kept for others") {
  DataEnv env;
  Healer healer(*env.coordinator);
  Handoff handoff(env.context.runtime, env.context.cluster, env.context.disk, env.replica, healer,
                  *env.coordinator);
  handoff.start();
  env.run_storage();
  pb::MergeRequest write;
  write.set_key("k");
  write.set_record(record_of("v", version_at(5, 2)));
  const auto keep = [&](uint64_t free) {
    env.context.disk.space = DiskSpace{.free = free, .total = DiskSpace::kReserveMax * 100};
    env.replica.on_disk_space();
    const pb::ReplicaStatus status = handoff.keep(write);
    env.run_storage();
    return status;
  };
  CHECK(keep(DiskSpace::kReserveMax) == pb::OK);
  CHECK(keep(DiskSpace::kReserveMax - 1) == pb::DISK_FULL);
  CHECK(handoff.writes() == 1);
  CHECK(keep(DiskSpace::kReserveMax * 2) == pb::OK);
  CHECK(handoff.writes() == 2);
}

TEST_CASE("handoff: only the newest write of a key goes on, in whichever order they were kept") {
  for (const bool is_from_before_start : {false, true}) {
    DataEnv env;
    Healer healer(*env.coordinator);
    Handoff handoff(env.context.runtime, env.context.cluster, env.context.disk, env.replica, healer,
                    *env.coordinator);
    std::vector<pb::MergeRequest> writes(3);
    pb::HandoffLog log;
    for (const uint64_t hlc : {6, 7, 5}) {
      pb::MergeRequest& write = writes[log.next()];
      write.set_key("k");
      write.set_record(record_of("v", version_at(hlc, 2)));
      const std::string name = "handoff/" + std::to_string(log.next());
      log.set_next(log.next() + 1);
      const std::vector<storage::Mutation> stored{
          {storage::meta_key(name), write.SerializeAsString()},
          {storage::meta_key(Handoff::kLogName), log.SerializeAsString()}};
      if (is_from_before_start) REQUIRE(env.engine.write(stored, true).ok());
    }
    handoff.start();
    env.run_storage();
    for (size_t i = 0; i < writes.size() && !is_from_before_start; ++i) handoff.keep(writes[i]);
    for (int ms = 0; ms < 3000 && env.sent.empty(); ms += 10) {
      env.wait_ms(10);
      env.run_storage();
    }
    CHECK(env.take_merge(2).record() == writes[1].record());
    CHECK(handoff.writes() == 1);
  }
}

TEST_CASE("handoff: it tells how old its oldest write is, also after a restart") {
  DataEnv env;
  Healer healer(*env.coordinator);
  Handoff handoff(env.context.runtime, env.context.cluster, env.context.disk, env.replica, healer,
                  *env.coordinator);
  handoff.start();
  CHECK(env.context.disk.kept_hlc == 1);
  env.run_storage();
  CHECK(env.context.disk.kept_hlc == 0);
  pb::MergeRequest write;
  write.set_key("k");
  for (const uint64_t hlc : {6, 5, 7}) {
    write.set_record(record_of("v", version_at(hlc, 2)));
    handoff.keep(write);
  }
  env.run_storage();
  CHECK(env.context.disk.kept_hlc == version_at(5, 2).hlc);
  Handoff restarted(env.context.runtime, env.context.cluster, env.context.disk, env.replica, healer,
                    *env.coordinator);
  restarted.start();
  env.run_storage();
  CHECK(env.context.disk.kept_hlc == version_at(5, 2).hlc);
}

// It keeps one write, and has just sent it to the owners.
struct HandingEnv : DataEnv {
  void keep_and_send() {
    handoff.start();
    run_storage();
    pb::MergeRequest write;
    write.set_key("k");
    write.set_record(record_of("v", version_at(5, 2)));
    handoff.keep(write);
    run_storage();
    handoff.follow_up();
    context.disk.has_lost_writes = false;
    for (int ms = 0; ms < 3000 && sent.empty(); ms += 10) {
      wait_ms(10);
      run_storage();
    }
  }
  void answer_all(pb::ReplicaStatus status) {
    for (const int owner : {2, 3})
      reply_merge(owner, take_merge(owner).operation(), status, version_at(200, 3));
    run_storage();
    healer.follow_up();
  }

  Healer healer{*coordinator};
  Handoff handoff{context.runtime, context.cluster, context.disk, replica, healer, *coordinator};
};

TEST_CASE("handoff: a daemon whose clock is ahead hands its writes over all the same") {
  HandingEnv env;
  env.context.time.clock_lead_ms = 20'000;
  env.keep_and_send();
  env.answer_all(pb::OK);
  CHECK(env.handoff.writes() == 0);
}

TEST_CASE("handoff: a write from a disk that went back in time is not made anew after a purge") {
  for (const bool is_old : {false, true}) {
    HandingEnv env;
    env.context.disk.has_lost_writes = is_old;
    env.keep_and_send();
    env.answer_all(pb::OUTDATED);
    CHECK((env.handoff.writes() == 0) == is_old);
    CHECK((env.sent_to(3) == 0) == is_old);
  }
}

// n1 is the only member that could stand in for two dead owners.
TEST_CASE("handoff: a sloppy write that finds no room is answered DISKFULL") {
  struct FullEnv : DataEnv {
    using DataEnv::DataEnv;
    pb::ReplicaStatus keep(const pb::MergeRequest&) override { return pb::DISK_FULL; }
  };
  FullEnv env(4);
  const std::string key = env.key_owned_by({2, 3, 4});
  for (const int member : {3, 4}) env.set_liveness(member, pb::DEAD);
  const RequestId request = env.put(key, "v", {.kind = Level::kSloppy});
  env.reply_merge(2, env.take_merge(2).operation());
  env.error(request, ErrorReply::kDiskFull);
}

TEST_CASE("handoff: a member that leaves asks other members until enough keep its write") {
  DataEnv env(5);
  pb::MergeRequest write;
  write.set_key("k");
  write.set_record(record_of("v", version_at(5, 2)));
  env.coordinator->relay(1, write);
  const auto take_asked = [&] {
    std::vector<std::pair<int, uint64_t>> asked;
    for (const auto& one : std::exchange(env.sent, {})) {
      REQUIRE(one.message.has_handoff());
      CHECK(one.message.handoff().record() == write.record());
      for (int m = 2; m <= 5; ++m) {
        if (one.to == peer_of(m)) asked.emplace_back(m, one.message.handoff().operation());
      }
    }
    return asked;
  };
  const auto first = take_asked();
  REQUIRE(first.size() == 2);  // a majority of three owners
  env.reply_merge(first[0].first, first[0].second, pb::DISK_FULL);
  const auto second = take_asked();
  REQUIRE(second.size() == 1);
  env.reply_merge(second[0].first, second[0].second);
  env.wait_ms(300);  // the other one does not answer
  const auto third = take_asked();
  REQUIRE(third.size() == 1);
  CHECK(env.coordinator->take_healed().empty());
  env.reply_merge(third[0].first, third[0].second);
  const auto done = env.coordinator->take_healed();
  REQUIRE(done.size() == 1);
  CHECK(std::holds_alternative<PutReply>(done[0].second));
}

TEST_CASE("handoff: a member that leaves first asks those that its streams reach") {
  for (int cut = 2; cut <= 5; ++cut) {
    DataEnv env(5);
    env.context.health.without_streams = {id_of(cut)};
    env.coordinator->relay(1, {});
    CHECK(env.sent.size() == 2);
    for (const auto& one : env.sent) CHECK(one.to != peer_of(cut));
  }
}

}  // namespace
}  // namespace torc::node::handoff_test
