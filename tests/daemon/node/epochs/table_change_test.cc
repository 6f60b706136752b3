#include "daemon/node/epochs/table_change.h"
#include "daemon/node/identity/doubles.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::table_change_test {
namespace {

constexpr uint64_t kFirst = 0x1111111100000000;
constexpr uint64_t kSecond = 0x2222222200000000;

pb::TopologyMember named(const std::string& name, uint64_t id, pb::MemberRole role) {
  pb::TopologyMember member;
  member.set_name(name);
  member.set_id(id);
  member.set_role(role);
  return member;
}

// The names of two members that have the same one, once that is settled.
std::pair<std::string, std::string> renamed(const std::string& name, pb::MemberRole first,
                                            pb::MemberRole second) {
  pb::TopologyBody body;
  *body.add_members() = named(name, kFirst, first);
  *body.add_members() = named(name, kSecond, second);
  rename_doubles(body);
  return {body.members(0).name(), body.members(1).name()};
}

TEST_CASE("table change: of two members of one name the one that goes gets another") {
  using Names = std::pair<std::string, std::string>;
  CHECK(renamed("n3", pb::LEAVING, pb::ACTIVE) == Names{"n3-11111111", "n3"});
  CHECK(renamed("n3", pb::ACTIVE, pb::LEAVING) == Names{"n3", "n3-22222222"});
  CHECK(renamed("n3", pb::LEAVING, pb::LEAVING) == Names{"n3", "n3-22222222"});
  // One that only joins is not in the same table yet.
  CHECK(renamed("n3", pb::LEAVING, pb::JOINING) == Names{"n3", "n3"});
  const std::string longest(255, 'n');
  CHECK(renamed(longest, pb::LEAVING, pb::ACTIVE) ==
        Names{std::string(246, 'n') + "-11111111", longest});
}

TEST_CASE("table change: a table can be given other epochs and stays the same") {
  const auto view = joined(*founded(), {2});
  const auto ring = stamped(view->ring(), [](uint32_t partition) { return 100 + partition; });
  CHECK(ring.placement_digest() == view->ring().placement_digest());
  for (uint32_t partition = 0; partition < 64; ++partition) {
    CHECK(ring.changed_at(partition) == 100 + partition);
  }
}

TEST_CASE("table change: an order of owners that differs moves nothing") {
  const auto view = joined(*founded(), {2, 3});
  const placement::RingSnapshot& ring = view->ring();
  std::vector<placement::MemberIndex> owners;
  for (uint32_t partition = 0; partition < 64; ++partition) {
    const auto row = ring.owners(partition);
    owners.insert(owners.end(), row.rbegin(), row.rend());
  }
  const placement::RingSnapshot turned(64, 3, ring.members(), owners, std::vector<uint8_t>(64, 3),
                                       std::vector<uint64_t>(64, 9));
  const TableChange change(*view, view->topology().next_body(), turned);
  CHECK(!change.moves_data());
  CHECK(change.target().placement_digest() == turned.placement_digest());
  CHECK(change.target().changed_at(17) == view->changed_at(17));
}

}  // namespace
}  // namespace torc::node::table_change_test
