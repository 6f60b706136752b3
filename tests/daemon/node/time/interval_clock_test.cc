#include "daemon/node/time/interval_clock.h"

#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <vector>

#include "daemon/node/time/clock_alarms.h"
#include "tests/daemon/node/data_env.h"

namespace torc::node::interval_clock_test {
namespace {

constexpr int64_t kHour = 3'600'000;

TEST_CASE("interval clock: the median lies between bounds, whatever the unknown clocks read") {
  struct Row {
    std::vector<TimeInterval> known;
    size_t count;
    std::optional<TimeInterval> median;
  };
  const std::vector<Row> rows{
      {{{5, 5}}, 1, {{5, 5}}},
      {{{5, 5}}, 2, std::nullopt},
      {{{5, 5}, {8, 9}}, 2, {{5, 9}}},
      {{{5, 5}, {8, 9}}, 3, {{5, 9}}},
      {{{5, 5}, {8, 9}, {900, 901}}, 3, {{8, 9}}},
      {{{5, 5}, {0, 7}, {4, 90}}, 3, {{4, 7}}},
      {{{1, 1}, {2, 2}}, 4, std::nullopt},
      {{{1, 1}, {2, 2}, {3, 3}, {4, 4}}, 4, {{2, 3}}},
      {{{1, 1}, {2, 2}, {3, 3}, {4, 4}}, 5, {{2, 3}}},
      {{{1, 1}, {2, 2}, {3, 3}}, 5, {{1, 3}}},
  };
  for (const Row& row : rows) CHECK(median_of(row.known, row.count) == row.median);
}

// n1 has just started. Its peers answer as every version does: an ack with their wall clock. All
// times are told as distances from the true one.
struct ClockEnv : DataEnv {
  explicit ClockEnv(int members = 3) : DataEnv(members) {
    interval_clock.start();
    alarms.start();
  }
  void send_packet(const Address& /*to*/, const pb::GossipPacket& packet) override {
    if (packet.has_ping()) pings[packet.ping().target()] = packet.ping().sequence();
  }
  uint64_t random() override { return ++draws; }

  int64_t true_ms() const { return kStartWallMs + context.runtime.monotonic_ms() - kHour; }
  pb::Envelope ack_of(int member, int64_t ahead_ms) {
    pb::Envelope message;
    message.set_from(id_of(member).value);
    message.set_wall_ms(true_ms() + ahead_ms);
    message.mutable_gossip()->mutable_ack()->set_sequence(pings.at(id_of(member).value));
    return message;
  }
  void ack(int member, int64_t ahead_ms) { interval_clock.on_gossip(ack_of(member, ahead_ms)); }
  // In each of so many seconds n2, n3 and so on answer, with clocks that are so far ahead.
  void run(int seconds, const std::vector<int64_t>& ahead_ms) {
    for (int second = 0; second < seconds; ++second) {
      wait_ms(1000);
      int member = 2;
      for (const int64_t ms : ahead_ms) ack(member++, ms);
    }
  }
  std::optional<TimeInterval> error() const {
    return context.time.interval().transform([this](const TimeInterval& time) {
      return TimeInterval{time.earliest_ms - true_ms(), time.latest_ms - true_ms()};
    });
  }
  std::string error_of_put() {
    const auto* const refusal = reply<ErrorReply>(put("k", "v", {.kind = Level::kOne}));
    return refusal == nullptr ? "" : refusal->message;
  }
  bool has_alarm(std::string_view words) const {
    return std::ranges::any_of(context.runtime.conditions.alarms(),
                               [&](const std::string& alarm) { return alarm.contains(words); });
  }

