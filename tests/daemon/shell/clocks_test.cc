#include "daemon/shell/clocks.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <linux/sched.h>  // glibc before 2.36 lacks CLONE_NEWTIME
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include <string_view>
#include <thread>

namespace torc::shell::clocks_test {
namespace {

// For this process alone, the machine was suspended for an hour. REQUIRES: it has made a time
// namespace.
bool suspend_for_an_hour() {
  constexpr std::string_view kOffset = "boottime 3600 0";
  return write(open("/proc/self/timens_offsets", O_WRONLY), kOffset.data(), kOffset.size()) > 0 &&
         setns(open("/proc/self/ns/time_for_children", O_RDONLY), CLONE_NEWTIME) == 0;
}

TEST_CASE("clocks: the time of a suspend counts") {
  enum { kCounts, kStoodStill, kNotSuspended, kNoNamespace };
  const Instant before = monotonic_now();
  const pid_t child = fork();
  if (child == 0) {
    if (unshare(CLONE_NEWUSER | CLONE_NEWTIME) != 0) _exit(kNoNamespace);
    if (!suspend_for_an_hour()) _exit(kNotSuspended);
    _exit(monotonic_now() - before >= std::chrono::hours(1) ? kCounts : kStoodStill);
  }
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  REQUIRE(WIFEXITED(status));
  if (WEXITSTATUS(status) == kNoNamespace) {
    MESSAGE("skipped: no time namespace can be made here");
    return;
  }
  CHECK(WEXITSTATUS(status) == kCounts);
}

TEST_CASE("clocks: a pause in the middle of a turn counts") {
  TurnClock clock;
  const Instant before = clock.now().at;
  std::this_thread::sleep_for(2 * TurnClock::kAgeMax);
  CHECK(clock.now().at - before >= 2 * TurnClock::kAgeMax);
}

}  // namespace
}  // namespace torc::shell::clocks_test
