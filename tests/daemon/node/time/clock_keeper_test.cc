#include "daemon/node/time/clock_keeper.h"

#include <doctest/doctest.h>

#include "daemon/node/base/util/durable_counter.h"
#include "tests/daemon/node/data_env.h"

namespace torc::node::clock_keeper_test {
namespace {

using storage::Hlc;

// The ceiling that the disk was asked to store, and the answer given to the keeper.
uint64_t proposed_ceiling(const DataEnv& env) {
  REQUIRE(env.submitted.size() == 1);
  const auto& write = std::get<storage::WriteMeta>(env.submitted[0].op);
  REQUIRE(write.values.size() == 1);
  CHECK(write.values[0].first == ClockKeeper::kCeilingName);
  return decode_counter(write.values[0].second).value();
}

bool is_raised_by(ClockKeeper& clock, storage::StorageResult answer) {
  clock.on_storage_done(0, answer);
  return clock.take_raised();
}

TEST_CASE("clock keeper: it mints nothing until its first ceiling is durable") {
  DataEnv env;
  ClockKeeper clock(env.context.runtime, env.context.time, env.context.disk);
  clock.start(0);
  CHECK_FALSE(clock.mint().has_value());
  CHECK(proposed_ceiling(env) ==
        Hlc::from_ms(DataEnv::kStartWallMs) + Hlc::from_ms(ClockKeeper::kCeilingAheadMs));
  CHECK(is_raised_by(clock, {}));
  const auto first = clock.mint();
  const auto second = clock.mint();
  REQUIRE(first.has_value());
  REQUIRE(second.has_value());
  CHECK(*second > *first);
}

TEST_CASE(
    "clock keeper: after a restart it starts above the stored ceiling, even if the wall clock went "
    "back") {
  DataEnv env;
  const uint64_t stored = Hlc::from_ms(DataEnv::kStartWallMs + 45'000);
  ClockKeeper clock(env.context.runtime, env.context.time, env.context.disk);
  clock.start(stored);
  CHECK_FALSE(clock.mint().has_value());
  CHECK(proposed_ceiling(env) > stored);
  CHECK(is_raised_by(clock, {}));
  CHECK(clock.mint().value() > stored);
}

TEST_CASE("clock keeper: the leads of quick restarts do not add up") {
  DataEnv env;
  uint64_t stored = 0;
  for (int start = 0; start < 20; ++start) {
    ClockKeeper clock(env.context.runtime, env.context.time, env.context.disk);
    clock.start(stored);
    stored = proposed_ceiling(env);
    env.submitted.clear();
    env.wait_ms(100);
  }
  CHECK(Hlc::to_ms(stored) - env.context.runtime.time_ms() <= ClockKeeper::kCeilingAheadMs);
}

TEST_CASE("clock keeper: a member that names an implausible time does not move it") {
  DataEnv env;
  const uint64_t before = env.context.runtime.clock();
  CHECK_FALSE(env.clock.covers(UINT64_MAX));
  CHECK(env.submitted.empty());
  CHECK(env.context.runtime.clock() == before);
  CHECK(env.clock.mint().has_value());
}

TEST_CASE("clock keeper: the ceiling is raised in time, so that minting does not wait") {
  DataEnv env;
  CHECK(env.clock.mint().has_value());
  CHECK(env.submitted.empty());
  env.wait_ms(1'900);
  CHECK(env.clock.mint().has_value());
  CHECK(env.submitted.empty());
  env.wait_ms(200);
  CHECK(env.clock.mint().has_value());  // does not wait for the disk
  CHECK(env.submitted.size() == 1);
  CHECK(env.clock.mint().has_value());
  CHECK(env.submitted.size() == 1);  // one write at a time
  env.run_storage();
  CHECK(env.clock.mint().has_value());
  CHECK(env.submitted.empty());
}

TEST_CASE(
    "clock keeper: when another clock pushed it past the ceiling, it waits for a higher one") {
  DataEnv env;
  const uint64_t far = Hlc::from_ms(DataEnv::kStartWallMs) + Hlc::from_ms(3'600'000);
  env.wait_ms(10'000);
  env.context.runtime.hlc.observe(far);
  CHECK_FALSE(env.clock.mint().has_value());
  CHECK(proposed_ceiling(env) == far + Hlc::from_ms(ClockKeeper::kRoomMsMax));
  env.run_storage();
  CHECK(env.clock.mint().value() > far);
}

TEST_CASE("clock keeper: never does it mint above what is durable") {
  DataEnv env;
  const uint64_t ceiling = Hlc::from_ms(DataEnv::kStartWallMs + ClockKeeper::kCeilingAheadMs);
  env.context.runtime.hlc.observe(ceiling - 4);
  CHECK(env.clock.mint() == ceiling - 2);
  SUBCASE("for a ballot") {
    CHECK(env.clock.mint() == ceiling);
  }
  SUBCASE("for a weak write") {
    CHECK(env.clock.mint(true) == ceiling - 1);
  }
  CHECK_FALSE(env.clock.mint(true).has_value());
  CHECK_FALSE(env.clock.mint().has_value());
}

TEST_CASE("clock keeper: weak writes get odd times, and ballots even ones") {
  DataEnv env;
  uint64_t last = 0;
  for (const bool is_weak : {true, true, false, false, true, false}) {
    const uint64_t hlc = env.clock.mint(is_weak).value();
    CHECK(hlc % 2 == uint64_t{is_weak});
    CHECK(hlc > last);
    CHECK(env.context.runtime.clock() == hlc);
    last = hlc;
  }
}

TEST_CASE("clock keeper: a disk that refuses is asked again by the next mint, not in a loop") {
  DataEnv env;
  ClockKeeper clock(env.context.runtime, env.context.time, env.context.disk);
  clock.start(0);
  env.submitted.clear();
  CHECK_FALSE(is_raised_by(clock, {0, Status(StatusCode::kIoError, "broken"), {}}));
  CHECK(env.submitted.empty());
  CHECK_FALSE(clock.mint().has_value());
  CHECK(env.submitted.size() == 1);
  CHECK(is_raised_by(clock, {}));
  CHECK(clock.mint().has_value());
}

TEST_CASE("clock keeper: at the end of time it stops minting rather than repeat itself") {
  DataEnv env;
  env.context.runtime.hlc.observe(UINT64_MAX);
  CHECK_FALSE(env.clock.mint().has_value());
  CHECK(proposed_ceiling(env) == UINT64_MAX);
  env.run_storage();
  CHECK_FALSE(env.clock.mint().has_value());
}

TEST_CASE("clock keeper: a hybrid clock that is ahead goes on at half the speed") {
  DataEnv env;
  constexpr int64_t kAheadMs = DataEnv::kStartWallMs + 60'000;
  env.context.runtime.observe(storage::Hlc::from_ms(kAheadMs));
  env.clock.keep_moving();
  env.wait_ms(10'000);
  CHECK(storage::Hlc::to_ms(env.context.runtime.clock()) == kAheadMs + 5000);
}

}  // namespace
}  // namespace torc::node::clock_keeper_test
