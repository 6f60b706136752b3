// Commands that read a key and change it, at other levels than a majority.
#include <string>

#include "storage/keys/key_codec.h"
#include "storage/records/record.h"
#include "tests/scenarios/step_requests.h"

namespace torc::sim::write_level_test {
namespace {

using node::Level;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Level kAll{Level::kAll};

// How many disks hold the value after a power cut now.
size_t disks_with(Story& story, const std::string& value) {
  size_t count = 0;
  for (size_t i = 0; i < story.size(); ++i) {
    story.crash(i);
    for (uint32_t partition = 0; partition < ClusterOptions().partitions; ++partition) {
      const auto record = story.node(i).disk().read(storage::data_key(partition, "k"));
      count += record && storage::RecordView::parse(*record)->value == value;
    }
  }
  return count;
}

// Every member owns "k", which is a counter.
struct LevelStory : Story {
  explicit LevelStory(uint32_t nodes = 3) : Story(nodes, 1, nodes) {
    form();
    REQUIRE(increment(0) == "1");
    run_for(seconds(1));
  }

  std::string increment(size_t i, Level level = {}) {
    return heard_of(call(i, incr_request("k", level)));
  }
  void slow_down(size_t i) {
    node(i).disk().config().sync_min = node(i).disk().config().sync_max = milliseconds(200);
  }
};

TEST_CASE("write level: at all, every disk has the result before the answer") {
  for (size_t slow = 0; slow < 3; ++slow) {
    LevelStory story;
    story.slow_down(slow);
    CHECK(story.increment((slow + 1) % 3, kAll) == "2");
    CHECK(disks_with(story, "2") == 3);
  }
}

TEST_CASE("write level: a SET keeps its level when it meets a counter") {
  for (size_t slow = 0; slow < 3; ++slow) {
    LevelStory story;
    story.slow_down(slow);
    node::Request put = put_request("k", "v");
    std::get<node::PutRequest>(put).level = kAll;
    CHECK(heard(story.call((slow + 1) % 3, put)) == "OK");
    CHECK(disks_with(story, "v") == 3);
  }
}

TEST_CASE("write level: with an owner down, nothing happens at all, and a number may be met") {
  LevelStory story(5);
  story.crash(4);
  story.run_for(seconds(30));
  CHECK(story.increment(0, kAll) == "UNAVAILABLE");
  CHECK(story.increment(0, {Level::kCount, 6}) == "ERR level 6 of a key with 5 replicas");
  story.slow_down(3);
  CHECK(story.increment(0, {Level::kCount, 4}) == "2");
  CHECK(disks_with(story, "2") == 4);
}

TEST_CASE("write level: a command that waits for a silent owner holds up no other") {
  for (size_t silent = 0; silent < 3; ++silent) {
    LevelStory story;
    const size_t asked = (silent + 1) % 3;
    story.node(silent).pause();
    std::string answer;
    story.submit(asked, incr_request("k", kAll),
                 [&](const node::Reply* reply) { answer = heard(*reply); });
    const Instant began = story.now();
    CHECK(story.increment(asked) == "2");
    CHECK(story.now() - began < milliseconds(400));
    story.run_for(seconds(6));
    CHECK(answer == "UNAVAILABLE");
    CHECK(story.read(asked, "k") == "2");
  }
}

TEST_CASE("write level: a distant owner that has forgotten its promise gets the result soon") {
  for (size_t restarted = 0; restarted < 3; ++restarted) {
    LevelStory story;
    story.crash(restarted);
    story.start(restarted);
    story.settle();
    story.run_for(seconds(10));
    for (const size_t other : {1, 2})
      story.network().clog(restarted, (restarted + other) % 3, milliseconds(20));
    const Instant began = story.now();
    CHECK(story.increment((restarted + 1) % 3, kAll) == "2");
    CHECK(story.now() - began < milliseconds(600));
    CHECK(disks_with(story, "2") == 3);
  }
}

TEST_CASE("write level: a SET that one owner refuses for a promise reaches it later") {
  for (size_t refusing = 0; refusing < 3; ++refusing) {
    for (int lead_us = 0; lead_us < 3000; lead_us += 100) {
      Story story(3, 1 + lead_us);
      story.form();
      story.submit(refusing, vain_request("k"), [](const node::Reply*) {});
      story.run_for(std::chrono::microseconds(lead_us));
      node::Request put = put_request("k", "v");
      std::get<node::PutRequest>(put).level = kAll;
      REQUIRE(heard(story.call((refusing + 1) % 3, put)) == "OK");
      CHECK(disks_with(story, "v") == 3);
    }
  }
}

TEST_CASE("write level: the commands of one round wait together") {
  LevelStory story;
  const uint64_t reads = story.node(2).metrics().replica_reads;
  int done = 0;
  for (int k = 0; k < 100; ++k) {
    story.submit(0, incr_request("k", kAll), [&](const node::Reply* reply) {
      done += std::holds_alternative<node::StepsReply>(*reply);
    });
  }
  story.run_for(seconds(1));
  CHECK(done == 100);
  CHECK(story.node(2).metrics().replica_reads - reads < 20);
}

TEST_CASE("write level: a counter takes a SET at one while two owners are down") {
  LevelStory story;
  story.crash(0);
  story.crash(1);
  auto put = std::get<node::PutRequest>(put_request("k", "new"));
  put.level = {Level::kCount, 1};
  CHECK(heard(story.call(2, put)) == "OK");
}

TEST_CASE("write level: a SET at one replaces a counter that an owner has missed") {
  Story story(3, 1, 3);
  story.form();
  story.crash(2);
  story.call(0, incr_request("k"));
  story.run_for(seconds(1));
  story.network().clog(2, 0, milliseconds(20));
  story.start(2);
  REQUIRE(story.run_until([&] { return story.node(2).metrics().ready; }, seconds(10)));
  node::PutRequest put;
  put.key = "k";
  put.value = "new";
  put.level = {Level::kOne};
  REQUIRE(heard(story.call(0, put)) == "OK");
  CHECK(heard(story.get(0, "k")) == "new");
}

}  // namespace
}  // namespace torc::sim::write_level_test
