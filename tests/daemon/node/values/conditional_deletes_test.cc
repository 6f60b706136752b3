// Of DELEX, XDELEX, XACKDEL and SET IFNE, what the comparison with Redis 8 in
// tests/integration/redis_versions_test cannot show: errors, and answers in which Valkey differs.
#include <doctest/doctest.h>

#include <iterator>
#include <sstream>
#include <string>

#include "tests/sim/calls.h"

namespace torc::node::conditional_deletes_test {
namespace {

struct OneKey {
  // Returns the error, or each word of the reply and a blank.
  std::string run(const std::string& line) {
    std::istringstream text(line);
    const sim::Words words(std::istream_iterator<std::string>(text), {});
    const pb::StepOutcome outcome = sim::apply_to(state, sim::command_from({words})).steps(0);
    std::string reply = outcome.error();
    for (const std::string& word : sim::words_in(outcome.value())) reply += word + " ";
    return reply;
  }

  KeyState state{};
};

TEST_CASE("conditional deletes: a wrong condition or type changes nothing") {
  OneKey one{{"v"}};
  for (const char* line : {"DELEX k IF v", "SET k w IFNE", "SET k w IFNE a IFEQ v",
                           "SET k w XX IFNE a", "MSETEX 1 k w IFNE a"}) {
    CHECK(one.run(line) == "ERR syntax error");
  }
  CHECK(one.run("DELEX k IFEQ").starts_with("ERR wrong number of arguments"));
  CHECK(one.run("XDELEX k IDS 1 1-1").starts_with("WRONGTYPE"));
  CHECK(one.state.value == "v");

  OneKey list;
  list.run("RPUSH k a");
  for (const char* line : {"DELEX k IFEQ a", "DELEX k IFNE a", "SET k v IFNE a"})
    CHECK(list.run(line).starts_with("WRONGTYPE"));
  CHECK(list.run("DELEX k") == "1 ");
}

TEST_CASE("conditional deletes: wrong words leave all entries of a stream") {
  OneKey one;
  one.run("XADD k 1-1 f v");
  one.run("XGROUP CREATE k g 0");
  one.run("XREADGROUP GROUP g ann STREAMS k >");
  const KeyState before = one.state;
  for (const std::string command : {"XDELEX k ", "XACKDEL k g "}) {
    for (const char* words : {"IDS 2 1-1", "IDS 1 1-1 2-1", "ACKED DELREF IDS 1 1-1", "ACKED x IDS",
                              "ACKED IDS 1 1-1 DELREF", "IDS 9223372036854775807 1-1"}) {
      CHECK(one.run(command + words) == "ERR syntax error");
    }
    CHECK(one.run(command + "IDS 0 1-1") == "ERR Number of IDs must be a positive integer");
    CHECK(one.run(command + "IDS 2 1-1 x").starts_with("ERR Invalid stream ID"));
  }
  CHECK(one.state == before);
}

TEST_CASE("conditional deletes: an entry that does not exist is needed only while it is pending") {
  OneKey one;
  one.run("XADD k 1-1 f v");
  one.run("XADD k 2-1 f v");
  one.run("XGROUP CREATE k g 0");
  one.run("XREADGROUP GROUP g ann COUNT 1 STREAMS k >");
  one.run("XGROUP CREATE k behind 0");
  CHECK(one.run("XDELEX k IDS 1 1-1") == "1 ");
  CHECK(one.run("XDELEX k ACKED IDS 3 1-1 2-1 3-1") == "2 2 -1 ");
  CHECK(one.run("XACKDEL k g ACKED IDS 2 1-1 1-1") == "1 -1 ");
}

}  // namespace
}  // namespace torc::node::conditional_deletes_test
