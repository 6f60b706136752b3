// What a session adds to the slow log, and the durations that it counts.
#include "daemon/resp/command_timer.h"

#include <doctest/doctest.h>

#include <array>
#include <chrono>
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

struct SpentTalk {
  using Parts = std::array<uint64_t, 3>;
  FakeSlowLog log;
  Talk talk{{}, false, nullptr, &log};

  // Answers the oldest request after so long, with what the Node says that it has spent.
  void answer(uint64_t after_ms, int key_ms, int running_ms) {
    log.now += 1000 * after_ms;
    FakeNode::Running running = talk.node.take(0);
    talk.session.on_reply(
        running.id, std::move(running.reply).value(),
        {std::chrono::milliseconds(key_ms), std::chrono::milliseconds(running_ms)});
  }
  // Returns the milliseconds of an entry for a key, for daemons, and of running.
  Parts parts(size_t entry) const {
    const SlowTimes& times = log.added.at(entry).times;
    return {times.key_us / 1000, times.daemons_us / 1000, times.running_us / 1000};
  }
};

TEST_CASE_FIXTURE(SpentTalk, "slow log: the time that the Node does not explain went to daemons") {
  talk.session.on_bytes("INCR a\r\n");
  answer(100, 30, 20);
  CHECK(parts(0) == Parts{30, 50, 20});
  talk.take();
  CHECK(talk.say("SLOWLOG GET 1\r\n").starts_with("*1\r\n*6\r\n"));
  const std::string with_times = talk.say("SLOWLOG GET 1 WITHTIMES\r\n");
  CHECK(with_times.starts_with("*1\r\n*9\r\n"));
  CHECK(with_times.ends_with(":30000\r\n:50000\r\n:20000\r\n"));
  CHECK(talk.say("SLOWLOG GET 1 WITHOUT\r\n").starts_with("-ERR"));
}

TEST_CASE_FIXTURE(SpentTalk, "slow log: a wait that a batch shares counts for its first command") {
  talk.session.on_bytes("INCR a\r\nINCR b\r\n");
  answer(100, 90, 0);
  answer(20, 90, 0);
  CHECK(parts(0) == Parts{90, 10, 0});
  CHECK(parts(1) == Parts{0, 20, 0});

  talk.session.on_bytes("INCR c\r\n");
  answer(20, 15, 0);
  CHECK(parts(2) == Parts{15, 5, 0});
}

TEST_CASE_FIXTURE(SpentTalk, "slow log: the parts never exceed the duration") {
  talk.session.on_bytes("INCR a\r\n");
  answer(20, 15, 12);
  CHECK(parts(0) == Parts{8, 0, 12});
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