  std::map<uint64_t, uint32_t> pings;  // the last sequence, by target
  uint64_t draws = 0;
  IntervalClock interval_clock{context.runtime, context.cluster, context.time, context.disk, *this};
  ClockAlarms alarms{context.runtime, context.cluster, context.time};
};

TEST_CASE("interval clock: the time is unknown until a majority has answered") {
  ClockEnv env(5);
  env.ack(2, 0);
  env.ack(2, 0);
  CHECK_FALSE(env.error());
  CHECK(env.clock.may_lag());
  env.ack(3, 0);
  CHECK(env.error() == TimeInterval{0, 0});
  CHECK_FALSE(env.clock.may_lag());
}

TEST_CASE("interval clock: it stays narrow beside a wrong clock, while the third voter is down") {
  for (const int64_t wrong_ms : {-kHour, kHour}) {
    ClockEnv env;
    env.run(2, {0, 0});
    env.run(600, {wrong_ms});
    CHECK(env.error() == TimeInterval{0, 0});
    CHECK(env.context.runtime.conditions.alarms().empty());
  }
}

TEST_CASE("interval clock: the only voter goes by its own clock") {
  ClockEnv env(1);
  CHECK(env.error() == TimeInterval{0, 0});
  env.context.runtime.now.wall_ms += kHour;
  env.run(2, {});
  CHECK(env.error() == TimeInterval{kHour, kHour});
  CHECK(env.context.runtime.conditions.alarms().empty());
}

TEST_CASE("interval clock: a slow ack widens the interval, and is not taken for a slow clock") {
  ClockEnv env;
  const std::vector<pb::Envelope> acks{env.ack_of(2, 0), env.ack_of(3, 0)};
  env.wait_ms(1500);
  for (const pb::Envelope& ack : acks) env.interval_clock.on_gossip(ack);
  CHECK(env.error() == TimeInterval{-1500, 0});
}

TEST_CASE("interval clock: only a timely ack of its own ping, with a clock, counts") {
  ClockEnv env;
  pb::Envelope ack = env.ack_of(2, 0);
  SUBCASE("too late") {
    env.wait_ms(2001);
  }
  SUBCASE("of another ping") {
    ack.mutable_gossip()->mutable_ack()->set_sequence(77'777);
  }
  SUBCASE("of a stranger") {
    ack.set_from(id_of(9).value);
  }
  SUBCASE("by a stream") {
    ack.clear_wall_ms();
  }
  SUBCASE("with an impossible clock") {
    ack.set_wall_ms(INT64_MAX);
  }
  SUBCASE("from before a long pause") {
    env.interval_clock.start();
  }
  env.interval_clock.on_gossip(ack);
  CHECK_FALSE(env.error());
}

TEST_CASE("interval clock: clocks that differ too much end keys late, and begin no lifetime") {
  ClockEnv env;
  env.run(2, {kHour});
  CHECK(env.error() == TimeInterval{0, kHour});
  CHECK(env.expiry.now_ms() == env.true_ms());
  CHECK_FALSE(env.expiry.begin_ms());
  CHECK(env.has_alarm(kClocksDifferWords));
  env.run(2, {kHour, 3000});
  CHECK(env.error() == TimeInterval{3000, 3000});
  CHECK(env.context.runtime.conditions.alarms().empty());
}

TEST_CASE("interval clock: a daemon that starts takes the time from a voter that has kept it") {
  ClockEnv keeper;
  keeper.run(1, {40});
  ClockEnv env;
  env.wait_ms(1000);
  pb::Envelope ack = env.ack_of(2, 0);
  tell_time(keeper.context.time, {keeper.context.runtime.now.at, env.true_ms() + kHour}, ack);
  env.interval_clock.on_gossip(ack);
  CHECK(env.error() == TimeInterval{0, 0});  // by the two clocks alone, up to an hour
}

TEST_CASE("interval clock: without a majority writes soon go on, and later an alarm tells") {
  ClockEnv env;
  env.run(3, {});
  CHECK_FALSE(env.clock.may_lag());
  CHECK_FALSE(env.context.time.has_no_time);
  env.run(8, {});
  CHECK(env.has_alarm(kNoClocksWords));
  env.run(2, {0});
  CHECK(env.context.runtime.conditions.alarms().empty());
}

TEST_CASE(
    "interval clock: ahead of its peers a daemon takes no weak write, says so, and recovers") {
  ClockEnv env;
  env.run(2, {-14'000, -14'000});
  CHECK(env.context.time.clock_lead_ms == 14'000);
  CHECK(env.has_alarm("more than 10 s ahead of its peers'"));
  CHECK(env.error_of_put().starts_with("this daemon's clock runs 14 s ahead of its peers'"));
  CHECK(storage::Hlc::to_ms(env.context.runtime.clock()) <= DataEnv::kStartWallMs);
  env.context.runtime.now.wall_ms -= 14'000;
  env.run(2, {-14'000, -14'000});
  CHECK(env.context.runtime.conditions.alarms().empty());
  CHECK(env.error_of_put().empty());
}

TEST_CASE("interval clock: a write that asks a majority goes on under a clock found fast") {
  DataEnv env;
  env.context.time.clock_lead_ms = 14'000;
  const RequestId put = env.put("k", "v");
  for (const int member : {2, 3}) env.answer_batches(member, ReplyHead::kRefused);
  for (int round = 0; round < 4; ++round) {
    for (const int member : {2, 3}) env.answer_batches(member);
    env.run_storage();
  }
  CHECK(env.reply<PutReply>(put) != nullptr);
}

TEST_CASE("interval clock: a larger cluster costs no more pings") {
  ClockEnv env(9);
  for (int member = 2; member <= 9; ++member) env.ack(member, 0);
  env.pings.clear();
  env.wait_ms(3900);
  CHECK(env.pings.empty());
  env.wait_ms(1000);
  CHECK(env.pings.size() == 8);
}

TEST_CASE("clock alarms: a clock too far ahead to be one is an alarm until it is heard no more") {
  ClockEnv env;
  env.alarms.on_absurd_clock(id_of(9));
  CHECK(env.context.runtime.conditions.alarms().empty());
  env.alarms.on_absurd_clock(id_of(2));
  env.run(30, {0, 0});
  CHECK(env.has_alarm("the clock of n2 is more than a century ahead"));
  env.run(1, {0, 0});
  CHECK(env.context.runtime.conditions.alarms().empty());
}

TEST_CASE("clock alarms: one tells of a floor that is far ahead of the time") {
  ClockEnv env;
  env.expiry.start(DataEnv::kStartWallMs + kHour);
  env.run(2, {0, 0});
  CHECK(env.has_alarm("up to 60 min early"));
}

}  // namespace
}  // namespace torc::node::interval_clock_test
