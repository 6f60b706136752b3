#include "daemon/node/repair/handoff.h"

#include <doctest/doctest.h>

#include "storage/keys/key_codec.h"
#include "tests/daemon/node/data_env.h"

namespace torc::node::handoff_test {
namespace {

// Its value tells its version.
pb::KeptWrite write_at(uint64_t hlc) {
  pb::KeptWrite write;
  write.set_key("k");
  write.set_record(record_of("v" + std::to_string(hlc), version_at(hlc, 2)));
  return write;
}

struct HandoffEnv : DataEnv {
  void start() {
    handoff.start();
    run_storage();
  }
  // For n2; what that is told.
  pb::ReplicaStatus keep(const pb::KeptWrite& write) {
    pb::Envelope message = from(2);
    *message.mutable_handoff() = write;
    handoff.on_message(message);
    run_storage();
    REQUIRE(sent.size() == 1);
    return std::exchange(sent, {}).front().message.handoff_reply().status();
  }
  void wait_for_ask() {
    for (int ms = 0; ms < 3000 && sent.empty(); ms += 10) {
      wait_ms(10);
      run_storage();
    }
    REQUIRE_FALSE(sent.empty());
  }
  // The other owners answer until all is done. Returns the values that n2 was to store.
  std::vector<std::string> hand_over(uint64_t closed = 0) {
    std::vector<std::string> values;
    for (int round = 0; round < 4; ++round) {
      answer_batches(3, ReplyHead::kOk, closed);
      for (const RequestEntry& entry : answer_batches(2, ReplyHead::kOk, closed)) {
        if (carries_record(entry.head.verb))
          values.emplace_back(storage::RecordView::parse(entry.record)->value);
      }
      run_storage();
    }
    return values;
  }

