#include "daemon/shell/wake.h"

#include <doctest/doctest.h>

#include <atomic>
#include <thread>

namespace torc::shell::wake_test {
namespace {

TEST_CASE("wake: the loop runs after the last call of another thread") {
  constexpr int kCalls = 1000;
  uv_loop_t loop;
  uv_loop_init(&loop);
  {
    std::atomic<int> called = 0;
    int seen = 0;
    const Wake wake(&loop, [&] {
      seen = called;
      if (seen == kCalls) uv_stop(&loop);
    });
    std::thread other([&] {
      for (int i = 0; i < kCalls; ++i) {
        ++called;
        wake.notify();
      }
    });
    uv_run(&loop, UV_RUN_DEFAULT);
    other.join();
    CHECK(seen == kCalls);
  }
  uv_run(&loop, UV_RUN_DEFAULT);
  CHECK(uv_loop_close(&loop) == 0);
}

}  // namespace
}  // namespace torc::shell::wake_test
