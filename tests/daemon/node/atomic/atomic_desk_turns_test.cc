// How commands with large records, large answers or many steps wait for each other.
#include <doctest/doctest.h>

#include <string>

#include "daemon/node/atomic/atomic_desk.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node::atomic_desk_turns_test {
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
    if (record_bytes > 0) context.runtime.large_records.note(key, record_bytes);
    desk.on_request({.as = as, .request = request, .command = {key, command}});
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
    reply.set_record_bytes(found_bytes);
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
  size_t record_bytes = 0;
  uint32_t found_bytes = 0;  // of the records, as the leaders tell
  AtomicTurn::As as = AtomicTurn::As::kAtomic;
};

TEST_CASE("atomic desk: transactions with large answers take turns, though their keys are small") {
  constexpr size_t kBytes = 10 << 20;
  DeskEnv env;
  pb::AtomicCommand command = command_of(pb::AtomicStep::GET, 10);
  for (RequestId request = 1; request <= 3; ++request) env.ask(request, command);
  for (int i = 0; i < 3; ++i) env.lead(kBytes);
  for (RequestId request = 1; request <= 3; ++request) {
    CHECK_FALSE(env.answered(request));
    REQUIRE(env.sent.size() == 1);
    env.lead(kBytes);
    CHECK(env.reply<AtomicReply>(request)->outcome.steps_size() == 10);
  }
  command.set_returned_bytes_max(1 << 20);  // its client has no room for it now
  env.ask(4, command);
  env.lead(kBytes);
  CHECK(env.reply<AtomicReply>(4)->outcome.refused_bytes() == kBytes);
}

TEST_CASE("atomic desk: a crowd of plain commands takes turns, and atomic ones pass it") {
  constexpr RequestId kCrowd = 2000;
  DeskEnv env;
  SUBCASE("writes") {
    env.as = AtomicTurn::As::kPut;
  }
  SUBCASE("reads") {
    env.as = AtomicTurn::As::kGet;
  }
  const pb::AtomicCommand command = command_of(pb::AtomicStep::GET);
  for (RequestId request = 1; request <= kCrowd; ++request) env.ask(request, command);
  const size_t running = env.sent.size();
  CHECK(running < kCrowd);
  env.as = AtomicTurn::As::kAtomic;
  env.ask(kCrowd + 1, command);
  env.record_bytes = 100'000;
  env.ask(kCrowd + 2, command);
  CHECK(env.sent.size() == running + 2);
  while (!env.sent.empty()) env.lead();
  CHECK(env.desk.running() == 0);
}

