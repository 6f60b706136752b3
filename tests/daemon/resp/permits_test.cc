// Large commands and answers of sessions that share a Budget, and requests that stand for several.
#include <doctest/doctest.h>

#include <string>

#include "daemon/node/base/interface/node_config.h"
#include "tests/daemon/resp/fixture.h"

namespace torc::resp::permits_test {
namespace {

constexpr size_t kBytes = 200'000;

size_t bytes_max_of(const FakeNode::Running& running) {
  return std::get<node::RecordRequest>(running.request).bytes_max;
}

// Its keys "0", "1", ... have large values.
struct Reader : Talk {
  explicit Reader(Budget& shared, size_t keys = 1) : Talk({}, false, &shared) {
    for (size_t i = 0; i < keys; ++i) {
      node.store[std::to_string(i)] = {.value = std::string(kBytes, 'v'), .version = 1};
      gets += command({"GET", std::to_string(i)});
    }
  }
  std::string gets;
};

TEST_CASE(
    "permits: a large value is asked for again, with a permit for its size until it is sent") {
  Budget budget;
  Reader reader(budget);
  reader.session.on_bytes(reader.gets);
  CHECK(bytes_max_of(reader.node.running.at(0)) == node::kSmallBytesMax);
  reader.answer(0);
  CHECK(bytes_max_of(reader.node.running.at(0)) == kBytes + 4);
  CHECK(budget.answers.held() == kBytes + 4);
  reader.answer(0);
  reader.session.output().clear();
  reader.session.on_output_taken(true);
  CHECK(budget.answers.held() > kBytes);
  reader.session.on_output_freed(kBytes / 2);
  CHECK(budget.answers.held() == kBytes / 2);
  reader.session.on_output_taken(false);
  CHECK(budget.answers.held() == 0);
}

TEST_CASE("permits: CLIENT KILL does not wait for a client that leaves its CLIENT LIST unread") {
  Budget budget;
  Talk deaf({}, false, &budget);
  deaf.session.on_bytes(command({"CLIENT", "LIST"}));
  const node::RequestId list = deaf.node.take(0).id;
  deaf.session.on_reply(list, node::TextReply{std::string(kBytes, 'c')});
  budget.grant();
  Talk lister({}, false, &budget);
  CHECK(lister.say({"CLIENT", "LIST"}).empty());
  CHECK(lister.node.submitted == 0);
  Talk killer({}, false, &budget);
  CHECK(killer.say({"CLIENT", "KILL", "ID", "6"}) == ":0\r\n");
}

TEST_CASE("permits: a connection gets them in the order of its answers") {
  Budget budget({.answer_bytes = kBytes * 3 / 2});
  Reader reader(budget, 3);
  reader.session.on_bytes(reader.gets);
  reader.answer(2);
  reader.answer(1);
  CHECK(budget.answers.held() == 0);
  reader.answer(0);
  for (const char* key : {"0", "1", "2"}) {
    REQUIRE(reader.node.running.size() == 1);
    CHECK(std::get<node::RecordRequest>(reader.node.running[0].request).key == key);
    reader.answer(0);
    CHECK(reader.take().size() > kBytes);
  }
  CHECK(reader.node.submitted == 6);  // none was read in vain
}

TEST_CASE(
    "permits: a reader waits for one that does not take its answer, and smaller reads do not") {
  Budget budget({.answer_bytes = kBytes * 3 / 2});
  Reader stalled(budget), waiting(budget);
  Talk small({}, false, &budget);
  stalled.session.on_bytes(stalled.gets);
  stalled.answer_all();
  CHECK(stalled.session.contended_bytes() == 0);
  CHECK(waiting.say(waiting.gets).empty());
  CHECK(stalled.session.contended_bytes() > kBytes);
  small.node.store["k"].value.resize(20'000);
  CHECK(small.say({"STRLEN", "k"}) == ":20000\r\n");
  stalled.take();
  CHECK(waiting.say("").size() > kBytes);
}

TEST_CASE("permits: a value that grows between the two reads arrives, and so do those behind it") {
  Budget budget({.answer_bytes = 5 * kBytes});
  Reader reader(budget, 2);
  reader.session.on_bytes(reader.gets);
  reader.answer(0);
  reader.answer(0);
  reader.node.store["0"].value.resize(5 * kBytes);
  CHECK(reader.say("").size() > 5 * kBytes);
  CHECK(reader.say("").size() > kBytes);
  CHECK(budget.answers.held() == 0);
}

TEST_CASE("permits: a large command is not read until there is room for it") {
  Budget budget({.command_bytes = kBytes * 3 / 2});
  Talk first({}, false, &budget), second({}, false, &budget);
  const std::string set = command({"SET", "k", std::string(kBytes, 'v')});
  first.session.on_bytes(set);
  second.session.on_bytes(set.substr(0, 100));
  CHECK_FALSE(second.session.wants_bytes());
  first.answer(0);
  CHECK(second.session.wants_bytes());
  CHECK(second.say(set.substr(100)) == "+OK\r\n");
  CHECK(budget.commands.held() == 0);
}

TEST_CASE("permits: writes go on while their client has not taken a large answer yet") {
  Budget budget;
  Reader client(budget);
  client.node.store["0"].value.resize(8 << 20);
  client.session.on_bytes(client.gets);
  client.answer_all();
  client.session.output().clear();
  client.session.on_output_taken(true);
  client.session.on_bytes(command({"SET", "k", std::string(kBytes, 'v')}));
  CHECK(client.node.running.size() == 1);
}

TEST_CASE("permits: none stays with a transaction that has become small") {
  Talk talk;
  talk.say("MULTI\r\nSET a 1\r\nNOSUCH\r\n");
  talk.say({"SET", "b", std::string(kBytes, 'v')});
  CHECK(talk.budget.commands.held() == 0);
}

TEST_CASE("permits: those of an ended session stay until its requests are answered") {
  Budget budget;
  Leftovers leftovers;
  {
    Talk gone({}, false, &budget);
    const std::string value(kBytes, 'v');
    SUBCASE("of one key") {
      gone.session.on_bytes(command({"SET", "k", value}));
    }
    SUBCASE("of several") {
      gone.session.on_bytes(command({"MSET", "k", value, "j", "v"}));
    }
    leftovers = gone.session.take_leftovers();
  }
  CHECK(budget.commands.held() >= kBytes);
  CHECK(budget.running == leftovers.running);
  leftovers = {};
  CHECK(budget.commands.held() == 0);
}

TEST_CASE("permits: reports and scans of different connections wait for each other") {
  for (const char* line : {"TORC.STATUS\r\n", "KEYS *\r\n"}) {
    Budget budget({.report_bytes = 1, .scan_bytes = 1});
    Talk first({}, false, &budget), second({}, false, &budget);
    first.session.on_bytes(line);
    second.session.on_bytes(line);
    CHECK(second.node.running.empty());
    first.answer(0);
    CHECK(second.node.running.size() == 1);
  }
}

TEST_CASE("sharing: reads of one key that wait together are one request, and so are writes") {
  Talk talk;
  CHECK(talk.say("SET k 1\r\nSET k 2\r\nSET k 3\r\nGET k\r\nGET k\r\nSET k 4\r\nGET k\r\n") ==
        "+OK\r\n+OK\r\n+OK\r\n$1\r\n3\r\n$1\r\n3\r\n+OK\r\n$1\r\n4\r\n");
  CHECK(talk.node.submitted == 4);
}

TEST_CASE("sharing: a read does not join one that was sent before it came") {
  Talk talk;
  talk.session.on_bytes("GET k\r\n");
  talk.session.on_bytes("GET k\r\n");
  talk.answer(0);
  talk.node.store["k"].value = "new";
  CHECK(talk.say("") == "$-1\r\n$3\r\nnew\r\n");
}

TEST_CASE("sharing: deletions, lifetimes, and requests at different levels stay apart") {
  Talk talk;
  CHECK(talk.say("SET k v\r\nDEL k\r\nDEL k\r\nGET k\r\nTORC.GET k LEVEL all\r\n") ==
        "+OK\r\n:1\r\n:0\r\n$-1\r\n$-1\r\n");
  CHECK(talk.node.submitted == 5);
  talk.say("SET k v\r\nSET k v EX 10\r\n");  // only the second needs the cluster's time
  CHECK(talk.node.submitted == 7);
}

TEST_CASE("sharing: a request that is returned still stands for all of its commands") {
  Talk talk;
  talk.node.chain_max = 1;
  CHECK(talk.say("SET a 1\r\nSET k 1\r\nSET k 2\r\nGET k\r\nGET k\r\nDEL k\r\n") ==
        "+OK\r\n+OK\r\n+OK\r\n$1\r\n2\r\n$1\r\n2\r\n:1\r\n");
  CHECK(talk.budget.running == 0);
  CHECK(talk.session.waiting_bytes() == 0);
}

TEST_CASE("permits: a request that is returned keeps its permit") {
  Budget budget;
  Reader reader(budget, 3);
  reader.node.chain_max = 1;
  reader.session.on_bytes(reader.gets);
  for (int i = 0; i < 3; ++i) reader.answer(0);
  REQUIRE(reader.node.running.size() == 3);
  reader.answer(2);
  CHECK(budget.answers.held() == 3 * (kBytes + 4));
  CHECK(reader.say("").size() > 3 * kBytes);
  CHECK(budget.answers.held() == 0);
}

TEST_CASE("permits: a write does not overtake a read that waits for one") {
  Budget budget({.answer_bytes = kBytes * 3 / 2});
  Reader stalled(budget), client(budget);
  stalled.session.on_bytes(stalled.gets);
  stalled.answer_all();
  CHECK(client.say("SET a 1\r\nGET 0\r\nSET b 1\r\n") == "+OK\r\n");
  CHECK_FALSE(client.node.store.contains("b"));
  stalled.take();
  CHECK(client.say("").ends_with("v\r\n+OK\r\n"));
}

TEST_CASE("permits: none stays of large commands on several keys") {
  Talk talk;
  SUBCASE("at one moment") {}
  SUBCASE("key by key") {
    talk.node.refuse_transactions();
  }
  const std::string value(kBytes, 'v');
  CHECK(talk.say({"MSET", "a", value, "b", value}) == "+OK\r\n");
  CHECK(talk.say({"MGET", "a", "b"}).size() > 2 * kBytes);
  CHECK(talk.budget.commands.held() + talk.budget.answers.held() == 0);
}

}  // namespace
}  // namespace torc::resp::permits_test
