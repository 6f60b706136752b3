// For each rule of transactions and of large collections (daemon/node/coordinator/README.md) a
// story, as in write_rule_test.cc.
#include <doctest/doctest.h>

#include <set>
#include <string>
#include <utility>

#include "storage/keys/placed_keys.h"
#include "tests/scenarios/transaction_story.h"

namespace torc::sim::transaction_rule_test {
namespace {

using node::Rule;
using node::Verb;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kA = WriteStory::kA, kB = WriteStory::kB;
constexpr size_t kX = WriteStory::kX, kY = WriteStory::kY, kZ = WriteStory::kZ;

// Above a majority it commits with its decision.
node::Request strict(node::Request request) {
  std::get<node::TransactionRequest>(request).level = {node::Level::kAll};
  return request;
}

bool is_intent_on_b(const Entry& entry) {
  return entry.head.verb == Verb::kIntend && entry.key == "b";
}

bool resolves_b(const Entry& entry) {
  return (entry.head.verb == Verb::kRewrite || entry.head.verb == Verb::kNotice) &&
         entry.key == "b";
}

TEST_CASE("transaction rules: one whose intent was refused would lose that write") {
  check_needed(Rule::kValidateWritten, {"4, 4 5, oldyx", "4, 4 4, oldy"}, [](WriteStory& story) {
    const auto late = stall(
        story, calls_on({"a", "b"}, {{"APPEND", "a", "x"}, {"APPEND", "b", "x"}}), is_intent_on_b);
    return Answers{story.run(kY, calls_on({"b"}, {{"APPEND", "b", "y"}})), story.finish(kX, late),
                   story.read(kZ, "b")};
  });
}

TEST_CASE("transaction rules: one would write after a key has changed that it has read before") {
  for (const Rule rule : {
           Rule::kValidateRead,
           Rule::kIntendRead,
       }) {
    check_needed(rule, {"OK, old, new OK", "OK, old, old OK"}, [rule](WriteStory& story) {
      const node::Request request = calls_on({"a", "b"}, {{"GET", "a"}, {"SET", "b", "new"}});
      const auto late =
          stall(story, rule == Rule::kIntendRead ? request : strict(request), is_intent_on_b);
      return Answers{story.set(kY, "a", "new"), story.read(kY, "b"), story.finish(kX, late)};
    });
  }
}

TEST_CASE("transaction rules: a read that passed an intent would miss what is acknowledged") {
  check_needed(Rule::kWaitForDecision, {"OK, new", "OK, old"}, [](WriteStory& story) {
    const auto done = stall(story, set_both("new"), resolves_b);
    return Answers{story.await(done), story.read(kY, "b")};
  });
}

TEST_CASE("transaction rules: one that was only taken for aborted would commit a half") {
  check_needed(Rule::kAbortIsWritten, {"old, OK, new, new", "old, OK, old, new"},
               [](WriteStory& story) {
                 const auto late = stall(story, strict(set_both("new")), [](const Entry& entry) {
                   return storage::is_decision_key(entry.key);
                 });
                 return Answers{story.read(kY, "a"), story.finish(kX, late), story.read(kZ, "a"),
                                story.read(kZ, "b")};
               });
}

TEST_CASE("transaction rules: an intent that outlived its decision would count as aborted") {
  check_needed(Rule::kKeepDecision, {"OK, new, new", "OK, new, old"}, [](WriteStory& story) {
    const std::string done = story.await(stall(story, set_both("new"), resolves_b));
    story.crash(kX);
    return Answers{done, story.read(kY, "a"), story.read(kY, "b")};
  });
}

TEST_CASE("transaction rules: a single look would see a half") {
  check_needed(Rule::kReadTwice, {"OK, new new", "OK, old new"}, [](WriteStory& story) {
    const auto late = stall(story, calls_on({"a", "b"}, {{"MGET", "a", "b"}}),
                            [](const Entry& entry) { return entry.key == "b"; });
    const std::string done = story.run(kY, set_both("new"));
    story.run_for(milliseconds(50));  // a look that meets an intent would go on with locks
    return Answers{done, story.finish(kX, late)};
  });
}

// ---- Large collections

// Enough for pages of their own, and for a checkpoint.
node::Request push_many(const std::string& element) {
  Words words{"RPUSH", "list"};
  words.insert(words.end(), 12, element);
  return calls_on({"list"}, {words});
}

node::Request read_place(int place) {
  return calls_on({"list"}, {{"LINDEX", "list", std::to_string(place)}});
}

TEST_CASE("page rules: a root that came before its pages could stay without them") {
  check_needed(Rule::kPagesFirst, {"nil", "UNAVAILABLE"}, [](WriteStory& story) {
    story.cut_short(kX, push_many("x"),
                    [](size_t, const Entry& entry) { return storage::is_page_key(entry.key); });
    return Answers{story.run(kY, read_place(0))};
  });
}

TEST_CASE("page rules: the checkpoint of a root that loses would overwrite that of the winner") {
  // A large root would travel as a parcel, which a story cannot hold.
  constexpr size_t kSmallBytesMax = 4096;
  const auto tell = [](WriteStory& story) {
    // One owner hears nothing of the root, and at most one stores it.
    const auto write = [&](node::Request request, size_t missed, std::optional<size_t> storer) {
      story.cut_short(kX, std::move(request), [=](size_t owner, const Entry& entry) {
        return entry.key == "list" &&
               (owner == missed || (carries_record(entry.head.verb) && owner != storer));
      });
    };
    const std::string length = story.run(kZ, push_many("z"));
    story.run_for(seconds(1));
    write(push_many("x"), kB, kA);
    write(push_many("y"), kA, kB);
    write(calls_on({"list"}, {{"RPUSH", "list", "x"}}), kB, kA);
    write(calls_on({"list"}, {{"RPUSH", "list", "y"}}), kA, std::nullopt);
    return Answers{length, story.run_without({kB}, kY, read_place(12))};
  };
  check_needed(Rule::kCheckpointAgreed, {"12, x", "12, UNAVAILABLE"}, tell,
               ClusterOptions().promise_slots, std::chrono::hours(1), kSmallBytesMax);
}

TEST_CASE("pages: a write whose root grows beyond a small record stores each page once") {
  WriteStory story;
  std::set<std::pair<std::string, node::RoundId>> rounds;
  std::set<std::string> pages;
  story.delay_if(kX, [&](size_t, const Entry& entry) {
    if (!storage::is_page_key(entry.key) || !carries_record(entry.head.verb)) return false;
    const std::string page = std::string(entry.key) + std::string(entry.record);
    pages.insert(page);
    rounds.emplace(page, node::RoundId{entry.head.round});
    return false;
  });
  for (int i = 0; i < 10; ++i) {
    story.run(kX, push_many("x"));
    story.run(kX, push_many("y"));
    story.run_for(seconds(1));
  }
  CHECK(pages.size() > 10);
  CHECK(rounds.size() == pages.size());
}

TEST_CASE("page rules: a root that came late would find its pages swept") {
  check_needed(
      Rule::kFenceGeneration, {"nil", "UNAVAILABLE"},
      [](WriteStory& story) {
        story.delay_if(kX, [](size_t, const Entry& entry) {
          return entry.key == "list" && carries_record(entry.head.verb);
        });
        story.begin(kX, push_many("x"));
        story.run_for(milliseconds(100));
        story.crash(kX);
        story.run_for(seconds(15));
        story.let_pass(kX);
        story.run_for(seconds(1));
        return Answers{story.run(kY, read_place(0))};
      },
      ClusterOptions().promise_slots, seconds(1));
}

}  // namespace
}  // namespace torc::sim::transaction_rule_test
