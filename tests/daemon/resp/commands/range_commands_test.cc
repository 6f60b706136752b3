// SETRANGE and GETRANGE.
#include <doctest/doctest.h>

#include <string>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::range_commands_test {

TEST_CASE("ranges: SETRANGE overwrites, pads with zeros, and keeps the expiry") {
  Talk talk;
  CHECK(talk.say({"SETRANGE", "k", "5", ""}) == ":0\r\n");
  CHECK(talk.node.store.empty());
  CHECK(talk.say({"SETRANGE", "k", "2", "ab"}) == ":4\r\n");
  CHECK(talk.node.store["k"].value == std::string("\0\0ab", 4));
  talk.say({"SET", "k", "hello", "EX", "100"});
  CHECK(talk.say({"SETRANGE", "k", "1", "a"}) == ":5\r\n");
  CHECK(talk.say({"SETRANGE", "k", "4", "!!"}) == ":6\r\n");
  CHECK(talk.say({"SETRANGE", "k", "999999999999", ""}) == ":6\r\n");
  CHECK(talk.say({"TTL", "k"}) == ":100\r\n");
  CHECK(talk.say({"SETRANGE", "k", "-1", "a"}) == "-ERR offset is out of range\r\n");
  CHECK(talk.say({"SETRANGE", "k", "x", "a"}).starts_with("-ERR value is not an integer"));
  CHECK(talk.say({"SETRANGE", "k", "536870912", "a"}).starts_with("-ERR string exceeds"));
  CHECK(
      talk.say({"SETRANGE", "k", "9223372036854775807", "ab"}).starts_with("-ERR string exceeds"));
  CHECK(talk.node.store["k"].value == "hall!!");
  CHECK(talk.say({"SETRANGE", "k", "536870911", "a"}) == ":536870912\r\n");
}

TEST_CASE("ranges: GETRANGE is a plain read, and counts from either end") {
  struct Row {
    const char* first;
    const char* last;
    std::string part;
  };
  Talk talk;
  talk.say({"SET", "k", "hello"});
  talk.session.on_bytes(command({"GETRANGE", "none", "0", "-1"}));
  CHECK(std::holds_alternative<node::RecordRequest>(talk.node.running.at(0).request));
  talk.answer_all();
  CHECK(talk.take() == "$0\r\n\r\n");
  CHECK(talk.say({"GETRANGE", "k", "0", "x"}).starts_with("-ERR value is not an integer"));
  for (const Row& row :
       {Row{"0", "-1", "hello"}, Row{"1", "2", "el"}, Row{"-3", "99", "llo"}, Row{"5", "9", ""},
        Row{"3", "1", ""}, Row{"0", "-99", "h"}, Row{"-98", "-99", ""},
        Row{"-9223372036854775808", "9223372036854775807", "hello"}}) {
    CHECK(talk.say({"GETRANGE", "k", row.first, row.last}) ==
          "$" + std::to_string(row.part.size()) + "\r\n" + row.part + "\r\n");
  }
}

}  // namespace torc::resp::range_commands_test
