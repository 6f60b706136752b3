#include "storage/keys/placed_keys.h"

#include <doctest/doctest.h>

#include <string>

namespace torc::storage::placed_keys_test {
namespace {

TEST_CASE("placed keys: a decision names its partition and its ballot") {
  const std::string key = decision_key(70'000, {9, NodeId{1}});
  CHECK(is_reserved(key));
  CHECK(is_decision_key(key));
  CHECK_FALSE(is_page_key(key));
  CHECK(named_partition(key) == 70'000);
  CHECK(key != decision_key(70'000, {9, NodeId{2}}));
  CHECK(key != decision_key(70'000, {10, NodeId{1}}));
}

TEST_CASE("placed keys: a page tells its generation") {
  for (const std::string name : {"", "list"}) {
    const Generation generation{5, UINT64_MAX, name};
    const std::string key = page_key(generation, 3);
    CHECK(is_page_key(key));
    CHECK_FALSE(is_decision_key(key));
    CHECK(named_partition(key) == 5);
    CHECK((generation_of_page(key) == generation));
    CHECK(key != page_key(generation, 4));
    CHECK(key.size() <= name.size() + kPlacedKeyBytes);
  }
}

TEST_CASE("placed keys: no other key names a partition") {
  const std::string page = page_key({5, 1, ""}, 3);
  CHECK_FALSE(named_partition("x" + page.substr(1)));
  CHECK_FALSE(named_partition(page.substr(0, page.size() - 1)));
  CHECK_FALSE(named_partition(std::string(kReservedPrefix) + std::string(40, 's')));
}

}  // namespace
}  // namespace torc::storage::placed_keys_test
