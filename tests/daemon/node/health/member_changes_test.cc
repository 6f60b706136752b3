#include "daemon/node/health/member_changes.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/fake_env.h"

namespace torc::node::member_changes_test {
namespace {

using Lines = std::vector<std::string>;

// The lines for a change, and then those for the end of its move.
Lines lines_of(const EpochChange& change, bool is_live) {
  const auto before = joined(*founded(), {2, 3, 4});
  const auto moving = view_of(next_epoch(*before, change));
  const auto liveness = [&](NodeId) { return is_live; };
  Lines lines = member_changes(before->topology(), moving->topology(), liveness);
  for (std::string& line :
       member_changes(moving->topology(), settled(moving)->topology(), liveness))
    lines.push_back(std::move(line));
  return lines;
}

TEST_CASE("member changes: a join, and a replacement") {
  EpochChange join;
  join.joins = {member(9)};
  CHECK(lines_of(join, true) == Lines{"n9 has joined the cluster, at " + peer_of(9).to_string()});
  EpochChange replace;
  replace.replaces = {member(9)};
  replace.replaces[0].set_name("n4");
  CHECK(lines_of(replace, false) == Lines{"n4 is being replaced",
                                          "n4 has joined the cluster, at " + peer_of(9).to_string(),
                                          "n4 was replaced"});
}

TEST_CASE("member changes: a live member leaves, a dead one is removed") {
  EpochChange leave;
  leave.steps.leaves = {"n4"};
  CHECK(lines_of(leave, true) == Lines{"n4 is leaving the cluster", "n4 has left the cluster"});
  EpochChange remove;
  remove.steps.removes = {"n4"};
  CHECK(lines_of(remove, false) == Lines{"n4 is being removed", "n4 was removed from the cluster"});
  remove.steps.removes = {"n3", "n4"};
  remove.steps.force = true;
  CHECK(lines_of(remove, false) == Lines{"n3 was removed from the cluster by force",
                                         "n4 was removed from the cluster by force"});
}

}  // namespace
}  // namespace torc::node::member_changes_test
