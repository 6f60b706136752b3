#include "membership/votes.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "membership/topology.h"

namespace torc::membership::votes_test {
namespace {

// Each letter is a member in the rack of that name, with its position as id, from 1.
pb::TopologyBody body_of(const std::string& racks) {
  pb::TopologyBody body;
  for (const char rack : racks) {
    pb::TopologyMember& member = *body.add_members();
    member.set_id(static_cast<uint64_t>(body.members_size()));
    member.set_rack(std::string(1, rack));
    member.set_role(pb::ACTIVE);
  }
  return body;
}

// As above, with '.' for a member without a vote.
std::string assigned(pb::TopologyBody& body, const std::set<NodeId>& down = {}) {
  assign_votes(body, [&down](NodeId id) { return down.contains(id); });
  std::string votes;
  for (const pb::TopologyMember& member : body.members())
    votes += is_voter(member) ? member.rack() : ".";
  return votes;
}

std::string assigned(const std::string& racks) {
  pb::TopologyBody body = body_of(racks);
  return assigned(body);
}

TEST_CASE("votes: only the largest of three racks or more has standbys") {
  CHECK(assigned("aaaa") == "aaaa");
  CHECK(assigned("aaaab") == "aaaab");
  CHECK(assigned("aabbcc") == "aabbcc");
  CHECK(assigned("aaaabbcc") == "aa..bbcc");
  CHECK(assigned("abcccc") == "abc...");
  CHECK(assigned("aaaabbbc") == "aaa.bbbc");
  CHECK(assigned("aabcd") == "aabcd");
}

TEST_CASE("votes: no rack of three or more gets half of them") {
  constexpr size_t kSizes = 8;
  for (size_t n = 0; n < kSizes * kSizes * kSizes * kSizes; ++n) {
    const std::string votes =
        assigned(std::string(1 + n % kSizes, 'a') + std::string(1 + n / kSizes % kSizes, 'b') +
                 std::string(1 + n / kSizes / kSizes % kSizes, 'c') +
                 std::string(n / kSizes / kSizes / kSizes, 'd'));
    const auto all = std::ssize(votes) - std::ranges::count(votes, '.');
    for (const char rack : {'a', 'b', 'c', 'd'})
      REQUIRE_MESSAGE(2 * std::ranges::count(votes, rack) < all, votes);
  }
}

TEST_CASE("votes: they go to members that run, and otherwise stay where they are") {
  pb::TopologyBody body = body_of("aaabc");
  CHECK(assigned(body, {NodeId{1}}) == ".a.bc");
  CHECK(assigned(body) == ".a.bc");
  CHECK(assigned(body, {NodeId{1}, NodeId{2}, NodeId{3}}) == ".a.bc");
}

TEST_CASE("votes: a rack that is only joining counts for the future voters alone") {
  pb::TopologyBody body = body_of("aaabc");
  body.mutable_members(4)->set_role(pb::JOINING);
  CHECK(assigned(body) == "aaab.");
  CHECK(future_voters(body) == std::set<NodeId>{{1}, {4}, {5}});
}

}  // namespace
}  // namespace torc::membership::votes_test
