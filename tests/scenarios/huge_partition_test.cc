// Stories of one partition that holds nearly all keys, as under one hash tag.
#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "storage/keys/key_codec.h"
#include "tests/scenarios/move_story.h"
#include "tests/sim/copies.h"

namespace torc::sim::huge_partition_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Three members, and a fourth machine that has not started.
struct HugeStory : MoveStory {
  explicit HugeStory(bool is_previous_release = false)
      : MoveStory(ClusterOptions{.nodes = 4,
                                 .copy_block_bytes = 2048,
                                 .repair = {.pass_interval = seconds(2),
                                            .pass_delay = seconds(1),
                                            .purge_age = seconds(1),
                                            .unsliced_bytes_max = 16 << 10,
                                            .slice_bytes = 16 << 10}}) {
    for (size_t i = 0; i < size(); ++i) node(i).install_previous_release(is_previous_release);
    begin(3);
  }

  void fill(uint32_t into) {
    partition = into;
    const auto view = newest_view();
    for (int k = 0; keys.size() < 4000; ++k) {
      const std::string key = "huge" + std::to_string(k);
      if (view->partition_of(key) != partition) continue;
      keys.push_back(key);
      submit(0, put_request(key, "first"), [](const node::Reply*) {});
      if (keys.size() % 100 == 0) run_for(milliseconds(50));
    }
    run_for(seconds(15));  // the members measure their partitions
    REQUIRE(compare_copies(*this, keys, false).empty());
    for (const storage::Mutation& stored : node(0).disk().copy()) {
      const auto key = storage::decode_data_key(stored.key);
      if (key && key->partition == partition)
        bytes += stored.key.size() + stored.value.value_or("").size();
    }
  }
  // n4 joins, and has copied three quarters of the partition when this returns.
  void join_and_copy_most() {
    pause_moves(0, true);
    start(3);
    REQUIRE(run_until([&] { return is_moving(0); }, seconds(30)));
    uint32_t moving = 0;
    while (newest_view()->is_settled(moving)) ++moving;
    fill(moving);
    steer(0, {.rate = 64 << 10, .paused = false});
    REQUIRE(run_until([&] { return node(3).metrics().copied_bytes > bytes / 4 * 3; }, seconds(60)));
  }
  // n3 lacks these keys, and no hint tells of that.
  void lose(const std::vector<std::string>& lost) {
    crash(2);
    Disk::Copy copy = node(2).disk().copy();
    for (const std::string& key : lost) {
      const std::string stored = storage::data_key(partition, key);
      REQUIRE(std::erase_if(copy, [&](const auto& one) { return one.key == stored; }) == 1);
    }
    node(2).disk().restore(copy);
    start(2);
  }
  bool becomes_equal(const std::vector<std::string>& some, bool purged, Duration limit) {
    return run_until([&] { return compare_copies(*this, some, purged).empty(); }, limit);
  }

  uint32_t partition = 0;
  std::vector<std::string> keys;
  uint64_t bytes = 0;  // of one copy of them
};

TEST_CASE("huge partition: a receiver that is killed goes on where it stopped") {
  HugeStory story;
  story.join_and_copy_most();
  story.node(3).crash();
  story.start(3);
  story.settle();
  CHECK(story.node(3).metrics().copied_bytes < story.bytes / 2);
  CHECK(compare_copies(story, story.keys, false) == "");
}

TEST_CASE("huge partition: when the source is killed, the other owners send only the rest") {
  HugeStory story;
  story.join_and_copy_most();
  const auto served = [&](size_t i) { return story.node(i).metrics().served_bytes; };
  const size_t source = std::ranges::max({size_t{0}, size_t{1}, size_t{2}}, {}, served);
  story.node(source).crash();
  REQUIRE(story.run_until([&] { return !story.is_moving(3); }, seconds(120)));
  // Three quarters once, and one quarter from each of two owners.
  CHECK(story.node(3).metrics().copied_bytes < story.bytes * 8 / 5);
  story.start(source);
  story.settle();
  CHECK(compare_copies(story, story.keys, false) == "");
}

