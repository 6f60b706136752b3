// MULTI, EXEC and WATCH: what is queued becomes one request, or nothing happens.
#include <doctest/doctest.h>

#include <string>

#include "daemon/resp/transaction.h"
#include "tests/daemon/resp/fixture.h"

namespace torc::resp::transaction_test {
namespace {

const std::string kQueued = "+QUEUED\r\n";

std::string discarded(std::string_view why) {
  return "-EXECABORT Transaction discarded" + std::string(why) + "\r\n";
}

std::string too_big(std::string_view why) {
  return "-TOOBIG the transaction is discarded" + std::string(why) + "\r\n";
}

}  // namespace

TEST_CASE(
    "transaction: what clients send in one go is one request, and each command has its answer") {
  Talk talk;
  talk.session.on_bytes(command({"MULTI"}) + command({"SET", "k", "5", "EX", "100"}) +
                        command({"INCR", "k"}) + command({"GET", "k"}) + command({"EXEC"}) +
                        command({"GET", "k"}));
  CHECK(talk.node.running.size() == 1);  // the read waits for it
  CHECK(std::get<node::StepsRequest>(talk.node.running[0].request).command.steps_size() == 3);
  talk.answer_all();
  CHECK(talk.take() ==
        "+OK\r\n" + kQueued + kQueued + kQueued + "*3\r\n+OK\r\n:6\r\n$1\r\n6\r\n$1\r\n6\r\n");
  CHECK(talk.node.submitted == 2);
}

TEST_CASE("transaction: every command on one key can be in it, and answers as it does alone") {
  const std::initializer_list<std::string_view> commands[] = {
      {"SETNX", "k", "1"},
      {"SET", "k", "2", "XX"},
      {"SET", "k", "2", "NX"},
      {"SETEX", "k", "10", "3"},
      {"PTTL", "k"},
      {"TTL", "k"},
      {"EXPIRETIME", "k"},
      {"SET", "k", "4", "KEEPTTL"},
      {"PEXPIRETIME", "k"},
      {"PERSIST", "k"},
      {"PERSIST", "k"},
      {"TTL", "k"},
      {"EXPIRE", "k", "5", "XX"},
      {"EXPIRE", "k", "5"},
      {"GETEX", "k", "PERSIST"},
      {"GETEX", "k"},
      {"GETEX", "k", "PX", "70"},
      {"PSETEX", "k", "10", "abc"},
      {"SETRANGE", "k", "5", "x"},
      {"GETRANGE", "k", "1", "-2"},
      {"PING"},
      {"ECHO", "x"},
      {"TIME"},
      {"INFO"},
      {"SET", "k", "v", "EX", "soon"},
      {"STRLEN", "k"},
      {"TYPE", "k"},
      {"EXISTS", "k"},
      {"APPEND", "k", "d"},
      {"GETSET", "k", "7"},
      {"DECRBY", "k", "3"},
      {"INCRBYFLOAT", "k", "0.5"},
      {"INCR", "k"},
      {"GETDEL", "k"},
      {"GET", "k"},
      {"TYPE", "k"},
      {"EXISTS", "k"},
      {"DEL", "k"},
      {"MGET", "k"},
      {"MSET", "k", "1", "k", "3"},
      {"MGET", "k"},
      {"TORC.SET", "k", "4", "PXAT", "2000000"},
      {"TORC.GET", "k", "WITHEXPIRY"},
      {"TORC.DEL", "k"},
      {"TORC.GET", "k"},
      {"TORC.SET", "k", "3"},
      {"DELIFEQ", "k", "2"},
      {"UNLINK", "k", "k"},
      {"TTL", "k"}};
  Talk alone;
  Talk together;
  std::string wanted = "*" + std::to_string(std::size(commands)) + "\r\n";
  together.say({"MULTI"});
  for (const auto& each : commands) {
    wanted += alone.say(each);
    CHECK(together.say(each) == kQueued);
  }
  CHECK(together.say({"EXEC"}) == wanted);
  CHECK(together.node.submitted == 3);  // with TIME and INFO
  CHECK(together.session.waiting_bytes() == 0);
}

TEST_CASE(
    "transaction: on several keys it runs alone, and asks only for the values that it needs") {
  Talk talk;
  talk.session.on_bytes(
      "SET x 1\r\nMULTI\r\nSET b 1\r\nGET b\r\nINCR a\r\nDEL c d\r\nEXEC\r\nGET y\r\n");
  REQUIRE(talk.node.running.size() == 1);
  talk.answer(0);
  REQUIRE(talk.node.running.size() == 1);
  std::string keys;
  for (const auto& key : std::get<node::TransactionRequest>(talk.node.running[0].request).keys)
    keys += key.name + (key.needs_value ? "+" : "-");
  CHECK(keys == "a+b-c-d-");
  CHECK(talk.say("").ends_with("*4\r\n+OK\r\n$1\r\n1\r\n:1\r\n:0\r\n$-1\r\n"));
}

TEST_CASE("transaction: it has the highest level of its writes") {
  const auto level_of = [](std::initializer_list<std::string_view> levels) {
    Talk talk;
    talk.say({"MULTI"});
    CHECK(talk.say({"TORC.GET", "k", "LEVEL", "all"}) == kQueued);
    for (const auto level : levels) CHECK(talk.say({"TORC.DEL", "k", "LEVEL", level}) == kQueued);
    talk.session.on_bytes(command({"EXEC"}));
    return std::get<node::StepsRequest>(talk.node.running.at(0).request).level;
  };
  CHECK(level_of({"one", "sloppy"}).kind == node::Level::kQuorum);
  CHECK(level_of({"3", "all", "one"}).kind == node::Level::kAll);
  CHECK(level_of({"2", "4", "3", "quorum"}).count == 4);
}

TEST_CASE("transaction: a write that counts as made earlier is refused, and the reason names AT") {
  Talk talk;
  talk.say({"MULTI"});
  CHECK(talk.say({"TORC.SET", "k", "v", "AT", "5"}) == kQueued);
  CHECK(talk.say({"EXEC"}) == discarded(": its commands happen now, and none can have AT"));
  CHECK(talk.node.submitted == 0);
}

TEST_CASE(
    "transaction: what is no step on given keys is refused by EXEC, and does nothing before") {
  for (const std::string& bytes :
       {command({"FLUSHDB"}), command({"SUBSCRIBE", "c"}), command({"HELLO", "3"}),
        command({"TORC.GETV", "k"}), command({"TORC.SCAN", "0"})}) {
    Talk talk;
    talk.say({"MULTI"});
    talk.say({"SET", "k", "v"});
    CHECK(talk.say(bytes) == kQueued);
    const std::string said = talk.say({"EXEC"});
    CHECK(said.starts_with("-EXECABORT Transaction discarded: '"));
    CHECK(
        said.ends_with("' is no change or read of given keys, and cannot be in a transaction\r\n"));
    CHECK(talk.say({"CLIENT", "GETNAME"}) == "$-1\r\n");
    CHECK(talk.node.submitted == 0);
  }
}

TEST_CASE("transaction: after an error nothing of it is carried out") {
  for (const std::string& bytes :
       {command({"NOSUCH"}), command({"GET"}), command({"SWAPDB", "0", "1"}),
        command({"CLIENT", "NOSUCH"}), command({"CLIENT", "SETNAME"}),
        command({"GET", std::string(70'000, 'k')}), command({"MULTI", "x"}),
        command({"DISCARD", "x"}), command({"WATCH"}), command({"UNWATCH", "x"}),
        command({"RESET", "x"})}) {
    Talk talk;
    talk.say({"MULTI"});
    talk.say({"SET", "k", "v"});
    CHECK(talk.say(bytes).starts_with("-"));
    CHECK(talk.say({"SET", "k", "w"}) == kQueued);
    CHECK(talk.say({"EXEC"}) == discarded(" because of previous errors."));
    CHECK(talk.node.submitted == 0);
  }
}

TEST_CASE("transaction: a step that fails leaves the others, as in Redis") {
  Talk talk;
  talk.say(command({"MULTI"}) + command({"SET", "k", "word"}) + command({"INCR", "k"}) +
           command({"APPEND", "k", "s"}));
  CHECK(talk.say({"EXEC"}) ==
        "*3\r\n+OK\r\n-ERR value is not an integer or out of range\r\n:5\r\n");
  talk.node.broken["k"] = {node::ErrorReply::kUnavailable, "n2 and n3 are away"};
  talk.say(command({"MULTI"}) + command({"GET", "k"}));
  CHECK(talk.say({"EXEC"}) == "-LOADING n2 and n3 are away\r\n");
}

TEST_CASE("transaction: commands without a key need no other") {
  Talk talk;
  CHECK(talk.say("MULTI\r\nPING\r\nEXEC\r\n") == "+OK\r\n" + kQueued + "*1\r\n+PONG\r\n");
  CHECK(talk.node.submitted == 0);
  talk.say("MULTI\r\nDBSIZE\r\nSELECT 0\r\nINFO\r\nPING a b\r\n");
  CHECK(talk.say("EXEC\r\nPING\r\n") ==
        "*4\r\n:42\r\n+OK\r\n$26\r\n# Server\r\ntorc_version:1\r\n\r\n"
        "-ERR wrong number of arguments for 'ping' command\r\n+PONG\r\n");
  talk.say("WATCH k\r\nSET k 1\r\nMULTI\r\nPING\r\n");
  CHECK(talk.say({"EXEC"}) == "*-1\r\n");

  talk.say({"MULTI"});
  for (size_t i = 0; i <= Transaction::kQuestionsMax; ++i) talk.say({"TIME"});
  CHECK(talk.say({"EXEC"}) ==
        discarded(": it has more than 16 of TIME, INFO, DBSIZE, WAIT and their kin"));
  const std::string half(Transaction::kBytesMax / 2, 'v');
  talk.say(command({"MULTI"}) + command({"ECHO", half}));
  talk.say({"ECHO", half});
  CHECK(talk.say({"EXEC"}) == discarded(": its values have more than 64 MiB"));
}

TEST_CASE("transaction: an invalid option fails at EXEC, for its command alone") {
  Talk talk;
  talk.say("MULTI\r\nSET k 1\r\n");
  CHECK(talk.say("SET k 2 NOISE\r\nINCRBY other x\r\nINCR k\r\n") == kQueued + kQueued + kQueued);
  CHECK(talk.say({"EXEC"}) ==
        "*4\r\n+OK\r\n-ERR syntax error\r\n-ERR value is not an integer or out of range\r\n:2\r\n");
}

TEST_CASE("transaction: the connection gets its name at EXEC") {
  Talk talk;
  talk.say("MULTI\r\nCLIENT SETNAME a\r\nDISCARD\r\n");
  CHECK(talk.say({"CLIENT", "GETNAME"}) == "$-1\r\n");
  talk.say("MULTI\r\nCLIENT SETNAME b\r\nCLIENT GETNAME\r\n");
  CHECK(talk.say("EXEC\r\nCLIENT GETNAME\r\n") == "*2\r\n+OK\r\n$1\r\nb\r\n$1\r\nb\r\n");
  talk.say("WATCH k\r\nMULTI\r\nCLIENT SETNAME c\r\n");
  CHECK(talk.say({"EXEC"}).starts_with("-EXECABORT Transaction discarded: after WATCH"));
  CHECK(talk.say({"CLIENT", "GETNAME"}) == "$1\r\nb\r\n");
}

TEST_CASE("transaction: a refusal by the Node is the whole answer of EXEC") {
  Talk talk;
  talk.node.broken["k"] = {node::ErrorReply::kError, "upgrade n2 first"};
  talk.say("MULTI\r\nPING\r\nTIME\r\nSETRANGE k 1 x\r\n");
  CHECK(talk.say("EXEC\r\nPING\r\n") == "-ERR upgrade n2 first\r\n+PONG\r\n");
  CHECK(talk.session.waiting_bytes() == 0);
}

TEST_CASE("transaction: commands that answer a number take no room for the value") {
  Talk talk;
  talk.say({"SET", "k", std::string(9'000'000, 'v')});
  talk.say(command({"MULTI"}) + command({"TTL", "k"}) + command({"STRLEN", "k"}) +
           command({"EXISTS", "k"}) + command({"TYPE", "k"}));
  CHECK(talk.say({"EXEC"}) == "*4\r\n:-1\r\n:9000000\r\n:1\r\n+string\r\n");
}

TEST_CASE("transaction: nothing runs between a MULTI that is refused and its EXEC") {
  Talk talk;
  CHECK(talk.say({"MULTI", "x"}).starts_with("-ERR wrong number of arguments"));
  CHECK(talk.say({"SET", "k", "v"}) == "+QUEUED\r\n");
  CHECK(talk.say({"EXEC"}).starts_with("-EXECABORT"));
  CHECK(talk.say({"PING"}) == "+PONG\r\n");
}

TEST_CASE("transaction: MULTI, EXEC, DISCARD and WATCH out of place get Redis's words") {
  Talk talk;
  CHECK(talk.say({"EXEC"}) == "-ERR EXEC without MULTI\r\n");
  CHECK(talk.say({"DISCARD"}) == "-ERR DISCARD without MULTI\r\n");
  CHECK(talk.say(command({"MULTI"}) + command({"EXEC"})) == "+OK\r\n*0\r\n");
  talk.say(command({"SET", "k", "v"}) + command({"MULTI"}));
  CHECK(talk.say({"MULTI"}) == "-ERR Command 'multi' not allowed inside a transaction\r\n");
  CHECK(talk.say({"EXEC"}).starts_with("-EXECABORT"));
  talk.say({"MULTI"});
  CHECK(talk.say({"WATCH", "k"}) == "-ERR Command 'watch' not allowed inside a transaction\r\n");
  CHECK(talk.say({"EXEC"}).starts_with("-EXECABORT"));
  talk.say(command({"MULTI"}) + command({"SET", "k", "w"}));
  CHECK(talk.say({"DISCARD"}) == "+OK\r\n");
  CHECK(talk.say({"GET", "k"}) == "$1\r\nv\r\n");
  talk.say(command({"MULTI"}) + command({"SET", "k", "w"}));
  CHECK(talk.say({"RESET"}) == "+RESET\r\n");
  CHECK(talk.say({"GET", "k"}) == "$1\r\nv\r\n");
}

TEST_CASE("transaction: EXEC with arguments ends it, and what was watched") {
  Talk talk;
  const std::string ended = discarded(" because of: wrong number of arguments for 'exec' command");
  talk.say(command({"MULTI"}) + command({"SET", "k", "v"}));
  CHECK(talk.say({"EXEC", "x"}) == ended);
  CHECK(talk.say({"GET", "k"}) == "$-1\r\n");
  CHECK(talk.say({"EXEC"}) == "-ERR EXEC without MULTI\r\n");
  talk.say({"WATCH", "k"});
  talk.say({"SET", "k", "1"});
  CHECK(talk.say({"EXEC", "x"}) == ended);
  talk.say(command({"MULTI"}) + command({"SET", "k", "v"}));
  CHECK(talk.say({"EXEC"}) == "*1\r\n+OK\r\n");
}

TEST_CASE("transaction: WATCH has EXEC do nothing if the key was written since") {
  Talk talk;
  Talk* const other = &talk;  // any write counts, also the client's own
  CHECK(talk.say({"WATCH", "k"}) == "+OK\r\n");
  other->say({"SET", "k", "1"});
  CHECK(talk.say(command({"MULTI"}) + command({"SET", "k", "2"}) + command({"EXEC"})) ==
        "+OK\r\n" + kQueued + "*-1\r\n");
  CHECK(talk.node.store["k"].value == "1");

  const std::string set_and_exec =
      command({"MULTI"}) + command({"SET", "k", "2"}) + command({"EXEC"});
  talk.say({"WATCH", "k"});
  CHECK(talk.say(set_and_exec).ends_with("*1\r\n+OK\r\n"));
  // EXEC, DISCARD and UNWATCH end it.
  for (const std::string& end : {command({"UNWATCH"}), command({"MULTI"}) + command({"DISCARD"})}) {
    talk.say({"WATCH", "k"});
    talk.say({"SET", "k", "3"});
    talk.say(end);
    CHECK(talk.say(set_and_exec).ends_with("*1\r\n+OK\r\n"));
  }
  // A second WATCH does not make the first one forget.
  talk.say({"WATCH", "k"});
  talk.say({"SET", "k", "3"});
  CHECK(talk.say({"WATCH", "k"}) == "+OK\r\n");
  CHECK(talk.say(set_and_exec).ends_with("*-1\r\n"));
  // An empty transaction tells it, too.
  talk.say({"WATCH", "k"});
  CHECK(talk.say(command({"MULTI"}) + command({"EXEC"})) == "+OK\r\n*0\r\n");
  talk.say({"WATCH", "k"});
  talk.say({"DEL", "k"});
  CHECK(talk.say(command({"MULTI"}) + command({"EXEC"})) == "+OK\r\n*-1\r\n");
}

TEST_CASE("transaction: UNWATCH in it is queued, and has no effect") {
  Talk talk;
  const std::string set_between =
      command({"MULTI"}) + command({"UNWATCH"}) + command({"SET", "k", "2"}) + command({"UNWATCH"});
  talk.say({"WATCH", "k"});
  CHECK(talk.say(set_between) == "+OK\r\n" + kQueued + kQueued + kQueued);
  CHECK(talk.say({"EXEC"}) == "*3\r\n+OK\r\n+OK\r\n+OK\r\n");
  CHECK(talk.say({"GET", "k"}) == "$1\r\n2\r\n");
  talk.say({"WATCH", "k"});
  talk.say({"SET", "k", "1"});
  talk.say(set_between);
  CHECK(talk.say({"EXEC"}) == "*-1\r\n");
  talk.say(command({"MULTI"}) + command({"UNWATCH"}) + command({"UNWATCH"}));
  CHECK(talk.say({"EXEC"}) == "*2\r\n+OK\r\n+OK\r\n");
}

TEST_CASE("transaction: nothing that follows WATCH runs before the key was read") {
  Talk talk;
  talk.session.on_bytes(command({"SET", "k", "1"}) + command({"WATCH", "k"}) + command({"MULTI"}) +
                        command({"INCR", "k"}) + command({"EXEC"}));
  CHECK(talk.node.running.size() == 1);
  CHECK_FALSE(talk.session.wants_bytes());
  talk.answer_all();
  CHECK(talk.take() == "+OK\r\n+OK\r\n+OK\r\n" + kQueued + "*1\r\n:2\r\n");
}

TEST_CASE("transaction: each watched key goes with its version") {
  Talk talk;
  talk.say("SET a 1\r\nSET b 1\r\n");
  CHECK(talk.say("WATCH a b a\r\nSET a 2\r\nWATCH a\r\nMULTI\r\nSET c 1\r\n").ends_with(kQueued));
  talk.session.on_bytes(command({"EXEC"}));
  const auto& keys = std::get<node::TransactionRequest>(talk.node.running.at(0).request).keys;
  REQUIRE(keys.size() == 3);
  CHECK(keys[0].watch.watched_hlc() != talk.node.store["a"].version);
  CHECK(keys[1].watch.watched_hlc() == talk.node.store["b"].version);
  CHECK_FALSE(keys[2].watch.is_watched());
}

TEST_CASE("transaction: a WATCH that failed is not taken for one that has succeeded") {
  Talk talk;
  talk.stay();
  talk.node.broken["k"] = {node::ErrorReply::kUnavailable, "x"};
  CHECK(talk.say({"WATCH", "k"}) == "-UNAVAILABLE x\r\n");
  talk.node.broken.clear();
  SUBCASE("by itself") {
    talk.say(command({"MULTI"}) + command({"SET", "k", "v"}));
    CHECK(talk.say({"EXEC"}) == discarded(": the key that it watches could not be read"));
  }
  SUBCASE("but it can be tried again") {
    talk.say(command({"WATCH", "k"}) + command({"MULTI"}) + command({"SET", "k", "v"}));
    CHECK(talk.say({"EXEC"}) == "*1\r\n+OK\r\n");
  }
  CHECK(talk.say({"SET", "k", "v"}) == "+OK\r\n");
}

TEST_CASE("transaction: nor is a WATCH that was refused before it read anything") {
  Talk talk;
  const std::string long_key(node::kKeyBytesMax + 1, 'k');
  const auto exec = [&] {
    talk.say(command({"MULTI"}) + command({"SET", "k", "v"}));
    return talk.say({"EXEC"});
  };
  CHECK(talk.say({"WATCH", long_key}).starts_with("-TOOBIG"));
  CHECK(exec() == discarded(": the key that it watches could not be read"));
  talk.say(command({"WATCH", "k"}) + command({"WATCH", long_key}) + command({"WATCH", "k"}));
  CHECK(exec() == discarded(" because of previous errors."));
  talk.say(command({"WATCH", long_key}) + command({"WATCH", "k"}));
  CHECK(exec().starts_with("-EXECABORT"));
  talk.say(command({"WATCH", "k", long_key}) + command({"WATCH", "k"}));
  CHECK(exec().starts_with("-EXECABORT"));
  talk.say({"WATCH"});  // as in Redis: it names nothing that should be watched
  CHECK(exec() == "*1\r\n+OK\r\n");
}

TEST_CASE("transaction: it has at most so many commands and bytes") {
  Talk talk;
  talk.say({"MULTI"});
  for (size_t i = 0; i < Transaction::kStepsMax; ++i) talk.say({"INCR", "k"});
  CHECK(talk.session.waiting_bytes() >= Transaction::kStepsMax * sizeof(pb::Step));
  CHECK(talk.say({"INCR", "k"}) == too_big(": it has more than 100000 commands"));
  CHECK(talk.say({"INCR", "k"}) == kQueued);  // as after any error
  CHECK(talk.say({"EXEC"}) == discarded(": it has more than 100000 commands"));

  talk.say({"MULTI"});
  const std::string quarter(Transaction::kBytesMax / 4, 'v');
  for (int i = 0; i < 4; ++i) CHECK(talk.say({"SET", "k", quarter}) == kQueued);
  CHECK(talk.session.waiting_bytes() >= Transaction::kBytesMax);
  CHECK(talk.say({"APPEND", "k", "v"}) == too_big(": its values have more than 64 MiB"));
  CHECK(talk.session.waiting_bytes() < 1024);
  CHECK(talk.say({"EXEC"}) == discarded(": its values have more than 64 MiB"));
  CHECK(talk.node.submitted == 0);
}

TEST_CASE("transaction: it takes a million keys, and no more") {
  Talk talk;
  std::string commands = "MULTI\r\n";
  for (int i = 0; i < 1'000'000; ++i)
    commands +=
        (i % 100 == 0 ? "EXISTS " : "") + std::to_string(i) + (i % 100 == 99 ? "\r\n" : " ");
  talk.say(commands);
  CHECK(talk.say({"EXEC"}).size() == 8 + 10'000 * 4);
  CHECK(talk.node.transaction_keys.back() == 1'000'000);
  CHECK(talk.budget.commands.held() == 0);
  CHECK(talk.say(commands + "GET c\r\n")
            .ends_with(kQueued + too_big(": it has more than 1000000 keys")));
  CHECK(talk.say({"EXEC"}) == discarded(": it has more than 1000000 keys"));
}

}  // namespace torc::resp::transaction_test
