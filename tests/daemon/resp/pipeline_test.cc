#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <cstdint>
#include <string>
#include <vector>

#include "daemon/node/base/interface/node_config.h"
#include "tests/daemon/resp/fixture.h"

namespace torc::resp::pipeline_test {

TEST_CASE("pipeline: the requests of a batch run at once and are answered in order") {
  Talk talk;
  talk.session.on_bytes(command({"SET", "a", "1"}) + command({"GET", "b"}) +
                        command({"SET", "c", "3"}));
  REQUIRE(talk.node.running.size() == 3);
  talk.answer(2);
  talk.answer(1);
  CHECK(talk.session.output().empty());
  talk.answer(0);
  CHECK(talk.take() == "+OK\r\n$-1\r\n+OK\r\n");
}

TEST_CASE("pipeline: a batch is a row of reads, of writes with reads between, or of PUBLISH") {
  Talk talk;
  talk.session.on_bytes(
      "GET a\r\nPING\r\nGET b\r\n"
      "SET a 1\r\nGET a\r\nINCR a\r\n"
      "GET a\r\n"
      "PUBLISH c x\r\nPUBLISH d x\r\n"
      "RENAME a b\r\n"
      "DBSIZE\r\n"
      "GET b\r\n");
  std::vector<size_t> sizes;
  while (!talk.node.running.empty()) {
    sizes.push_back(talk.node.running.size());
    for (size_t left = sizes.back(); left > 0; --left) talk.answer(left - 1);
  }
  CHECK(sizes == std::vector<size_t>{2, 3, 1, 2, 1, 1, 1});
  CHECK(talk.take() ==
        "$-1\r\n+PONG\r\n$-1\r\n+OK\r\n$1\r\n1\r\n:2\r\n$1\r\n2\r\n:0\r\n:0\r\n+OK\r\n:42\r\n$"
        "1\r\n2\r\n");
}

TEST_CASE("pipeline: what arrives while a batch runs waits for all of it") {
  Talk talk;
  talk.session.on_bytes("SET a 1\r\nSET b 1\r\n");
  talk.session.on_bytes("SET c 1\r\nSET d 1\r\n");
  talk.answer(0);
  CHECK(talk.node.submitted == 2);
  talk.answer(0);
  CHECK(talk.node.running.size() == 2);
}

TEST_CASE("pipeline: returned requests happen once, and are not sent back and forth for long") {
  Talk talk;
  talk.node.chain_max = 1;
  std::string commands, wanted;
  for (int i = 1; i <= 1000; ++i) {
    commands += "INCR k\r\n";
    wanted += ":" + std::to_string(i) + "\r\n";
  }
  CHECK(talk.say(commands) == wanted);
  CHECK(talk.node.submitted < 20'000);
  CHECK(talk.budget.running == 0);
  CHECK(talk.session.waiting_bytes() == 0);

  talk.node.chain_max = SIZE_MAX;
  talk.node.submitted_max = 0;
  talk.say(commands);
  CHECK(talk.node.submitted_max >= 256);  // batches grow again
}

TEST_CASE("pipeline: a command on several keys is one request, and nothing overtakes it") {
  Talk talk;
  CHECK(talk.say(
            "MSET a 1 b 2\r\nMGET a b\r\nEXISTS a b c\r\nTOUCH a c\r\nUNLINK a c\r\nDEL a b\r\n") ==
        "+OK\r\n*2\r\n$1\r\n1\r\n$1\r\n2\r\n:2\r\n:1\r\n:1\r\n:1\r\n");
  CHECK(talk.node.submitted == 6);
  talk.node.refuse_transactions();
  CHECK(talk.say("SET b 2\r\nDEL a b\r\nINCR b\r\n") == "+OK\r\n:1\r\n:1\r\n");
}

TEST_CASE("pipeline: it goes key by key only if it is too large, or deletes from a full disk") {
  Talk talk;
  talk.node.refuse_transactions(node::ErrorReply::kTimeout);
  CHECK(talk.say("DEL a b\r\n") == "-TIMEOUT no transaction\r\n");
  talk.node.refuse_transactions(node::ErrorReply::kDiskFull);
  CHECK(talk.say("MSET a 1 b 2\r\n").ends_with(" no transaction\r\n"));
  CHECK(talk.node.submitted == 2);
  CHECK(talk.say("DEL a b\r\n") == ":0\r\n");
  CHECK(talk.node.submitted == 5);
}

TEST_CASE("pipeline: an MGET that is too large for one reply of the Node still arrives") {
  Talk talk;
  constexpr size_t kKeys = 8, kBytes = 9'000'000;
  for (char key = '0'; key < '8'; ++key) talk.node.store[{key}].value.assign(kBytes, key);
  size_t bytes = talk.say("MGET 0 1 2 3 4 5 6 7\r\n").size();
  for (size_t i = 0; i < kKeys; ++i) bytes += talk.say("").size();
  CHECK(bytes == 4 + kKeys * (kBytes + 12));
  CHECK(talk.budget.answers.held() == 0);
}

TEST_CASE("pipeline: requests about the whole cluster run one after another") {
  Talk talk;
  talk.session.on_bytes(command({"TORC.RING"}) + command({"DBSIZE"}) + command({"GET", "k"}) +
                        command({"SCAN", "0"}));
  CHECK(talk.node.running.size() == 1);
  talk.answer_all();
  CHECK(talk.take() == "$11\r\n{\"epoch\":1}\r\n:42\r\n$-1\r\n*2\r\n$2\r\n10\r\n*1\r\n$1\r\n*\r\n");
  CHECK(talk.node.submitted == 4);
}

TEST_CASE("pipeline: SCAN and KEYS see the writes before them") {
  for (const char* name : {"SCAN", "KEYS"}) {
    Talk talk;
    talk.session.on_bytes(command({"SET", "k", "v"}) + command({name, "0"}));
    CHECK(talk.node.submitted == 1);
    talk.answer(0);
    CHECK(talk.node.submitted == 2);
  }
}

TEST_CASE("pipeline: answers of the session itself keep their place") {
  Talk talk;
  talk.session.on_bytes(command({"GET", "k"}) + command({"PING"}) + command({"NOSUCH"}) +
                        command({"GET", "j"}) + command({"ECHO", "x"}));
  CHECK(talk.session.output().empty());
  talk.answer_all();
  CHECK(talk.take() ==
        "$-1\r\n+PONG\r\n-ERR unknown command 'NOSUCH', with args beginning with: \r\n$-1\r\n"
        "$1\r\nx\r\n");
}

TEST_CASE("pipeline: a change of protocol holds for the commands behind it only") {
  Talk talk;
  talk.session.on_bytes(command({"GET", "a"}) + command({"MGET", "b"}) + command({"HELLO", "3"}) +
                        command({"GET", "c"}) + command({"RESET"}) + command({"GET", "d"}));
  talk.answer_all();
  const std::string said = talk.take();
  CHECK(said.starts_with("$-1\r\n*1\r\n$-1\r\n%7\r\n"));
  CHECK(said.ends_with("_\r\n+RESET\r\n$-1\r\n"));
}

TEST_CASE("pipeline: the high half of a request's id is the session's") {
  Talk talk;
  talk.session.on_bytes(command({"GET", "a"}) + command({"GET", "b"}));
  CHECK((talk.node.running[0].id >> 32) == 5);
  CHECK((talk.node.running[1].id >> 32) == 5);
  CHECK(talk.node.running[0].id != talk.node.running[1].id);
}

TEST_CASE("pipeline: at its limit nothing is read, and it goes on when there is room") {
  Talk talk({.pipeline_max = 2});
  talk.session.on_bytes(command({"SET", "a", "1"}) + command({"SET", "b", "2"}) +
                        command({"SET", "c", "3"}) + command({"SET", "d", "4"}));
  CHECK(talk.node.running.size() == 2);
  CHECK_FALSE(talk.session.wants_bytes());
  talk.answer(1);  // its answer waits for the first, and so keeps its place
  CHECK_FALSE(talk.session.wants_bytes());
  talk.answer(0);
  CHECK(talk.session.wants_bytes());
  talk.session.resume();
  CHECK(talk.node.running.size() == 2);
  talk.answer_all();
  CHECK(talk.take() == "+OK\r\n+OK\r\n+OK\r\n+OK\r\n");
  CHECK(talk.session.wants_bytes());
}

TEST_CASE("pipeline: a command over more keys than the limit runs in portions") {
  Talk talk({.pipeline_max = 3});
  talk.weaken();
  std::string set = "*21\r\n$4\r\nMSET\r\n";
  std::string get = "*11\r\n$4\r\nMGET\r\n";
  std::string values = "*10\r\n";
  for (char c = '0'; c <= '9'; ++c) {
    const std::string bulk = std::string("$1\r\n") + c + "\r\n";
    set += bulk + bulk;
    get += bulk;
    values += bulk;
  }
  CHECK(talk.say(set + command({"PING"}) + get) == "+OK\r\n+PONG\r\n" + values);
  CHECK(talk.node.submitted_max == 3);
}

TEST_CASE("pipeline: a command over many keys gives up the rest when one has failed") {
  Talk talk({.pipeline_max = 2});
  talk.weaken();
  talk.node.broken["a"] = {node::ErrorReply::kUnavailable, "x"};
  CHECK(talk.say({"MSET", "a", "1", "b", "2", "c", "3", "d", "4"}) == "-UNAVAILABLE x\r\n");
  CHECK(talk.node.store.contains("b"));  // was under way
  CHECK_FALSE(talk.node.store.contains("d"));
  CHECK(talk.say({"MGET", "b", "c"}) == "*2\r\n$1\r\n2\r\n$-1\r\n");
}

TEST_CASE("pipeline: requests that hold many bytes pause reading before their number does") {
  Talk talk({.pause_bytes = 1000});
  const std::string set =
      command({"SET", "a", std::string(600, 'v')}) + command({"SET", "b", std::string(600, 'v')});
  talk.session.on_bytes(set + command({"SET", "c", "v"}));
  CHECK(talk.node.running.size() == 2);
  CHECK_FALSE(talk.session.wants_bytes());
  talk.answer_all();
  CHECK(talk.take() == "+OK\r\n+OK\r\n+OK\r\n");
}

TEST_CASE("pipeline: one client has a MiB of small writes under way, and more of large ones") {
  const auto running_of = [](size_t value_bytes) {
    Talk talk;
    int running = 0;
    for (; running < 100 && talk.session.wants_bytes(); ++running) {
      talk.session.on_bytes(
          command({"SET", std::to_string(running), std::string(value_bytes, 'v')}));
      talk.session.resume();
    }
    talk.answer_all();
    CHECK(talk.session.wants_bytes());
    return running;
  };
  CHECK(running_of(16'000) == 66);
  CHECK(running_of(256 << 10) == 100);
}

TEST_CASE("pipeline: unsent answers pause reading until they are taken") {
  Talk talk({.pause_bytes = 10});
  talk.session.on_bytes(command({"PING"}) + command({"PING"}) + command({"PING"}));
  CHECK_FALSE(talk.session.wants_bytes());
  CHECK(talk.take() == "+PONG\r\n+PONG\r\n");
  CHECK(talk.session.wants_bytes());
  talk.session.resume();
  CHECK(talk.take() == "+PONG\r\n");
}

TEST_CASE("pipeline: a command over many keys ends although its own answer is large") {
  Talk talk({.pipeline_max = 2, .pause_bytes = 10});
  talk.node.refuse_transactions();
  for (const char* key : {"a", "b", "c", "d"}) talk.say({"SET", key, "0123456789"});
  const std::string bulk = "$10\r\n0123456789\r\n";
  std::string said = talk.say({"MGET", "a", "b", "c", "d"});
  for (int i = 0; i < 4; ++i) said += talk.say("");
  CHECK(said == "*4\r\n" + bulk + bulk + bulk + bulk);
}

TEST_CASE("pipeline: a client that reads many large values at once is slowed down, not cut off") {
  Talk talk({.output_bytes_max = 4 * 1024 * 1024});
  const std::string value(1024 * 1024 - 100, 'v');
  talk.node.store["big"].value = value;
  std::string gets;
  for (int i = 0; i < 64; ++i) {
    talk.node.store["k" + std::to_string(i)].value = value;
    gets += command({"GET", "k" + std::to_string(i)});
  }
  talk.session.on_bytes(gets);
  size_t received = 0;
  while (!talk.node.running.empty()) {
    talk.answer(talk.node.running.size() - 1);
    received += talk.take().size();
    if (talk.session.wants_bytes()) talk.session.resume();
  }
  CHECK_FALSE(talk.session.overflowed());
  CHECK(received > 64 * value.size());
}

TEST_CASE("pipeline: a client that takes no answers has few large values under way") {
  Talk talk;
  talk.node.store["k"].value = std::string(1'000'000, 'v');
  std::string gets;
  for (int i = 0; i < 2000; ++i) gets += command({i % 2 == 0 ? "GET" : "STRLEN", "k"});
  talk.session.on_bytes(gets);
  talk.answer_all();
  CHECK(talk.node.submitted < 1100);
  CHECK(talk.session.output().size() + talk.session.waiting_bytes() < 6'000'000);
  CHECK_FALSE(talk.session.overflowed());
}

TEST_CASE("pipeline: whoever does not read the answers is cut off, and their memory freed") {
  Talk talk({.output_bytes_max = 1000});
  talk.node.store["k"].value = std::string(900, 'v');
  talk.session.on_bytes(command({"GET", "k"}));
  talk.answer(0);
  CHECK_FALSE(talk.session.overflowed());
  talk.session.on_bytes(command({"GETDEL", "k"}) + command({"GET", "j"}));
  talk.answer(0);
  CHECK(talk.session.overflowed());
  CHECK_FALSE(talk.session.wants_bytes());
  CHECK(talk.session.output().empty());
  talk.answer_all();  // what was under way may still end
  talk.session.on_bytes(command({"PING"}));
  CHECK(talk.session.output().empty());
}

TEST_CASE("pipeline: a large MGET is read as fast as its client takes it") {
  Talk talk({.output_bytes_max = 4 << 20});
  const std::string value(1 << 20, 'v');
  talk.node.store["k"].value = value;
  talk.session.on_bytes(command({"MGET", "k", "k", "k", "k", "k", "k"}) + command({"PING"}));
  std::string received, wanted = "*6\r\n";
  for (int i = 0; i < 6; ++i) {
    talk.answer_all();
    received += std::exchange(talk.session.output(), {});
    talk.session.on_output_taken();
    talk.session.resume();
    wanted += "$1048576\r\n" + value + "\r\n";
  }
  CHECK((received + talk.session.output() == wanted + "+PONG\r\n"));
}

TEST_CASE("pipeline: an MGET that fails after it has begun to be sent ends the connection") {
  SessionLimits limits{.pause_bytes = 1000};
  SUBCASE("with all keys requested") {}
  SUBCASE("with keys left") {
    limits.pipeline_max = 1;
  }
  Talk talk(limits);
  talk.node.refuse_transactions();
  const std::string value(2000, 'v');
  talk.node.store["a"].value = value;
  talk.node.broken["b"] = {node::ErrorReply::kTimeout, "late"};
  std::string said = talk.say("MGET a b c\r\nPING\r\nSET d 1\r\n");
  for (int i = 0; i < 3; ++i) {
    talk.session.resume();
    said += talk.say("PING\r\n");
  }
  CHECK(said == "*3\r\n$2000\r\n" + value + "\r\n");
  CHECK(talk.session.closing());
  CHECK_FALSE(talk.node.store.contains("d"));
  CHECK(talk.budget.running == 0);
}

TEST_CASE("pipeline: answers that wait for their turn count as unsent") {
  Talk talk({.output_bytes_max = 1000});
  const std::string echo = command({"ECHO", std::string(600, 'v')});
  talk.session.on_bytes(command({"SET", "slow", "v"}) + echo);
  CHECK_FALSE(talk.session.overflowed());
  talk.session.on_bytes(echo);
  CHECK(talk.session.overflowed());
}

TEST_CASE(
    "pipeline: whatever the order of the replies, answers are those of one command at a time") {
  const bool holds = rc::check([] {
    const auto bits = *rc::gen::container<std::vector<uint32_t>>(rc::gen::arbitrary<uint32_t>());
    std::string bytes;
    for (const uint32_t b : bits) {
      const std::string key(1, static_cast<char>('a' + b % 3));
      const std::string other(1, static_cast<char>('a' + (b >> 2) % 3));
      const std::string value = std::to_string(b >> 8);
      switch ((b >> 4) % 9) {
        case 0:
          bytes += command({"SET", key, value});
          break;
        case 1:
          bytes += command({"GET", key});
          break;
        case 2:
          bytes += command({"MSET", key, value, other, "x"});
          break;
        case 3:
          bytes += command({"MGET", key, other});
          break;
        case 4:
          bytes += command({"SET", key, value, "GET"});
          break;
        case 5:
          bytes += command({"GETDEL", key});
          break;
        case 6:
          bytes += command({"DEL", key, other, key});
          break;
        case 7:
          bytes += command({"EXISTS", key, other});
          break;
        default:
          bytes += command({"HELLO", b % 2 == 0 ? "2" : "3"});
      }
    }
    // One at a time.
    Talk calm({.pipeline_max = 1});
    const std::string expected = calm.say(bytes);
    RC_ASSERT(calm.node.running.empty());

    Talk busy({.pipeline_max = *rc::gen::inRange<size_t>(1, 20)});
    if (*rc::gen::arbitrary<bool>()) busy.weaken();
    busy.node.chain_max = *rc::gen::inRange<size_t>(1, 8);
    std::string said;
    size_t sent = 0;
    while (sent < bytes.size() || !busy.node.running.empty()) {
      if (sent < bytes.size() && busy.session.wants_bytes()) {
        const size_t size = *rc::gen::inRange<size_t>(1, 40);
        busy.session.on_bytes(std::string_view(bytes).substr(sent, size));
        sent = std::min(sent + size, bytes.size());
      }
      if (!busy.node.running.empty()) {
        busy.answer(*rc::gen::inRange<size_t>(0, busy.node.running.size()));
      }
      said += busy.take();
      if (busy.session.wants_bytes()) busy.session.resume();
    }
    said += busy.take();
    RC_ASSERT(said == expected);
  });
  CHECK(holds);
}

}  // namespace torc::resp::pipeline_test
