#include "daemon/node/atomic/atomic_desk.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "storage/causal.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node::atomic_desk_test {
namespace {

TEST_CASE("atomic desk: a command that was a plain write first may have been done") {
  DataEnv env;
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  const auto answer_to = [&](RequestId request, bool was_sent) {
    pb::AtomicCommand command;
    command.add_steps()->set_kind(pb::AtomicStep::DELETE);
    if (was_sent) command.add_sent_as(env.context.runtime.clock());
    desk.on_request({AtomicTurn::As::kPut, request, {"k", std::move(command)}, {}});
    desk.follow_up();
  };
  answer_to(9, false);  // is never answered, so that the others wait until their time is over
  answer_to(1, false);
  answer_to(2, true);
  env.wait_ms(5000);
  env.error(1, ErrorReply::kUnavailable);
  env.error(2, ErrorReply::kTimeout);
}

std::string key_led_by_n1(const DataEnv& env, const std::string& prefix = "k") {
  int tried = 0;
  std::string key = prefix;
  while (env.context.cluster.view->owners(env.context.cluster.view->partition_of(key))[0] !=
         id_of(1)) {
    key = prefix + std::to_string(++tried);
  }
  return key;
}

TEST_CASE("atomic desk: a plain write that some owner may hold is not refused for causal values") {
  DataEnv env;
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  const std::string key = key_led_by_n1(env);
  storage::CausalValue value;
  value.write({}, version_at(100, 3), "causal");
  const std::string record =
      storage::encode({.version = value.newest(), .tombstone = true, .causal = value.encode()});
  env.store(key, record);
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::SET);
  command.add_sent_as(env.context.runtime.clock());
  desk.on_request({AtomicTurn::As::kPut, 1, {key, command}, {}});
  env.run_storage();
  env.reply_read(2, env.take_read(2).operation(), record);
  desk.follow_up();
  CHECK(env.error(1, ErrorReply::kTimeout).message.contains("causal"));

  // A kept write would be tried again for ever.
  desk.on_request({AtomicTurn::As::kHandoff, 2, {key, command}, {}});
  env.run_storage();
  env.reply_read(2, env.take_read(2).operation(), record);
  desk.follow_up();
  const auto healed = env.coordinator->take_healed();
  REQUIRE(healed.size() == 1);
  CHECK(std::get<ErrorReply>(healed[0].second).code == ErrorReply::kWrongType);
}

TEST_CASE(
    "atomic desk: a leader that has long lacked the time says at once that nothing was done") {
  DataEnv env;
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  env.context.time.cluster_ahead.reset();
  env.context.time.has_no_time = true;
  for (const int member : {2, 3})  // or else one of them would be asked
    env.context.health.refusals[id_of(member)].time = Refusals::Time::kUnknown;
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::ADD);
  desk.on_request({AtomicTurn::As::kAtomic, 1, {key_led_by_n1(env), std::move(command)}, {}});
  env.run_storage();
  for (const int member : {2, 3}) env.reply_read(member, env.take_read(member).operation(), "");
  desk.follow_up();
  CHECK(env.error(1, ErrorReply::kUnavailable).message.ends_with(kNoClocksWords));
}

TEST_CASE(
    "atomic desk: a leader whose time is behind runs no command on what others found expired") {
  DataEnv env;
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  const std::string key = key_led_by_n1(env);
  const storage::Version version = version_at(200, 3);
  const uint64_t expiry = DataEnv::kStartWallMs + 1000;
  const std::string record =
      storage::encode({.version = version, .value = "1", .expiry = {version, version, expiry}});
  env.store(key, record);
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::ADD);
  desk.on_request({AtomicTurn::As::kAtomic, 1, {key, std::move(command)}, {}});
  env.run_storage();
  for (const int member : {2, 3}) env.reply_read(member, env.take_read(member).operation(), record);
  // An owner whose floor has passed this refuses the claim, which holds no outcome yet.
  const pb::MergeRequest claim = env.take_merge(2);
  CHECK(storage::RecordView::parse(claim.record())->claimed_at != 0);
  CHECK(claim.alive_until() == expiry);
}

