#include <doctest/doctest.h>

#include <string>
#include <variant>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::causal_commands_test {
namespace {

// What a command asks the Node for.
node::Request request_of(std::initializer_list<std::string_view> arguments) {
  Talk talk;
  talk.session.on_bytes(command(arguments));
  REQUIRE(talk.node.running.size() == 1);
  return talk.node.running[0].request;
}

TEST_CASE("causal commands: TORC.GETV answers the context and then the values") {
  CHECK(std::get<node::RecordRequest>(request_of({"TORC.GETV", "k"})).wanted ==
        node::ValueKind::kCausal);
  CHECK(answer_to({"TORC.GETV", "k"}, node::CausalReply{"c0", {"a", "bc"}}) ==
        "*3\r\n$2\r\nc0\r\n$1\r\na\r\n$2\r\nbc\r\n");
  CHECK(answer_to({"TORC.GETV", "k"}, node::CausalReply{}) == "*1\r\n$0\r\n\r\n");
}

TEST_CASE("causal commands: writes carry their context, and a deletion no value") {
  const auto blind = std::get<node::CausalPutRequest>(request_of({"TORC.SETV", "k", "v"}));
  CHECK(blind.values == std::vector<std::string>{"v"});
  CHECK(blind.context.empty());
  const auto set =
      std::get<node::CausalPutRequest>(request_of({"TORC.SETV", "k", "v", "context", "c0"}));
  CHECK(set.context == "c0");
  const auto several = std::get<node::CausalPutRequest>(
      request_of({"TORC.SETV", "k", "v", "AND", "AND", "CONTEXT", "c0", "and", "w"}));
  CHECK(several.values == std::vector<std::string>{"v", "AND", "w"});
  CHECK(several.context == "c0");
  const auto deletion =
      std::get<node::CausalPutRequest>(request_of({"TORC.DELV", "k", "CONTEXT", "c0"}));
  CHECK(deletion.key == "k");
  CHECK(deletion.values.empty());
  CHECK(deletion.context == "c0");
  CHECK(answer_to({"TORC.SETV", "k", "v"}, node::PutReply{true}) == "+OK\r\n");
  CHECK(answer_to({"TORC.DELV", "k", "CONTEXT", "c0"}, node::PutReply{true}) == ":1\r\n");
}

TEST_CASE("causal commands: anything but a context or a level is an error") {
  Talk talk;
  CHECK(talk.say({"TORC.SETV", "k", "v", "c0"}).starts_with("-ERR syntax error"));
  CHECK(talk.say({"TORC.SETV", "k", "v", "LEVEL", "some"}).starts_with("-ERR a level is"));
  CHECK(talk.say({"TORC.SETV", "k", "v", "AND"}).starts_with("-ERR syntax error"));
  CHECK(talk.say({"TORC.SETV", "k", "v", "CONTEXT", "c0", "CONTEXT", "c0"})
            .starts_with("-ERR syntax error"));
  CHECK(talk.say({"TORC.DELV", "k", "LEVEL", "one"}).starts_with("-ERR syntax error"));
}

TEST_CASE("causal commands: a context has a limit") {
  Talk talk;
  const std::string context(64 * 1024 + 1, '0');
  CHECK(talk.say({"TORC.SETV", "k", "v", "CONTEXT", context}).starts_with("-TOOBIG a context"));
  CHECK(talk.say({"TORC.DELV", "k", "CONTEXT", context}).starts_with("-TOOBIG a context"));
}

TEST_CASE("causal commands: TYPE, EXISTS, TTL and MGET take keys of both kinds") {
  node::RecordReply reply;
  reply.found = true;
  reply.type = node::ValueType::kCausal;
  CHECK(answer_to({"TYPE", "k"}, reply) == "+causal\r\n");
  for (const char* name : {"TYPE", "EXISTS", "TTL", "MGET"}) {
    CHECK(std::get<node::RecordRequest>(request_of({name, "k"})).wanted == node::ValueKind::kAny);
  }
}

}  // namespace
}  // namespace torc::resp::causal_commands_test
