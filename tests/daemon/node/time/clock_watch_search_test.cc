// How a ClockWatch finds the time anew.
#include <doctest/doctest.h>

#include "daemon/node/base/durable_counter.h"
#include "daemon/node/time/clock_watch.h"
#include "tests/daemon/node/data/data_env.h"
#include "tests/daemon/node/moves/moves_bench.h"

namespace torc::node::clock_watch_search_test {
namespace {

constexpr int64_t kRightMs = 1'800'000'000'000;
constexpr int64_t kHourMs = 3'600'000;

// n1 of three has just started, and has heard no clock.
struct WatchBench : MovesBench {
  explicit WatchBench(int64_t wall_ms = kRightMs) : MovesBench(joined(*founded(), {2, 3}), 1) {
    context.runtime.now.wall_ms = wall_ms;
    watch.start();
  }
};

void pass_a_second(MovesBench& bench) {
  bench.context.runtime.now.at += std::chrono::seconds(1);
  bench.context.runtime.now.wall_ms += 1000;
}

void hear_clock(MovesBench& bench, uint32_t peer, int64_t ahead_ms) {
  bench.watch.on_sample(id_of(peer), bench.context.runtime.now.wall_ms + ahead_ms);
}

TEST_CASE("clock watch: a jump of all clocks during a pause is logged") {
  WatchBench bench;
  const auto hear_all = [&] {
    for (const uint32_t peer : {2, 3})
      bench.watch.on_sample(id_of(peer), bench.context.runtime.now.wall_ms,
                            bench.context.runtime.now.wall_ms, bench.context.cluster.view->epoch());
  };
  const auto pass = [&](int64_t monotonic_ms, int64_t wall_ms) {
    bench.context.runtime.now.at += std::chrono::milliseconds(monotonic_ms);
    bench.context.runtime.now.wall_ms += wall_ms;
  };
  hear_all();
  REQUIRE(bench.context.time.is_time_sure);
  CHECK(bench.env.logged.empty());
  pass(5000, 3'605'000);
  bench.watch.on_deadline(0);
  REQUIRE_FALSE(bench.context.time.is_time_sure);
  for (int second = 0; second < 3; ++second) {
    pass(1000, 1000);
    hear_all();
    bench.watch.on_deadline(0);
  }
  REQUIRE(bench.env.logged.size() == 1);
  CHECK(
      bench.env.logged[0].second.starts_with("the clocks of a majority have jumped 3600 s ahead"));
}

TEST_CASE("clock watch: clocks that went back while all members were down are logged") {
  for (const int64_t back_ms : {-kHourMs, kHourMs}) {
    for (const bool is_read_first : {false, true}) {
      WatchBench bench(kRightMs - back_ms);
      storage::StorageResult stored{0, {}, storage::ReadMetaResult{{encode_counter(kRightMs)}}};
      if (is_read_first) bench.watch.on_storage_done(0, stored);
      for (const uint32_t peer : {2, 3}) hear_clock(bench, peer, 0);
      if (!is_read_first) bench.watch.on_storage_done(0, stored);
      REQUIRE(bench.env.logged.size() == (back_ms > 0 ? 1 : 0));
      for (const auto& line : bench.env.logged) CHECK(line.second.contains("jumped 3600 s back"));
    }
  }
}

TEST_CASE("clock watch: the only voter does not guess by its own clock if that is far ahead") {
  MovesBench bench(joining(*founded(), {2, 3}), 1);
  bench.context.runtime.now.wall_ms = kRightMs + kHourMs;
  bench.watch.start();
  bench.watch.on_reached(kRightMs);
  for (int second = 1; second <= 10; ++second) {
    pass_a_second(bench);
    if (second > 7) hear_clock(bench, 2, -kHourMs);
    bench.watch.on_deadline(0);
    if (second > 3) CHECK(bench.context.time.cluster_ms() == kRightMs + second * 1000);
  }
}

TEST_CASE("clock watch: a guess follows only clocks that have agreed at one instant") {
  WatchBench bench;
  // In each second these members tell a clock that is an hour ahead.
  const auto hear = [&](int seconds, std::initializer_list<uint32_t> peers) {
    for (int second = 0; second < seconds; ++second) {
      pass_a_second(bench);
      for (const uint32_t peer : peers) hear_clock(bench, peer, kHourMs);
      bench.watch.on_deadline(0);
    }
    REQUIRE(bench.watch.may_end_keys());
    return *bench.context.time.cluster_ms() - bench.context.runtime.now.wall_ms;
  };
  CHECK(hear(4, {2}) == 0);
  CHECK(hear(4, {3}) == 0);  // n2 may have been corrected
  CHECK_FALSE(bench.context.time.is_time_sure);
  CHECK(hear(3, {2, 3}) == kHourMs);
  CHECK(bench.context.time.is_time_sure);
  CHECK(std::ranges::any_of(bench.env.logged, [](const auto& line) {
    return line.second.starts_with("the guess of the time was 3600 s behind");
  }));
}

TEST_CASE("clock watch: a guess from one clock of two is no time that the cluster has reached") {
  MovesBench bench(joined(*founded(), {2}), 1);
  bench.context.runtime.now.wall_ms = kRightMs + kHourMs;
  bench.watch.start();
  for (int second = 0; second < 6; ++second) {
    pass_a_second(bench);
    bench.watch.on_deadline(0);
  }
  REQUIRE(bench.context.time.is_time_weak);
  const auto before =
      std::exchange(bench.context.cluster.view, joined(*bench.context.cluster.view, {3}));
  bench.watch.on_view_changed(*before);
  CHECK_FALSE(bench.context.time.reached_ahead_ms);
}

TEST_CASE("clock watch: a guess does not follow one clock back") {
  WatchBench bench;
  bench.watch.on_reached(kRightMs - 30'000);
  for (const int64_t ahead_ms : {kHourMs, int64_t{-30'000}}) {
    for (int second = 0; second < 5; ++second) {
      pass_a_second(bench);
      hear_clock(bench, 2, ahead_ms);
      bench.watch.on_deadline(0);
    }
    CHECK(bench.context.time.cluster_ms() == bench.context.runtime.now.wall_ms);
  }
  CHECK(bench.context.time.reached_ahead_ms ==
        bench.context.time.cluster_ahead_ms);  // as gossip tells
}

TEST_CASE(
    "clock watch: a guess follows no clock that is far ahead, though another is further behind") {
  for (const auto& [ahead_ms, guessed_ms] :
       {std::pair<int64_t, int64_t>{kHourMs, 0}, {60'000, 60'000}}) {
    WatchBench bench(kRightMs + ahead_ms);
    bench.watch.on_reached(kRightMs);
    for (int second = 0; second < 5; ++second) {
      pass_a_second(bench);
      hear_clock(bench, 2, -3 * kHourMs);
      bench.watch.on_deadline(0);
    }
    REQUIRE(bench.watch.may_end_keys());
    CHECK(bench.context.time.cluster_ms() == kRightMs + 5000 + guessed_ms);
  }
}

TEST_CASE("clock watch: at a start, an old clock and a new one make no majority") {
  SUBCASE("of three, against its own") {
    WatchBench bench;
    hear_clock(bench, 2, kHourMs);
    pass_a_second(bench);
    hear_clock(bench, 3, kHourMs);
    CHECK_FALSE(bench.watch.may_end_keys());
    for (int second = 0; second < 3; ++second) {
      pass_a_second(bench);
      bench.watch.on_deadline(0);
    }
    CHECK(bench.context.time.cluster_ms() == bench.context.runtime.now.wall_ms);
  }
  SUBCASE("of five, with its own") {
    MovesBench bench(joined(*founded(), {2, 3, 4, 5}), 1);
    bench.watch.start();
    hear_clock(bench, 2, 0);
    for (int second = 0; second < 5; ++second) {
      pass_a_second(bench);
      hear_clock(bench, 3, 0);
      bench.watch.on_deadline(0);
    }
    CHECK_FALSE(bench.watch.may_end_keys());
    hear_clock(bench, 2, 0);
    CHECK(bench.context.time.is_time_sure);
  }
}

TEST_CASE("clock watch: a clock that is corrected while the daemon stalls is no longer ahead") {
  WatchBench bench(kRightMs + 3'600'000);
  bench.watch.on_sample(id_of(2), kRightMs, kRightMs, bench.context.cluster.view->epoch());
  REQUIRE(bench.context.time.clock_lead_ms);
  bench.context.runtime.now.at += std::chrono::seconds(3);
  bench.context.runtime.now.wall_ms = kRightMs + 3000;
  bench.watch.on_deadline(0);
  CHECK_FALSE(bench.context.time.clock_lead_ms);
}

TEST_CASE("clock watch: after a long pause, the time of a member that was frozen is not taken") {
  auto view = joined(*founded(), {2, 3});
  SUBCASE("when the clocks tell the median") {}
  SUBCASE("when too many members are down for that") {
    view = joined(*founded(), {2, 3, 4, 5});
  }
  MovesBench bench(view, 1);
  bench.watch.start();
  const auto hear_time = [&](uint32_t peer, int64_t ahead_ms) {
    const int64_t ms = bench.context.runtime.now.wall_ms + ahead_ms;
    bench.watch.on_sample(id_of(peer), ms, ms, bench.context.cluster.view->epoch());
  };
  hear_time(2, 0);
  for (int second = 0; second < 15; ++second) pass_a_second(bench);
  bench.watch.on_sleep(std::chrono::seconds(15));
  for (int second = 0; second < 3; ++second) {
    if (second > 0) pass_a_second(bench);
    bench.watch.on_deadline(0);
  }
  for (int second = 0; second < 2; ++second) {
    if (second > 0) pass_a_second(bench);
    hear_time(2, -8000);
    bench.watch.on_deadline(0);
    CHECK_FALSE(bench.watch.may_end_keys());
  }
  hear_time(3, 0);
  CHECK(bench.context.time.cluster_ms() == bench.context.runtime.now.wall_ms);
}

TEST_CASE("clock watch: a daemon that stalls again and again says that it lacks the time") {
  WatchBench bench;
  bench.watch.on_sample(id_of(2), bench.context.runtime.now.wall_ms,
                        bench.context.runtime.now.wall_ms, bench.context.cluster.view->epoch());
  const auto wake_after = [&](int64_t ms) {
    bench.context.runtime.now.at += std::chrono::milliseconds(ms);
    bench.context.runtime.now.wall_ms += ms;
    bench.watch.on_deadline(0);
  };
  wake_after(60'000);
  CHECK_FALSE(bench.context.time.has_no_time);
  for (int stalls = 0; stalls < 4; ++stalls) wake_after(2500);
  CHECK(bench.context.time.has_no_time);
  // The alarm does not come and go with single stalls, but requests wait for the time again.
  for (int second = 0; second < 10; ++second) {
    CHECK(bench.context.time.reports_no_time());
    wake_after(1000);
    CHECK_FALSE(bench.context.time.has_no_time);
  }
  CHECK_FALSE(bench.context.time.reports_no_time());
}

TEST_CASE("clock watch: the clock of a cluster of one is never off the cluster's time") {
  DataEnv env(1);
  env.watch.start();
  env.wait_ms(5000);
  env.context.runtime.now.wall_ms -= 3'600'000;
  for (int second = 0; second < 15; ++second) {
    env.wait_ms(1000);
    CHECK(env.context.runtime.alarms.empty());
  }
}

}  // namespace
}  // namespace torc::node::clock_watch_search_test
