// The lines of MONITOR on their way to the loop.
#include "daemon/shell/clients/shared_monitor_feed.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

namespace torc::shell {
namespace {

TEST_CASE("monitor feed: lines beyond its limit are counted, and one wake-up is enough") {
  SharedMonitorFeed feed;
  int wakes = 0;
  feed.wake = [&] { ++wakes; };
  feed.set_watched(true);
  const std::string line(SharedMonitorFeed::kBytesMax / 4, 'x');
  for (int i = 0; i < 10; ++i) feed.add(line);
  const std::string lines = feed.take();
  CHECK(wakes == 1);
  CHECK(std::ranges::count(lines, '+') == 5);
  CHECK(lines.ends_with(" [0 0.0.0.0:0] \"... (6 more commands)\""));

  feed.add("for a monitor that has gone");
  CHECK(wakes == 2);
  feed.set_watched(false);
  CHECK(feed.take().empty());
}

}  // namespace
}  // namespace torc::shell
