#include "daemon/node/time/expiry_clock.h"

#include <doctest/doctest.h>

#include "daemon/node/base/util/durable_counter.h"
#include "tests/daemon/node/data_env.h"

namespace torc::node::expiry_clock_test {
namespace {

constexpr uint64_t kStart = DataEnv::kStartWallMs;

TEST_CASE("expiry clock: what is past becomes so for ever, by one write for all until now") {
  DataEnv env;
  env.expiry.judge(0);  // never
  env.expiry.judge(kStart + 1);
  CHECK(env.submitted.empty());
  CHECK(env.expiry.refused() == 0);
  env.expiry.judge(kStart - 500);
  env.expiry.judge(kStart);
  CHECK(env.expiry.refused() == kStart);
  REQUIRE(env.submitted.size() == 1);
  const auto& write = std::get<storage::WriteMeta>(env.submitted[0].op);
  CHECK(write.values ==
        std::vector<std::pair<std::string, std::string>>{{"expiry_floor", encode_counter(kStart)}});
  CHECK(env.expiry.floor() == 0);
  env.run_storage();
  CHECK(env.expiry.floor() == kStart);
  env.expiry.judge(kStart);
  CHECK(env.submitted.empty());
}

TEST_CASE("expiry clock: ahead of the time it goes on, slower, until the time has caught up") {
  DataEnv env(1);
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time);
  clock.start(kStart + 2000);
  CHECK(clock.now_ms() == kStart + 2000);
  env.wait_ms(8000);
  CHECK(clock.now_ms() == kStart + 9000);
  env.wait_ms(12'000);
  CHECK(clock.now_ms() == kStart + 20'000);
  CHECK(env.context.time.majority_floor.ms == 0);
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
  ExpiryClock restarted(env.context.runtime, env.context.cluster, env.context.time);
  restarted.start(env.expiry.floor());
  CHECK(restarted.now_ms().value() >= kStart + 66'000);
}

TEST_CASE("expiry clock: a restart is neither ahead of the time nor behind the stored floor") {
  DataEnv env(1);
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time);
  SUBCASE("time went on") {
    clock.start(kStart - 3000);
    CHECK(clock.now_ms() == kStart);
  }
  SUBCASE("the clocks went back") {
    clock.start(kStart + 3000);
    CHECK(clock.now_ms() == kStart + 3000);
    CHECK(clock.floor() == kStart + 3000);
  }
}

TEST_CASE("expiry clock: it judges nothing new until it knows the time") {
  DataEnv env;
  env.context.time.cluster_ahead.reset();
  env.context.time.is_searching = true;
  ExpiryClock& clock = env.expiry;
  clock.start(1000);
  env.run_storage();
  CHECK_FALSE(clock.now_ms());
  clock.judge(1001);
  CHECK(clock.refused() == 1000);
  CHECK(env.submitted.empty());
}

TEST_CASE("expiry clock: a floor close to that of a majority is not told to be ahead") {
  DataEnv env;
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time);
  clock.start(kStart + kClockErrorMsMax + 1000);
  for (const int peer : {2, 3}) clock.on_peer_floor(id_of(peer), kStart + kClockErrorMsMax);
  env.wait_ms(1000);
  CHECK_FALSE(env.context.time.is_time_ahead);
}

TEST_CASE("expiry clock: the floor of the only member is not told to be ahead") {
  DataEnv env(1);
  ExpiryClock clock(env.context.runtime, env.context.cluster, env.context.time);
  clock.start(kStart + 3'600'000);
  env.wait_ms(1000);
  CHECK_FALSE(env.context.time.is_time_ahead);
}

TEST_CASE("expiry clock: a floor that one member alone has ahead moves no time, and no copy") {
  constexpr uint64_t kAhead = kStart + 3'600'000;
  DataEnv env;
  env.expiry.start(kAhead);
  CHECK(env.context.time.is_time_ahead);
  CHECK(env.expiry.begin_ms() == kStart);
  CHECK(env.context.time.expiry_lead_ms() == 0);
  CHECK_FALSE(env.expiry.is_credible(kAhead));
  env.expiry.on_peer_floor(id_of(2), kAhead);
  CHECK(env.expiry.begin_ms() == kAhead);
  CHECK(env.context.time.expiry_lead_ms() == 3'600'000);
  CHECK(env.expiry.is_credible(kAhead));
}

TEST_CASE("expiry clock: keys end by the earliest time, and are told their rest by the latest") {
  DataEnv env;
  env.context.time.cluster_ahead->latest_ms += 700;
  env.expiry.judge(kStart + 1);
  CHECK(env.submitted.empty());
  CHECK(env.expiry.begin_ms() == kStart + 700);
}

}  // namespace
}  // namespace torc::node::expiry_clock_test
