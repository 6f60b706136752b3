// The simulator's check of the order of pipelines: what it excuses, and what it does not.
#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "tests/scenarios/write_story.h"
#include "tests/sim/pipelines.h"
#include "tests/sim/simulation.h"

namespace torc::sim::pipeline_order_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kA = WriteStory::kA, kB = WriteStory::kB;

// X appends to "job" and then to "ready". C hears nothing of "job", so A and B hold that key.
class OrderStory : public WriteStory {
 public:
  explicit OrderStory(node::RuleSet rules = {}) : WriteStory(rules) {}

  // Only these owners get the store of "job", until the pipeline is finished.
  void begin_pipeline(const Members& reached = {}) {
    hold_if(kX, [reached](size_t owner, const Entry& entry) {
      const bool is_store = carries_record(entry.head.verb);
      return entry.key == "job" &&
             (is_store ? !std::ranges::contains(reached, owner) : owner == kC);
    });
    written_ = send(kX, {{.key = "job", .appended = "1"}, {.key = "ready", .appended = "2"}});
    run_for(milliseconds(100));
  }
  void restart(size_t i) {
    crash(i);
    start(i);
    run_for(milliseconds(500));
  }
  // Y reads "ready" and then "job", and cannot reach this owner.
  std::string look_without(size_t owner) {
    hold_all(kY, {owner});
    const std::string ready = await(send(kY, {{.key = "ready"}}));
    return ready + ", " + await(send(kY, {{.key = "job"}}));
  }
  std::string finish_pipeline() { return finish(kX, written_); }
  // What is wrong, or nothing.
  std::string check() {
    await(send(kZ, {{.key = "job"}}));
    await(send(kZ, {{.key = "ready"}}));
    CHECK_MESSAGE(verdict().clean(), verdict().message());
    return history_.check();
  }
  const PipelineFigures& figures() const { return figures_; }

 private:
  Answer send(size_t i, const std::vector<AppendHistory::Step>& steps) {
    std::vector<Pipelines::Command> commands;
    commands.reserve(steps.size());
    for (const AppendHistory::Step& step : steps)
      commands.push_back({.key = step.key, .lines = {step.words()}, .step = step});
    const Answer answer = std::make_shared<std::string>();
    pipelines_.send(i, commands, {}, [answer](const std::vector<Pipelines::Answer>& answers) {
      Answers heard;
      for (const Pipelines::Answer& one : answers)
        heard.push_back(one.words ? "[" + in_turn(*one.words) + "]" : "(error)");
      *answer = in_turn(heard);
    });
    return answer;
  }

  AppendHistory history_;
  PipelineFigures figures_;
  Pipelines pipelines_{*this, history_, figures_};
  Answer written_;
};

TEST_CASE(
    "pipeline order: an owner that restarts while the write is stuck to both others excuses it") {
  OrderStory story;
  story.begin_pipeline();
  story.restart(kB);
  CHECK(story.look_without(kA) == "[2], []");
  CHECK(story.finish_pipeline() == "[1], [1]");
  CHECK(story.check().empty());
  CHECK(story.figures().excused == 1);
  CHECK(story.figures().checked == 0);
}

TEST_CASE("pipeline order: no other restart excuses a wrong order") {
  OrderStory story(node::RuleSet::all_but(node::Rule::kReadsWait));
  SUBCASE("of a member that is no owner") {
    story.begin_pipeline();
    story.restart(WriteStory::kZ);
  }
  SUBCASE("of an owner, before the pipeline") {
    story.restart(kB);
    story.run_for(seconds(10));
    story.begin_pipeline();
  }
  SUBCASE("of an owner, when the write has reached another") {
    story.begin_pipeline({kA});
    story.restart(kB);
  }
  CHECK(story.look_without(kA) == "[2], []");
  CHECK(story.finish_pipeline() == "[1], [1]");
  CHECK(story.check().starts_with("no serial order"));
  CHECK(story.figures().excused == 0);
  CHECK(story.figures().checked == 1);
}

// A defect of torc, with all rules on: B forgets its hold, C never had one, and they are a
// majority. The manual's exception does not cover it, since the write has reached A.
TEST_CASE("pipeline order: the check finds a forgotten hold whose write has reached one owner") {
  OrderStory story;
  story.begin_pipeline({kA});
  story.restart(kB);
  CHECK(story.look_without(kA) == "[2], []");
  CHECK(story.finish_pipeline() == "[1], [1]");
  CHECK(story.check().starts_with("no serial order"));
}

TEST_CASE("pipeline order: random runs check it, also of commands that are sent again") {
  SimulationOptions options;
  options.time = seconds(10);
  options.transactions = true;
  PipelineFigures sums;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    const SimulationResult result = simulate(seed, options);
    CHECK_MESSAGE(result.outcome == Outcome::kClean, result.message);
    sums.add(result.figures.transactions.pipelines);
  }
  CHECK(sums.checked > 20 * (sums.excused + 1));
  CHECK(sums.sessions.returned > 0);
  CHECK(sums.sessions.large > 0);
  CHECK(sums.sessions.died > 0);
}

}  // namespace
}  // namespace torc::sim::pipeline_order_test
