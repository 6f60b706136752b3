#include "daemon/node/time/expiry_clock.h"

#include <doctest/doctest.h>

#include "daemon/node/base/durable_counter.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node::expiry_clock_test {
namespace {

using Verdict = ExpiryClock::Verdict;
constexpr uint64_t kStart = DataEnv::kStartWallMs;

TEST_CASE("expiry clock: what is past becomes so for ever, by one write for all until now") {
  DataEnv env;
  CHECK(env.expiry.judge(0) == Verdict::kSettled);  // never
  CHECK(env.expiry.judge(kStart + 1) == Verdict::kSettled);
  CHECK(env.submitted.empty());
  CHECK(env.expiry.judge(kStart - 500) == Verdict::kRising);
  CHECK(env.expiry.judge(kStart) == Verdict::kRising);
  REQUIRE(env.submitted.size() == 1);
  const auto& write = std::get<storage::WriteMeta>(env.submitted[0].op);
  CHECK(write.values ==
        std::vector<std::pair<std::string, std::string>>{{"expiry_floor", encode_counter(kStart)}});
  CHECK(env.expiry.floor() == 0);
  env.run_storage();
  CHECK(env.expiry.floor() == kStart);
  CHECK(env.expiry.judge(kStart) == Verdict::kSettled);
}

TEST_CASE("expiry clock: an alarm tells when it is far ahead of the time") {
  DataEnv env;
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time, env.time);
  constexpr uint64_t kHour = 3'600'000;
  clock.start(kStart + kHour);
  REQUIRE(env.context.runtime.alarms.size() == 1);
  CHECK(env.context.runtime.alarms.front().find("up to 61 min early") != std::string::npos);
  ExpiryClock other(env.context.runtime, env.context.cluster, env.context.time, env.time);
  other.start(kStart + ExpiryClock::kAheadMsMax);
  CHECK(env.context.runtime.alarms.size() == 1);
}

TEST_CASE("expiry clock: a copy waits for a floor that seems lone, but not for one that fell") {
  constexpr uint64_t kAhead = kStart + 3'600'000;
  DataEnv env;
  std::vector<ExpiryClock::SourceFloor> floors{
      {id_of(2), kAhead, env.context.runtime.monotonic_ms()}};
  CHECK_FALSE(env.expiry.share_of(floors));
  env.wait_ms(ExpiryClock::kLoneMs);
  SUBCASE("its source tells a lower one, while the third member is silent") {
    env.expiry.on_peer_floor(id_of(2), kStart);
    CHECK(env.expiry.share_of(floors).value_or(kAhead) == kStart);
  }
  SUBCASE("its source keeps it, and the third member is silent for long") {
    env.expiry.on_peer_floor(id_of(2), kAhead);
    CHECK_FALSE(env.expiry.share_of(floors));
    env.wait_ms(ExpiryClock::kLoneWaitMsMax);
    CHECK(env.expiry.share_of(floors) == kAhead);
  }
  SUBCASE("the third member has it, too") {
    for (const int member : {2, 3}) env.expiry.on_peer_floor(id_of(member), kAhead);
    CHECK(env.expiry.share_of(floors) == kAhead);
  }
}

TEST_CASE("expiry clock: the lead is told without a sure time, and a slow clock makes none") {
  constexpr int64_t kHour = 3'600'000;
  DataEnv env;
  NodeContext& context = env.context;
  context.time.majority_floor.raise(kStart + kHour, context.runtime.monotonic_ms());
  CHECK(context.time.expiry_lead_ms() == kHour);
  context.time.is_time_sure = false;
  CHECK(context.time.expiry_lead_ms() == kHour);
  context.time.reached_ahead_ms = std::exchange(context.time.cluster_ahead_ms, std::nullopt);
  CHECK(context.time.expiry_lead_ms() == kHour);
  context.time.majority_floor = {kStart + 10'000, context.runtime.monotonic_ms()};
  context.runtime.now.wall_ms -= kHour;
  CHECK(context.time.expiry_lead_ms() == 0);
}

TEST_CASE("expiry clock: a floor that was behind the time does not run past it") {
  DataEnv env;
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time, env.time);
  clock.start(0);
  for (const int member : {2, 3}) clock.on_peer_floor(id_of(member), kStart - 100);
  env.wait_ms(800);
  *env.context.time.cluster_ahead_ms -= 700;  // the monotonic clock was fast
  CHECK(clock.now_for(0) == kStart + 100);
}

