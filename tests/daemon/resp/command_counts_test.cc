#include "daemon/resp/command_counts.h"

#include <doctest/doctest.h>

#include <string>

#include "daemon/resp/commands.h"
#include "tests/daemon/resp/fixture.h"

namespace torc::resp::command_counts_test {
namespace {

struct CountedTalk {
  CommandCounts counts{};
  FakeNode node;
  Budget budget;
  Session session{{.id = 5, .remote = "", .local = "", .version = ""}, {}, node, budget, &counts};

  void say(std::initializer_list<std::string_view> arguments) {
    session.on_bytes(command(arguments));
    while (!node.running.empty()) {
      FakeNode::Running running = node.take(node.running.size() - 1);
      session.on_reply(running.id, *std::move(running.reply));
      if (session.wants_bytes()) session.resume();
    }
  }
  const CommandCount& of(std::string_view name) { return counts.at(number_of(name)); }
  static size_t number_of(std::string_view name) {
    const Command* found = find_command(name);
    return found == nullptr ? 0 : static_cast<size_t>(found - commands().data()) + 1;
  }
};

TEST_CASE("command counts: errors by their first word, which is never a value or one too many") {
  CommandCount count;
  for (const char* const error : {"-OOM full\r\n", "-OOM\r\n", "-alice@example.org\r\n", "-\r\n"})
    count.add(error, {});
  CHECK(count.errors_by_word == ErrorCounts{{"OOM", 2}, {"other", 2}});
  for (size_t letters = 1; letters <= kErrorWordsMax; ++letters)
    count.add("-" + std::string(letters, 'A') + "\r\n", {});
  count.add("-OOM\r\n", {});
  CHECK(count.errors_by_word.size() == kErrorWordsMax);
  CHECK(count.errors_by_word["other"] == 4);
  CHECK(count.errors_by_word["OOM"] == 3);
}

TEST_CASE("command counts: answers, errors, hits and misses, each under its command") {
  CountedTalk talk;
  talk.say({"SET", "a", "1"});
  talk.say({"GET", "a"});
  talk.say({"GET", "absent"});
  talk.say({"GET"});
  CHECK(talk.of("SET").requests == 1);
  CHECK(talk.of("SET").hits + talk.of("SET").misses == 0);
  CHECK(talk.of("GET").requests == 3);
  CHECK(talk.of("GET").errors == 1);
  CHECK(talk.of("GET").hits == 1);
  CHECK(talk.of("GET").misses == 1);

  // One command, a hit or miss for each key.
  SUBCASE("at one moment") {}
  SUBCASE("key by key") {
    talk.node.refuse_transactions();
  }
  talk.say({"EXISTS", "a", "absent", "a"});
  CHECK(talk.of("EXISTS").hits == 2);
  CHECK(talk.of("EXISTS").misses == 1);
  talk.say({"SET", "a", "\r\n$-1\r\n"});
  talk.say({"MGET", "a", "absent", "a"});
  CHECK(talk.of("MGET").requests == 1);
  CHECK(talk.of("MGET").hits == 2);
  CHECK(talk.of("MGET").misses == 1);

  talk.say({"PING"});
  CHECK(talk.of("PING").requests == 1);
  talk.say({"NONSENSE"});
  CHECK(talk.of("NONSENSE").requests == 1);
  CHECK(talk.of("NONSENSE").errors == 1);
}

TEST_CASE("command counts: an error that comes from the value counts too") {
  CountedTalk talk;
  talk.say({"SET", "a", "text"});
  talk.say({"INCR", "a"});
  talk.say({"HGET", "a", "field"});
  CHECK(talk.of("INCR").errors == 1);
  CHECK(talk.of("HGET").errors == 1);
}

TEST_CASE("command counts: a key whose request fails makes its command fail, once") {
  CountedTalk talk;
  talk.say({"TORC.CONSISTENCY"});
  talk.node.broken["bad"] = {node::ErrorReply::kTimeout, "outcome unknown"};
  talk.say({"GET", "bad"});
  CHECK(talk.of("GET").errors == 1);
  CHECK(talk.of("GET").misses == 0);
  talk.say({"MGET", "bad", "worse"});
  CHECK(talk.of("MGET").requests == 1);
  CHECK(talk.of("MGET").errors == 1);
}

TEST_CASE("command counts: every command on data is a read or a write") {
  CountedTalk talk;
  talk.say({"HSET", "h", "field", "v"});
  talk.say({"LPUSH", "l", "job"});
  talk.say({"BRPOP", "l", "1"});
  talk.say({"EVAL", "return 1", "0"});
  talk.say({"PUBLISH", "channel", "news"});
  talk.say({"MSET", "a", "1", "b", "2"});
  talk.say({"MULTI"});
  talk.say({"INCR", "a"});
  talk.say({"EXEC"});
  talk.say({"HGET", "h", "field"});
  talk.say({"SCAN", "0"});
  // A monitor does not see itself.
  talk.say({"INFO"});
  talk.say({"TORC.STATUS"});
  talk.say({"NONSENSE"});
  const CommandTotals totals = totals_of(talk.counts);
  CHECK(totals.writes.requests == 7);
  CHECK(totals.reads.requests == 2);
  CHECK(totals.all.requests == 14);
}

TEST_CASE("command counts: an error counts by its code, whatever has given it") {
  CountedTalk talk;
  talk.node.broken["late"] = {node::ErrorReply::kTimeout, "outcome unknown"};
  talk.node.broken["away"] = {node::ErrorReply::kUnavailable, "no quorum"};
  talk.say({"LPUSH", "late", "job"});
  talk.say({"HSET", "away", "field", "v"});
  talk.say({"GET"});
  SUBCASE("at one moment") {}
  SUBCASE("key by key") {
    talk.node.refuse_transactions();
  }
  talk.say({"MGET", "a", "away"});
  talk.counts.front().add("-LOADING this daemon is starting\r\n", {});
  const CommandCount all = totals_of(talk.counts).all;
  CHECK(all.errors == 5);
  CHECK(all.unavailable == 3);
  CHECK(all.timeouts == 1);
}

}  // namespace
}  // namespace torc::resp::command_counts_test
