// CLIENT REPLY: which answers are left out.
#include <doctest/doctest.h>

#include <string>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::client_reply_test {
namespace {

TEST_CASE("client reply: while it is off, commands run without answers") {
  Talk talk;
  CHECK(talk.say(
            "INCR n\r\nCLIENT REPLY OFF\r\nINCR n\r\nNOSUCH\r\nMGET n n\r\nCLIENT REPLY SKIP\r\n"
            "MULTI\r\nINCR n\r\nEXEC\r\nCLIENT REPLY ON\r\nINCR n\r\n") == ":1\r\n+OK\r\n:4\r\n");
  CHECK(talk.say("CLIENT REPLY OFF\r\nRESET\r\nPING\r\n") == "+RESET\r\n+PONG\r\n");
}

TEST_CASE("client reply: SKIP is for the next command") {
  Talk talk;
  CHECK(talk.say("CLIENT REPLY SKIP\r\nINCR n\r\nINCR n\r\n") == ":2\r\n");
  CHECK(talk.say("CLIENT REPLY SKIP\r\nCLIENT REPLY SKIP\r\nINCR n\r\nINCR n\r\n") == ":4\r\n");
  CHECK(talk.say("CLIENT REPLY SKIP\r\nCLIENT REPLY ON\r\nPING\r\n") == "+OK\r\n+PONG\r\n");
  CHECK(talk.say("CLIENT REPLY SKIP\r\nRESET\r\nPING\r\n") == "+PONG\r\n");
}

TEST_CASE("client reply: a large answer that is not sent leaves nothing behind") {
  Talk talk({.pause_bytes = 1000});
  talk.weaken();
  talk.node.store["k"].value.assign(100'000, 'v');
  CHECK(talk.say("CLIENT REPLY OFF\r\nGET k\r\nMGET k k k\r\nCLIENT REPLY ON\r\n") == "+OK\r\n");
  CHECK(talk.session.permitted_bytes() == 0);
}

TEST_CASE("client reply: what is refused, and the error that ends a connection") {
  Talk talk;
  CHECK(talk.say("CLIENT REPLY maybe\r\n") == "-ERR syntax error\r\n");
  CHECK(talk.say("MULTI\r\nCLIENT REPLY OFF\r\nEXEC\r\n")
            .starts_with("+OK\r\n-ERR Command 'client|reply' not allowed inside a transaction\r\n"
                         "-EXECABORT"));
  CHECK(talk.say("CLIENT REPLY OFF\r\nINCR n\r\n*x\r\n").starts_with("-ERR Protocol error"));
}

}  // namespace
}  // namespace torc::resp::client_reply_test
