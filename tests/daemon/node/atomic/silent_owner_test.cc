// Writes that one owner refuses, while the other one is alive and silent.
#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "daemon/node/atomic/atomic_desk.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node::silent_owner_test {
namespace {

// n1 leads an INCR, and has asked for promises.
struct Round {
  Round() {
    std::string key = "k";
    while (env.context.cluster.view->owners(env.context.cluster.view->partition_of(key))[0] !=
           id_of(1))
      key += 'k';
    pb::AtomicCommand command;
    command.add_steps()->set_kind(pb::AtomicStep::ADD);
    desk.on_request({AtomicTurn::As::kAtomic, 1, {key, std::move(command)}, {}});
    env.run_storage();
    read = env.take_read(2);
  }
  // Whether it asks n2 for a higher promise within that time.
  bool starts_over(int ms_max = 1100) {
    env.sent.clear();
    for (int ms = 0; ms < ms_max && env.sent_to(2) == 0; ms += 50) {
      env.wait_ms(50);
      env.run_storage();
    }
    if (env.sent_to(2) == 0) return false;
    const uint64_t before = std::exchange(read, env.take_read(2)).ballot();
    return read.ballot() > before;
  }

  DataEnv env;
  AtomicDesk desk{env.context.runtime, env.context.cluster, env.context.time, env.context.health,
                  env.context.disk,    env.clock,           env.expiry,       *env.coordinator};
  pb::ReadRequest read;
};

TEST_CASE_FIXTURE(Round, "atomic round: a refused write does not wait for a silent owner") {
  env.reply_read(2, read.operation(), "");
  env.reply_merge(2, env.take_merge(2).operation(), pb::PROMISED);
  CHECK(starts_over());
}

TEST_CASE_FIXTURE(Round, "atomic round: each refused ballot waits longer for a silent owner") {
  for (const int waits_ms : {100, 200, 450, 950}) {
    env.reply_read(2, read.operation(), "", pb::PROMISED);
    CHECK_FALSE(starts_over(waits_ms));
    CHECK(starts_over());
  }
}

TEST_CASE_FIXTURE(Round, "atomic round: beside a failed store it waits for a slow owner") {
  env.reply_read(2, read.operation(), "", pb::STORAGE_ERROR);
  CHECK_FALSE(starts_over());
}

TEST_CASE_FIXTURE(Round, "atomic round: its error tells of an owner's slow disk") {
  env.context.health.refusals[id_of(2)].pace = DiskPace::kSlow;
  for (int ms = 0; ms < 5000 && !env.answered(1); ms += 50) {
    env.wait_ms(50);
    desk.follow_up();
  }
  const std::string words = env.error(1, ErrorReply::kUnavailable).message;
  CHECK_MESSAGE(words.contains("the disk of an owner is slow"), words);
}

TEST_CASE("put: after a promise to a leader, it does not wait for a silent owner") {
  DataEnv env;
  env.put("k", "v");
  env.run_storage();
  env.reply_merge(2, env.take_merge(2).operation(), pb::PROMISED);
  CHECK(env.coordinator->take_atomic().empty());
  env.wait_ms(250);
  CHECK(env.coordinator->take_atomic().size() == 1);
}

}  // namespace
}  // namespace torc::node::silent_owner_test
