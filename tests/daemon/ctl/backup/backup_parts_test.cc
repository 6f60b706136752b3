#include "daemon/ctl/backup/backup_parts.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace torc::ctl::backup_parts_test {
namespace {

using Names = std::vector<std::string>;

// Four members; the partitions belong to n1 n2 n3, and to n2 n3 n4.
placement::RingSnapshot two_partitions() {
  return {2, 3, {"n1", "n2", "n3", "n4"}, {0, 1, 2, 1, 2, 3}, {3, 3}, {1, 1}};
}

bool is_whole(const std::string& /*backup*/) {
  return true;
}

TEST_CASE("backup parts: enough are those that leave no majority of a key's owners out") {
  const auto ring = two_partitions();
  CHECK(missing_parts(ring, Names{"n1", "n2", "n3", "n4"}).empty());
  CHECK(missing_parts(ring, Names{"n2", "n3"}).empty());
  CHECK(missing_parts(ring, Names{"n1", "n2", "n4"}).empty());
  CHECK(missing_parts(ring, Names{"n1", "n4", "n5"}) == "n2, n3");
  CHECK(missing_parts(ring, Names{"n1", "n2"}) == "n3, n4");
  CHECK(missing_parts(ring, {}) == "n1, n2, n3, n4");
}

TEST_CASE("backup parts: of two owners each one has every write, of one it is the one") {
  const placement::RingSnapshot two(1, 2, {"n1", "n2"}, {0, 1}, {2}, {1});
  CHECK(missing_parts(two, Names{"n2"}).empty());
  CHECK(missing_parts(two, {}) == "n1, n2");
  const placement::RingSnapshot one(1, 1, {"n1"}, {0}, {1}, {1});
  CHECK(missing_parts(one, Names{"n2"}) == "n1");
}

TEST_CASE("backup parts: only backups that are named after their time grow old") {
  CHECK(backup_name(0) == "1970-01-01T00-00-00Z");
  const Names names{"before-upgrade",       "2026-01-02T03-04-05Z", "2026-01-01T03-04-05Z",
                    "2026-01-03T03-04-05Z", "2026-01-03T03-04-05Z", "2026-01-03"};
  const std::string made = "2026-02-01T00-00-00Z";
  CHECK(outdated_backups(names, 1, made, is_whole) ==
        Names{"2026-01-02T03-04-05Z", "2026-01-01T03-04-05Z"});
  CHECK(outdated_backups(names, 3, made, is_whole).empty());
  CHECK(outdated_backups({}, 3, made, is_whole).empty());
}

TEST_CASE("backup parts: one that is named after a later time than now takes no place, and stays") {
  const std::string made = "2026-01-02T03-04-05Z";
  const Names names{"2031-01-01T00-00-00Z", made, "2026-01-01T03-04-05Z"};
  CHECK(outdated_backups(names, 1, made, is_whole) == Names{"2026-01-01T03-04-05Z"});
  CHECK(outdated_backups(names, 2, made, is_whole).empty());
}

TEST_CASE("backup parts: one that lacks parts takes no place, and goes with the older ones") {
  const Names names{"2026-01-04T00-00-00Z", "2026-01-03T00-00-00Z", "2026-01-02T00-00-00Z",
                    "2026-01-01T00-00-00Z"};
  const auto is_even = [&](const std::string& name) {
    return name == names[0] || name == names[2];
  };
  CHECK(outdated_backups(names, 2, names[0], is_even) == Names{names[3]});
  CHECK(outdated_backups(names, 3, names[0], is_even).empty());
}

}  // namespace
}  // namespace torc::ctl::backup_parts_test
