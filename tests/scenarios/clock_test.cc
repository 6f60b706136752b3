// Members go by one time, also where the median of their clocks does not tell it.
#include <doctest/doctest.h>

#include <string>

#include "storage/common/hlc.h"
#include "tests/scenarios/expiry_story.h"

namespace torc::sim::clock_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct ClockStory : ExpiryStory {
  explicit ClockStory(size_t nodes = 3) : ExpiryStory(nodes) { run_for(seconds(12)); }
  void black_out() {
    for (size_t i = 0; i < size(); ++i) {
      if (node(i).running()) crash(i);
    }
    run_for(seconds(1));
  }
  void gain_an_hour() {
    gain_lead(kHourMs, seconds(4));
    run_for(seconds(4));
  }
  // Of a key that is written through daemon i, as n1 reads it.
  void check_lifetime(size_t i, int64_t ms) {
    set_for(i, "k", ms);
    run_for(milliseconds(ms * 9 / 10));
    CHECK(read(0, "k") == "v");
    run_for(milliseconds(ms * 4 / 10));
    CHECK(read(0, "k") == "(nothing)");
  }
};

TEST_CASE("clocks: two of five that are ahead, and among the first three up, end no key") {
  ClockStory story(5);
  for (int k = 0; k < 20; ++k) story.set_for(0, std::to_string(k), kHourMs / 2);
  story.black_out();
  story.node(0).wall().jump(kHourMs);
  story.node(1).wall().jump(2 * kHourMs);
  for (const size_t i : {0, 1, 2}) story.start(i);
  story.run_for(seconds(8));
  for (int k = 0; k < 20; ++k) story.read(2, std::to_string(k));
  for (const size_t i : {3, 4}) story.start(i);
  story.run_for(seconds(5));
  for (int k = 0; k < 20; ++k) story.check_all(std::to_string(k), "v");
}

TEST_CASE("clocks: two of five that are ahead end no key, although they have most of the votes") {
  ExpiryStory story(ClusterOptions{.nodes = 5, .racks = {"a", "b", "c", "a", "a"}});
  story.run_for(seconds(12));
  REQUIRE(membership::voters(story.newest_view()->topology()).size() == 3);
  story.set_for(0, "k", kHourMs / 2);
  for (const size_t i : {1, 2}) story.node(i).wall().jump(kHourMs);
  story.run_for(seconds(20));
  story.check_all("k", "v");
}

TEST_CASE("clocks: five of eleven that are ahead, and the first up, end no key") {
  ClockStory story(11);
  for (int k = 0; k < 20; ++k) story.set_for(0, std::to_string(k), kHourMs / 2);
  story.black_out();
  for (size_t i = 0; i < 5; ++i) story.node(i).wall().jump(kHourMs);
  for (size_t i = 0; i < 6; ++i) {
    story.start(i);
    story.run_for(seconds(1));
  }
  story.run_for(seconds(8));
  for (int k = 0; k < 20; ++k) story.read(5, std::to_string(k));
  for (size_t i = 6; i < 11; ++i) story.start(i);
  story.run_for(seconds(15));
  for (int k = 0; k < 20; ++k) story.check_all(std::to_string(k), "v");
}

TEST_CASE("clocks: a pause does not give the time to a minority that is ahead") {
  ClockStory story(5);
  for (int k = 0; k < 20; ++k) story.set_for(0, std::to_string(k), kHourMs / 2);
  int64_t jump_ms = kHourMs;
  const auto jump = [&] {
    for (const size_t i : {3, 4}) story.node(i).wall().jump(jump_ms);
    jump_ms = 0;
  };
  SUBCASE("since before the pause") {
    jump();
    story.run_for(seconds(3));
  }
  SUBCASE("since the pause") {}
  for (const size_t i : {0, 1, 2}) story.crash(i);
  for (const size_t i : {3, 4}) story.node(i).pause();
  jump();
  story.run_for(seconds(3));
  for (const size_t i : {3, 4}) story.node(i).resume();
  story.run_for(seconds(12));
  for (int k = 0; k < 20; ++k) story.read(3, std::to_string(k));
  for (const size_t i : {0, 1, 2}) story.start(i);
  story.run_for(seconds(8));
  for (int k = 0; k < 20; ++k) CHECK(story.read(0, std::to_string(k)) == "v");
}

