// Stories of data that moves to new owners.
#include <doctest/doctest.h>

#include "tests/scenarios/story.h"

namespace torc::sim::copy_test {
namespace {

using std::chrono::seconds;

TEST_CASE("copy: a source that has sent all serves the next receiver at once") {
  // All newcomers copy from the first member, which serves two at a time.
  for (const size_t nodes : {6, 8}) {
    Story story(nodes);
    story.start_all();
    CHECK(story.run_until([&] { return story.settled(); }, seconds(8)));
  }
}

}  // namespace
}  // namespace torc::sim::copy_test
