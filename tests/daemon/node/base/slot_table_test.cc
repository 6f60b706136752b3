#include "daemon/node/base/util/slot_table.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

namespace torc::node::slot_table_test {
namespace {

TEST_CASE(
    "slot table: an id that was erased or renewed finds nothing, though its slot is used again") {
  SlotTable<std::string, 8> table;
  const auto first = table.insert("a");
  REQUIRE(table.find(first) != nullptr);
  CHECK(table.erase(first) == "a");
  CHECK(table.find(first) == nullptr);

  const auto second = table.insert("b");
  CHECK(table.slot_of(second) == table.slot_of(first));
  CHECK(table.find(first) == nullptr);
  CHECK(*table.find(second) == "b");
  CHECK(table.size() == 1);
  CHECK(table.find(0) == nullptr);
  CHECK(table.find(~uint64_t{0}) == nullptr);
}

TEST_CASE("slot table: ids stay below their limit, are never 0, and differ from use to use") {
  SlotTable<int, 4, 8> table(~uint64_t{0});
  uint64_t last = 0;
  for (int i = 0; i < 100; ++i) {
    const auto id = table.insert(i);
    CHECK(id != 0);
    CHECK(id < 256);
    CHECK(id != last);
    last = id;
    table.erase(id);
  }
}

TEST_CASE("slot table: values are visited by slot, and an erased one lets go of what it held") {
  SlotTable<std::shared_ptr<int>, 8> table;
  const auto held = std::make_shared<int>(7);
  const auto first = table.insert(held);
  table.insert(nullptr);
  CHECK(table.slots() == 2);
  CHECK(held.use_count() == 2);
  table.erase(first);
  CHECK(held.use_count() == 1);
  CHECK(table.at(table.slot_of(first)) == nullptr);
}

}  // namespace
}  // namespace torc::node::slot_table_test
