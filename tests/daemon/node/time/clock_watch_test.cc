#include "daemon/node/time/clock_watch.h"

#include <doctest/doctest.h>

#include "daemon/node/base/durable_counter.h"
#include "tests/daemon/node/data/data_env.h"

namespace torc::node::clock_watch_test {
namespace {

TEST_CASE("clock watch: the lead is over the median, of two in the middle the later one") {
  struct Row {
    int64_t own;
    std::vector<int64_t> peers;
    std::optional<int64_t> lead;
  };
  const Row rows[] = {
      {50, {}, std::nullopt}, {50, {20}, 30},
      {50, {20, 50}, 0},      {50, {0, 20}, 30},
      {50, {50, 51, 0}, 0},   {90, {10, 20, 90}, 70},
      {10, {20}, -10},        {50, {-1000, -1000, 49, 50}, 1},
  };
  for (const Row& row : rows) CHECK(lead_over_median(row.own, row.peers) == row.lead);
}

// What the peers of n1 say once a second, by their distance from n1's clock at the beginning.
struct Story : DataEnv {
  explicit Story(std::vector<int64_t> peers_ahead_ms)
      : DataEnv(static_cast<int>(peers_ahead_ms.size()) + 1), ahead_ms(std::move(peers_ahead_ms)) {
    context.time.cluster_ahead_ms.reset();  // DataEnv knows the time
    context.time.is_time_sure = false;
    watch.start();
  }
  void hear(int peer) {
    watch.on_sample(id_of(peer), true_ms() + ahead_ms[static_cast<size_t>(peer) - 2]);
  }
  void hear_all() {
    for (int peer = 2; peer < static_cast<int>(ahead_ms.size()) + 2; ++peer) hear(peer);
  }
  void run(int seconds) {
    for (int s = 0; s < seconds; ++s) {
      hear_all();
      wait_ms(1000);
    }
  }
  int64_t true_ms() const {
    return kStartWallMs + std::chrono::duration_cast<std::chrono::milliseconds>(
                              context.runtime.now.at - (Instant{} + std::chrono::hours(1)))
                              .count();
  }
  std::string put_word() {
    const RequestId put = DataEnv::put("k", "v");
    const auto* failed = reply<ErrorReply>(put);
    return failed == nullptr ? "" : failed->message;
  }
  std::vector<int64_t> ahead_ms;
};

TEST_CASE("clock watch: ahead of its peers a daemon writes nothing, says so, and recovers") {
  Story story({-14'000, -14'000});
  CHECK(story.put_word().empty());
  story.run(2);
  CHECK(story.context.time.clock_lead_ms == 14'000);
  REQUIRE(story.context.runtime.alarms.size() == 1);
  CHECK(story.context.runtime.alarms[0].find("more than 10 s ahead") != std::string::npos);
  story.sent.clear();
  CHECK(story.put_word() ==
        "this daemon's clock runs 14 s ahead of its peers': it coordinates no plain writes until "
        "it is right");
  CHECK(story.sent.empty());
  const RequestId get = story.get("k");
  CHECK_FALSE(story.answered(get));
  CHECK(story.sent_to(2) == 1);  // reads go on

  story.context.runtime.now.wall_ms -= 14'000;
  story.run(1);
  CHECK_FALSE(story.context.time.clock_lead_ms);
  CHECK(story.context.runtime.alarms.empty());
  CHECK(story.context.runtime.metrics.alarms == 0);
  CHECK(story.put_word().empty());
}

TEST_CASE("clock watch: a write that a replica may have goes on under a clock found fast") {
  DataEnv env;
  const RequestId put = env.put("k", "v");
  env.run_storage();
  env.context.time.clock_lead_ms = 14'000;
  env.reply_merge(2, env.take_merge(2).operation(), pb::STALE, version_at(9, 3));
  env.reply_merge(3, env.take_merge(3).operation(), pb::STALE, version_at(9, 3));
  CHECK(env.context.runtime.metrics.stale_retries == 1);
  env.reply_merge(2, env.take_merge(2).operation());
  env.run_storage();
  CHECK(env.reply<PutReply>(put) != nullptr);
}

TEST_CASE("clock watch: a daemon is judged only when most of its peers are behind it") {
  SUBCASE("alone there is nobody to judge by") {
    Story story({});
    story.run(5);
    CHECK(story.context.runtime.alarms.empty());
  }
  SUBCASE("of two the one that is ahead stops, the other goes on") {
    Story ahead({0});
    ahead.run(1);
    ahead.context.runtime.now.wall_ms += 11'000;
    ahead.run(2);
    CHECK(ahead.context.time.clock_lead_ms == 11'000);
    Story behind({0});
    behind.run(1);
    behind.ahead_ms = {11'000};
    behind.run(2);
    CHECK_FALSE(behind.context.time.clock_lead_ms);
  }
  SUBCASE("of three one slow clock makes nobody fast") {
    Story story({-60'000, 0});
    story.run(2);
    CHECK(story.context.runtime.alarms.empty());
  }
  SUBCASE("ten seconds are allowed") {
    Story story({-10'000, -10'000});
    story.run(2);
    CHECK(story.context.runtime.alarms.empty());
  }
}

TEST_CASE("clock watch: a clock too far ahead to be one is an alarm until it is heard no more") {
  Story story({0, 0});
  story.watch.on_absurd_clock(id_of(77));
  CHECK(story.context.runtime.alarms.empty());
  story.watch.on_absurd_clock(id_of(2));
  story.run(20);
  story.watch.on_absurd_clock(id_of(2));
  story.run(20);
  REQUIRE(story.context.runtime.alarms.size() == 1);
  CHECK(story.context.runtime.alarms[0].find("more than a century ahead") != std::string::npos);
  story.run(15);
  CHECK(story.context.runtime.alarms.empty());
}

TEST_CASE("clock watch: a newcomer tells of such a clock, though it knows no member yet") {
  DataEnv env;
  env.context.cluster.view = nullptr;
  env.watch.on_absurd_clock(id_of(2));
  CHECK(env.context.runtime.alarms.at(0).starts_with(
      "the clock of the cluster is more than a century"));
}

TEST_CASE("clock watch: the hybrid clock follows the cluster's time, not this daemon's clock") {
  using storage::Hlc;
  constexpr int64_t kYearMs = int64_t{365} * 24 * 3'600'000;
  Story story({0, 0});
  story.run(2);
  story.context.runtime.now.wall_ms += kYearMs;
  CHECK(Hlc::to_ms(story.context.runtime.clock()) - story.true_ms() < 1000);
  CHECK(Hlc::to_ms(story.context.runtime.tick()) - story.true_ms() < 1000);
}

TEST_CASE("clock watch: a hybrid clock that is ahead goes on at half the speed") {
  using storage::Hlc;
  Story story({0, 0});
  story.run(2);
  const int64_t ahead_ms = story.true_ms() + 60'000;
  CHECK(story.context.runtime.observe(Hlc::from_ms(ahead_ms)));
  story.run(1);
  story.run(20);
  const int64_t moved_ms = Hlc::to_ms(story.context.runtime.clock()) - ahead_ms;
  CHECK(moved_ms >= 10'000);
  CHECK(moved_ms <= 10'500);
  story.run(120);
  CHECK(Hlc::to_ms(story.context.runtime.clock()) - story.true_ms() < 1000);
}

TEST_CASE("clock watch: the dead, strangers and silence do not judge") {
  Story story({-60'000, -60'000});
  SUBCASE("strangers") {
    for (int i = 0; i < 3; ++i) {
      story.watch.on_sample(id_of(77), DataEnv::kStartWallMs - 60'000);
      story.wait_ms(1000);
    }
    CHECK(story.context.runtime.alarms.empty());
  }
  SUBCASE("the dead") {
    story.run(2);
    CHECK(story.context.runtime.alarms.size() == 1);
    story.set_liveness(2, pb::DEAD);
    story.set_liveness(3, pb::DEAD);
    story.run(1);
    CHECK((!story.context.time.clock_lead_ms && story.context.runtime.alarms.size() == 1));
  }
  SUBCASE("those who say no time") {
    story.watch.on_sample(id_of(2), 0);
    story.watch.on_sample(id_of(3), -5);
    story.watch.on_sample(id_of(3), INT64_MAX);
    story.wait_ms(1000);
    CHECK(story.context.runtime.alarms.empty());
  }
  SUBCASE("those who spoke long ago") {
    story.run(2);
    story.wait_ms(31'000);
    CHECK((!story.context.time.clock_lead_ms && story.context.runtime.alarms.size() == 2));
    CHECK(story.context.runtime.alarms.at(0).contains("hears no other clock"));
  }
}

TEST_CASE("clock watch: a daemon that was stopped does not take old words for slow clocks") {
  Story story({0, 0});
  story.run(3);
  // A minute passes without any input; then what arrived meanwhile is read, before the timer.
  const int64_t stopped_at = story.true_ms();
  story.context.runtime.now.at += std::chrono::seconds(60);
  story.context.runtime.now.wall_ms += 60'000;
  story.watch.on_sample(id_of(2), stopped_at + 100);
  story.watch.on_sample(id_of(3), stopped_at + 100);
  story.wait_ms(0);
  CHECK(story.context.runtime.alarms.empty());
  story.watch.on_sample(id_of(2), stopped_at + 200);
  story.watch.on_sample(id_of(3), stopped_at + 200);
  story.wait_ms(1000);
  CHECK(story.context.runtime.alarms.empty());
  story.run(5);
  CHECK(story.context.runtime.alarms.empty());
  story.ahead_ms = {-20'000, -20'000};
  story.run(3);
  CHECK(story.context.runtime.alarms.size() == 1);  // it listens again
}

TEST_CASE("clock watch: the median of all clocks lies between bounds while some are unknown") {
  struct Row {
    std::vector<int64_t> known;
    size_t members;
    std::optional<std::pair<int64_t, int64_t>> bounds;
  };
  const Row rows[] = {
      {{7}, 1, {{7, 7}}},
      {{9, 5}, 2, {{5, 9}}},
      {{9, 0, 6, 4}, 4, {{4, 6}}},
      {{3'600'000, 0, 2}, 3, {{2, 2}}},
      {{9, 5}, 3, {{5, 9}}},
      {{1, 9, 8}, 4, {{1, 9}}},
      {{9, 0, 8}, 5, {{0, 9}}},
      {{9, 0, 8, 1}, 5, {{1, 8}}},
      {{9, 0, 8, 1, 2}, 5, {{2, 2}}},
      {{}, 1, {}},
      {{7}, 2, {}},
      {{7, 8}, 4, {}},
      {{7, 8}, 5, {}},
  };
  for (const Row& row : rows) {
    const std::optional<MedianBounds> median = median_of(row.known, row.members);
    REQUIRE(median.has_value() == row.bounds.has_value());
    if (!median) continue;
    CHECK(median->low == row.bounds->first);
    CHECK(median->high == row.bounds->second);
  }
}

TEST_CASE("clock watch: a slow peer that is left alone with this daemon does not make it fast") {
  Story story({-40'000, 0});
  story.run(3);
  story.set_liveness(3, pb::DEAD);
  story.run(40);
  CHECK(story.context.runtime.alarms.empty());
  CHECK(story.put_word().empty());
  story.context.runtime.now.wall_ms += 20'000;  // it is fast now
  story.run(2);
  CHECK(story.context.runtime.alarms.size() == 1);
}

TEST_CASE("clock watch: who starts takes the time from a member that is sure of it") {
  Story story({-3'600'000, 0});
  const auto hear_in = [&](uint64_t epoch) {
    story.watch.on_sample(id_of(2), story.true_ms() - 3'600'000, story.true_ms(), epoch);
  };
  hear_in(story.context.cluster.view->epoch() - 1);  // before this daemon was a member
  CHECK_FALSE(story.context.time.is_time_sure);
  hear_in(story.context.cluster.view->epoch());
  CHECK(story.context.time.cluster_ms() == story.true_ms());
  CHECK(story.context.time.is_time_sure);
}

TEST_CASE("clock watch: the cluster's time is not this daemon's, nor that of any one peer") {
  Story story({-3'600'000, -3'600'000});  // n1 is an hour ahead
  CHECK_FALSE(story.context.time.cluster_ms());
  story.watch.on_sample(id_of(2), story.true_ms() - 3'600'000);
  CHECK_FALSE(story.context.time.cluster_ms());  // which of the two is right?
  story.watch.on_sample(id_of(3), story.true_ms() - 3'600'000);
  CHECK(story.context.time.cluster_ms() == story.true_ms() - 3'600'000);
  story.run(5);
  CHECK(story.context.time.cluster_ms() == story.true_ms() - 3'600'000);
  story.ahead_ms[0] = 7'200'000;  // n2 is wrong, too, and n1 corrects itself
  story.context.runtime.now.wall_ms -= 3'600'000;
  story.run(5);
  CHECK(story.context.time.cluster_ms() == story.true_ms() - 3'600'000);
  // No peer is left: it goes on, whatever this clock does.
  for (const int peer : {2, 3}) story.set_liveness(peer, pb::DEAD);
  story.wait_ms(31'000);
  story.context.runtime.now.wall_ms += 50'000;
  story.wait_ms(5000);
  CHECK(story.context.time.cluster_ms() == story.true_ms() - 3'600'000);
}

TEST_CASE("clock watch: of two clocks that differ the one that was right so far is believed") {
  Story story({0, 0});
  story.run(2);
  story.set_liveness(3, pb::DEAD);
  story.ahead_ms[0] = 3'600'000;
  story.run(5);
  CHECK(story.context.time.cluster_ms() == story.true_ms());
}

TEST_CASE("clock watch: a clock that was wrong makes no majority with those that are wrong since") {
  Story story({0, 0, 0, 0});
  story.run(3);
  story.ahead_ms = {8500, 9000, 0, 0};
  story.run(2);
  story.ahead_ms = {8500, 0, 9000, 0};
  for (int s = 0; s < 8; ++s) {  // n3 is not heard
    for (const int peer : {2, 4, 5}) story.hear(peer);
    story.wait_ms(1000);
    CHECK(story.context.time.cluster_ms() == story.true_ms());
  }
  story.ahead_ms[1] = 8800;  // now most are, at the same time
  story.run(2);
  CHECK(story.context.time.cluster_ms() == story.true_ms() + 8500);
}

TEST_CASE("clock watch: after a blackout, of two clocks the one closer to the time before counts") {
  struct Row {
    int64_t peer_ahead_ms;
    int64_t reached_ms;  // before, from this daemon's clock
    int64_t found_ms;
  };
  for (const Row& row : {
           Row{-7000, -4000, -4000},   // this clock may be wrong, too
           Row{86'400'000, -3000, 0},  // the peer's is
           Row{-600'000, -25'000, 0},  // the peer's is
           Row{-10'000, -60'000, -10'000},
           Row{-10'000, 5000, 0},
       }) {
    Story story({row.peer_ahead_ms, 0});
    storage::StorageResult kept{0, Status(), storage::ReadMetaResult{}};
    std::get<storage::ReadMetaResult>(kept.value)
        .values.emplace_back(
            encode_counter(static_cast<uint64_t>(story.true_ms() + row.reached_ms)));
    story.watch.on_storage_done(0, kept);
    for (int s = 0; s < 5; ++s) {
      story.hear(2);
      story.wait_ms(1000);
    }
    CHECK(story.context.time.cluster_ms() == story.true_ms() + row.found_ms);
  }
}

TEST_CASE("clock watch: a daemon that starts does not believe the first clocks it hears") {
  Story story({8500, 9000, 0, 0});
  for (const int peer : {2, 3, 4}) {
    story.hear(peer);
    CHECK_FALSE(story.context.time.cluster_ms());
  }
  story.hear(5);
  CHECK(story.context.time.cluster_ms() == story.true_ms());
}

TEST_CASE("clock watch: of many clocks, sixteen that agree are enough") {
  Story story(std::vector<int64_t>(49));
  story.ahead_ms[0] = 9000;
  for (int peer = 2; peer <= 16; ++peer) story.hear(peer);
  CHECK_FALSE(story.context.time.cluster_ms());
  story.hear(17);
  CHECK(story.context.time.cluster_ms() == story.true_ms());
  story.wait_ms(31'000);
  std::ranges::fill(story.ahead_ms, 5000);  // and each is heard once
  for (int peer = 2; peer <= 50; ++peer, story.wait_ms(500)) story.hear(peer);
  CHECK(story.context.time.cluster_ms() == story.true_ms() + 5000);
}

TEST_CASE("clock watch: a daemon that hears too few clocks after its start is content with them") {
  Story story({0, 0});
  story.wait_ms(2500);
  CHECK_FALSE(story.context.time.cluster_ms());
  story.wait_ms(1000);
  CHECK(story.context.time.cluster_ms() == story.true_ms());
}

TEST_CASE(
    "clock watch: a guess counts once the disk is confirmed, though a member has stopped since") {
  Story story({60'000, -60'000, 0, 0});
  story.context.disk.is_doubtful = true;
  for (int s = 0; s < 5; ++s) {
    for (const int peer : {2, 3}) story.hear(peer);
    story.wait_ms(1000);
  }
  CHECK_FALSE(story.watch.may_end_keys());
  story.set_liveness(3, pb::DEAD);
  story.context.disk.is_doubtful = false;
  story.wait_ms(1000);
  CHECK(story.watch.may_end_keys());
}

}  // namespace
}  // namespace torc::node::clock_watch_test
