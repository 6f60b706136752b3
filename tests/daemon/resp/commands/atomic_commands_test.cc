#include <doctest/doctest.h>

#include <string>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::atomic_commands_test {
namespace {

const std::string kNull = "$-1\r\n";

}  // namespace

TEST_CASE("atomic commands: each is one request") {
  Talk talk;
  for (const std::string& bytes :
       {command({"INCR", "a"}), command({"DECR", "a"}), command({"INCRBY", "a", "5"}),
        command({"DECRBY", "a", "-5"}), command({"INCRBYFLOAT", "a", "0.5"}),
        command({"APPEND", "a", "1"}), command({"SETNX", "a", "v"}), command({"GETSET", "a", "v"}),
        command({"GETDEL", "a"}), command({"SET", "a", "v", "NX"}),
        command({"SET", "a", "v", "GET"}), command({"DELIFEQ", "a", "v"})}) {
    talk.session.on_bytes(bytes);
    REQUIRE(talk.node.running.size() == 1);
    const auto& request = std::get<node::StepsRequest>(talk.node.running[0].request);
    CHECK(request.key == "a");
    CHECK(request.command.steps_size() == 1);
    talk.answer_all();
  }
  CHECK(talk.take() ==
        ":1\r\n:0\r\n:5\r\n:10\r\n$4\r\n10.5\r\n:5\r\n:0\r\n$5\r\n10.51\r\n$1\r\nv\r\n+OK\r\n"
        "$1\r\nv\r\n:1\r\n");
}

TEST_CASE("atomic commands: each has the connection's level for writes") {
  Talk talk;
  talk.say({"SET", "a", "1"});
  talk.say({"TORC.CONSISTENCY", "WRITE", "all"});
  for (const std::string& bytes :
       {command({"INCR", "a"}), command({"SET", "a", "2", "XX"}), command({"EXPIRE", "a", "9"}),
        command({"SET", "a", "3", "KEEPTTL"}), command({"GETDEL", "a"}),
        command({"MULTI"}) + command({"DEL", "a"}) + command({"EXEC"})}) {
    talk.session.on_bytes(bytes);
    CHECK(std::get<node::StepsRequest>(talk.node.running.at(0).request).level.kind ==
          node::Level::kAll);
    talk.answer_all();
  }
}

TEST_CASE("atomic commands: numbers that cannot be added get Redis's words") {
  Talk talk;
  talk.say({"SET", "k", "word"});
  const std::string no_integer = "-ERR value is not an integer or out of range\r\n";
  CHECK(talk.say({"INCR", "k"}) == no_integer);
  CHECK(talk.say({"INCRBY", "k", "1.5"}) == no_integer);
  CHECK(talk.say({"DECRBY", "k", "x"}) == no_integer);
  CHECK(talk.say({"INCRBYFLOAT", "k", "1"}) == "-ERR value is not a valid float\r\n");
  CHECK(talk.say({"DECRBY", "k", "-9223372036854775808"}) == "-ERR decrement would overflow\r\n");
  talk.say({"SET", "k", "9223372036854775807"});
  CHECK(talk.say({"INCR", "k"}) == "-ERR increment or decrement would overflow\r\n");
  CHECK(talk.node.store["k"].value == "9223372036854775807");
}

TEST_CASE("atomic commands: SET with a condition answers null where it does not hold") {
  Talk talk;
  CHECK(talk.say({"SET", "k", "1", "XX"}) == kNull);
  CHECK(talk.say({"SET", "k", "1", "IFEQ", "0"}) == kNull);
  CHECK(talk.node.store.empty());
  CHECK(talk.say({"SET", "k", "1", "NX", "PX", "50"}) == "+OK\r\n");
  CHECK(talk.node.store["k"].expires_at_ms == 1'000'050);
  CHECK(talk.say({"SET", "k", "2", "nx"}) == kNull);
  CHECK(talk.say({"SET", "k", "2", "NX", "GET"}) == "$1\r\n1\r\n");
  CHECK(talk.say({"SET", "k", "2", "IFEQ", "1", "KEEPTTL"}) == "+OK\r\n");
  CHECK(talk.node.store["k"].expires_at_ms == 1'000'050);
  CHECK(talk.say({"SET", "k", "3", "XX", "GET"}) == "$1\r\n2\r\n");
  CHECK(talk.node.store["k"].expires_at_ms == 0);
  CHECK(talk.say({"DELIFEQ", "k", "2"}) == ":0\r\n");
  CHECK(talk.say({"DELIFEQ", "k", "3"}) == ":1\r\n");
  CHECK(talk.say({"HELLO", "3"}).starts_with("%"));
  CHECK(talk.say({"SET", "k", "1", "XX"}) == "_\r\n");
}

TEST_CASE("atomic commands: conditions of SET that contradict each other are refused") {
  Talk talk;
  for (const std::string& bytes :
       {command({"SET", "k", "v", "NX", "XX"}), command({"SET", "k", "v", "XX", "IFEQ", "a"}),
        command({"SET", "k", "v", "IFEQ"}), command({"SET", "k", "v", "IFEQ", "a", "NX"})}) {
    CHECK(talk.say(bytes) == "-ERR syntax error\r\n");
  }
  CHECK(talk.say({"SET", "k", "v", "NX", "NX"}) == "+OK\r\n");
}

TEST_CASE("atomic commands: both values of a comparison fit into one message") {
  Talk talk;
  const std::string half(8 * 1024 * 1024, 'v');
  talk.say({"SET", "k", half});
  CHECK(talk.say({"SET", "k", half, "IFEQ", half}) == "+OK\r\n");
  CHECK(talk.say({"SET", "k", half + "v", "IFEQ", half}) ==
        "-TOOBIG both values have 16777217 bytes, at most 16777216\r\n");
}

TEST_CASE("atomic commands: the longest value goes with the longest key") {
  Talk talk;
  const std::string key(node::kKeyBytesMax, 'k');
  const std::string value(node::kValueBytesMax, 'v');
  CHECK(talk.say({"SET", key, value, "NX", "PX", "30000"}) == "+OK\r\n");
  CHECK(talk.say({"GETSET", key, value}).size() > value.size());
  CHECK(talk.say({"DELIFEQ", key, value}) == ":1\r\n");
  CHECK(talk.say({"APPEND", key, value}) == ":16777216\r\n");
  CHECK(talk.say({"APPEND", "k", value + "v"}).starts_with("-TOOBIG value of 16777217"));
}

TEST_CASE("atomic commands: a step tells what the Node has to know before it runs") {
  const auto command_for = [](std::initializer_list<std::string_view> arguments) {
    Talk talk;
    talk.session.on_bytes(command(arguments));
    return std::get<node::StepsRequest>(talk.node.running.at(0).request).command;
  };
  CHECK(command_for({"INCR", "k"}).returned_bytes_max() == 0);
  CHECK(command_for({"SET", "k", "v", "NX"}).returned_bytes_max() == 0);
  CHECK(command_for({"SET", "k", "v", "GET"}).returned_bytes_max() > 0);
  CHECK(command_for({"GETEX", "k", "PERSIST"}).returned_bytes_max() > 0);
}

TEST_CASE("atomic commands: the Node's errors are passed on") {
  Talk talk;
  talk.node.broken["k"] = {node::ErrorReply::kTimeout, "outcome unknown"};
  for (const std::string& bytes : {command({"INCR", "k"}), command({"SET", "k", "v", "GET"})}) {
    CHECK(talk.say(bytes) == "-TIMEOUT outcome unknown\r\n");
  }
}

}  // namespace torc::resp::atomic_commands_test
