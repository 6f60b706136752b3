// The checker of linearizability on histories written by hand, and on random ones of a key that
// behaves.
#include "tests/sim/linear_history.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "tests/sim/calls.h"
#include "tests/sim/random.h"
#include "tests/sim/wall_clock.h"

namespace torc::sim::linear_history_test {
namespace {

constexpr int64_t kSlackMs = 1000;

// Commands of one step, and answers as a key in `before` gives them.
struct Story {
  LinearHistory history;
  Instant now{};

  LinearHistory::Id begin(const Words& words) {
    steps.push_back(command_from({words}));
    return history.begin(now += Duration(1000), steps.back());
  }
  void end(LinearHistory::Id id, node::KeyState before) {
    const pb::StepListOutcome outcome = apply_to(before, steps[id]);
    history.end(id, now += Duration(1000), &outcome);
  }
  void run(const Words& words, const node::KeyState& before = {}) { end(begin(words), before); }
  bool is_linear() {
    const LinearHistory::Finding finding = history.check(kSlackMs);
    CHECK_FALSE(finding.is_too_hard);
    return finding.violation.empty();
  }

  std::vector<pb::StepList> steps;
};

TEST_CASE("linear history: every increment counts once") {
  Story story;
  story.run({"INCR", "k"});
  SUBCASE("as it should") {
    story.run({"INCR", "k"}, {"1"});
    story.run({"GET", "k"}, {"2"});
    CHECK(story.is_linear());
  }
  SUBCASE("one is lost") {
    story.run({"INCR", "k"});
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("one counts twice") {
    story.run({"GET", "k"}, {"2"});
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("two that ran at once have one result") {
    const auto first = story.begin({"INCR", "k"});
    const auto second = story.begin({"INCR", "k"});
    story.end(first, {"1"});
    story.end(second, {"1"});
    CHECK_FALSE(story.is_linear());
  }
}

TEST_CASE("linear history: a command without an answer takes effect later, or never, but once") {
  Story story;
  story.run({"INCR", "k"});
  story.begin({"INCRBY", "k", "10"});
  story.run({"GET", "k"}, {"1"});
  SUBCASE("never") {
    story.run({"INCR", "k"}, {"1"});
    CHECK(story.is_linear());
  }
  SUBCASE("later") {
    story.run({"INCR", "k"}, {"11"});
    CHECK(story.is_linear());
  }
  SUBCASE("twice") {
    story.run({"INCR", "k"}, {"11"});
    story.run({"GET", "k"}, {"22"});
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("and is undone") {
    story.run({"INCR", "k"}, {"11"});
    story.run({"GET", "k"}, {"2"});
    CHECK_FALSE(story.is_linear());
  }
}

TEST_CASE("linear history: a refused command never takes effect") {
  Story story;
  story.history.refuse(story.begin({"INCR", "k"}));
  story.run({"GET", "k"}, {"1"});
  CHECK_FALSE(story.is_linear());
}

TEST_CASE("linear history: reads are up to date, and never go back") {
  Story story;
  story.run({"SET", "k", "a"});
  const auto set = story.begin({"SET", "k", "b"});
  SUBCASE("before the answer either value is right") {
    story.run({"GET", "k"}, {"a"});
    story.run({"GET", "k"}, {"b"});
    story.end(set, {"a"});
    CHECK(story.is_linear());
  }
  SUBCASE("a read goes back") {
    story.run({"GET", "k"}, {"b"});
    story.run({"GET", "k"}, {"a"});
    story.end(set, {"a"});
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("a read is stale") {
    story.end(set, {"a"});
    story.run({"GET", "k"}, {"a"});
    CHECK_FALSE(story.is_linear());
  }
}

TEST_CASE("linear history: a lock has one holder") {
  Story story;
  story.run({"SETNX", "k", "ann"});
  SUBCASE("held twice") {
    story.run({"SETNX", "k", "bob"});
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("handed over") {
    story.run({"SETNX", "k", "bob"}, {"ann"});
    story.run({"DELIFEQ", "k", "ann"}, {"ann"});
    story.run({"SETNX", "k", "bob"});
    CHECK(story.is_linear());
  }
  SUBCASE("released by another") {
    story.run({"DELIFEQ", "k", "bob"}, {"bob"});
    CHECK_FALSE(story.is_linear());
  }
}

TEST_CASE("linear history: a SET takes effect only once, also while it runs") {
  Story story;
  const auto set = story.begin({"SET", "k", "5"});
  story.run({"INCR", "k"}, {"5"});
  story.run({"GET", "k"}, {"5"});
  story.history.end(set, story.now, nullptr);
  CHECK_FALSE(story.is_linear());
}

TEST_CASE("linear history: a key is there until it expires") {
  Story story;
  const auto end = static_cast<uint64_t>(WallClock().ms(story.now) + 10'000);
  story.run({"SET", "k", "a", "PXAT", std::to_string(end)});
  SUBCASE("gone in time") {
    story.now = Instant(std::chrono::seconds(12));
    story.run({"GET", "k"});
    CHECK(story.is_linear());
  }
  SUBCASE("at its end either") {
    story.now = Instant(std::chrono::seconds(10));
    story.run({"GET", "k"}, {"a", end});
    story.run({"GET", "k"});
    CHECK(story.is_linear());
  }
  SUBCASE("but not back again") {
    story.now = Instant(std::chrono::seconds(10));
    story.run({"GET", "k"});
    story.run({"GET", "k"}, {"a", end});
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("gone too early") {
    story.now = Instant(std::chrono::seconds(8));
    story.run({"GET", "k"});
    CHECK_FALSE(story.is_linear());
  }
  SUBCASE("gone too late") {
    story.now = Instant(std::chrono::seconds(12));
    story.run({"GET", "k"}, {"a", end});
    CHECK_FALSE(story.is_linear());
  }
}

// A key that does what it is asked at one moment between call and answer.
LinearHistory random_history(uint64_t seed, size_t operations, size_t clients) {
  struct Client {
    std::optional<LinearHistory::Id> id;
    pb::StepList command;
    std::optional<pb::StepListOutcome> outcome;
  };
  Random random(seed);
  LinearHistory history;
  node::KeyState state;
  std::vector<Client> all(clients);
  uint64_t values = 0;
  for (Instant now{}; history.size() < operations; now += Duration(1000)) {
    Client& client = all[random.below(clients)];
    if (!client.id) {
      const std::string value = "v" + std::to_string(++values);
      const std::string held = state.value.value_or("");
      const Words choices[] = {{"GET", "k"},
                               {"SET", "k", value},
                               {"APPEND", "k", value.substr(value.size() - 1)},
                               {"SETNX", "k", value},
                               {"SET", "k", value, "IFEQ", held},
                               {"DELIFEQ", "k", held}};
      client = {};
      client.command = command_from({choices[random.below(std::size(choices))]});
      client.id = history.begin(now, client.command);
    } else if (!client.outcome) {
      // Some never take effect, and others without an answer.
      const bool is_lost = random.chance(20'000);
      if (!is_lost) client.outcome = apply_to(state, client.command);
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
    const pb::StepList get = command_from({{"GET", "k"}});
    node::KeyState state{"never written"};
    const pb::StepListOutcome outcome = apply_to(state, get);
    history.end(history.begin(Instant(std::chrono::hours(1)), get), Instant(std::chrono::hours(1)),
                &outcome);
    CHECK(history.check(kSlackMs).violation.find("'never written'") != std::string::npos);
  }
}

}  // namespace
}  // namespace torc::sim::linear_history_test
