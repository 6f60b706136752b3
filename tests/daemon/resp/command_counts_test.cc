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
      last_command = session.command_of(running.id);
      session.on_reply(running.id, *std::move(running.reply));
      if (session.wants_bytes()) session.resume();
    }
  }
  const CommandCount& of(std::string_view name) { return counts.at(number_of(name)); }
  static size_t number_of(std::string_view name) {
    const Command* found = find_command(name);
    return found == nullptr ? 0 : static_cast<size_t>(found - commands().data()) + 1;
  }
  size_t last_command = 0;
};

TEST_CASE("command counts: answers, errors, hits and misses, each under its command") {
  CountedTalk talk;
  talk.say({"SET", "a", "1"});
  talk.say({"GET", "a"});
  CHECK(talk.last_command == CountedTalk::number_of("GET"));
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

}  // namespace
}  // namespace torc::resp::command_counts_test