  Handoff handoff{runtime, context.cluster, context.disk, healer};
};

TEST_CASE("handoff: while the disk is nearly full, no writes are kept for others") {
  HandoffEnv env;
  env.start();
  const auto keep = [&](uint64_t free) {
    env.context.disk.space = DiskSpace{.free = free, .total = DiskSpace::kReserveMax * 100};
    env.replica.on_disk_space();
    return env.keep(write_at(5));
  };
  CHECK(keep(DiskSpace::kReserveMax) == pb::OK);
  CHECK(keep(DiskSpace::kReserveMax - 1) == pb::DISK_FULL);
  CHECK(env.handoff.writes() == 1);
  CHECK(keep(DiskSpace::kReserveMax * 2) == pb::OK);
  CHECK(env.handoff.writes() == 2);
}

TEST_CASE("handoff: only the newest write of a key goes on, in whichever order they were kept") {
  for (const bool is_from_before_start : {false, true}) {
    HandoffEnv env;
    const std::vector<pb::KeptWrite> writes{write_at(6), write_at(7), write_at(5)};
    pb::HandoffLog log;
    for (const pb::KeptWrite& write : writes) {
      const std::string name = "handoff/" + std::to_string(log.next());
      log.set_next(log.next() + 1);
      const std::vector<storage::Mutation> stored{
          {storage::meta_key(name), write.SerializeAsString()},
          {storage::meta_key(Handoff::kLogName), log.SerializeAsString()}};
      if (is_from_before_start) REQUIRE(env.engine.write(stored, true).ok());
    }
    env.start();
    for (size_t i = 0; i < writes.size() && !is_from_before_start; ++i) env.keep(writes[i]);
    env.wait_for_ask();
    CHECK(env.handoff.writes() == 1);
    CHECK(env.hand_over() == std::vector<std::string>{"v7"});
    CHECK(env.handoff.writes() == 0);
  }
}

TEST_CASE("handoff: it tells how old its oldest write is, also after a restart") {
  HandoffEnv env;
  env.handoff.start();
  CHECK(env.context.disk.kept_hlc == 1);
  env.run_storage();
  CHECK(env.context.disk.kept_hlc == 0);
  for (const uint64_t hlc : {6, 5, 7}) env.keep(write_at(hlc));
  CHECK(env.context.disk.kept_hlc == 5);
  Handoff restarted(env.runtime, env.context.cluster, env.context.disk, env.healer);
  restarted.start();
  env.run_storage();
  CHECK(env.context.disk.kept_hlc == 5);
}

TEST_CASE("handoff: a daemon whose clock is ahead hands its writes over all the same") {
  HandoffEnv env;
  env.context.time.clock_lead_ms = 20'000;
  env.start();
  env.keep(write_at(5));
  env.wait_for_ask();
  CHECK(env.hand_over().size() == 1);
  CHECK(env.handoff.writes() == 0);
}

TEST_CASE("handoff: a write from a disk that went back in time is not made anew after a purge") {
  for (const bool is_old : {false, true}) {
    HandoffEnv env;
    env.context.disk.has_lost_writes = is_old;
    env.start();
    env.keep(write_at(5));
    env.handoff.follow_up();
    env.context.disk.has_lost_writes = false;
    env.wait_for_ask();
    CHECK(env.hand_over(200).empty() == is_old);
    CHECK(env.handoff.writes() == 0);
  }
}

struct Asked {
  int member;
  pb::KeptWrite write;
};

// Who was asked to keep a write since the last call.
std::vector<Asked> take_asked(DataEnv& env) {
  std::vector<Asked> asked;
  for (const auto& one : std::exchange(env.sent, {})) {
    REQUIRE(one.message.has_handoff());
    for (int member = 1; member <= 5; ++member) {
      if (one.to == peer_of(member)) asked.push_back({member, one.message.handoff()});
    }
  }
  return asked;
}

void answer(DataEnv& env, const Asked& asked, pb::ReplicaStatus status) {
  pb::Envelope message = DataEnv::from(asked.member);
  message.mutable_handoff_reply()->set_operation(asked.write.operation());
  message.mutable_handoff_reply()->set_status(status);
  env.handoff_sender.on_reply(message);
}

// n1 is the only member that could stand in for two dead owners.
TEST_CASE("handoff: a sloppy write that finds no room is answered DISKFULL") {
  DataEnv env(4);
  const std::string key = env.key_owned_by({2, 3, 4});
  for (const int member : {3, 4}) env.set_liveness(member, pb::DEAD);
  const RequestId request = env.put(key, "v", {.kind = Level::kSloppy});
  env.answer_batches(2);
  const std::vector<Asked> asked = take_asked(env);
  REQUIRE(asked.size() == 1);
  CHECK(asked[0].member == 1);
  answer(env, asked[0], pb::DISK_FULL);
  env.error(request, ErrorReply::kDiskFull);
}

TEST_CASE("handoff: a member that leaves asks other members until enough keep its write") {
  DataEnv env(5);
  env.handoff_sender.relay(1, write_at(5));
  const auto first = take_asked(env);
  REQUIRE(first.size() == 2);  // a majority of three owners
  answer(env, first[0], pb::DISK_FULL);
  const auto second = take_asked(env);
  REQUIRE(second.size() == 1);
  answer(env, second[0], pb::OK);
  env.wait_ms(300);  // the other one does not answer
  const auto third = take_asked(env);
  REQUIRE(third.size() == 1);
  CHECK(env.answers.empty());
  answer(env, third[0], pb::OK);
  CHECK(env.reply<PutReply>(1) != nullptr);
  for (const Asked& asked : {first[0], first[1], second[0], third[0]}) {
    CHECK(asked.member != 1);
    CHECK(asked.write.record() == write_at(5).record());
  }
}

TEST_CASE("handoff: a member that leaves first asks those that its streams reach") {
  for (int cut = 2; cut <= 5; ++cut) {
    DataEnv env(5);
    env.context.health.without_streams = {id_of(cut)};
    env.handoff_sender.relay(1, {});
    CHECK(env.sent.size() == 2);
    for (const auto& one : env.sent) CHECK(one.to != peer_of(cut));
  }
}

}  // namespace
}  // namespace torc::node::handoff_test