TEST_CASE("expiry clock: ahead of the time it goes on, slower, until the time has caught up") {
  DataEnv env;
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time, env.time);
  clock.start(kStart + 1000);
  CHECK(clock.now_ms() == kStart + 1000);
  uint64_t last = 0;
  for (int tenth = 1; tenth <= 100; ++tenth) {
    env.wait_ms(100);
    const uint64_t now = clock.now_ms().value();
    CHECK(now >= last);
    last = now;
    if (tenth == 40) {
      CHECK(now > kStart + 4'300);
      CHECK(now < kStart + 5'000);
    }
  }
  CHECK(last == kStart + 10'000);
}

TEST_CASE("expiry clock: it follows the floor of a majority, and keeps it over a restart") {
  DataEnv env;
  env.expiry.start(0);
  env.run_storage();
  for (const int peer : {2, 3}) env.expiry.on_peer_floor(id_of(peer), kStart - 1000);
  CHECK(env.expiry.now_ms() == kStart);
  for (const int peer : {2, 2, 9}) env.expiry.on_peer_floor(id_of(peer), kStart + 60'000);
  CHECK(env.expiry.now_ms() == kStart);
  env.expiry.on_peer_floor(id_of(3), kStart + 60'000);
  CHECK(env.expiry.now_ms() == kStart + 60'000);
  CHECK(env.expiry.floor() == 0);
  for (int second = 0; second < 8; ++second) {
    env.wait_ms(1000);
    env.run_storage();
  }
  CHECK(env.expiry.now_ms() == kStart + 67'000);
  ExpiryClock restarted(env.context.runtime, env.context.cluster, env.context.time, env.time);
  restarted.start(env.expiry.floor());
  CHECK(restarted.now_ms().value() >= kStart + 66'000);
}

TEST_CASE(
    "expiry clock: keys live by the floor of most of their owners, whoever gives them an expiry") {
  DataEnv env;
  constexpr uint64_t kHour = 3'600'000;
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time, env.time);
  const auto now = [&] { return clock.now_for(0).value(); };
  SUBCASE("this one was wrong alone") {
    clock.start(kStart + kHour);
    CHECK(now() == kStart);
    clock.on_peer_floor(id_of(2), kStart - 5000);
    CHECK(now() == kStart);
    CHECK(clock.may_be_behind(0));  // the third may have been wrong, too
    clock.on_peer_floor(id_of(3), 0);
    CHECK(now() == kStart);
    CHECK_FALSE(clock.may_be_behind(0));
    CHECK(clock.now_ms() == kStart + kHour);  // as an owner it is one of three
  }
  SUBCASE("two of three owners were wrong") {
    clock.start(0);
    clock.on_peer_floor(id_of(2), kStart + kHour);
    CHECK(now() == kStart);
    CHECK(clock.may_be_behind(0));
    clock.on_peer_floor(id_of(3), kStart + 2 * kHour);
    CHECK(now() == kStart + kHour);
    env.wait_ms(8000);
    CHECK(now() == kStart + kHour + 7000);
  }
}

TEST_CASE("expiry clock: a restart is neither ahead of the time nor behind the stored floor") {
  DataEnv env;
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time, env.time);
  SUBCASE("time went on") {
    clock.start(kStart - 3000);
    CHECK(clock.now_ms() == kStart);
  }
  SUBCASE("the clocks went back") {
    clock.start(kStart + 3000);
    CHECK(clock.now_ms() == kStart + 3000);
    CHECK(clock.judge(kStart + 3000) == Verdict::kSettled);
  }
}

TEST_CASE("expiry clock: it judges nothing new until it knows the time") {
  DataEnv env;
  env.context.time.cluster_ahead_ms.reset();
  env.context.time.is_time_sure = false;
  ClockWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.disk);
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time, watch);
  clock.start(1000);
  env.run_storage();
  CHECK_FALSE(clock.now_ms());
  CHECK(clock.judge(1000) == Verdict::kSettled);
  CHECK(clock.judge(1001) == Verdict::kUnknown);
  CHECK(env.submitted.empty());
}

TEST_CASE("expiry clock: a lone floor falls only while all others have the right time") {
  DataEnv env;
  constexpr int64_t kHour = 3'600'000;
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time, env.time);
  clock.start(kStart + kHour);
  const auto hear_for_20_s = [&](int64_t lead_ms) {
    for (int second = 0; second < 20; ++second) {
      for (const int peer : {2, 3}) clock.on_peer_floor(id_of(peer), kStart);
      clock.on_peer_time(id_of(2), env.context.time.cluster_ms().value() + lead_ms);
      env.wait_ms(1000);
      env.run_storage();
    }
  };
  hear_for_20_s(kHour);
  CHECK(env.context.time.is_time_ahead);
  hear_for_20_s(0);
  CHECK_FALSE(env.context.time.is_time_ahead);
}

TEST_CASE("expiry clock: a floor close to that of a majority is not told to be ahead") {
  DataEnv env;
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time, env.time);
  clock.start(kStart + ExpiryClock::kLoneMs + 1000);
  for (const int peer : {2, 3}) clock.on_peer_floor(id_of(peer), kStart + ExpiryClock::kLoneMs);
  env.wait_ms(1000);
  CHECK_FALSE(env.context.time.is_time_ahead);
}

TEST_CASE("expiry clock: the floor of the only member is not told to be ahead") {
  DataEnv env(1);
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time, env.time);
  clock.start(kStart + 3'600'000);
  env.wait_ms(1000);
  REQUIRE(clock.may_end_keys());
  CHECK_FALSE(env.context.time.is_time_ahead);
}

TEST_CASE("expiry clock: after a freeze it is right as soon as a majority has told its time") {
  DataEnv env;
  ClockWatch watch(env.context.runtime, env.context.cluster, env.context.time, env.context.disk);
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time, watch);
  constexpr int64_t kLater = kStart + 60'000;
  watch.on_sample(id_of(2), kLater, kLater);
  CHECK(clock.now_ms() == kStart);
  watch.on_sample(id_of(3), kLater, kStart);  // only its clock has jumped
  CHECK(clock.now_ms() == kStart);
  watch.on_sample(id_of(3), kStart, kLater);  // it is about to follow a jump back
  CHECK(clock.now_ms() == kStart);
  watch.on_sample(id_of(3), kLater, kLater);
  CHECK(clock.now_ms() == kLater);
}

}  // namespace
}  // namespace torc::node::expiry_clock_test