TEST_CASE("atomic desk: when the owners' storage fails, the error does not blame another leader") {
  DataEnv env;
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::ADD);
  const Instant deadline = env.context.runtime.now.at + std::chrono::seconds(6);
  desk.on_request({AtomicTurn::As::kAtomic, 1, {key_led_by_n1(env), command}, deadline});
  for (int tries = 0; tries < 5 && !env.answered(1); ++tries) {  // long before the deadline
    env.run_storage();
    for (const auto& sent : std::exchange(env.sent, {})) {
      const int member = sent.to == peer_of(2) ? 2 : 3;
      env.reply_read(member, sent.message.read().operation(), "", pb::STORAGE_ERROR);
    }
    env.wait_ms(50);
    desk.follow_up();
  }
  CHECK(env.error(1, ErrorReply::kUnavailable).message.ends_with(kDamageWords));
}

// n1 leads a key, and the test plays the other two owners.
TEST_CASE("atomic desk: when too few owners have room on their disks, the answer comes at once") {
  DataEnv env;
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  const std::string key = key_led_by_n1(env);
  const auto count = [&](RequestId request, const std::vector<int>& others) {
    pb::AtomicCommand command;
    command.add_steps()->set_kind(pb::AtomicStep::ADD);
    desk.on_request({AtomicTurn::As::kAtomic, request, {key, std::move(command)}, {}});
    env.run_storage();
    for (const int member : others) env.reply_read(member, env.take_read(member).operation(), "");
  };
  const auto reply = [&](int member, pb::ReplicaStatus status) {
    env.reply_merge(member, env.take_merge(member).operation(), status);
    desk.follow_up();
  };
  count(1, {2, 3});
  reply(2, pb::DISK_FULL);
  CHECK_FALSE(env.answered(1));
  reply(3, pb::DISK_FULL);
  CHECK_FALSE(env.error(1, ErrorReply::kDiskFull).message.contains("did not"));  // n1 still writes

  // With one full disk it is another leader that stands in the way, and that is asked again.
  count(2, {2, 3});
  reply(2, pb::DISK_FULL);
  reply(3, pb::PROMISED);
  CHECK_FALSE(env.answered(2));
  env.run_storage();
  for (const int member : {2, 3}) env.reply_read(member, env.take_read(member).operation(), "");
  for (int i = 0; i < 2; ++i) {  // the claim, then the value
    env.run_storage();
    reply(2, pb::DISK_FULL);
    reply(3, pb::OK);
  }
  CHECK(env.reply<AtomicReply>(2) != nullptr);

  env.set_liveness(3, pb::DEAD);
  count(3, {2});
  reply(2, pb::DISK_FULL);
  env.error(3, ErrorReply::kDiskFull);
}

TEST_CASE("atomic desk: after a refused ballot, a leader does not wait for an owner that is down") {
  DataEnv env;
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  desk.on_peer_lost(env.context.cluster.address_of(id_of(3)));
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::ADD);
  desk.on_request({AtomicTurn::As::kAtomic, 1, {key_led_by_n1(env), std::move(command)}, {}});
  env.run_storage();
  const pb::ReadRequest first = env.take_read(2);
  SUBCASE("in the read") {
    env.reply_read(2, first.operation(), "", pb::PROMISED);
  }
  SUBCASE("in the write") {
    env.reply_read(2, first.operation(), "");
    env.reply_merge(2, env.take_merge(2).operation(), pb::PROMISED);
  }
  CHECK(env.take_read(2).ballot() > first.ballot());
}

TEST_CASE("atomic desk: too few owners alive is UNAVAILABLE, however long they are sought") {
  DataEnv env(4);
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  const auto count = [&](RequestId request, const std::string& key) {
    pb::AtomicCommand command;
    command.add_steps()->set_kind(pb::AtomicStep::ADD);
    desk.on_request({AtomicTurn::As::kAtomic, request, {key, std::move(command)}, {}});
    for (int ms = 0; ms < 5000 && !env.answered(request); ms += 50) {
      env.wait_ms(50);
      env.run_storage();
      desk.follow_up();
    }
  };
  // The owners are silent, and not yet known to be dead.
  count(1, key_led_by_n1(env));
  env.error(1, ErrorReply::kUnavailable);
  for (const int member : {3, 4}) env.set_liveness(member, pb::DEAD);
  count(2, env.key_owned_by({1, 3, 4}));
  env.error(2, ErrorReply::kUnavailable);
  env.sent.clear();
  count(3, env.key_owned_by({2, 3, 4}));
  env.error(3, ErrorReply::kUnavailable);
  for (const auto& sent : env.sent) CHECK_FALSE(sent.message.has_atomic_bundle());
}