TEST_CASE("atomic desk: more plain commands run at once if the records of their crowd are tiny") {
  DeskEnv env;
  env.as = AtomicTurn::As::kPut;
  RequestId request = 0;
  for (const uint32_t bytes : {100, 16'000}) {
    env.found_bytes = bytes;
    for (int i = 0; i < 2700; ++i) {
      env.key = std::to_string(++request);
      env.ask(request, command_of(pb::AtomicStep::GET));
    }
    CHECK(env.sent.size() == 1024 + 512);
    for (int i = 0; i < 1024 + 256; ++i) env.lead();
    CHECK(env.sent.size() == (bytes == 100 ? env.desk.running() : 512));
    while (!env.sent.empty()) env.lead();
  }
}

TEST_CASE("atomic desk: a large command does not wait for the whole burst of another client") {
  constexpr RequestId kOther = RequestId{1} << 32;
  DeskEnv env;
  env.record_bytes = 15 << 20;
  const pb::AtomicCommand command = command_of(pb::AtomicStep::GET);
  for (RequestId request = 1; request <= 10; ++request) env.ask(request, command);
  for (RequestId request = 1; request <= 2; ++request) env.ask(kOther + request, command);
  for (const RequestId next :
       std::initializer_list<RequestId>{1, 2, kOther + 1, 3, kOther + 2, 4, 5}) {
    env.lead();
    CHECK(env.answered(next));
  }
}

TEST_CASE("atomic desk: nor does it wait for that burst when its key is the last of it") {
  DeskEnv env;
  env.record_bytes = 15 << 20;
  const pb::AtomicCommand command = command_of(pb::AtomicStep::GET);
  for (RequestId request = 1; request <= 10; ++request) env.ask(request, command);
  env.desk.on_request({.request = RequestId{1} << 32, .command = {env.key, command}});
  for (int i = 0; i < 2; ++i) env.lead();
  CHECK(env.sent.at(0).message.atomic_bundle().key() == env.key);
}

TEST_CASE("atomic desk: nor when that key was busy as both came") {
  DeskEnv env;
  env.record_bytes = 15 << 20;
  const pb::AtomicCommand command = command_of(pb::AtomicStep::GET);
  env.ask(RequestId{2} << 32, command);
  const std::string key = env.key;
  for (RequestId request = 1; request <= 10; ++request) env.ask(request, command);
  for (const RequestId request : {RequestId{11}, RequestId{1} << 32})
    env.desk.on_request({.request = request, .command = {key, command}});
  for (int i = 0; i < 2; ++i) env.lead();
  CHECK(env.sent.at(0).message.atomic_bundle().key() == key);
}

TEST_CASE("atomic desk: a client that connects anew for each command counts as one") {
  DeskEnv env;
  env.record_bytes = 15 << 20;
  const pb::AtomicCommand command = command_of(pb::AtomicStep::GET);
  for (uint32_t connection = 1; connection <= 10; ++connection) {
    env.ask(first_request_of(connection), command);
    env.desk.on_hang_up(connection);
  }
  for (RequestId request = 1; request <= 2; ++request) env.ask(request, command);
  for (const RequestId next : std::initializer_list<RequestId>{
           first_request_of(1), first_request_of(2), 1, first_request_of(3), 2}) {
    env.lead();
    CHECK(env.answered(next));
  }
}

TEST_CASE("atomic desk: a key keeps its turn when only one of its clients hangs up") {
  DeskEnv env;
  env.record_bytes = 15 << 20;
  const pb::AtomicCommand command = command_of(pb::AtomicStep::GET);
  for (uint32_t connection = 1; connection <= 10; ++connection)
    env.ask(first_request_of(connection), command);
  env.desk.on_request({.request = 1, .command = {env.key, command}});
  for (uint32_t connection = 1; connection <= 10; ++connection) env.desk.on_hang_up(connection);
  for (int i = 0; i < 2; ++i) env.lead();
  CHECK(env.sent.at(0).message.atomic_bundle().key() == env.key);
}

TEST_CASE("atomic desk: a command that waits behind its key has no round after a hang-up") {
  DeskEnv env;
  env.record_bytes = 15 << 20;
  const pb::AtomicCommand command = command_of(pb::AtomicStep::GET);
  env.ask(first_request_of(1), command);
  env.desk.on_request({.request = first_request_of(2), .command = {env.key, command}});
  env.ask(first_request_of(3), command);
  for (const uint32_t connection : {2, 3}) env.desk.on_hang_up(connection);
  env.lead();
  env.ask(1, command);
  for (int i = 0; i < 2; ++i) env.lead();
  CHECK(env.answered(1));
}

TEST_CASE("atomic desk: a large command whose turn comes too late is refused, and not begun") {
  DeskEnv env;
  env.record_bytes = 15 << 20;
  const pb::AtomicCommand command = command_of(pb::AtomicStep::APPEND);
  for (RequestId request = 1; request <= 2; ++request) env.ask(request, command);
  env.wait_ms(3500);
  env.sent.resize(1);
  env.lead();
  CHECK(env.reply<AtomicReply>(1) != nullptr);
  env.error(2, ErrorReply::kUnavailable);
  CHECK(env.sent.empty());
}

TEST_CASE("atomic desk: a small command is not refused with a large one before it") {
  DeskEnv env;
  env.record_bytes = kValueBytesMax;
  const pb::AtomicCommand small = command_of(pb::AtomicStep::APPEND);
  env.ask(1, small);
  env.record_bytes = 0;
  pb::AtomicCommand large = small;
  large.mutable_steps(0)->set_value(std::string(2 << 20, 'v'));
  env.ask(2, large);
  env.desk.on_request({.request = 3, .command = {env.key, small}});
  env.wait_ms(4000);
  env.error(2, ErrorReply::kUnavailable);
  CHECK_FALSE(env.answered(3));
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

TEST_CASE("atomic desk: commands on values of some hundred KiB take turns, too") {
  DeskEnv env;
  env.record_bytes = 128 << 10;
  const pb::AtomicCommand command = command_of(pb::AtomicStep::APPEND);
  for (RequestId request = 1; request <= 200; ++request) env.ask(request, command);
  CHECK(env.sent.size() == 32);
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

TEST_CASE("atomic desk: long transactions on many keys take turns, and smaller commands pass") {
  DeskEnv env;
  for (RequestId id = 1; id <= 10; ++id) env.ask(id, command_of(pb::AtomicStep::ADD_FLOAT, 1024));
  CHECK(env.sent.size() == 4);
  env.ask(11, command_of(pb::AtomicStep::ADD));
  env.record_bytes = 300 << 10;
  env.ask(12, command_of(pb::AtomicStep::APPEND));
  CHECK(env.sent.size() == 6);
  for (int i = 0; i < 12; ++i) env.lead();
  for (RequestId id = 1; id <= 12; ++id) CHECK(env.reply<AtomicReply>(id) != nullptr);
}

TEST_CASE("atomic desk: a long transaction does not join the bundle of a command without a turn") {
  DeskEnv env;
  env.ask(1, command_of(pb::AtomicStep::ADD));
  env.desk.on_request({.request = 2, .command = {env.key, command_of(pb::AtomicStep::ADD)}});
  env.desk.on_request({.request = 3, .command = {env.key, command_of(pb::AtomicStep::ADD, 1000)}});
  env.lead();
  CHECK(env.sent.at(0).message.atomic_bundle().commands_size() == 1);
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

TEST_CASE("atomic desk: nor is one whose disk is in doubt") {
  DeskEnv env;
  env.context.health.doubtful_members = {id_of(2)};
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

TEST_CASE("atomic desk: commands on long keys take turns") {
  DeskEnv env;
  env.key.assign(30'000, 'k');
  for (RequestId request = 1; request <= 400; ++request)
    env.ask(request, command_of(pb::AtomicStep::ADD));
  CHECK(env.sent.size() > 100);
  CHECK(env.sent.size() <= (4 << 20) / 30'000);
}

TEST_CASE("atomic desk: so do transactions of five steps") {
  DeskEnv env;
  for (RequestId request = 1; request <= 300; ++request)
    env.ask(request, command_of(pb::AtomicStep::ADD, 5));
  CHECK(env.sent.size() == (4 << 20) / (5 * (4 << 10)));
}

TEST_CASE("atomic desk: short commands on records above 16 KiB take turns") {
  DeskEnv env;
  env.record_bytes = 60'000;
  for (RequestId id = 1; id <= 100; ++id) env.ask(id, command_of(pb::AtomicStep::GET));
  CHECK(env.sent.size() == (4 << 20) / env.record_bytes);
}

}  // namespace
}  // namespace torc::node::atomic_desk_turns_test
