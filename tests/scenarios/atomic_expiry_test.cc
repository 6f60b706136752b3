// What a read has found expired stays so, also for atomic commands that were under way.
#include <string>

#include "tests/scenarios/story.h"

namespace torc::sim {
namespace {

using std::chrono::seconds;

constexpr int kLocks = 9;  // each member leads some

node::AtomicRequest take_lock(int lock, pb::AtomicStep::Condition condition, int64_t ms) {
  node::AtomicRequest request{.key = "lock" + std::to_string(lock), .command = {}};
  pb::AtomicStep& step = *request.command.add_steps();
  step.set_kind(pb::AtomicStep::SET);
  step.set_condition(condition);
  step.set_value("mine");
  step.set_expires_in_ms(ms);
  return request;
}

// n1 is cut off while it renews locks: only its own disk has that. The others find them expired.
int locks_that_come_back(node::RuleSet rules) {
  Story story(ClusterOptions{.seed = 1, .rules = rules});
  story.form();
  for (int k = 0; k < kLocks; ++k)
    REQUIRE(story.call(0, take_lock(k, pb::AtomicStep::ABSENT, 3000)));
  story.isolate(0);
  for (int k = 0; k < kLocks; ++k) {
    story.submit(0, take_lock(k, pb::AtomicStep::PRESENT, 600'000), [](const node::Reply*) {});
  }
  story.run_for(seconds(20));
  for (int k = 0; k < kLocks; ++k) CHECK(story.read(1, "lock" + std::to_string(k)) == "(nothing)");
  story.heal_network();
  story.settle();
  story.isolate(2);  // so that every read hears n1
  story.run_for(seconds(20));
  int back = 0;
  for (int k = 0; k < kLocks; ++k) back += story.read(0, "lock" + std::to_string(k)) != "(nothing)";
  return back;
}

TEST_CASE("rules: an atomic renewal that few have would bring back what a read found expired") {
  CHECK(locks_that_come_back({}) == 0);
  CHECK(locks_that_come_back(node::RuleSet::all_but(node::Rule::kEndByLeader)) > 0);
}

}  // namespace
}  // namespace torc::sim
