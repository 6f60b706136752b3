#include "daemon/node/base/state/partition_set.h"

#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <set>

namespace torc::node::partition_set_test {
namespace {

TEST_CASE("partition set: it holds what was put in, and its bytes make the same set") {
  CHECK(rc::check([] {
    const auto partitions = *rc::gen::inRange<uint32_t>(1, 70);
    const auto any = rc::gen::container<std::set<uint32_t>>(rc::gen::inRange(0u, partitions));
    const std::set<uint32_t> model = *any;
    PartitionSet set(partitions);
    for (const uint32_t partition : model) set.insert(partition);
    RC_ASSERT(set.size() == model.size());
    RC_ASSERT(set.empty() == model.empty());
    RC_ASSERT(set.partitions() == std::vector<uint32_t>(model.begin(), model.end()));
    for (uint32_t partition = 0; partition < partitions; ++partition) {
      RC_ASSERT(set.contains(partition) == model.contains(partition));
    }
    RC_ASSERT(PartitionSet(set.bytes(), partitions) == set);

    std::set<uint32_t> both = *any;
    PartitionSet others(partitions);
    for (const uint32_t partition : both) others.insert(partition);
    set.insert(others);
    both.insert(model.begin(), model.end());
    RC_ASSERT(set.partitions() == std::vector<uint32_t>(both.begin(), both.end()));
  }));
}

TEST_CASE("partition set: bytes of another size are cut to the partitions there are") {
  const std::string all(4, '\xff');
  CHECK(PartitionSet(all, 16).size() == 16);
  CHECK(PartitionSet(all, 4).partitions() == std::vector<uint32_t>{0, 1, 2, 3});
  CHECK(PartitionSet("\x01", 64).partitions() == std::vector<uint32_t>{0});
  CHECK(PartitionSet("\x01", 64).bytes().size() == 8);
  CHECK(PartitionSet("", 64).empty());
}

TEST_CASE("partition set: it does not contain what is beyond it") {
  CHECK(!PartitionSet().contains(0));
  CHECK(!PartitionSet("\xff", 8).contains(8));
}

}  // namespace
}  // namespace torc::node::partition_set_test
