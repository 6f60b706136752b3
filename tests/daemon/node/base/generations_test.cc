#include "daemon/node/base/generations.h"

#include <doctest/doctest.h>

#include <ctime>
#include <functional>
#include <string>

#include "tests/daemon/same_hash.h"

namespace torc::node::generations_test {

TEST_CASE("generations: what was asked for lately stays, and the rest goes") {
  Generations<int> numbers(100);
  for (int i = 0; i < 1000; ++i) {
    numbers.put(std::to_string(i), i);
    REQUIRE(numbers.find("0") != nullptr);
  }
  CHECK(*numbers.find("950") == 950);
  CHECK(numbers.find("700") == nullptr);
  CHECK(numbers.take_forgot());
  CHECK_FALSE(numbers.take_forgot());
}

TEST_CASE("generations: keys that were chosen for the usual hash take no longer than others") {
  REQUIRE(std::hash<std::string>()(key_of_one_hash(1)) ==
          std::hash<std::string>()(key_of_one_hash(2)));
  Generations<int> numbers(100'000);
  const std::clock_t begin = std::clock();
  for (int i = 0; i < 100'000; ++i) numbers.put(key_of_one_hash(static_cast<uint64_t>(i)), i);
  CHECK((std::clock() - begin) / CLOCKS_PER_SEC < 3);  // else half a minute
  CHECK(*numbers.find(key_of_one_hash(7)) == 7);
}

TEST_CASE("generations: fewer long keys are kept than short ones") {
  constexpr size_t kYoungMax = 1000;
  constexpr size_t kKeyBytes = 100 * Generations<int>::kKeyBytesMean;
  Generations<int> numbers(kYoungMax);
  const auto key = [](int i) { return std::string(kKeyBytes, 'k') + std::to_string(i); };
  for (int i = 0; i < 100; ++i) numbers.put(key(i), i);
  size_t kept = 0;
  for (int i = 99; i >= 0; --i) kept += numbers.find(key(i)) != nullptr;
  CHECK(kept >= kYoungMax / 100);
  CHECK(kept <= 2 * kYoungMax / 100);
}

}  // namespace torc::node::generations_test
