// The checker of linearizability on histories written by hand, and on random ones of a key that
// behaves.
#include "tests/sim/linear_history.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "tests/sim/random.h"
#include "tests/sim/wall_clock.h"

namespace torc::sim::linear_history_test {
namespace {

using Step = pb::AtomicStep;

constexpr int64_t kSlackMs = 1000;

Step step(Step::Kind kind, std::string value = "", Step::Condition condition = Step::ALWAYS,
          std::string expected = "") {
  Step step;
  step.set_kind(kind);
  step.set_value(std::move(value));
  step.set_condition(condition);
  step.set_expected(std::move(expected));
  return step;
}

Step add(int64_t number) {
  Step step;
  step.set_kind(Step::ADD);
  step.set_number(number);
  return step;
}

// Commands of one step, and answers as a key in `before` gives them.
struct Story {
  LinearHistory history;
  Instant now{};

  LinearHistory::Id begin(const Step& step) {
    pb::AtomicCommand command;
    *command.add_steps() = step;
    steps.push_back(command);
    return history.begin(now += Duration(1000), command);
  }
  void end(LinearHistory::Id id, node::AtomicState before) {
    const pb::AtomicOutcome outcome = node::apply(steps[id], before, 0);
    history.end(id, now += Duration(1000), &outcome);
  }
  void run(const Step& step, const node::AtomicState& before = {}) { end(begin(step), before); }
  bool is_linear() {
    const LinearHistory::Finding finding = history.check(kSlackMs);
    CHECK_FALSE(finding.is_too_hard);
    return finding.violation.empty();
  }

