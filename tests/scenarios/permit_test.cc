// Large records are fetched under permits for their memory, of which a daemon has only so many.
#include <doctest/doctest.h>

#include <string>

#include "tests/scenarios/step_requests.h"
#include "tests/scenarios/story.h"

namespace torc::sim::permit_test {

TEST_CASE("permits: a batch that waits for a permit keeps no lock from the permit's holder") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    // Each daemon has room for one large record at a time.
    Story story(ClusterOptions{.seed = seed, .nodes = 5, .permit_bytes = 1});
    story.form();
    const Words keys{"a", "b"};
    for (const std::string& key : keys)
      REQUIRE(story.set(0, key, std::string(20'000, 'v')) == "OK");

    size_t running = 0;
    const auto begin = [&](size_t i, node::Request request) {
      ++running;
      story.submit(i, std::move(request), [&](const node::Reply* reply) {
        --running;
        CHECK_MESSAGE(std::holds_alternative<node::StepsReply>(*reply), heard_of(*reply));
      });
    };
    for (size_t i = 0; i < story.size(); ++i) {
      begin(i, calls_on(keys, {{"APPEND", "a", "x"}, {"APPEND", "b", "x"}}));
      for (const std::string& key : keys) begin(i, call_request({"APPEND", key, "x"}));
      story.run_for(std::chrono::milliseconds(seed % 7));
      // Locks lapse during a pause, so batches that already have a permit have to ask again.
      story.node(i).pause();
      story.run_for(std::chrono::milliseconds(40));
      story.node(i).resume();
    }
    CHECK(story.run_until([&] { return running == 0; }, std::chrono::seconds(20)));
  }
}

}  // namespace torc::sim::permit_test
