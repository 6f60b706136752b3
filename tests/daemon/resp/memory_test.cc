// What a connection keeps in memory is counted, or small.
#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "tests/daemon/resp/fixture.h"
#include "tests/heap.h"

namespace torc::resp::memory_test {
namespace {

constexpr size_t kMib = 1 << 20;

TEST_CASE(
    "session memory: large values after small ones are read again, in the order of their key") {
  for (const bool is_in_order : {true, false}) {
    Talk talk({.output_bytes_max = 4 * kMib});
    for (int i = 0; i < 50; ++i) talk.say({"GET", "none"});
    const std::string value(100'000, 'v');
    std::string commands;
    std::string wanted;
    for (int i = 0; i < 100; ++i) {
      const std::string key = std::to_string(i);
      talk.node.store[key].value = value;
      commands += command({"GET", key}) + command({"DEL", key});
      wanted += "$100000\r\n" + value + "\r\n:1\r\n";
    }
    talk.session.on_bytes(commands);
    std::string said;
    while (!talk.node.running.empty()) {
      while (!talk.node.running.empty())
        talk.answer(is_in_order ? 0 : talk.node.running.size() - 1);
      said += talk.take();
    }
    CHECK((said == wanted));
  }
}

TEST_CASE("session memory: nothing stays of a large MGET") {
  Talk talk;
  talk.node.store["k"].value = std::string(4 * kMib, 'v');
  const size_t before = heap_bytes();
  const size_t first = talk.say({"MGET", "k", "k"}).size();
  CHECK(first + talk.say("").size() > 8 * kMib);
  CHECK(heap_bytes() < before + kMib);
}

TEST_CASE("session memory: nothing stays of a command that its user may not run") {
  Talk talk({}, true);
  User writer;
  writer.password = "p";
  writer.may_write = true;
  writer.keys.emplace_back("*");
  talk.node.users["writer"] = std::make_shared<const User>(writer);
  REQUIRE(talk.say({"AUTH", "writer", "p"}) == "+OK\r\n");
  const size_t before = heap_bytes();
  CHECK(talk.say({"GETSET", "k", std::string(4 * kMib, 'v')}).starts_with("-NOPERM"));
  CHECK(heap_bytes() < before + kMib);
}

TEST_CASE("session memory: patterns, names and passwords are short, and count while they wait") {
  Talk talk;
  for (const char* name : {"KEYS", "AUTH", "INFO", "TORC.COMMIT", "TORC.ACCEPTLOSS"}) {
    CHECK(talk.say({name, std::string(kMib, 'x')}).starts_with("-TOOBIG the arguments of"));
  }
  talk.session.on_bytes(command({"KEYS", std::string(1000, 'x')}));
  CHECK(talk.session.waiting_bytes() >= 1000);
}

TEST_CASE("session memory: the words of an operator's commands count while they wait") {
  const std::string word(60'000, 'x');
  for (const std::string& bytes :
       {command({"TORC.BACKUP", "DELETE", word}), command({"TORC.COMMIT", word}),
        command({"TORC.ACCEPTLOSS", word})}) {
    Talk talk;
    talk.session.on_bytes(bytes);
    CHECK(talk.budget.medium_commands.held() >= word.size());
  }
}

TEST_CASE("session memory: the arguments of an unfinished command count, though they are empty") {
  std::string bytes = "*1000000\r\n";
  for (int i = 0; i < 500'000; ++i) bytes += "$0\r\n\r\n";
  Talk talk;
  const size_t before = heap_bytes();
  talk.session.on_bytes(bytes);
  CHECK(heap_bytes() < before + talk.session.input_capacity() + kMib);
}

TEST_CASE("session memory: a write has no more values than a causal key can hold") {
  std::string line = "TORC.SETV k v";
  for (size_t i = 1; i < node::kSiblingsMax; ++i) line += " AND v";
  Talk talk;
  CHECK(talk.say(line + "\r\n") == "+OK\r\n");
  CHECK(talk.say(line + " AND v\r\n") == "-TOOBIG a key has at most 100 values\r\n");
}

TEST_CASE("session memory: pipelined GETDELs of large values after small ones lose none") {
  Talk talk;
  for (int i = 0; i < 50; ++i) talk.say({"GET", "none"});
  std::string commands;
  for (int i = 0; i < 32; ++i) {
    talk.node.store[std::to_string(i)].value.assign(3 * kMib, 'v');
    commands += command({"GETDEL", std::to_string(i)});
  }
  size_t bytes = talk.say(commands).size();
  for (int i = 0; i < 32; ++i) bytes += talk.say("").size();
  CHECK(bytes == 32 * (3 * kMib + std::string("$3145728\r\n\r\n").size()));
  CHECK(talk.node.store.empty());
}

TEST_CASE("session memory: much input that waits takes little more than its size") {
  Talk talk({.pipeline_max = 1});
  talk.session.on_bytes(command({"GET", "k"}));
  const std::string set = command({"SET", "k", std::string(kMib, 'v')});
  for (int i = 0; i < 65; ++i) talk.session.on_bytes(set);
  CHECK(talk.session.input_capacity() < 82 * kMib);
  CHECK(talk.say("").size() == 66 * 5);
}

TEST_CASE(
    "session memory: small commands that wait for their batch count with all that they take") {
  std::string commands = "GET k\r\n";
  for (int i = 0; i < 1000; ++i) commands += "INCR k\r\n";
  Talk talk;
  const size_t before = heap_bytes();
  talk.session.on_bytes(commands);
  CHECK(heap_bytes() < before + talk.session.held_bytes() + 16 * 1024);
}

TEST_CASE("session memory: nothing stays of a HELLO that is refused") {
  const std::string hello =
      command({"HELLO", "3", "AUTH", "user", std::string(15'000, 'p'), "nonsense"});
  Talk talk({}, true);
  const size_t before = heap_bytes();
  CHECK(talk.say(hello).starts_with("-ERR"));
  CHECK(heap_bytes() < before + 8000);
}

TEST_CASE("session memory: a client that has not logged in gets few answers ahead") {
  std::string commands;
  for (int i = 0; i < 2000; ++i) commands += "a\r\n";
  Talk talk({}, true);
  CHECK(talk.say(commands).size() < 17 * 1024);
}

TEST_CASE("session memory: long descriptions of the cluster wait until the client takes answers") {
  Talk talk({.pause_bytes = 100});
  std::string commands;
  for (int i = 0; i < 100; ++i) commands += "TORC.RING\r\nTORC.STATUS\r\nINFO\r\n";
  talk.session.on_bytes(commands);
  talk.answer_all();
  CHECK(talk.session.output().size() < 200);
  while (!talk.say("").empty()) continue;
  CHECK(talk.node.submitted == 300);
}

TEST_CASE("session memory: the largest transaction counts with about all that it takes") {
  Talk talk;
  const size_t before = heap_bytes();
  talk.say({"MULTI"});
  for (int i = 0; i < 100'000; ++i) talk.say({"SET", "key:" + std::to_string(i), "value"});
  CHECK(heap_bytes() < before + talk.session.held_bytes() / 4 * 5);
  talk.say({"DISCARD"});
  CHECK(heap_bytes() < before + kMib);
}

}  // namespace
}  // namespace torc::resp::memory_test
