#include "daemon/node/tracking/cached_keys.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

namespace torc::node::cached_keys_test {
namespace {

TEST_CASE("cached keys: they stay within their memory, and each leaves with its reader") {
  CachedKeys cached;
  std::set<std::string> left;
  for (uint32_t i = 1; i <= 1000; ++i) {
    cached.add(std::to_string(i) + std::string(1000, '.'), 2, i, i);
    while (const auto entry = cached.take_beyond(100'000)) {
      CHECK(entry->key.starts_with(std::to_string(entry->readers.at(0)) + "."));
      left.insert(entry->key);
    }
  }
  CHECK(cached.size() > 50);
  CHECK(cached.size() < 100);
  while (const auto entry = cached.take_expired(1000)) left.insert(entry->key);
  CHECK(left.size() == 1000);
  CHECK(!cached.take_beyond(0));
}

TEST_CASE("cached keys: the oldest stamp and the earliest expiry count") {
  CachedKeys cached;
  for (const char* key : {"a", "b"}) {
    cached.add(key, 6, 200, 1);
    cached.add(key, 4, 100, 2);
    cached.add(key, 8, 0, 1);
  }
  CHECK(!cached.take_older("a", 4));
  CHECK(cached.take_older("a", 6)->readers == std::vector<uint32_t>{1, 2});
  CHECK(!cached.take_expired(99));
  CHECK(cached.take_expired(100)->key == "b");
  CHECK(!cached.take_expired(200));
}

}  // namespace
}  // namespace torc::node::cached_keys_test
