// What a disk whose loss was accepted takes from the other owners before it serves.
#include <string>

#include "tests/scenarios/loss_story.h"

namespace torc::sim::catch_up_test {
namespace {

using std::chrono::seconds;

void wait_until_ready(LossStory& story, size_t i) {
  REQUIRE(story.run_until([&] { return story.node(i).metrics().ready; }, seconds(60)));
}

TEST_CASE("catch-up: two accepted disks are no quorum without the writes of the third") {
  LossStory story(1, 512);
  for (const size_t i : {1, 2}) story.keep_copy(i);
  story.write_keys(0, 60, "new");
  story.run_for(seconds(3));
  for (const size_t i : {1, 2}) story.go_back(i);
  story.run_for(seconds(3));
  for (const size_t i : {1, 2}) story.accept(i, i);
  SUBCASE("they run on") {}
  SUBCASE("they are killed meanwhile") {
    for (const size_t i : {1, 2}) story.crash(i);
    for (const size_t i : {1, 2}) story.start(i);
  }
  SUBCASE("streams stall for a while") {
    story.network().config().stream_loss = 1'000'000;
    story.run_for(seconds(7));
    story.network().config().stream_loss = 0;
  }
  for (const size_t i : {1, 2}) wait_until_ready(story, i);
  story.crash(0);
  story.check_all(1);
}

TEST_CASE("catch-up: a source that dies is not waited for") {
  for (const int dead_for_s : {0, 3}) {
    LossStory story(1, 512);
    for (const size_t i : {1, 2}) story.keep_copy(i);
    story.write(0, "lost", "v");
    story.run_for(seconds(3));
    for (const size_t i : {1, 2}) story.go_back(i);
    story.run_for(seconds(3));
    story.crash(0);
    story.run_for(seconds(dead_for_s));
    for (const size_t i : {1, 2}) story.accept(i, i);
    story.run_for(seconds(15));
    CHECK(story.read(1, "k0") == "v");
  }
}

TEST_CASE("catch-up: an older disk does not bring back what the accepted one has purged") {
  LossStory story(1);
  story.purge_behind_copies();
  story.write(0, "syncs the purge", "v");
  story.run_for(seconds(2));
  story.keep_copy(1);
  story.write(0, "lost", "v");
  story.run_for(seconds(3));
  for (const size_t i : {1, 2}) story.go_back(i);
  story.run_for(seconds(3));
  story.accept(1, 1);
  wait_until_ready(story, 1);
  story.check_all(1);
}

TEST_CASE("catch-up: nor what a member with a bad block has purged") {
  // Those beside the bad block come back in any case.
  const auto keys_back = [](uint64_t seed, bool has_second_old_disk) {
    LossStory story(seed);
    story.purge_behind_copies();
    story.go_back(1);
    has_second_old_disk ? story.go_back(2) : story.crash(2);
    story.run_for(seconds(3));
    spoil_key(story, 0, "k30");
    story.accept(1, 1);
    wait_until_ready(story, 1);
    int back = 0;
    for (int k = 0; k < 20; ++k) back += story.read(1, "k" + std::to_string(k)) == "v";
    return back;
  };
  for (uint64_t seed = 1; seed <= 6; ++seed)  // the ids come in both orders
    CHECK(keys_back(seed, true) == keys_back(seed, false));
}

}  // namespace
}  // namespace torc::sim::catch_up_test
