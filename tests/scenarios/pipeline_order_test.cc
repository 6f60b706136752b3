// The order of a pipeline whose owners restart, as the simulator's check of pipelines judges it.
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
    delay_if(kX, [reached](size_t owner, const Entry& entry) {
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
    delay_all(kY, {owner});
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

// B forgets its hold, C never had one, and they are a majority.
TEST_CASE("pipeline order: an owner that restarts would show a later command first") {
  for (const bool has_rule : {true, false}) {
    for (const WriteStory::Members& reached : {WriteStory::Members{}, WriteStory::Members{kA}}) {
      CAPTURE(has_rule);
      CAPTURE(reached.size());
      OrderStory story(has_rule ? node::RuleSet()
                                : node::RuleSet::all_but(node::Rule::kDoubtRestarted));
      story.begin_pipeline(reached);
      story.restart(kB);
      CHECK(story.look_without(kA) == "[2], []");
      // With the rule, the look has kept the store out, and the client is told so.
      CHECK(story.finish_pipeline() == (has_rule ? "(error), [1]" : "[1], [1]"));
      CHECK(story.check().starts_with("no serial order") == !has_rule);
    }
  }
}

TEST_CASE("pipeline order: a command does not run again once all its holders have restarted") {
  for (const int pause_ms : {0, 1000, 3000}) {
    CAPTURE(pause_ms);
    OrderStory story;
    story.begin_pipeline();
    story.restart(kA);
    story.restart(kB);
    story.run_for(milliseconds(pause_ms));
    CHECK(story.look_without(WriteStory::kZ) == "[2], []");
    CHECK(story.finish_pipeline() == "(error), [1]");
    CHECK(story.check().empty());
  }
}

TEST_CASE(
    "pipeline order: a restart makes a read write only while an owner is missing, and not for "
    "long") {
  OrderStory story;
  story.prepare("k", "v");
  const auto stores_of_read = [&](const WriteStory::Members& missing) {
    const uint64_t before = story.node(kB).metrics().replica_merges;
    CHECK(story.run_without(missing, WriteStory::kY, get_request("k")) == "v");
    story.run_for(milliseconds(100));
    return story.node(kB).metrics().replica_merges - before;
  };
  story.restart(kB);
  // An owner that happens to be late counts as missing.
  CHECK(std::min({stores_of_read({}), stores_of_read({}), stores_of_read({})}) == 0);
  CHECK(stores_of_read({kA}) == 1);
  story.run_for(seconds(5));
  CHECK(stores_of_read({kA}) == 0);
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
  CHECK(sums.checked > 20);
  CHECK(sums.sessions.returned > 0);
  CHECK(sums.sessions.large > 0);
  CHECK(sums.sessions.died > 0);
}

}  // namespace
}  // namespace torc::sim::pipeline_order_test
