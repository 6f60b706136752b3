// A ClockWatch on a machine that stalls.
#include <doctest/doctest.h>

#include "daemon/node/time/clock_watch.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node::clock_watch_stall_test {
namespace {

TEST_CASE("clock watch: a datagram that has waited through a short pause sets no time back") {
  DataEnv env;
  env.watch.start();
  env.set_liveness(3, pb::LEFT);
  int64_t right_ms = env.context.runtime.now.wall_ms;
  const auto hear = [&](int64_t late_ms) {
    env.watch.on_sample(id_of(2), right_ms - late_ms);
    env.wait_ms(1000);
    right_ms += 1000;
  };
  hear(0);
  env.context.runtime.now.wall_ms -= 5000;
  for (const int64_t late_ms : {0, 900, 0, 800, 700, 0}) {
    hear(late_ms);
    CHECK(env.context.time.cluster_ms() == right_ms);
  }
  hear(900);
  for (int second = 0; second < 6; ++second, right_ms += 1000) env.wait_ms(1000);
  CHECK(env.context.time.cluster_ms() == right_ms);
  for (int second = 0; second < 4; ++second) hear(500);  // that clock has gone back
  CHECK(env.context.time.cluster_ms() == right_ms - 500);
}

TEST_CASE("clock watch: a daemon that runs only briefly between stalls shows what it misses") {
  DataEnv env;
  env.watch.start();
  const auto hear = [&] {
    const int64_t right_ms = env.context.runtime.now.wall_ms;
    for (const int peer : {2, 3})
      env.watch.on_sample(id_of(peer), right_ms, right_ms, env.context.cluster.view->epoch());
  };
  const auto stall = [&] {
    env.context.runtime.now.at += std::chrono::milliseconds(2100);
    env.context.runtime.now.wall_ms += 2100;
    env.wait_ms(0);
    env.wait_ms(1000);
    hear();
  };
  hear();
  stall();
  REQUIRE(env.context.time.is_time_sure);
  CHECK(env.context.runtime.alarms.empty());
  SUBCASE("the clocks of the others") {
    for (int i = 0; i < 5; ++i) stall();
    REQUIRE(env.context.runtime.alarms.size() == 1);
    CHECK(env.context.runtime.alarms[0].contains("hears no other clock"));
  }
  SUBCASE("the time, also when it begins to doubt it") {
    const auto wake = [&](int64_t jump_ms) {
      env.context.runtime.now.at += std::chrono::milliseconds(2100);
      env.context.runtime.now.wall_ms += 2100 + jump_ms;
      env.wait_ms(0);
    };
    for (int i = 0; i < 8; ++i) wake(0);
    REQUIRE(env.context.time.has_no_time);
    wake(3'600'000);
    CHECK_FALSE(env.context.time.is_time_sure);
    CHECK(env.context.time.has_no_time);
  }
  SUBCASE("that its own has jumped") {
    env.context.runtime.now.wall_ms += 3'600'000;
    env.wait_ms(1000);
    CHECK(env.context.runtime.metrics.clock_ahead_ms == 3'600'000);
    REQUIRE(env.context.runtime.alarms.size() == 1);
    CHECK(env.context.runtime.alarms[0].contains("ahead of the cluster's time"));
  }
}

TEST_CASE(
    "clock watch: a daemon that hears no clock while its own jumps is never without an alarm") {
  DataEnv env;
  env.watch.start();
  env.watch.on_sample(id_of(2), env.context.runtime.now.wall_ms);
  env.wait_ms(1000);
  env.context.runtime.now.wall_ms += 3'600'000;
  for (int second = 0; second < 30; ++second) {
    env.wait_ms(1000);
    REQUIRE_FALSE(env.context.runtime.alarms.empty());
  }
  CHECK(env.context.time.has_no_time);
}

}  // namespace
}  // namespace torc::node::clock_watch_stall_test
