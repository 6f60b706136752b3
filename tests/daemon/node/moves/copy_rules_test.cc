#include "daemon/node/moves/copy_rules.h"

#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <algorithm>
#include <string>

#include "daemon/node/base/state/owners.h"
#include "membership/topology.h"

namespace torc::node::copy_rules_test {
namespace {

// Members are digits: "123".
std::vector<NodeId> members(const std::string& digits) {
  std::vector<NodeId> ids;
  for (const char digit : digits) ids.push_back({static_cast<uint64_t>(digit - '0')});
  return ids;
}
std::string digits(const std::vector<NodeId>& ids) {
  std::string text;
  for (const NodeId id : ids) text += std::to_string(id.value);
  return text;
}

TEST_CASE("copy rules: who copies, in whose place, and from whom") {
  struct Row {
    const char* what;
    const char* from;
    const char* to;
    uint64_t member;
    const char* copied_from;
    const char* living;
    uint64_t replaces;
    const char* wanted;
  };
  const Row rows[] = {
      {"a newcomer copies from the one it replaces", "123", "124", 4, "", "123", 3, "3"},
      {"and is whole with that", "123", "124", 4, "3", "123", 3, ""},
      {"who stays copies nothing", "123", "124", 1, "", "123", 0, ""},
      {"who goes copies nothing", "123", "124", 3, "", "123", 0, ""},
      {"two newcomers take two places, in order", "123", "415", 4, "", "123", 2, "2"},
      {"the second the second", "123", "415", 5, "", "123", 3, "3"},
      {"a dead one is replaced from a read quorum", "123", "124", 4, "", "12", 3, "12"},
      {"of which one is copied already", "123", "124", 4, "1", "12", 3, "2"},
      {"and is whole with both", "123", "124", 4, "12", "12", 3, ""},
      {"it may come back", "123", "124", 4, "1", "123", 3, "3"},
      {"without a quorum those who live are a beginning", "123", "124", 4, "", "1", 3, "1"},
      {"and the rest waits", "123", "124", 4, "1", "1", 3, ""},

      {"the first copies of a lone owner", "1", "123", 2, "", "1", 0, "1"},
      {"which has its own", "1", "123", 1, "", "1", 0, ""},
      {"more copies come from a read quorum", "123", "12345", 4, "", "123", 0, "12"},
      {"of any of them", "123", "12345", 5, "", "23", 0, "23"},

      {"with fewer copies all who stay merge, and count themselves", "12345", "123", 1, "", "12345",
       0, "23"},
      {"whoever lives", "12345", "123", 2, "", "245", 0, "45"},
      {"until they have a read quorum", "12345", "123", 1, "24", "12345", 0, ""},
      {"who goes merges nothing", "12345", "123", 5, "", "12345", 0, ""},
      {"the last owner needs one other", "123", "1", 1, "", "123", 0, "2"},
      {"a newcomer among fewer needs a whole quorum", "123", "14", 4, "", "123", 0, "12"},

      {"of two owners each holds everything", "12", "13", 3, "", "12", 2, "2"},
      {"so the other will do", "12", "13", 3, "", "1", 2, "1"},
      {"and who stays alone has it all", "12", "1", 1, "", "12", 0, ""},
  };
  for (const Row& row : rows) {
    CAPTURE(row.what);
    const auto from = members(row.from);
    const auto to = members(row.to);
    const Move move{from, to};
    const NodeId member{row.member};
    const auto copied = members(row.copied_from);
    CHECK(replaced_by(move, member) == NodeId{row.replaces});
    CHECK(digits(sources_wanted(move, member, copied, members(row.living),
                                read_quorum(from.size()))) == row.wanted);
  }
}

TEST_CASE("copy rules: a whole copy holds what any write quorum of the old owners has stored") {
  CHECK(rc::check([] {
    const auto any_owners = [] {
      const auto all = members("12345678");
      std::vector<NodeId> owners;
      const auto count = *rc::gen::inRange<size_t>(1, 6);
      while (owners.size() < count) {
        const NodeId id = *rc::gen::elementOf(all);
        if (std::ranges::find(owners, id) == owners.end()) owners.push_back(id);
      }
      return owners;
    };
    const auto contains = [](const std::vector<NodeId>& ids, NodeId id) {
      return std::ranges::find(ids, id) != ids.end();
    };
    const auto from = any_owners();
    const auto to = any_owners();
    const Move move{from, to};
    const size_t quorum = read_quorum(from.size());
    const NodeId member = *rc::gen::elementOf(to);
    if (!must_copy(move, member)) {
      RC_ASSERT(contains(from, member));
      return;
    }
    // It copies what is wanted while others come and go; all live in the end.
    std::vector<NodeId> copied;
    for (int round = 0; !is_copied(move, member, copied, quorum); ++round) {
      std::vector<NodeId> living;
      for (const NodeId owner : from) {
        if (round > 20 || *rc::gen::arbitrary<bool>()) living.push_back(owner);
      }
      const auto wanted = sources_wanted(move, member, copied, living, quorum);
      for (const NodeId source : wanted) RC_ASSERT(contains(living, source) && source != member);
      RC_ASSERT(round <= 20 || !wanted.empty());
      if (!wanted.empty()) copied.push_back(wanted.front());
    }
    RC_ASSERT(sources_wanted(move, member, copied, from, quorum).empty());

    // Of each place there is either the holder's copy, or one of every majority.
    const NodeId replaced = replaced_by(move, member);
    if (replaced && contains(copied, replaced)) return;
    size_t held = 0;
    for (const NodeId owner : from) held += owner == member || contains(copied, owner);
    RC_ASSERT(held + membership::majority_of(from.size()) > from.size());
  }));
}

TEST_CASE("copy rules: a partition that lacks owners is merged from a majority of those left") {
  CHECK(sources_needed(2, 2, 2) == 1);
  CHECK(sources_needed(2, 2, 3) == 2);
  CHECK(sources_needed(2, 1, 3) == 1);  // the other one is being replaced
  CHECK(sources_needed(1, 0, 3) == 1);
  CHECK(sources_needed(4, 4, 5) == 3);
}

TEST_CASE("copy rules: before copies are dropped, every owner that can is asked") {
  const auto left_out = [](const char* to, const char* copied_from, const char* able) {
    return digits(
        sources_left_out({members("123"), members(to)}, {1}, members(copied_from), members(able)));
  };
  CHECK(left_out("1", "", "23") == "23");
  CHECK(left_out("1", "2", "3") == "3");  // a source that has died since stands in for no other
  CHECK(left_out("1", "2", "2").empty());
  CHECK(left_out("2", "", "23").empty());
  CHECK(left_out("124", "", "23").empty());
}

}  // namespace
}  // namespace torc::node::copy_rules_test
