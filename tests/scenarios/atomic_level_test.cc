// Writes to atomic keys at other levels than a majority.
#include <string>

#include "storage/key_codec.h"
#include "storage/record.h"
#include "tests/scenarios/story.h"

namespace torc::sim::atomic_level_test {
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

// Every member owns "k", which is atomic.
struct LevelStory : Story {
  explicit LevelStory(uint32_t nodes = 3) : Story(nodes, 1, nodes) {
    form();
    REQUIRE(increment(0) == "1");
    run_for(seconds(1));
  }

  static node::AtomicRequest addition(Level level) {
    node::AtomicRequest request{.key = "k", .command = {}, .level = level};
    pb::AtomicStep& step = *request.command.add_steps();
    step.set_kind(pb::AtomicStep::ADD);
    step.set_number(1);
    return request;
  }
  std::string increment(size_t i, Level level = {}) {
    const auto reply = call(i, addition(level));
    const auto* const done = std::get_if<node::AtomicReply>(&*reply);
    return done != nullptr ? std::to_string(done->outcome.steps(0).number()) : heard(reply);
  }
  void slow_down(size_t i) {
    node(i).disk().config().sync_min = node(i).disk().config().sync_max = milliseconds(200);
  }
};

TEST_CASE("atomic level: at all, every disk has the result before the answer") {
  for (size_t slow = 0; slow < 3; ++slow) {
    LevelStory story;
    story.slow_down(slow);
    CHECK(story.increment((slow + 1) % 3, kAll) == "2");
    CHECK(disks_with(story, "2") == 3);
  }
}

TEST_CASE("atomic level: a plain write keeps its level when it meets an atomic key") {
  for (size_t slow = 0; slow < 3; ++slow) {
    LevelStory story;
    story.slow_down(slow);
    node::Request put = put_request("k", "v");
    std::get<node::PutRequest>(put).level = kAll;
    CHECK(heard(story.call((slow + 1) % 3, put)) == "OK");
    CHECK(disks_with(story, "v") == 3);
  }
}

TEST_CASE("atomic level: with an owner down, nothing happens at all, and a number may be met") {
  LevelStory story(5);
  story.crash(4);
  story.run_for(seconds(30));
  CHECK(story.increment(0, kAll) == "UNAVAILABLE");
  CHECK(story.increment(0, {Level::kCount, 6}) == "ERR level 6 of a key with 5 replicas");
  story.slow_down(3);
  CHECK(story.increment(0, {Level::kCount, 4}) == "2");
  CHECK(disks_with(story, "2") == 4);
}

TEST_CASE("atomic level: a command that waits for a silent owner holds up no other") {
  int times_overtaken = 0;
  for (size_t silent = 0; silent < 3; ++silent) {
    LevelStory story;
    const size_t asked = (silent + 1) % 3;
    story.node(silent).pause();
    std::string answer;
    story.submit(asked, LevelStory::addition(kAll),
                 [&](const node::Reply* reply) { answer = heard(*reply); });
    const Instant began = story.now();
    CHECK(story.increment(asked) == "3");
    // Unless the silent one leads. There is time to send the command twice.
    times_overtaken += story.now() - began < milliseconds(400);
    story.run_for(seconds(6));
    CHECK(answer == "TIMEOUT");
  }
  CHECK(times_overtaken == 2);
}

TEST_CASE("atomic level: a distant owner that has forgotten its promise gets the result soon") {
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

TEST_CASE("atomic level: a plain write that one owner refuses for a promise reaches it later") {
  for (size_t refusing = 0; refusing < 3; ++refusing) {
    for (int lead_us = 0; lead_us < 3000; lead_us += 100) {
      Story story(3, 1 + lead_us);
      story.form();
      // A linear read takes promises, and writes nothing.
      node::AtomicRequest read{.key = "k", .command = {}};
      read.command.add_steps();
      story.submit(refusing, read, [](const node::Reply*) {});
      story.run_for(std::chrono::microseconds(lead_us));
      node::Request put = put_request("k", "v");
      std::get<node::PutRequest>(put).level = kAll;
      REQUIRE(heard(story.call((refusing + 1) % 3, put)) == "OK");
      CHECK(disks_with(story, "v") == 3);
    }
  }
}

TEST_CASE("atomic level: the commands of one round wait together") {
  LevelStory story;
  const uint64_t reads = story.node(2).metrics().replica_reads;
  int done = 0;
  for (int k = 0; k < 100; ++k) {
    story.submit(0, LevelStory::addition(kAll), [&](const node::Reply* reply) {
      done += std::holds_alternative<node::AtomicReply>(*reply);
    });
  }
  story.run_for(seconds(1));
  CHECK(done == 100);
  CHECK(story.node(2).metrics().replica_reads - reads < 20);
}

TEST_CASE("atomic level: a command that changes nothing leaves a plain key plain") {
  LevelStory story;
  story.isolate(2);
  CHECK(story.set(0, "plain", "v") == "OK");
  story.heal_network();
  node::AtomicRequest request = LevelStory::addition(kAll);  // to what is no number
  request.key = "plain";
  CHECK(std::holds_alternative<node::AtomicReply>(*story.call(0, request)));
  CHECK_FALSE(std::get<node::GetReply>(*story.get(0, "plain")).is_atomic);
}

TEST_CASE("atomic level: at one, an owner that refuses counts before one that missed the key") {
  Story story(3, 1, 3);
  story.form();
  story.crash(2);
  story.call(0, LevelStory::addition({}));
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
}  // namespace torc::sim::atomic_level_test
