// A session whose daemon stops: what has begun is answered, and nothing else begins.
#include <doctest/doctest.h>

#include <string>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::stop_test {

constexpr std::string_view kUnknown = "-TIMEOUT outcome unknown: this daemon is stopping\r\n";

TEST_CASE("stop: commands that have begun run to their end, and no others do") {
  Talk talk({.pipeline_max = 2});
  talk.session.on_bytes("INCR k\r\nINCR k\r\nINCR k\r\n");
  talk.session.stop();
  CHECK_FALSE(talk.session.closing());
  CHECK(talk.say("INCR k\r\n") == ":1\r\n:2\r\n");
  CHECK(talk.session.closing());
  CHECK(talk.node.store["k"].value == "2");
}

TEST_CASE("stop: a command with several keys is not left half done") {
  Talk talk({.pipeline_max = 2});
  SUBCASE("at one moment") {}
  SUBCASE("key by key") {
    talk.weaken();
  }
  talk.session.on_bytes(command({"MSET", "a", "1", "b", "2", "c", "3"}) + "SET d 4\r\n");
  talk.session.stop();
  talk.answer_all();
  CHECK(talk.take() == "+OK\r\n");
  CHECK(talk.session.closing());
  CHECK(talk.node.store.size() == 3);
}

TEST_CASE("stop: a transaction without its EXEC does nothing") {
  Talk talk;
  talk.say("MULTI\r\nINCR k\r\n");
  talk.session.stop();
  CHECK(talk.say({"EXEC"}).empty());
  CHECK(talk.session.closing());
  CHECK(talk.node.submitted == 0);
}

TEST_CASE("stop: a login that has begun is answered") {
  Talk talk({}, true);
  talk.session.on_bytes("AUTH slow x\r\nPING\r\n");
  talk.session.stop();
  CHECK_FALSE(talk.session.closing());
  SUBCASE("by its result") {
    talk.session.on_login(std::unexpected("WRONGPASS no"));
    CHECK(talk.take() == "-WRONGPASS no\r\n");
  }
  SUBCASE("by an error") {
    talk.session.give_up();
    CHECK(talk.take() == "-UNAVAILABLE this daemon is stopping\r\n");
  }
  CHECK(talk.session.closing());
}

TEST_CASE("stop: a command that hangs does not keep back the answers behind it") {
  Talk talk;
  talk.session.on_bytes("INCR slow\r\nINCR k\r\nRENAME k j\r\n");
  talk.answer(1);
  talk.session.give_up();
  CHECK(talk.take() == std::string(kUnknown) + ":1\r\n-UNAVAILABLE this daemon is stopping\r\n");
  CHECK(talk.session.closing());
  talk.answer_all();
  CHECK(talk.take().empty());
  CHECK(talk.node.store["k"].value == "1");
}

TEST_CASE("stop: a command whose keys were not all begun has an unknown outcome") {
  Talk talk({.pipeline_max = 1});
  talk.weaken();
  talk.session.on_bytes(command({"MSET", "a", "1", "b", "2"}));
  SUBCASE("none is done") {}
  SUBCASE("one is") {
    talk.answer(0);
  }
  talk.session.give_up();
  CHECK(talk.take() == kUnknown);
  CHECK(talk.session.closing());
}

TEST_CASE("stop: a command on several keys at one moment gets one answer") {
  Talk talk;
  std::string wanted(kUnknown);
  SUBCASE("it runs") {
    talk.session.on_bytes("DEL a b\r\nPING\r\n");
  }
  SUBCASE("it waits") {
    talk.session.on_bytes("GET a\r\nMSET a 1 b 2\r\n");
    wanted += "-UNAVAILABLE this daemon is stopping\r\n";
  }
  SUBCASE("it has just been answered") {
    talk.session.on_bytes("DEL a b\r\nPING\r\n");
    talk.answer(0);
    wanted = ":0\r\n";
  }
  talk.session.stop();
  talk.session.give_up();
  CHECK(talk.say("") == wanted);
  CHECK(talk.session.closing());
}

TEST_CASE("stop: a request that was returned has not happened") {
  Talk talk;
  talk.node.chain_max = 1;
  talk.session.on_bytes("INCR a\r\nINCR b\r\n");
  talk.answer(1);
  talk.session.give_up();
  CHECK(talk.take() == std::string(kUnknown) + "-UNAVAILABLE this daemon is stopping\r\n");
}

}  // namespace torc::resp::stop_test
