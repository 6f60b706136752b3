#include "daemon/node/operators/hot_keys.h"

#include <doctest/doctest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace torc::node::hot_keys_test {
namespace {

constexpr Instant kStart{std::chrono::hours(1)};
constexpr Instant kSecondLater = kStart + std::chrono::seconds(1);

// 100,000 requests within a second: a fifth for "a:hot", a tenth for "b:warm", each other key once.
HotKeys after_skewed_load() {
  HotKeys keys;
  for (int i = 0; i < 100'000; ++i) {
    const std::string key = i % 5 == 0 ? "a:hot" : i % 10 == 1 ? "b:warm" : std::to_string(i);
    keys.note(key, 1, kStart + std::chrono::microseconds(i * 10));
  }
  return keys;
}

TEST_CASE("hot keys: the most used come first, with about their rates") {
  const HotKeysReply reply = after_skewed_load().reply_to({}, kSecondLater);
  REQUIRE(reply.keys.size() == 2);
  CHECK(reply.keys[0].first == "a:hot");
  CHECK(reply.keys[0].second > 15'000);
  CHECK(reply.keys[0].second < 22'000);
  CHECK(reply.keys[1].first == "b:warm");
}

TEST_CASE("hot keys: a user sees only those of its patterns") {
  const auto visible = std::make_shared<const std::vector<Glob>>(1, Glob("b:*"));
  const HotKeysReply reply = after_skewed_load().reply_to({visible}, kSecondLater);
  REQUIRE(reply.keys.size() == 1);
  CHECK(reply.keys[0].first == "b:warm");
}

TEST_CASE("hot keys: they are forgotten when the load has ended") {
  CHECK(after_skewed_load().reply_to({}, kStart + std::chrono::seconds(2)).keys.empty());
}

}  // namespace
}  // namespace torc::node::hot_keys_test
