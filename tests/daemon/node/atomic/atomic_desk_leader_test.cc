// Which member is asked to lead a key, and how much it is sent at once.
#include <doctest/doctest.h>

#include <string>

#include "daemon/node/atomic/atomic_desk.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node::atomic_desk_leader_test {
namespace {

pb::AtomicCommand command_of(pb::AtomicStep::Kind kind, int steps = 1) {
  pb::AtomicCommand command;
  for (int i = 0; i < steps; ++i) command.add_steps()->set_kind(kind);
  return command;
}

// n1 is no owner of the keys, and the test plays their leaders.
struct DeskEnv : DataEnv {
  DeskEnv() : DataEnv(4, 1, 1024) {}
  void ask(RequestId request, const pb::AtomicCommand& command) {
    const auto is_own = [this] {
      return contains(context.cluster.view->owners(context.cluster.view->partition_of(key)),
                      id_of(1));
    };
    do key += 'k';
    while (is_own());
    desk.on_request({.request = request, .command = {key, command}});
  }
  // Answers the oldest bundle; with `refused_bytes`, unless its limit allows so many.
  void lead(size_t refused_bytes = 0) {
    const pb::AtomicBundle bundle = sent.at(0).message.atomic_bundle();
    sent.erase(sent.begin());
    pb::Envelope message;
    pb::AtomicReply& reply = *message.mutable_atomic_reply();
    reply.set_operation(bundle.operation());
    reply.set_id(bundle.id());
    reply.set_is_final(true);
    reply.set_now_ms(1234);
    reply.set_result(pb::AtomicReply::DONE);
    pb::AtomicOutcome& outcome = *reply.add_outcomes();
    const size_t limit = bundle.commands(0).returned_bytes_max();
    if (limit != 0 && refused_bytes > limit) {
      outcome.set_refused_bytes(refused_bytes);
    } else {
      for (int i = 0; i < bundle.commands(0).steps_size(); ++i) outcome.add_steps();
    }
    desk.on_reply(message);
    desk.follow_up();
  }

  AtomicDesk desk{context.runtime, context.cluster, context.time, context.health,
                  context.disk,    clock,           expiry,       *coordinator};
  std::string key;
};

TEST_CASE("atomic desk: a command whose answer is larger than its permit tells only the size") {
  DeskEnv env;
  pb::AtomicCommand command = command_of(pb::AtomicStep::GET, 10);
  command.set_returned_bytes_max(kSmallBytesMax);
  env.ask(1, command);
  env.lead(10 << 20);
  CHECK(env.reply<LargeReply>(1)->bytes == 10 << 20);
}

TEST_CASE("atomic desk: few commands are sent to a leader that runs only few at a time") {
  DeskEnv env;
  const pb::AtomicCommand command = command_of(pb::AtomicStep::SET);
  env.ask(1, command);
  for (RequestId id = 2; id <= 100; ++id)
    env.desk.on_request({.request = id, .command = {env.key, command}});
  env.lead();
  CHECK(env.sent.at(0).message.atomic_bundle().commands_size() == 99);
  env.lead();
  CHECK(env.sent.at(0).message.atomic_bundle().commands_size() == 2);
}

TEST_CASE("atomic desk: while the cluster's time is unknown, lifetimes count from the leader's") {
  DeskEnv env;
  env.ask(1, command_of(pb::AtomicStep::GET));
  env.context.time.cluster_ahead.reset();
  env.lead();
  CHECK(env.reply<AtomicReply>(1)->now_ms == 1234);
}

TEST_CASE("atomic desk: long transactions go to their leader a few at a time") {
  DeskEnv env;
  const pb::AtomicCommand command = command_of(pb::AtomicStep::ADD, 1024);
  env.ask(1, command);
  for (RequestId id = 2; id <= 10; ++id)
    env.desk.on_request({.request = id, .command = {env.key, command}});
  REQUIRE(env.sent.size() == 1);
  env.lead();
  CHECK(env.sent.at(0).message.atomic_bundle().commands_size() == 2);
}

TEST_CASE("atomic desk: an owner without the time, or with a slow disk, is not asked to lead") {
  const Refusals timeless{.time = Refusals::Time::kUnknown};
  const Refusals slow{.pace = DiskPace::kSlow};
  // Of the first two owners, and of the third.
  for (const auto& [first, third] : {std::pair{timeless, Refusals{}},
                                     {timeless, slow},
                                     {slow, {}},
                                     {{.pace = DiskPace::kStuck}, {}}}) {
    DeskEnv env;
    env.context.health.refusals = {{id_of(2), first}, {id_of(3), first}, {id_of(4), third}};
    for (RequestId request = 1; request <= 20; ++request)
      env.ask(request, command_of(pb::AtomicStep::GET));
    CHECK(env.sent_to(4) == 20);
  }
}

TEST_CASE("atomic desk: nor is one whose disk is in doubt, or one that stalls") {
  DeskEnv env;
  SUBCASE("doubt") {
    env.context.health.doubtful_members = {id_of(2)};
  }
  SUBCASE("stalls") {
    env.context.health.stalling = {id_of(2)};
  }
  for (RequestId request = 1; request <= 20; ++request)
    env.ask(request, command_of(pb::AtomicStep::GET));
  CHECK(env.sent_to(3) + env.sent_to(4) == 20);
}

TEST_CASE("atomic desk: it leads itself if one owner's disk hangs, and the others are cut apart") {
  DeskEnv env;
  env.context.health.refusals = {{id_of(2), {.pace = DiskPace::kStuck}}};
  env.context.health.others_without_streams = {{id_of(3), {id_of(4)}}, {id_of(4), {id_of(3)}}};
  env.ask(1, command_of(pb::AtomicStep::ADD));
  CHECK(env.sent.at(0).message.has_read());
}

TEST_CASE("atomic desk: owners with slow disks are asked to lead when the time runs out") {
  DeskEnv env;
  env.context.health.refusals = {{id_of(2), {.pace = DiskPace::kSlow}},
                                 {id_of(3), {.pace = DiskPace::kSlow}}};
  env.ask(1, command_of(pb::AtomicStep::GET));
  env.wait_ms(2900);
  CHECK(env.sent_to(4) == env.sent.size());
  env.wait_ms(1500);
  CHECK(env.sent_to(4) < env.sent.size());
}

}  // namespace
}  // namespace torc::node::atomic_desk_leader_test
