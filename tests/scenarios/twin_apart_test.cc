// Processes of one node id whose rumors are spent before they meet, or lose to those of a third.
#include <array>

#include "tests/scenarios/twin_story.h"

namespace torc::sim::twin_apart_test {
namespace {

using namespace twin_story;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("twin: two that have started apart are found when their sides meet again") {
  bool has_streams = true;
  SUBCASE("by all means") {}
  SUBCASE("only by datagrams") {
    has_streams = false;
  }
  for (uint64_t seed = 1; seed <= 24; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed);
    story.node(kOriginal).stop();
    story.run_for(seconds(1));
    story.copy_disk(kOriginal, kCopy);
    story.separate(kOriginal, 2);
    story.separate(kOriginal, kCopy);
    story.separate(0, kCopy);
    story.network().config().without_datagrams = {{0, 2}, {2, 0}};
    story.network().config().without_streams = {{0, 2}, {2, 0}};
    story.start(kOriginal);
    story.start(kCopy);
    story.run_for(seconds(2 + seed % 8));  // n1 and n3 call each other dead, or not yet
    REQUIRE(story.running() == 2);

    story.network().config().without_datagrams.clear();
    if (has_streams) story.network().config().without_streams.clear();
    story.run_until([&] { return story.running() == 1; }, seconds(has_streams ? 5 : 30));
    CHECK(story.running() == 1);
    story.run_for(seconds(20));
    CHECK(story.running() == 1);
  }
}

TEST_CASE("twin: of four starts under one node id one is left") {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    TwinStory story(seed, 3);
    story.node(kOriginal).stop();
    story.run_for(milliseconds(200));
    story.network().config().latency_max = milliseconds(1 + seed % 5 * 10);
    Random gaps(seed);
    const std::array<size_t, 4> starts{kOriginal, 3, 4, 5};
    for (const size_t copy : {3U, 4U, 5U}) story.copy_disk(kOriginal, copy);
    for (size_t i = 0; i < starts.size(); ++i) {
      story.start(starts[(i + seed) % starts.size()]);
      story.run_for(gaps.between(milliseconds(0), milliseconds(200)));
    }
    // One that has set its store aside has given up the id.
    const auto members = [&] {
      return std::ranges::count_if(starts, [&](size_t i) {
        return story.node(i).running() && story.node(i).metrics().epoch > 0;
      });
    };
    story.run_for(seconds(2));
    CHECK(members() <= 1);
    story.run_for(seconds(20));
    CHECK(members() == 1);
    CHECK(story.dead_within(seconds(10)) == 0);
  }
}

}  // namespace
}  // namespace torc::sim::twin_apart_test
