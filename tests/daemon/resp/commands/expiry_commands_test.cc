#include <doctest/doctest.h>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::expiry_commands_test {
namespace {

const std::string kYes = ":1\r\n";
const std::string kNo = ":0\r\n";

TEST_CASE("expiry commands: what EXPIRE sets, TTL and its kin tell") {
  Talk talk;
  talk.say({"SET", "k", "v"});
  CHECK(talk.say({"TTL", "k"}) == ":-1\r\n");
  CHECK(talk.say({"EXPIRE", "k", "100"}) == kYes);
  CHECK(talk.say({"TTL", "k"}) == ":100\r\n");
  CHECK(talk.say({"PTTL", "k"}) == ":100000\r\n");
  CHECK(talk.say({"EXPIRETIME", "k"}) == ":1100\r\n");
  CHECK(talk.say({"PEXPIRETIME", "k"}) == ":1100000\r\n");
  CHECK(talk.say({"PEXPIRE", "k", "1501"}) == kYes);
  CHECK(talk.say({"TTL", "k"}) == ":2\r\n");
  CHECK(talk.say({"EXPIREAT", "k", "2000"}) == kYes);
  CHECK(talk.say({"PEXPIRETIME", "k"}) == ":2000000\r\n");
  CHECK(talk.say({"PEXPIREAT", "k", "1000499"}) == kYes);
  CHECK(talk.say({"TTL", "k"}) == ":0\r\n");
  CHECK(talk.say({"PEXPIREAT", "k", "9223372036854775807"}) == kYes);
  CHECK(talk.say({"EXPIRETIME", "k"}) == ":9223372036854776\r\n");
  CHECK(talk.say({"PERSIST", "k"}) == kYes);
  CHECK(talk.say({"PERSIST", "k"}) == kNo);
  CHECK(talk.say({"TTL", "k"}) == ":-1\r\n");
  CHECK(talk.node.store["k"].value == "v");
}

TEST_CASE("expiry commands: of a key that is not there nothing is written") {
  Talk talk;
  for (const char* name : {"TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"}) {
    CHECK(talk.say({name, "k"}) == ":-2\r\n");
  }
  CHECK(talk.say({"EXPIRE", "k", "10"}) == kNo);
  CHECK(talk.say({"PERSIST", "k"}) == kNo);
  CHECK(talk.say({"GETEX", "k", "EX", "10"}) == "$-1\r\n");
  CHECK(talk.node.store.empty());
}

TEST_CASE("expiry commands: NX XX GT LT") {
  struct Row {
    const char* present;  // seconds left; "" never expires
    const char* option;
    const char* wanted;
    bool is_set;
  };
  const Row rows[] = {
      {"", "NX", "50", true},     {"100", "NX", "50", false},  {"", "XX", "50", false},
      {"100", "XX", "50", true},  {"", "GT", "50", false},     {"100", "GT", "50", false},
      {"100", "gt", "101", true}, {"100", "GT", "100", false}, {"", "LT", "50", true},
      {"100", "LT", "50", true},  {"100", "LT", "100", false}, {"100", "LT", "101", false},
  };
  for (const Row& row : rows) {
    Talk talk;
    talk.say({"SET", "k", "v"});
    if (*row.present != 0) talk.say({"EXPIRE", "k", row.present});
    CHECK(talk.say({"EXPIRE", "k", row.wanted, row.option}) == (row.is_set ? kYes : kNo));
    const std::string at = std::to_string(1000 + std::stoi(row.wanted));
    CHECK(talk.say({"EXPIREAT", "k", at, row.option}) ==
          (row.is_set && std::string("XX") == row.option ? kYes : kNo));
  }
  Talk talk;
  talk.say({"SET", "k", "v", "EX", "10"});
  CHECK(talk.say({"EXPIRE", "k", "20", "XX", "GT"}) == kYes);
  CHECK(talk.say({"EXPIREAT", "k", "1030", "GT"}) == kYes);
  CHECK(talk.say({"EXPIREAT", "k", "1030", "LT"}) == kNo);
  for (const char* earliest : {"EXPIRE", "EXPIREAT"}) {
    CHECK(talk.say({earliest, "k", "-9223372036854775", "GT"}) == kNo);
  }
  CHECK(talk.say({"EXPIREAT", "k", "9223372036854775", "LT"}) == kNo);
  CHECK(talk.say({"TTL", "k"}) == ":30\r\n");
}

TEST_CASE("expiry commands: a daemon that does not know the time tells no lifetime") {
  Talk talk;
  talk.say({"SET", "k", "v", "EX", "100"});
  talk.node.now_ms = 0;
  CHECK(talk.say({"TTL", "k"}).starts_with("-UNAVAILABLE a value has a lifetime"));
  CHECK(talk.say({"EXPIRETIME", "k"}) == ":1100\r\n");
  CHECK(talk.say({"EXPIREAT", "k", "1050", "LT"}) == kYes);
  CHECK(talk.say({"TTL", "other"}) == ":-2\r\n");
}

TEST_CASE("expiry commands: bad arguments get Redis's words") {
  Talk talk;
  talk.say({"SET", "k", "v"});
  CHECK(talk.say({"EXPIRE", "k", "soon"}) == "-ERR value is not an integer or out of range\r\n");
  CHECK(talk.say({"EXPIRE", "k", "10", "AB"}) == "-ERR Unsupported option AB\r\n");
  CHECK(talk.say({"EXPIRE", "k", "10", "NX", "GT"}) ==
        "-ERR NX and XX, GT or LT options at the same time are not compatible\r\n");
  CHECK(talk.say({"EXPIRE", "k", "10", "GT", "LT"}) ==
        "-ERR GT and LT options at the same time are not compatible\r\n");
  CHECK(talk.say({"EXPIRE", "k", "9223372036854775807"}) ==
        "-ERR invalid expire time in 'expire' command\r\n");
  CHECK(talk.say({"PEXPIRE", "k", "9223372036854775807"}) ==
        "-ERR invalid expire time in 'pexpire' command\r\n");
  CHECK(talk.say({"GETEX", "k", "EX", "0"}) == "-ERR invalid expire time in 'getex' command\r\n");
  CHECK(talk.say({"GETEX", "k", "EX", "1", "PERSIST"}) == "-ERR syntax error\r\n");
  CHECK(talk.say({"GETEX", "k", "KEEPTTL"}) == "-ERR syntax error\r\n");
  CHECK(talk.say({"SET", "k", "v", "PERSIST"}) == "-ERR syntax error\r\n");
  CHECK(talk.node.store["k"].expires_at_ms == 0);
}

TEST_CASE("expiry commands: GETEX answers the value and sets its expiry") {
  Talk talk;
  talk.say({"SET", "k", "v"});
  const std::string value = "$1\r\nv\r\n";
  CHECK(talk.say({"GETEX", "k"}) == value);
  CHECK(talk.say({"GETEX", "k", "PERSIST"}) == value);
  CHECK(talk.node.store["k"].expires_at_ms == 0);
  CHECK(talk.say({"GETEX", "k", "EX", "10"}) == value);
  CHECK(talk.node.store["k"].expires_at_ms == 1'010'000);
  CHECK(talk.say({"GETEX", "k", "PXAT", "2000001"}) == value);
  CHECK(talk.node.store["k"].expires_at_ms == 2'000'001);
  CHECK(talk.say({"GETEX", "k", "PERSIST"}) == value);
  CHECK(talk.node.store["k"].expires_at_ms == 0);
}

TEST_CASE("scan commands: SCAN and KEYS pass on what is wanted, and answer as Redis does") {
  Talk talk;
  CHECK(talk.say({"SCAN", "0"}) == "*2\r\n$2\r\n10\r\n*1\r\n$1\r\n*\r\n");
  CHECK(talk.say({"SCAN", "72057594037927936", "COUNT", "5", "match", "a*"}) ==
        "*2\r\n$17\r\n72057594037927941\r\n*1\r\n$2\r\na*\r\n");
  CHECK(talk.say({"SCAN", "0", "TYPE", "string"}) == "*2\r\n$2\r\n10\r\n*1\r\n$1\r\n*\r\n");
  CHECK(talk.say({"SCAN", "0", "TYPE", "unknown"}) == "-ERR unknown type name 'unknown'\r\n");
  CHECK(talk.say({"KEYS", "a*"}) == "*2\r\n$2\r\na*\r\n$1\r\nk\r\n");
}

TEST_CASE("scan commands: bad arguments get Redis's words") {
  Talk talk;
  CHECK(talk.say({"SCAN", "x"}) == "-ERR invalid cursor\r\n");
  CHECK(talk.say({"SCAN", "0", "COUNT", "0"}) == "-ERR syntax error\r\n");
  CHECK(talk.say({"SCAN", "0", "COUNT", "x"}) ==
        "-ERR value is not an integer or out of range\r\n");
  CHECK(talk.say({"SCAN", "0", "MATCH"}) == "-ERR syntax error\r\n");
  CHECK(talk.say({"SCAN", "0", "FOO", "1"}) == "-ERR syntax error\r\n");
}

TEST_CASE("expiry commands: nothing comes between the condition and the write") {
  Talk talk;
  // Another client writes just before the command's own write.
  const auto race = [&](std::initializer_list<std::string_view> arguments, int64_t expires_at_ms) {
    talk.node.store["k"] = {"old", expires_at_ms == 0 ? 2'000'000 : 0, 1};
    talk.session.on_bytes(command(arguments));
    talk.node.store["k"] = {"new", expires_at_ms, 2};
    return talk.say("");
  };
  CHECK(race({"EXPIRE", "k", "100", "NX"}, 3'000'000) == kNo);
  CHECK(race({"EXPIRE", "k", "5000", "GT"}, 0) == kNo);
  CHECK(race({"GETEX", "k", "EX", "100"}, 0) == "$3\r\nnew\r\n");
  CHECK(race({"SET", "k", "v", "KEEPTTL"}, 0) == "+OK\r\n");
  CHECK(talk.node.store["k"].expires_at_ms == 0);
}

}  // namespace
}  // namespace torc::resp::expiry_commands_test
