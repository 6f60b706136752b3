#include <string>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::burst_test {
namespace {

using node::ErrorReply;

const std::string kLoading = "-LOADING away\r\n";
const std::string kUnavailable = "-UNAVAILABLE away\r\n";

struct Outage : Talk {
  explicit Outage(SessionLimits limits = {}) : Talk(limits) {
    node.broken["gone"] = {ErrorReply::kUnavailable, "away"};
    node.broken["late"] = {ErrorReply::kTimeout, "away"};
  }
};

TEST_CASE("burst: a refused command gets LOADING, and its connection ends") {
  for (const std::string line : {"GET gone", "INCR gone", "SET gone 1", "HGETALL gone", "GET late",
                                 "MGET a late", "MSET a 1 gone 2", "DEL gone", "WATCH a gone"}) {
    CAPTURE(line);
    Outage talk;
    REQUIRE(talk.say("SET earlier 1\r\n") == "+OK\r\n");
    // The keys of a WATCH are read one by one.
    const bool is_served_in_part = line.starts_with("WATCH");
    CHECK(talk.say(line + "\r\n") == (is_served_in_part ? kUnavailable : kLoading));
    CHECK(talk.session.closing() != is_served_in_part);
  }
}

TEST_CASE("burst: so does a transaction, after INFO and the answers of its connection") {
  Outage talk;
  const std::string said = talk.say("INFO\r\nSELECT 0\r\nMULTI\r\nTIME\r\nINCR gone\r\nEXEC\r\n");
  CHECK(said.ends_with("+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n" + kLoading));
  CHECK(talk.session.closing());
}

TEST_CASE("burst: nothing behind LOADING runs, whenever it comes") {
  Outage talk;
  talk.node.chain_max = 1;
  CHECK(talk.say("INCR gone\r\nINCR a\r\nMSET b 1 c 1\r\nINCR d\r\n") ==
        kLoading + kLoading + kLoading);
  CHECK(talk.say("INCR e\r\n").empty());
  CHECK(talk.session.closing());
  CHECK(talk.node.store.empty());
  CHECK(talk.budget.running == 0);
}

TEST_CASE("burst: a refusal waits for the commands that run with it") {
  Outage talk;
  SUBCASE("one is served") {
    talk.session.on_bytes("INCR gone\r\nINCR a\r\n");
    talk.answer(0);
    CHECK(talk.take().empty());
    CHECK(talk.say("") == kUnavailable + ":1\r\n");
  }
  SUBCASE("one may have happened") {
    CHECK(talk.say("INCR gone\r\nINCR late\r\n") == kUnavailable + "-TIMEOUT away\r\n");
  }
  CHECK_FALSE(talk.session.closing());
  CHECK(talk.say("INCR gone\r\nGET late\r\nINCR gone\r\n") == kLoading + kLoading + kLoading);
}

TEST_CASE("burst: a stop does not call it LOADING while a write may happen") {
  Outage talk;
  talk.session.on_bytes("INCR gone\r\nINCR a\r\n");
  talk.answer(0);
  talk.session.give_up();
  CHECK(talk.take().starts_with(kUnavailable + "-TIMEOUT "));
}

TEST_CASE("burst: a client keeps its connection once a write that it sent along has happened") {
  Outage talk({.pipeline_max = 2});
  std::string said;
  SUBCASE("beyond the room of the pipeline") {
    said = talk.say("INCR a\r\nPING\r\nPING\r\nPING\r\nINCR gone\r\n");
  }
  SUBCASE("it comes while that runs") {
    talk.session.on_bytes("INCR a\r\n");
    said = talk.say("INCR gone\r\n");
  }
  SUBCASE("before the answer has left") {
    talk.session.on_bytes("INCR a\r\n");
    talk.answer_all();
    said = talk.say("INCR gone\r\n");
  }
  SUBCASE("its first bytes came before") {
    talk.say("INCR a\r\nINCR g");
    said = talk.say("one\r\n");
  }
  SUBCASE("its MULTI came before") {
    talk.say("INCR a\r\nMULTI\r\n");
    said = talk.say("INCR gone\r\nEXEC\r\n");
  }
  SUBCASE("it has waited in the socket") {
    talk.node.is_socket_unread = true;
    talk.say("MSET a 1 b 2\r\n");
    said = talk.say("INCR gone\r\n");
  }
  CHECK(said.ends_with(kUnavailable));
  CHECK_FALSE(talk.session.closing());
}

TEST_CASE("burst: so does one that speaks torc's own commands") {
  Outage talk;
  CHECK(talk.say("TORC.GET gone\r\n") == kUnavailable);
  talk.say("TORC.CONSISTENCY\r\n");
  CHECK(talk.say("GET gone\r\n") == kUnavailable);
  CHECK(talk.say("GET late\r\n") == "-TIMEOUT away\r\n");
  talk.say("RESET\r\n");
  CHECK(talk.say("GET gone\r\n") == kLoading);
}

}  // namespace
}  // namespace torc::resp::burst_test
