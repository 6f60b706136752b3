#include "daemon/node/base/runtime/fiber.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <thread>

namespace torc::node::fiber_test {
namespace {

TEST_CASE("fiber: each goes on where it has paused, and can begin anew") {
  std::string log;
  const auto count = [&log](Fiber& self, char name) {
    for (const char step : std::string("12")) {
      log += {name, step};
      self.pause();
    }
  };
  Fiber a([&] { count(a, 'a'); });
  Fiber b([&] { count(b, 'b'); });
  for (Fiber* const fiber : {&a, &b, &b, &a}) fiber->resume();
  CHECK(a.is_paused());
  for (Fiber* const fiber : {&a, &b}) fiber->resume();
  CHECK_FALSE(a.is_paused());
  for (int i = 0; i < 3; ++i) a.resume();
  CHECK(log == "a1b1b2a2a1a2");
}

TEST_CASE("fiber: another thread can end it, which destroys its locals") {
  const auto held = std::make_shared<int>();
  Fiber fiber([&] {
    const std::shared_ptr<int> copy = held;  // NOLINT(performance-unnecessary-copy-initialization)
    fiber.pause();
  });
  std::thread([&] { fiber.resume(); }).join();
  CHECK(held.use_count() == 2);
  fiber.resume();
  CHECK(held.use_count() == 1);
}

}  // namespace
}  // namespace torc::node::fiber_test
