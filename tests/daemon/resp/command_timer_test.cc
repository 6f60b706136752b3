// What a session adds to the slow log, and the durations that it counts.
#include "daemon/resp/command_timer.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/resp/command_counts.h"
#include "tests/daemon/resp/fixture.h"

namespace torc::resp::command_timer_test {
namespace {

using Words = std::vector<std::string>;

struct FakeSlowLog : SlowLog {
  uint64_t now_us() const override { return now; }
  SlowLogSettings settings() const override { return configured; }
  void configure(const SlowLogSettings& wanted) override { configured = wanted; }
  void add(SlowCommand command) override { added.push_back(std::move(command)); }
  std::vector<SlowCommand> newest(size_t /*count*/) const override { return added; }
  size_t size() const override { return added.size(); }
  void clear() override { added.clear(); }

  uint64_t now = 0;
  SlowLogSettings configured;
  std::vector<SlowCommand> added;
};

TEST_CASE("slow log: a delay is logged once, for the command that had it") {
  FakeSlowLog log;
  Talk talk({}, false, nullptr, &log);
  log.now = 1'000'000;
  talk.session.on_bytes("INCR a\r\nPING\r\nINCR b\r\nINCR c\r\nSLOWLOG LEN\r\n");
  log.now += 9'999;
  talk.answer(0);
  log.now += 10'000;
  CHECK(talk.say("").ends_with(":1\r\n:1\r\n:1\r\n"));
  CHECK(talk.say("SLOWLOG GET\r\n") ==
        "*1\r\n*6\r\n:0\r\n:0\r\n:10000\r\n*2\r\n$4\r\nINCR\r\n$1\r\nb\r\n$11\r\n127.0.0.1:9\r\n"
        "$0\r\n\r\n");
}

TEST_CASE("slow log: a client that leaves its answers unread makes no command slow") {
  FakeSlowLog log;
  Talk talk({.pause_bytes = 1000}, false, nullptr, &log);
  talk.node.store["k"].value.assign(2000, 'v');
  talk.session.on_bytes("GET k\r\nINCR n\r\n");
  talk.answer_all();
  log.now += 1'000'000;
  talk.take();
  CHECK(talk.say("") == ":1\r\n");
  CHECK(log.added.empty());
}

TEST_CASE("slow log: words are cut as in Redis") {
  FakeSlowLog log;
  log.configured.threshold = 0;
  Talk talk({}, false, nullptr, &log);
  std::string del = "DEL";
  for (int i = 1; i < 32; ++i) del += " " + std::to_string(i);
  talk.say(del + "\r\n" + del + " 32\r\n" +
           command({"SET", std::string(128, 'k'), std::string(130, 'v')}));
  REQUIRE(log.added.size() == 3);
  CHECK(log.added[0].words.back() == "31");
  CHECK(log.added[1].words.size() == 32);
  CHECK(log.added[1].words.back() == "... (2 more arguments)");
  CHECK(log.added[2].words ==
        Words{"SET", std::string(128, 'k'), std::string(128, 'v') + "... (2 more bytes)"});
}

TEST_CASE("slow log: no password is in it") {
  FakeSlowLog log;
  log.configured.threshold = 0;
  Talk talk({}, false, nullptr, &log);
  const std::string secrets =
      "AUTH default secret\r\nHELLO 2 AUTH default secret\r\nAUHT secret\r\n"
      "CONFIG SET requirepass secret\r\nACL SETUSER a >secret\r\n";
  talk.say(secrets + "MULTI\r\n" + secrets + "DISCARD\r\n");
  REQUIRE(log.added.size() == 1);
  CHECK(log.added[0].words == Words{"DISCARD"});
}

struct TimedTalk {
  FakeSlowLog log;
  CommandCounts counts{};
  FakeNode node;
  Budget budget;
  Session session{{.id = 5, .remote = "", .local = "", .version = "", .logs = {.slow = &log}},
                  {},
                  node,
                  budget,
                  &counts};

  // Each batch takes so long.
  void say(std::string_view commands, uint64_t batch_us) {
    session.on_bytes(commands);
    while (!node.running.empty()) {
      log.now += batch_us;
      for (size_t left = node.running.size(); left > 0; --left) {
        FakeNode::Running running = node.take(0);
        session.on_reply(running.id, std::move(running.reply).value());
      }
      if (session.wants_bytes()) session.resume();
    }
  }
  node::Latency writes() const { return totals_of(counts).writes.latency; }
};

TEST_CASE("durations: each command of a batch has waited for it, and for no earlier one") {
  TimedTalk talk;
  talk.log.now = 1'000'000;
  talk.say("HSET h f v\r\nLPUSH l a\r\nSET k v\r\nSCAN 0\r\nPUBLISH c m\r\n", 700);
  CHECK(talk.writes().to_string() == "700=4");
  CHECK(totals_of(talk.counts).reads.latency.to_string() == "700=1");
}

TEST_CASE("durations: a transaction is one write") {
  TimedTalk talk;
  talk.say("MULTI\r\nINCR a\r\nINCR b\r\nEXEC\r\n", 700);
  CHECK(talk.writes().to_string() == "700=1");
}

TEST_CASE("durations: a wait for an element is none, also for the commands behind it") {
  TimedTalk talk;
  talk.session.on_bytes("BRPOP l 0\r\nINCR n\r\n");
  talk.log.now += 60'000'000;
  talk.say("", 700);
  CHECK(totals_of(talk.counts).writes.requests == 2);
  CHECK(talk.writes().to_string() == "700=1");
}

TEST_CASE("durations: a command whose client gives up has taken until then") {
  TimedTalk talk;
  talk.session.on_bytes("LPUSH l a\r\n");
  talk.log.now += 2'000'000;
  talk.session.take_leftovers();
  CHECK(talk.writes().to_string() == "2000000=1");
}

}  // namespace
}  // namespace torc::resp::command_timer_test