  std::vector<pb::AtomicCommand> steps;
};

TEST_CASE("linear history: every increment counts once") {
  Story story;
  story.run(add(1));
  SUBCASE("as it should") {
    story.run(add(1), {"1"});
    story.run(step(Step::GET), {"2"});
    CHECK(story.is_linear());
  }
  SUBCASE("one is lost") {
    story.run(add(1));
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("one counts twice") {
    story.run(step(Step::GET), {"2"});
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("two that ran at once have one result") {
    const auto first = story.begin(add(1));
    const auto second = story.begin(add(1));
    story.end(first, {"1"});
    story.end(second, {"1"});
    CHECK_FALSE(story.is_linear());
  }
}

TEST_CASE("linear history: a command without an answer takes effect later, or never, but once") {
  Story story;
  story.run(add(1));
  story.begin(add(10));
  story.run(step(Step::GET), {"1"});
  SUBCASE("never") {
    story.run(add(1), {"1"});
    CHECK(story.is_linear());
  }
  SUBCASE("later") {
    story.run(add(1), {"11"});
    CHECK(story.is_linear());
  }
  SUBCASE("twice") {
    story.run(add(1), {"11"});
    story.run(step(Step::GET), {"22"});
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("and is undone") {
    story.run(add(1), {"11"});
    story.run(step(Step::GET), {"2"});
    CHECK_FALSE(story.is_linear());
  }
}

TEST_CASE("linear history: a refused command never takes effect") {
  Story story;
  story.history.refuse(story.begin(add(1)));
  story.run(step(Step::GET), {"1"});
  CHECK_FALSE(story.is_linear());
}

TEST_CASE("linear history: reads are up to date, and never go back") {
  Story story;
  story.run(step(Step::SET, "a"));
  const auto set = story.begin(step(Step::SET, "b"));
  SUBCASE("before the answer either value is right") {
    story.run(step(Step::GET), {"a"});
    story.run(step(Step::GET), {"b"});
    story.end(set, {"a"});
    CHECK(story.is_linear());
  }
  SUBCASE("a read goes back") {
    story.run(step(Step::GET), {"b"});
    story.run(step(Step::GET), {"a"});
    story.end(set, {"a"});
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("a read is stale") {
    story.end(set, {"a"});
    story.run(step(Step::GET), {"a"});
    CHECK_FALSE(story.is_linear());
  }
}

TEST_CASE("linear history: a lock has one holder") {
  Story story;
  story.run(step(Step::SET, "ann", Step::ABSENT));
  SUBCASE("held twice") {
    story.run(step(Step::SET, "bob", Step::ABSENT));
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("handed over") {
    story.run(step(Step::SET, "bob", Step::ABSENT), {"ann"});
    story.run(step(Step::DELETE, "", Step::EQUAL, "ann"), {"ann"});
    story.run(step(Step::SET, "bob", Step::ABSENT));
    CHECK(story.is_linear());
  }
  SUBCASE("released by another") {
    story.run(step(Step::DELETE, "", Step::EQUAL, "bob"), {"bob"});
    CHECK_FALSE(story.is_linear());
  }
}

TEST_CASE("linear history: a SET takes effect only once, also while it runs") {
  Story story;
  const auto set = story.begin(step(Step::SET, "5"));
  story.run(add(1), {"5"});
  story.run(step(Step::GET), {"5"});
  story.history.end(set, story.now, nullptr);
  CHECK_FALSE(story.is_linear());
}

TEST_CASE("linear history: a key is there until it expires") {
  Story story;
  const auto end = static_cast<uint64_t>(WallClock().ms(story.now) + 10'000);
  Step set = step(Step::SET, "a");
  set.set_expires_at_ms(static_cast<int64_t>(end));
  story.run(set);
  SUBCASE("gone in time") {
    story.now = Instant(std::chrono::seconds(12));
    story.run(step(Step::GET));
    CHECK(story.is_linear());
  }
  SUBCASE("at its end either") {
    story.now = Instant(std::chrono::seconds(10));
    story.run(step(Step::GET), {"a", end});
    story.run(step(Step::GET));
    CHECK(story.is_linear());
  }
  SUBCASE("but not back again") {
    story.now = Instant(std::chrono::seconds(10));
    story.run(step(Step::GET));
    story.run(step(Step::GET), {"a", end});
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("gone too early") {
    story.now = Instant(std::chrono::seconds(8));
    story.run(step(Step::GET));
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("gone too late") {
    story.now = Instant(std::chrono::seconds(12));
    story.run(step(Step::GET), {"a", end});
    CHECK_FALSE(story.is_linear());
  }
}

// A key that does what it is asked at one moment between call and answer.
LinearHistory random_history(uint64_t seed, size_t operations, size_t clients) {
  struct Client {
    std::optional<LinearHistory::Id> id;
    pb::AtomicCommand command;
    std::optional<pb::AtomicOutcome> outcome;
  };
  Random random(seed);
  LinearHistory history;
  node::AtomicState state;
  std::vector<Client> all(clients);
  uint64_t values = 0;
  for (Instant now{}; history.size() < operations; now += Duration(1000)) {
    Client& client = all[random.below(clients)];
    if (!client.id) {
      const std::string value = "v" + std::to_string(++values);
      const std::string held = state.value.value_or("");
      const Step choices[] = {step(Step::GET),
                              step(Step::SET, value),
                              step(Step::APPEND, value.substr(value.size() - 1)),
                              step(Step::SET, value, Step::ABSENT),
                              step(Step::SET, value, Step::EQUAL, held),
                              step(Step::DELETE, "", Step::EQUAL, held)};
      client = {};
      *client.command.add_steps() = choices[random.below(std::size(choices))];
      client.id = history.begin(now, client.command);
    } else if (!client.outcome) {
      // Some never take effect, and others without an answer.
      const bool is_lost = random.chance(20'000);
      if (!is_lost) client.outcome = node::apply(client.command, state, 0);
      if (is_lost || random.chance(20'000)) client.id.reset();
    } else {
      history.end(*client.id, now, &*client.outcome);
      client.id.reset();
    }
  }
  return history;
}

TEST_CASE("linear history: what a key that behaves answers to ten clients is linearizable") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    const LinearHistory::Finding finding = random_history(seed, 300, 10).check(kSlackMs);
    CHECK_FALSE(finding.is_too_hard);
    CHECK_MESSAGE(finding.violation.empty(), "seed " << seed << ": " << finding.violation);
  }
}

TEST_CASE("linear history: one wrong answer after three hundred commands is found") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    LinearHistory history = random_history(seed, 300, 4);
    pb::AtomicCommand get;
    *get.add_steps() = step(Step::GET);
    node::AtomicState state{"never written"};
    const pb::AtomicOutcome outcome = node::apply(get, state, 0);
    history.end(history.begin(Instant(std::chrono::hours(1)), get), Instant(std::chrono::hours(1)),
                &outcome);
    CHECK(history.check(kSlackMs).violation.find("'never written'") != std::string::npos);
  }
}

}  // namespace
}  // namespace torc::sim::linear_history_test
