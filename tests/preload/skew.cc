// Skew: preloaded into a program, it moves the wall clock that the program sees by the seconds that
// stand in the file $TORC_SKEW_FILE, and follows the file while the program runs. The monotonic
// clock stays right. It asks the kernel and allocates nothing, so it also works where an allocator
// asks for the time before libc is ready, as jemalloc does.
#include <fcntl.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

constexpr int64_t kNsPerSecond = 1'000'000'000;
constexpr int64_t kReadEveryNs = 100'000'000;
constexpr double kSecondsMax = 6e9;  // 190 years; nanoseconds since 1970 overflow in 2262

std::atomic<int64_t> skew_ns = 0;
std::atomic<int64_t> read_at_ns = 0;  // when the file was looked at last, by the monotonic clock

int64_t ask_kernel(clockid_t clock) {
  timespec at{};
  syscall(SYS_clock_gettime, clock, &at);
  return at.tv_sec * kNsPerSecond + at.tv_nsec;
}

int64_t read_skew() {
  const char* const path = std::getenv("TORC_SKEW_FILE");
  if (path == nullptr) return 0;
  const auto file = static_cast<int>(syscall(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC));
  if (file < 0) return 0;
  char text[32];
  const ssize_t size = syscall(SYS_read, file, text, sizeof text);
  syscall(SYS_close, file);
  double seconds = 0;
  if (size > 0) std::from_chars(text, text + size, seconds);
  seconds = std::clamp(seconds, -kSecondsMax, kSecondsMax);
  return static_cast<int64_t>(seconds * static_cast<double>(kNsPerSecond));
}

int64_t wall_ns(clockid_t clock) {
  const int64_t now_ns = ask_kernel(CLOCK_MONOTONIC);
  int64_t last_ns = read_at_ns;
  const bool is_due = last_ns == 0 || now_ns - last_ns >= kReadEveryNs;
  if (is_due && read_at_ns.compare_exchange_strong(last_ns, now_ns)) skew_ns = read_skew();
  return std::max<int64_t>(ask_kernel(clock) + skew_ns, 0);  // Linux has no time before 1970
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* at) noexcept {
  if (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE) {
    return static_cast<int>(syscall(SYS_clock_gettime, clock, at));
  }
  const int64_t ns = wall_ns(clock);
  *at = {.tv_sec = ns / kNsPerSecond, .tv_nsec = ns % kNsPerSecond};
  return 0;
}

int gettimeofday(timeval* at, void*) noexcept {
  const int64_t ns = wall_ns(CLOCK_REALTIME);
  *at = {.tv_sec = ns / kNsPerSecond, .tv_usec = ns % kNsPerSecond / 1000};
  return 0;
}

time_t time(time_t* at) noexcept {
  const time_t seconds = wall_ns(CLOCK_REALTIME) / kNsPerSecond;
  if (at != nullptr) *at = seconds;
  return seconds;
}

// The kernel compares the deadline with the true wall clock, so RocksDB's timer would spin or
// oversleep. A condition variable does not tell its clock: it is the one nearer to the deadline.
int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex, const timespec* at) {
  const int64_t now_ns = ask_kernel(CLOCK_MONOTONIC);
  const int64_t seen_ns = wall_ns(CLOCK_REALTIME);
  const auto seconds_from = [at](int64_t ns) { return std::abs(at->tv_sec - ns / kNsPerSecond); };
  timespec until = *at;
  if (seconds_from(seen_ns) < seconds_from(now_ns)) {
    const int64_t ns = at->tv_nsec + now_ns - seen_ns;
    const int64_t rest = (ns % kNsPerSecond + kNsPerSecond) % kNsPerSecond;
    until = {.tv_sec = at->tv_sec + (ns - rest) / kNsPerSecond, .tv_nsec = rest};
  }
  return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, &until);
}
}
