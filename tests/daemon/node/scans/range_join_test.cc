#include "daemon/node/scans/range_join.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "storage/keys/key_codec.h"
#include "storage/records/record.h"

namespace torc::node::range_join_test {
namespace {

using Keys = std::vector<std::string>;

std::string head(uint64_t hlc, bool tombstone = false) {
  return storage::encode({.version = {hlc, NodeId{1}}, .tombstone = tombstone});
}

struct Fixture {
  Fixture() {
    for (int i = 0; i < 6; ++i) keys.push_back("key" + std::to_string(i));
    std::ranges::sort(keys, {}, [](const std::string& key) { return storage::position_of(key); });
    for (storage::ReadRangeResult& range : ranges) range.next = storage::kPositionsEnd;
  }

  Keys keys;  // in storage order
  std::vector<storage::ReadRangeResult> ranges{2};
};

TEST_CASE_FIXTURE(Fixture, "range join: the newest record of each key counts, whoever has it") {
  ranges[0].keys.add(keys[0], head(1));
  ranges[1].keys.add(keys[1], head(1));
  ranges[0].keys.add(keys[2], head(1));
  ranges[1].keys.add(keys[2], head(2, true));
  ranges[0].keys.add(keys[3], head(2));
  ranges[1].keys.add(keys[3], head(1, true));
  for (storage::ReadRangeResult& range : ranges) {
    range.keys.add(keys[4], head(1));
    range.keys.add(keys[5], head(1, true));
  }
  CHECK(join_ranges(ranges, {}, 1).keys == Keys{keys[0], keys[1], keys[3], keys[4]});
  CHECK(find_differences(ranges).keys == Keys{keys[0], keys[1], keys[2], keys[3]});
}

TEST_CASE_FIXTURE(Fixture, "range join: it ends where the shortest range does") {
  for (const std::string& key : keys) ranges[0].keys.add(key, head(1));
  ranges[1].keys.add(keys[1], head(1));
  SUBCASE("before a position") {
    ranges[1].next = storage::position_of(keys[2]);
    CHECK(join_ranges(ranges, {}, 1).cursor == ranges[1].next);
  }
  SUBCASE("behind a key") {
    ranges[1].is_cut = true;
    CHECK(join_ranges(ranges, {}, 1).after == keys[1]);
  }
  CHECK(join_ranges(ranges, {}, 1).keys == Keys{keys[0], keys[1]});
  CHECK(find_differences(ranges).keys == Keys{keys[0]});
}

}  // namespace
}  // namespace torc::node::range_join_test