TEST_CASE("huge partition: a few differences are mended in two reads, however long these take") {
  HugeStory story;
  story.fill(5);
  const std::vector<std::string> lost{story.keys[7], story.keys[1234], story.keys[3999]};
  story.steer(0, {.rate = story.bytes / 60, .paused = {}});
  story.lose(lost);
  REQUIRE(story.becomes_equal(lost, false, seconds(150)));
  CHECK(story.node(2).metrics().compared_bytes < story.bytes * 5 / 2);
  // Further rounds confirm that the copies are equal, and then the reading ends.
  story.run_for(seconds(300));
  CHECK(story.status(0)["to_compare"] == 0);
  const uint64_t read = story.node(2).metrics().compared_bytes;
  story.run_for(seconds(100));
  CHECK(story.node(2).metrics().compared_bytes - read < story.bytes / 10);
}

TEST_CASE("huge partition: it is not read again while it is not written") {
  HugeStory story;
  story.fill(5);
  story.run_for(seconds(30));
  const uint64_t before = story.node(1).metrics().compared_bytes;
  story.call(0, node::RepairRequest{});
  story.run_for(seconds(30));
  CHECK(story.status(0)["to_compare"] == 0);
  CHECK(story.node(1).metrics().compared_bytes == before);
}

TEST_CASE("huge partition: the first long pass is followed by its whole rest") {
  HugeStory story;
  story.fill(5);
  story.run_for(seconds(60));  // passes are short now, since nothing is written
  story.steer(0, {.rate = story.bytes / 20, .paused = {}});
  const uint64_t before = story.node(1).metrics().compared_bytes;
  for (int second = 0; second < 150; ++second) {
    story.submit(0, put_request(story.keys[0], "again"), [](const node::Reply*) {});
    story.run_for(seconds(1));
  }
  const uint64_t read = story.node(1).metrics().compared_bytes - before;
  CHECK(read > story.bytes / 2);
  CHECK(read < story.bytes * 3 / 2);
}

TEST_CASE("huge partition: before an upgrade is finalized, it is compared as a whole") {
  HugeStory story(true);
  story.fill(5);
  bool has_asked_anew = false;
  for (size_t i = 0; i < 3; ++i) {
    story.node(i).set_sieve([&](const pb::Envelope& message) {
      const pb::DigestRequest& request = message.digest_request();
      has_asked_anew |= request.slices() != 0 || request.is_from_memory();
      return false;
    });
  }
  story.lose({story.keys[7]});
  CHECK(story.becomes_equal({story.keys[7]}, false, seconds(60)));
  CHECK_FALSE(has_asked_anew);
}

TEST_CASE("huge partition: garbage is purged though old keys are overwritten all the time") {
  HugeStory story;
  story.fill(5);
  // So n3 always lags behind, and the owners never hold the same at one moment.
  story.node(2).disk().config().sync_min = story.node(2).disk().config().sync_max = milliseconds(8);
  const std::vector<std::string> gone(story.keys.end() - 20, story.keys.end());
  size_t written = 0;
  const auto overwrite_for = [&](Duration time) {
    for (const Instant end = story.now() + time; story.now() < end;
         story.run_for(milliseconds(2))) {
      const std::string& key = story.keys[written++ % (story.keys.size() - gone.size())];
      story.submit(0, put_request(key, "again"), [](const node::Reply*) {});
    }
  };
  overwrite_for(seconds(1));
  for (size_t i = 0; i < gone.size(); ++i) {
    story.submit(0, i % 2 == 0 ? delete_request(gone[i]) : put_request(gone[i], "brief", 100),
                 [](const node::Reply*) {});
  }
  const auto is_purged = [&] { return story.node(2).metrics().purged_records >= gone.size(); };
  for (int waited = 0; waited < 30 && !is_purged(); ++waited) overwrite_for(seconds(1));
  CHECK(is_purged());
  story.run_for(seconds(1));
  CHECK(compare_copies(story, gone, true) == "");
}

}  // namespace
}  // namespace torc::sim::huge_partition_test