TEST_CASE("atomic desk: a large answer counts though the reply to a later sending overtakes it") {
  DataEnv env(4);
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::DELETE);
  desk.on_request({AtomicTurn::As::kAtomic, 1, {env.key_owned_by({2, 3, 4}), command}, {}});
  env.wait_ms(500);
  const pb::AtomicBundle bundle = env.sent.back().message.atomic_bundle();
  REQUIRE(bundle.is_repeated());
  pb::Envelope message;
  pb::AtomicReply& reply = *message.mutable_atomic_reply();
  reply.set_operation(bundle.operation());
  reply.set_id(bundle.id());
  reply.set_is_final(true);
  reply.set_result(pb::AtomicReply::UNKNOWN);
  desk.on_reply(message);
  reply.set_result(pb::AtomicReply::DONE);
  reply.add_outcomes()->add_steps();
  desk.on_reply(message);
  CHECK(env.reply<AtomicReply>(1) != nullptr);
}

TEST_CASE("atomic desk: rounds that find large records wait for permits at their leader") {
  DataEnv env;
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  const std::string record =
      storage::encode({.version = version_at(200, 2), .value = std::string(9 << 20, 'v')});
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::ADD);
  for (RequestId request = 1; request <= 3; ++request) {
    const std::string key = key_led_by_n1(env, std::string(request, 'k'));
    env.store(key, record);
    desk.on_request({.request = request, .command = {key, command}});
  }
  for (int i = 0; i < 3; ++i) {
    env.run_storage();
    env.wait_ms(200);
  }
  CHECK(env.context.runtime.permits.records.held() / record.size() == 2);
}

TEST_CASE("atomic desk: a leader whose disk comes into doubt asks for promises again") {
  DataEnv env;
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::ADD);
  desk.on_request({AtomicTurn::As::kAtomic, 1, {key_led_by_n1(env), std::move(command)}, {}});
  env.run_storage();  // only its own promise has come
  env.sent.clear();
  for (const bool is_doubtful : {true, false}) {
    env.context.disk.is_doubtful = is_doubtful;
    env.coordinator->on_doubt_changed();
  }
  REQUIRE(env.sent_to(2) == 1);
  CHECK(env.sent.front().message.has_read());
}

TEST_CASE(
    "atomic desk: that a command did nothing is written down, if an attempt had it do something") {
  DataEnv env;
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  const std::string key = key_led_by_n1(env);
  const std::string value =
      storage::encode({.version = version_at(200, 2), .value = "v", .ballot = version_at(100, 2)});
  // Of a round that has failed.
  env.store(key,
            storage::encode(
                {.version = version_at(400, 2), .tombstone = true, .ballot = version_at(300, 2)}));
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::SET);
  command.mutable_steps(0)->set_condition(pb::AtomicStep::ABSENT);
  desk.on_request({.request = 1, .command = {key, command}});
  env.run_storage();
  env.reply_read(2, env.take_read(2).operation(), value);
  env.run_storage();  // n1 alone has the new value
  const uint64_t refused = env.take_merge(2).operation();
  for (const int member : {2, 3}) env.reply_merge(member, refused, pb::PROMISED);
  const uint64_t again = env.take_read(2).operation();
  for (const int member : {2, 3}) env.reply_read(member, again, value);
  desk.follow_up();
  REQUIRE_FALSE(env.answered(1));
  const pb::MergeRequest merge = env.take_merge(2);
  CHECK(storage::RecordView::parse(merge.record())->value == "v");
  for (const int member : {2, 3}) env.reply_merge(member, merge.operation());
  desk.follow_up();
  CHECK_FALSE(env.reply<AtomicReply>(1)->outcome.steps(0).is_done());
}

TEST_CASE("atomic desk: a leader whose read comes after the others' promises still writes") {
  DataEnv env;
  AtomicDesk desk(env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk, env.clock, env.expiry, *env.coordinator);
  const std::string key = key_led_by_n1(env);
  pb::AtomicCommand command;
  command.add_steps()->set_kind(pb::AtomicStep::ADD);
  desk.on_request({AtomicTurn::As::kAtomic, 1, {key, std::move(command)}, {}});
  for (const int member : {2, 3}) env.reply_read(member, env.take_read(member).operation(), "");
  // The claim, and then the record. n3 has no room for either.
  for (int writes = 0; writes < 2; ++writes) {
    const uint64_t operation = env.take_merge(2).operation();
    env.reply_merge(2, operation);
    env.reply_merge(3, operation, pb::DISK_FULL);
    env.run_storage();
  }
  desk.follow_up();
  CHECK(env.reply<AtomicReply>(1) != nullptr);
}

}  // namespace
}  // namespace torc::node::atomic_desk_test