TEST_CASE("clocks: a minority of wrong ones does not move the time, though its members change") {
  ClockStory story(9);
  const auto time_ms = [&](size_t i) {
    return std::get<node::IntegerReply>(*story.call(i, node::TimeRequest{})).value;
  };
  const int64_t before_ms = time_ms(0);
  for (size_t step = 0; step < 60; ++step) {
    story.node((step + 5) % 9).wall().correct();
    story.run_for(milliseconds(300));
    story.node(step % 9).wall().jump(kHourMs);
    story.run_for(milliseconds(700));
    for (size_t i = 0; i < 9; ++i) REQUIRE(time_ms(i) - before_ms < kHourMs / 2);
  }
}

TEST_CASE("clocks: the first daemon up, a day ahead, is not ready and leaves the versions alone") {
  ClockStory story;
  const auto version_ms = [&] {
    return storage::Hlc::to_ms(std::get<node::PutReply>(*story.put(0, "k", "v")).version.hlc);
  };
  const int64_t before_ms = version_ms();
  story.black_out();
  story.node(1).wall().jump(24 * kHourMs);
  story.start(1);
  story.run_for(seconds(6));
  for (const size_t i : {0, 2}) story.start(i);
  story.run_for(seconds(6));
  CHECK(version_ms() - before_ms < 60'000);
  CHECK_FALSE(story.node(1).metrics().ready);
}

TEST_CASE("clocks: after all were ahead, a member that was down catches up with one other") {
  ClockStory story;
  story.gain_an_hour();
  story.crash(2);
  story.run_for(seconds(20));
  story.crash(1);
  story.start(2);
  story.run_for(seconds(4));
  for (const size_t i : {0, 2}) story.check_lifetime(i, 5000);
}

TEST_CASE("clocks: after all were ahead, short lifetimes are not shorter") {
  ClockStory story;
  story.gain_an_hour();
  for (size_t i = 0; i < 30; ++i) story.check_lifetime(i % 3, 500);
}

TEST_CASE("clocks: without copies, the first daemon up does not end its keys by its wrong clock") {
  Story story(3, 1, 1);
  story.form();
  for (int k = 0; k < 20; ++k) story.call(0, put_request(std::to_string(k), "v", kHourMs / 2));
  story.run_for(seconds(12));
  for (size_t i = 0; i < 3; ++i) story.crash(i);
  story.node(2).wall().jump(kHourMs);
  story.start(2);
  story.run_for(seconds(90));
  story.node(2).wall().correct();
  for (const size_t i : {0, 1}) story.start(i);
  story.run_for(seconds(10));
  for (int k = 0; k < 20; ++k) CHECK(story.read(0, std::to_string(k)) == "v");
}

TEST_CASE("clocks: a daemon that gets no datagrams is not ready, and says why") {
  ClockStory story;
  story.network().config().datagram_loss = 1'000'000;
  story.crash(2);
  story.start(2);
  story.run_for(seconds(20));
  CHECK(story.node(2).metrics().unready.contains("UDP"));
  const auto refusal = story.call(2, put_request("k", "v", 1000));
  CHECK(std::get<node::ErrorReply>(*refusal).message.contains("UDP"));
  story.network().config().datagram_loss = 0;
  story.run_for(seconds(5));
  CHECK(story.node(2).metrics().ready);
}

TEST_CASE(
    "clocks: two of five that are ahead, first up and paused while the rest starts, end no key") {
  ClockStory story(5);
  for (int k = 0; k < 20; ++k) story.set_for(0, std::to_string(k), kHourMs / 2);
  story.black_out();
  for (const size_t i : {3, 4}) {
    story.node(i).wall().jump(kHourMs);
    story.start(i);
  }
  story.run_for(seconds(5));
  for (const size_t i : {3, 4}) story.node(i).pause();
  for (const size_t i : {0, 1, 2}) story.start(i);
  story.run_for(seconds(3));
  for (const size_t i : {3, 4}) story.node(i).resume();
  for (int k = 0; k < 200; ++k) {
    CHECK(story.read(3, std::to_string(k % 20)) != "(nothing)");
    story.run_for(milliseconds(20));
  }
  for (int k = 0; k < 20; ++k) story.check_all(std::to_string(k), "v");
}

TEST_CASE("clocks: one that is corrected makes no majority with one that is wrong a moment later") {
  ClockStory story;
  for (int k = 0; k < 60; ++k) story.set_for(0, std::to_string(k), kHourMs / 2);
  for (size_t k = 0; k < 60; ++k) {
    story.node(k % 3).wall().jump(kHourMs);
    story.run_for(milliseconds(2037));
    story.check_all(std::to_string(k), "v");
    story.node(k % 3).wall().correct();
    story.run_for(milliseconds(10));
  }
}

TEST_CASE("clocks: a daemon whose clock is ahead does not become ready by a pause") {
  ClockStory story;
  story.node(1).wall().jump(kHourMs);
  story.run_for(seconds(3));
  story.node(1).pause();
  story.run_for(milliseconds(2500));
  story.node(1).resume();
  for (int tenth = 0; tenth < 80; ++tenth) {
    story.run_for(milliseconds(100));
    REQUIRE_FALSE(story.node(1).metrics().ready);
  }
}

TEST_CASE(
    "clocks: a daemon that starts with a wrong one knows it at once, and tells the right time") {
  ClockStory story;
  const auto time_of = [&](size_t i) {
    return std::get<node::IntegerReply>(*story.call(i, node::TimeRequest{})).value;
  };
  story.crash(1);
  story.node(1).wall().jump(kHourMs);
  story.start(1);
  for (int ms = 0; ms < 3000; ms += 50) {
    story.run_for(milliseconds(50));
    CAPTURE(ms);
    CHECK_FALSE(story.node(1).metrics().ready);
  }
  CHECK(std::abs(time_of(1) - time_of(0)) < 1000);
}

TEST_CASE("clocks: TIME waits for the cluster's time, and never tells a daemon's own") {
  ClockStory story;
  const auto time_of = [&](size_t i) { return story.call(i, node::TimeRequest{}).value(); };
  const int64_t before_ms = std::get<node::IntegerReply>(time_of(0)).value;
  story.black_out();
  story.node(1).wall().jump(kHourMs);
  story.start(1);
  story.run_for(seconds(1));
  CHECK(std::holds_alternative<node::ErrorReply>(time_of(1)));
  for (const size_t i : {0, 2}) story.start(i);
  CHECK(std::get<node::IntegerReply>(time_of(1)).value - before_ms < kHourMs / 2);
}

TEST_CASE(
    "clocks: a lifetime that waited during a pause counts from the floors reached meanwhile") {
  ClockStory story;
  story.node(2).pause();
  story.partition({2});  // or gossip would wait in front of the write
  story.gain_an_hour_without_n3(seconds(40));
  story.run_for(seconds(10));
  story.heal_network();
  story.node(2).resume();
  story.set_for(2, "k", 600'000);
  CHECK(story.read(0, "k") == "v");
}

TEST_CASE("clocks: a lifetime counts from the floor to which absent owners will rise") {
  ClockStory story(5);
  for (const size_t i : {3, 4}) story.crash(i);
  for (const size_t i : {0, 1, 2}) story.node(i).wall().jump(kHourMs);
  story.run_for(seconds(15));
  for (int k = 0; k < 20; ++k) story.call(0, put_request("old" + std::to_string(k), "v", 100));
  story.run_for(seconds(1));
  for (int k = 0; k < 20; ++k) story.read(0, "old" + std::to_string(k));
  for (const size_t i : {0, 1, 2}) story.node(i).wall().correct();
  story.run_for(seconds(15));
  for (int k = 0; k < 20; ++k) {
    node::Request put = put_request(std::to_string(k), "v", 600'000);
    std::get<node::PutRequest>(put).level.kind = node::Level::kSloppy;
    REQUIRE(std::holds_alternative<node::PutReply>(story.call(0, std::move(put)).value()));
  }
  for (const size_t i : {3, 4}) story.start(i);
  story.run_for(seconds(30));
  for (int k = 0; k < 20; ++k) CHECK(story.read(0, std::to_string(k)) == "v");
}

TEST_CASE("clocks: two of three voters tell the time, while a member that joins is down") {
  Story story(ClusterOptions{.nodes = 3, .spares = 1});
  story.form();
  story.call(0, node::MigrationRequest{.paused = true});
  story.start(3);
  story.run_for(seconds(5));
  REQUIRE(story.node(0).metrics().partitions_moving > 0);
  for (size_t i = 0; i < 4; ++i) story.crash(i);
  for (const size_t i : {0, 1}) story.start(i);
  story.run_for(seconds(20));
  CHECK(story.node(0).metrics().ready);
}

}  // namespace
}  // namespace torc::sim::clock_test
