// Commands on more keys than one transaction takes go on in large steps.
#include "daemon/resp/multi_key_command.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::multi_key_command_test {
namespace {

using Sizes = std::vector<size_t>;

std::string bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

// The command on the keys 0, 1, ..., each with this prefix.
std::string on_keys(const std::string& name, size_t keys, const std::string& prefix = "") {
  const size_t stride = name == "MSET" ? 2 : 1;
  std::string bytes = "*" + std::to_string(1 + keys * stride) + "\r\n" + bulk(name);
  for (size_t i = 0; i < keys * stride; ++i) bytes += bulk(prefix + std::to_string(i / stride));
  return bytes;
}

TEST_CASE("several keys: more than 100,000 go in steps of so many") {
  Talk talk;
  CHECK(talk.say(on_keys("MSET", 100'003)) == "+OK\r\n");
  CHECK(talk.node.store.size() == 100'003);
  CHECK(talk.node.transaction_keys == Sizes{100'000, 3});
  CHECK(talk.node.submitted == 2);
  CHECK(talk.budget.commands.held() == 0);
}

TEST_CASE("several keys: a step has at most 8 MiB of keys") {
  Talk talk;
  CHECK(talk.say(on_keys("EXISTS", 150, std::string(60'000, 'k'))) == ":0\r\n");
  CHECK(talk.node.transaction_keys == Sizes{139, 11});
}

TEST_CASE("several keys: a step that is too large is halved, and the answer is the same") {
  for (const char* name : {"MGET", "EXISTS", "TOUCH", "DEL", "UNLINK"}) {
    for (const char* hello : {"HELLO 2\r\n", "HELLO 3\r\n"}) {
      const auto answer = [&](Talk& talk) {
        talk.say(hello + std::string("SET 0 a\r\nSET 3 b\r\nSET 4 c\r\nSET 8 d\r\n"));
        return talk.say(on_keys(name, 9) + "GET 8\r\n");
      };
      Talk whole;
      Talk halved;
      halved.node.transaction_keys_max = 3;
      CHECK(answer(halved) == answer(whole));
      CHECK(whole.node.transaction_keys == Sizes{9});
      CHECK(halved.node.transaction_keys == Sizes{9, 4, 2, 2, 2, 2});  // and the last key alone
    }
  }
}

TEST_CASE("several keys: at a weak level they go key by key") {
  Talk talk;
  talk.say("TORC.CONSISTENCY READ one\r\n");
  talk.say(on_keys("MGET", 3) + on_keys("MSET", 4));
  CHECK(talk.node.transaction_keys == Sizes{4});
  talk.weaken();
  talk.say(on_keys("MSET", 5) + on_keys("DEL", 5));
  CHECK(talk.node.transaction_keys == Sizes{4});
}

TEST_CASE("several keys: of a large MGET one step at a time is in memory") {
  Talk talk;
  constexpr size_t kBytes = 5'000'000;
  for (char key = '0'; key < '8'; ++key) talk.node.store[{key}].value.assign(kBytes, key);
  talk.session.on_bytes(on_keys("MGET", 8));
  for (int step = 0; step < 4; ++step) {
    talk.answer_all();
    CHECK(talk.take().size() == (step == 0 ? 4 : 0) + 2 * (kBytes + 12));
    talk.session.resume();
  }
  CHECK_FALSE(talk.session.is_busy());
  CHECK(talk.node.transaction_keys.back() == 2);
  CHECK(talk.budget.answers.held() == 0);
}

TEST_CASE("several keys: the error of a later step is never inside the array") {
  Talk talk({.pause_bytes = 1000});
  talk.node.transaction_keys_max = 2;
  talk.node.broken["2"] = {node::ErrorReply::kTimeout, "late"};
  SUBCASE("it is the whole answer, and no further step runs") {
    CHECK(talk.say(on_keys("MGET", 8) + "PING\r\n") == "-TIMEOUT late\r\n+PONG\r\n");
    CHECK(talk.node.transaction_keys == Sizes{8, 4, 2, 2});
  }
  SUBCASE("or the array has begun, and the connection ends") {
    const std::string value(2000, 'v');
    talk.node.store["0"].value = value;
    CHECK(talk.say(on_keys("MGET", 8) + "PING\r\n") == "*8\r\n" + bulk(value) + "$-1\r\n");
    talk.session.resume();
    CHECK(talk.say("").empty());
    CHECK(talk.session.closing());
  }
}

TEST_CASE("several keys: a small MSET goes on in steps if what it replaces is too large") {
  Talk talk;
  talk.node.transaction_keys_max = 2;
  CHECK(talk.say(on_keys("MSET", 4)) == "+OK\r\n");
  CHECK(talk.node.transaction_keys == Sizes{4, 2, 2});
}

TEST_CASE("several keys: WATCH reads them together, and nothing behind it runs before") {
  Talk talk({.pipeline_max = 4});
  talk.say(on_keys("MSET", 6));
  talk.session.on_bytes("WATCH 0 0 1 2 3 4 5\r\nMULTI\r\nINCR 5\r\nEXEC\r\n");
  CHECK(talk.node.running.size() == 4);
  SUBCASE("all are read") {
    CHECK(talk.say("") == "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:6\r\n");
  }
  SUBCASE("one changes after it was read") {
    talk.answer(1);
    talk.node.store["1"].version = 99;
    CHECK(talk.say("").ends_with("*-1\r\n"));
  }
  SUBCASE("one cannot be read") {
    talk.node.broken["2"] = {node::ErrorReply::kUnavailable, "x"};
    CHECK(talk.say("").starts_with("-UNAVAILABLE x\r\n+OK\r\n+QUEUED\r\n-EXECABORT"));
  }
}

}  // namespace
}  // namespace torc::resp::multi_key_command_test
