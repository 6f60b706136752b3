// Lifetimes while data moves, after clocks that were ahead have left some members ahead.
#include <doctest/doctest.h>

#include <initializer_list>
#include <string>

#include "daemon/node/base/util/durable_counter.h"
#include "daemon/node/time/expiry_clock.h"
#include "storage/keys/key_codec.h"
#include "tests/scenarios/expiry_story.h"
#include "tests/scenarios/move_story.h"

namespace torc::sim::moving_expiry_test {
namespace {

using std::chrono::seconds;

// As if only these members had seen a key expire while all clocks were an hour ahead.
void leave_ahead(Story& story, std::initializer_list<size_t> members, size_t asked = 1) {
  const int64_t now_ms =
      std::get<node::IntegerReply>(*story.call(asked, node::TimeRequest{})).value;
  for (const size_t i : members) {
    story.crash(i);
    Disk::Copy disk = story.node(i).disk().copy();
    disk.push_back(
        {storage::meta_key(node::ExpiryClock::kFloorName), node::encode_counter(now_ms + kHourMs)});
    story.node(i).disk().restore(disk);
    story.start(i);
  }
  story.run_for(seconds(4));
}

// A fourth member has joined, and has no data yet.
struct AheadStory : MoveStory {
  AheadStory() : MoveStory(ClusterOptions{.nodes = 4}) {
    begin(3);
    pause_moves(0, true);
    start(3);
    REQUIRE(run_until([&] { return is_moving(3); }, seconds(30)));
    run_for(seconds(10));
  }

  void write_with_lifetimes() {
    for (auto& [key, value] : written) {
      CHECK(heard(call(0, put_request(key, value = "lasting", kHourMs / 4))) == "OK");
    }
  }
  void finish_move() {
    pause_moves(0, false);
    REQUIRE(run_until([&] { return is_at_rest(0, 4); }, seconds(60)));
  }
};

TEST_CASE("expiry: a copy from a member that alone is ahead ends no keys") {
  AheadStory story;
  story.write_with_lifetimes();
  leave_ahead(story, {2});
  story.finish_move();
  story.run_for(seconds(20));
  story.check_all(0);
}

TEST_CASE("expiry: a member that is ahead and restarts does not take an absent newcomer for so") {
  AheadStory story;
  story.crash(3);
  story.write_with_lifetimes();
  leave_ahead(story, {2});
  story.run_for(seconds(6));
  const auto keys = story.call(2, node::KeysRequest{"k*", {}});
  CHECK(std::get<node::ScanReply>(*keys).keys.size() == story.written.size());
}

TEST_CASE("expiry: lifetimes go on counting from the lead of an only member while another joins") {
  MoveStory story(ClusterOptions{.nodes = 2});
  story.begin(1);
  leave_ahead(story, {0}, 0);
  story.start(1);
  int answered = 0;
  const int kKeys = 5000;
  for (int k = 0; k < kKeys; ++k) {
    const std::string key = "new" + std::to_string(k);
    story.submit(0, put_request(key, "v", kHourMs / 4), [&, key](const node::Reply* reply) {
      ++answered;
      if (heard(*reply) == "OK") story.written[key] = "v";
    });
    story.run_for(std::chrono::milliseconds(1));
  }
  REQUIRE(
      story.run_until([&] { return answered == kKeys && story.is_at_rest(0, 2); }, seconds(60)));
  CHECK(story.written.size() > kKeys / 2);
  story.check_all(0);
}

TEST_CASE("expiry: a move does not wait for ever for the floor of a member that is down") {
  AheadStory story;
  story.crash(0);
  leave_ahead(story, {2});
  story.pause_moves(1, false);
  CHECK(story.run_until([&] { return !story.is_moving(1); }, seconds(90)));
}

TEST_CASE("expiry: while old and new owners differ on the time, new keys live") {
  AheadStory story;
  leave_ahead(story, {1, 2});
  story.run_for(seconds(20));
  story.write_with_lifetimes();
  story.check_all(0);
}

}  // namespace
}  // namespace torc::sim::moving_expiry_test
