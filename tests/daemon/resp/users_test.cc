// Sessions that need a user: logging in, rights and keys.
#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "daemon/resp/permissions.h"
#include "tests/daemon/resp/fixture.h"

namespace torc::resp::users_test {
namespace {

constexpr std::string_view kNoAuth = "-NOAUTH Authentication required.\r\n";

UserPtr make_user(std::string name, std::string_view rights, const std::vector<std::string>& keys) {
  User user;
  user.password = name + "'s";
  user.name = std::move(name);
  user.may_read = rights.contains('r');
  user.may_write = rights.contains('w');
  user.is_admin = rights.contains('a');
  for (const std::string& pattern : keys) user.keys.emplace_back(pattern);
  return std::make_shared<const User>(std::move(user));
}

// A talk with a daemon that has users.
struct GuardedTalk : Talk {
  explicit GuardedTalk(const SessionLimits& limits = {}) : Talk(limits, true) {
    for (const UserPtr& user :
         {make_user("default", "rwa", {"*"}), make_user("reader", "r", {"app:*", "shared"}),
          make_user("writer", "w", {"app:*"}), make_user("admin", "a", {})}) {
      node.users[user->name] = user;
    }
  }
  std::string log_in(const std::string& name) { return say({"AUTH", name, name + "'s"}); }
};

}  // namespace

TEST_CASE("users: before AUTH nothing runs but what is needed for it") {
  GuardedTalk talk;
  for (const char* name : {"PING", "GET", "INFO", "FLUSHALL", "MULTI", "EXEC", "NOSUCH", "ACL"}) {
    CHECK(talk.say({name, "x"}) == kNoAuth);
  }
  CHECK(talk.say({"HELLO", "3"}).starts_with("-NOAUTH HELLO"));
  CHECK(talk.say({"RESET"}) == "+RESET\r\n");
  CHECK(talk.node.submitted == 0);
  CHECK(talk.say({"QUIT"}) == "+OK\r\n");
  CHECK(talk.session.closing());
}

TEST_CASE("users: any who has logged in may ask the Sentinel and hear it, and none speaks for it") {
  const auto runs = [](const char* user, std::initializer_list<std::string_view> words) {
    GuardedTalk talk;
    talk.log_in(user);
    talk.session.on_bytes(command(words));
    return talk.node.running.size() == 1;
  };
  CHECK(!runs("unknown", {"SENTINEL", "MASTERS"}));
  for (const char* user : {"reader", "admin"}) {
    CHECK(runs(user, {"SENTINEL", "MASTERS"}));
    CHECK(runs(user, {"SUBSCRIBE", "+switch-master", "+replica-reconf-done"}));
    CHECK(runs(user, {"PSUBSCRIBE", "switch-master", "[-+]sdown"}));
    CHECK(!runs(user, {"SUBSCRIBE", "+switch-master", "news"}));
  }
  CHECK(!runs("admin", {"PSUBSCRIBE", "*"}));
  CHECK(!runs("default", {"PUBLISH", "+switch-master", "torc a 1 b 2"}));

  GuardedTalk talk;
  talk.log_in("admin");
  talk.session.on_bytes(command({"PSUBSCRIBE", "[-+]sdown", "*"}));
  const node::RequestId id = talk.node.running.at(0).id;
  talk.session.on_reply(id, node::SubscribeReply{"+subscribed\r\n", {.patterns = 1}});
  talk.take();
  for (const std::string channel : {"news", "__torc__:members", "+switch-master"}) {
    auto publication = std::make_shared<pb::Publication>();
    publication->set_channel(channel);
    talk.session.on_reply(id, node::MessageReply{std::move(publication), "*"});
    CHECK(talk.session.has_messages() == (channel == "+switch-master"));
  }
}

TEST_CASE("users: AUTH with a password is for the default user, with two words for any") {
  GuardedTalk talk;
  CHECK(talk.say({"AUTH", "wrong"}) == "-WRONGPASS no\r\n");
  CHECK(talk.say({"PING"}) == kNoAuth);
  CHECK(talk.say({"AUTH", "default's"}) == "+OK\r\n");
  CHECK(talk.say({"ACL", "WHOAMI"}) == "$7\r\ndefault\r\n");
  CHECK(talk.log_in("reader") == "+OK\r\n");
  CHECK(talk.say({"ACL", "WHOAMI"}) == "$6\r\nreader\r\n");
  // A wrong password changes nothing.
  CHECK(talk.say({"AUTH", "default", "wrong"}) == "-WRONGPASS no\r\n");
  CHECK(talk.say({"ACL", "WHOAMI"}) == "$6\r\nreader\r\n");
  CHECK(talk.say({"AUTH", "a", "b", "c"}) == "-ERR syntax error\r\n");
  CHECK(talk.say({"ACL", "LIST"}).starts_with("-ERR torc has ACL WHOAMI only"));
}

TEST_CASE("users: HELLO logs in, and changes nothing if the password is wrong") {
  GuardedTalk talk;
  CHECK(talk.say({"HELLO", "3", "AUTH", "reader", "no", "SETNAME", "n"}) == "-WRONGPASS no\r\n");
  CHECK(talk.say({"PING"}) == kNoAuth);
  CHECK(talk.say({"HELLO", "3", "AUTH", "reader", "reader's", "SETNAME", "n"}).starts_with("%7"));
  CHECK(talk.say({"CLIENT", "GETNAME"}) == "$1\r\nn\r\n");
  CHECK(talk.say({"GET", "shared"}) == "_\r\n");  // RESP3
}

TEST_CASE("users: RESET ends a login") {
  GuardedTalk talk;
  CHECK(talk.log_in("default") == "+OK\r\n");
  CHECK(talk.say({"SET", "k", "v"}) == "+OK\r\n");
  CHECK(talk.say({"RESET"}) == "+RESET\r\n");
  CHECK(talk.say({"GET", "k"}) == kNoAuth);
}

TEST_CASE("users: while a password is checked nothing else runs, and answers keep their order") {
  GuardedTalk talk;
  talk.session.on_bytes(command({"AUTH", "slow", "x"}) + command({"SET", "k", "v"}) +
                        command({"AUTH", "slow", "y"}));
  CHECK(talk.node.running.empty());
  CHECK_FALSE(talk.session.wants_bytes());
  CHECK(talk.take().empty());
  talk.session.on_login(talk.node.users["default"]);
  CHECK(talk.session.wants_bytes());
  talk.session.resume();
  CHECK(talk.node.running.size() == 1);
  talk.answer_all();
  CHECK(talk.node.logins.size() == 2);
  talk.session.on_login(std::unexpected("WRONGPASS late"));
  CHECK(talk.take() == "+OK\r\n+OK\r\n-WRONGPASS late\r\n");
}

TEST_CASE("users: SCAN and KEYS show the keys of the user who asked, whoever is logged in later") {
  GuardedTalk talk;
  const auto say = [&](const std::string& user, const std::string& next) {
    talk.log_in(user);
    return talk.say(command({"SCAN", "0", "MATCH", "app:1"}) + command({"KEYS", "x"}) + next);
  };
  const std::string all = "*2\r\n$2\r\n10\r\n*1\r\n$5\r\napp:1\r\n*2\r\n$1\r\nx\r\n$1\r\nk\r\n";
  const std::string some = "*2\r\n$2\r\n10\r\n*1\r\n$5\r\napp:1\r\n*0\r\n";
  CHECK(say("default", command({"RESET"})) == all + "+RESET\r\n");
  CHECK(say("default", command({"AUTH", "reader", "reader's"})) == all + "+OK\r\n");
  CHECK(say("reader", command({"AUTH", "default", "default's"})) == some + "+OK\r\n");
}

TEST_CASE("users: a client that is cut off with a SCAN under way does no harm") {
  GuardedTalk talk({.output_bytes_max = 1000});
  talk.log_in("default");
  talk.session.on_bytes(command({"SCAN", "0"}));
  talk.session.on_bytes(command({"ECHO", std::string(2000, 'v')}));
  REQUIRE(talk.node.running.size() == 1);
  CHECK(talk.session.overflowed());
  talk.answer(0);
}

TEST_CASE("users: a WATCH before the login lets no EXEC run") {
  GuardedTalk talk;
  CHECK(talk.say({"WATCH", "k"}).starts_with("-NOAUTH"));
  talk.log_in("default");
  talk.say(command({"MULTI"}) + command({"SET", "k", "v"}));
  CHECK(talk.say({"EXEC"}).starts_with("-EXECABORT"));
}

TEST_CASE("users: each right is needed, and its error names it") {
  GuardedTalk talk;
  talk.log_in("reader");
  CHECK(talk.say({"SET", "app:1", "v"}) ==
        "-NOPERM 'set' needs the right 'write', which user 'reader' does not have\r\n");
  CHECK(talk.say({"GETDEL", "app:1"}).starts_with("-NOPERM 'getdel' needs the right 'write'"));
  CHECK(talk.say({"TORC.PLAN", "LEAVE", "n1"})
            .starts_with("-NOPERM 'torc.plan' needs the right 'admin'"));
  CHECK(talk.say({"GET", "app:1"}) == "$-1\r\n");
  CHECK(talk.say({"INFO"}).starts_with("$"));
  CHECK(talk.say({"TORC.SCAN", "0"}).starts_with("-NOPERM 'torc.scan' is for users who may use"));

  talk.log_in("writer");
  CHECK(talk.say({"SET", "app:1", "v"}) == "+OK\r\n");
  const std::string no_read = "needs the right 'read', which user 'writer' does not have\r\n";
  CHECK(talk.say({"GET", "app:1"}) == "-NOPERM 'get' " + no_read);
  // These write, but would also show the value.
  CHECK(talk.say({"SET", "app:1", "w", "GET"}) == "-NOPERM 'set' " + no_read);
  CHECK(talk.say({"GETDEL", "app:1"}) == "-NOPERM 'getdel' " + no_read);
  CHECK(talk.say({"GETEX", "app:1"}) == "-NOPERM 'getex' " + no_read);
  CHECK(talk.say({"GETEX", "app:1", "EX", "9"}) == "-NOPERM 'getex' " + no_read);
  CHECK(talk.node.store["app:1"].value == "v");
  CHECK(talk.say({"TORC.SETV", "app:2", "v", "OVERSIZE"})
            .starts_with("-NOPERM 'torc.setv' needs the right 'admin'"));
  CHECK(talk.say({"SCAN", "0"}) == "-NOPERM 'scan' " + no_read);
  CHECK(talk.say({"WATCH", "app:1"}) == "-NOPERM 'watch' " + no_read);
  CHECK(talk.say({"TORC.STATUS"}) == "-NOPERM 'torc.status' " + no_read);

  talk.log_in("admin");
  CHECK(talk.say({"CONFIG", "GET", "save"}).starts_with("*2"));
  CHECK(talk.say({"GET", "app:1"}).starts_with("-NOPERM"));
}

TEST_CASE("users: every key of a command must be one of the user's") {
  GuardedTalk talk;
  talk.log_in("reader");
  CHECK(talk.say({"GET", "other"}) == "-NOPERM user 'reader' may not use the key 'other'\r\n");
  CHECK(talk.say({"MGET", "app:1", "shared", "app:2"}).starts_with("*3"));
  const size_t before = talk.node.submitted;
  CHECK(talk.say({"MGET", "app:1", "shared", "other"}).starts_with("-NOPERM"));
  CHECK(talk.say({"EXISTS", "x\r\ny", "app:1"}) ==
        "-NOPERM user 'reader' may not use the key 'x\\x0d\\x0ay'\r\n");
  CHECK(talk.say({"TORC.OWNERS", "other"}).starts_with("-NOPERM"));
  talk.log_in("writer");
  CHECK(talk.say({"MSET", "app:1", "other", "app:2", "v"}) == "+OK\r\n");
  CHECK(talk.say({"MSET", "app:1", "v", "other", "v"}).starts_with("-NOPERM"));
  CHECK(talk.say({"DEL", "app:1", "other"}).starts_with("-NOPERM"));
  CHECK(talk.node.submitted == before + 1);
}

TEST_CASE("users: SCAN and KEYS show the user's keys only") {
  GuardedTalk talk;
  talk.log_in("reader");
  // The fake finds the pattern itself, and "k".
  CHECK(talk.say({"KEYS", "app:1"}) == "*1\r\n$5\r\napp:1\r\n");
  CHECK(talk.say({"SCAN", "0", "MATCH", "other"}) == "*2\r\n$2\r\n10\r\n*0\r\n");
  CHECK(talk.say({"SCAN", "0", "MATCH", "shared"}) == "*2\r\n$2\r\n10\r\n*1\r\n$6\r\nshared\r\n");
}

TEST_CASE("users: other rights hold at once") {
  GuardedTalk talk;
  talk.log_in("reader");
  talk.session.set_user(make_user("reader", "w", {"*"}));
  CHECK(talk.say({"GET", "app:1"}).starts_with("-NOPERM"));
  CHECK(talk.say({"SET", "other", "v"}) == "+OK\r\n");
}

TEST_CASE("users: a command that is under way does not outlast the rights it began with") {
  GuardedTalk talk;
  talk.log_in("reader");
  CHECK(talk.session.set_user(make_user("reader", "r", {"a*"})));
  talk.session.on_bytes(command({"MGET", "a1", "a2"}));
  CHECK(talk.session.set_user(make_user("reader", "rw", {"a*", "b*"})));
  CHECK_FALSE(talk.session.set_user(make_user("reader", "rw", {"b*"})));
}

TEST_CASE("users: the user does not change while its commands are under way") {
  for (const std::string& change : {command({"RESET"}), command({"auth", "admin", "admin's"}),
                                    command({"HELLO", "2", "AUTH", "admin", "admin's"})}) {
    GuardedTalk talk;
    talk.log_in("reader");
    const UserPtr reader = talk.session.user();
    talk.session.on_bytes(command({"GET", "app:1"}) + change);
    CHECK(talk.session.user() == reader);
    talk.answer_all();
    CHECK(talk.session.user() != reader);
    CHECK(talk.take().starts_with("$-1\r\n"));
  }
}

TEST_CASE("users: a transaction that was queued under other rights does not run") {
  GuardedTalk talk;
  talk.log_in("reader");
  const auto queue = [&] {
    CHECK(talk.say({"MULTI"}) == "+OK\r\n");
    CHECK(talk.say({"GET", "app:1"}) == "+QUEUED\r\n");
  };
  queue();
  talk.session.set_user(std::make_shared<User>(*talk.session.user()));  // the same rights
  CHECK(talk.say({"EXEC"}).starts_with("*1\r\n"));
  queue();
  talk.session.set_user(make_user("reader", "w", {"*"}));
  CHECK(talk.say({"EXEC"}) ==
        "-EXECABORT Transaction discarded: the rights of its user have changed\r\n");
}

TEST_CASE("hostile: before AUTH a command is short, after it as long as any") {
  const std::string big(17 * 1024, 'x');
  const auto refused = [](std::string_view bytes) {
    GuardedTalk talk;
    const std::string said = talk.say(bytes);
    CHECK(talk.session.closing());
    return said;
  };
  CHECK(refused("*2\r\n$4\r\nAUTH\r\n$60000000\r\n") ==
        "-ERR Protocol error: before AUTH: invalid bulk length\r\n");
  CHECK(refused("*11\r\n") == "-ERR Protocol error: before AUTH: invalid multibulk length\r\n");
  CHECK(refused(big) == "-ERR Protocol error: before AUTH: too big inline request\r\n");

  GuardedTalk talk;
  // The limits change between two commands of one read.
  CHECK(talk.say(command({"AUTH", "default's"}) + command({"SET", "k", big})) == "+OK\r\n+OK\r\n");
  CHECK(talk.say(command({"RESET"}) + command({"AUTH", big})).ends_with("invalid bulk length\r\n"));
}

TEST_CASE("users: patterns that read whole keys take only so many bytes of them at once") {
  GuardedTalk talk;
  std::vector<std::string> ends(700, "*:u");
  ends.back() = "*:t";
  talk.node.users["ends"] = make_user("ends", "rw", ends);
  talk.node.users["begins"] = make_user("begins", "rw", {"t:*"});
  const std::string a = "t:a" + std::string(60'000, 'x') + ":t";
  const std::string b = "t:b" + std::string(60'000, 'x') + ":t";
  talk.log_in("begins");
  CHECK(talk.say({"MSET", a, "1", b, "2"}) == "+OK\r\n");
  talk.log_in("ends");
  CHECK(talk.say({"EXISTS", a}) == ":1\r\n");
  CHECK(talk.say({"EXISTS", a, b, a}).starts_with("-TOOBIG the keys take too long to match"));
  CHECK(talk.say({"GET", a + b}).starts_with("-TOOBIG a key has at most"));
}

}  // namespace torc::resp::users_test
