#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "tests/daemon/resp/fixture.h"

namespace torc::resp::cluster_commands_test {
namespace {

// The slot of "b" is 3300, and that of "a" is 15495.
constexpr std::string_view kMovedA = "-MOVED 15495 there.example:7302\r\n";

// This daemon is the master of the lower half of the slots.
std::shared_ptr<const node::SlotMasters> two_masters(bool redirects = true) {
  return std::make_shared<const node::SlotMasters>(node::SlotMasters{
      .members = {{NodeId{0xa}, "10.0.0.1", 7301}, {NodeId{0xb}, "there.example", 7302}},
      .partitions = {{0, false}, {0, false}, {1, redirects}, {1, redirects}},
      .epoch = 7,
      .is_trusted = true});
}

struct ClusterTalk {
  struct Node : FakeNode {
    std::shared_ptr<const node::SlotMasters> slot_masters() const override { return masters; }
    SocketFacts socket_facts() const override { return {.age_seconds = age_seconds}; }

    std::shared_ptr<const node::SlotMasters> masters = two_masters();
    uint64_t age_seconds = 0;
  };

  std::string answers() {
    while (!node.running.empty()) {
      FakeNode::Running running = node.take(0);
      session.on_reply(running.id, *std::move(running.reply));
      if (session.wants_bytes()) session.resume();
    }
    std::string taken = std::exchange(session.output(), {});
    session.on_output_taken();
    return taken;
  }
  std::string say(std::string_view bytes) {
    session.on_bytes(bytes);
    return answers();
  }

  Node node;
  Budget budget;
  Session session{{.id = 5,
                   .remote = {},
                   .local = {},
                   .version = {},
                   .port = Port::kCluster,
                   .cluster = node.masters},
                  {},
                  node,
                  budget};
};

TEST_CASE("cluster port: MOVED answers a command whose first key has another master") {
  ClusterTalk talk;
  CHECK(talk.say("SET b 1\r\n") == "+OK\r\n");
  CHECK(talk.say("SET a 1\r\n") == kMovedA);
  CHECK(talk.say("GET x{a}\r\n") == kMovedA);
  CHECK(talk.say("EVAL return 1 a\r\n") == kMovedA);
  CHECK(talk.say("XREAD STREAMS a 0\r\n") == kMovedA);
  CHECK(talk.say("MSET b 2 a 3\r\n") == "+OK\r\n");
  CHECK(talk.say("PING\r\n") == "+PONG\r\n");
  CHECK(talk.say("SELECT 1\r\n") == "-ERR SELECT is not allowed in cluster mode\r\n");
  talk.node.masters = two_masters(false);
  CHECK(talk.say("GET a\r\n") == "$1\r\n3\r\n");
}

TEST_CASE("cluster port: a command may end before the place of its first key") {
  for (const char* words : {"XINFO HELP", "XGROUP HELP", "OBJECT HELP", "MEMORY STATS"}) {
    ClusterTalk talk;
    talk.say("SET {b}-with-a-name-that-is-longer-than-the-next-command 1\r\n");
    CHECK(talk.say(std::string(words) + "\r\n") == Talk().say(std::string(words) + "\r\n"));
  }
}

TEST_CASE("cluster port: of a transaction only EXEC is redirected, and none after WATCH") {
  ClusterTalk talk;
  CHECK(talk.say("MULTI\r\nPING\r\nSET a 1\r\nSET b 1\r\nEXEC\r\n") ==
        "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n" + std::string(kMovedA));
  CHECK(talk.node.store.empty());
  CHECK(talk.say("EXEC\r\n") == "-ERR EXEC without MULTI\r\n");
  CHECK(talk.say("MULTI\r\nSET b 1\r\nSET a 1\r\nEXEC\r\n").ends_with("*2\r\n+OK\r\n+OK\r\n"));
  CHECK(talk.say("MULTI\r\nSET a 1\r\nSET\r\nEXEC\r\n").contains("-EXECABORT"));

  CHECK(talk.say("WATCH a\r\n") == "+OK\r\n");
  CHECK(talk.say("GET a\r\n") == "$1\r\n1\r\n");
  CHECK(talk.say("MULTI\r\nSET a 2\r\nEXEC\r\n") == "+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
  CHECK(talk.say("GET a\r\n") == kMovedA);
}

TEST_CASE("cluster port: one burst is judged by one table, unless it lasts for seconds") {
  ClusterTalk talk;
  talk.session.on_bytes("SET a 1\r\nSET b 1\r\n");
  talk.node.masters = two_masters(false);
  talk.session.on_bytes("SET a 2\r\n");
  talk.node.age_seconds = 2;
  talk.session.on_bytes("SET a 3\r\n");
  CHECK(talk.answers() == std::string(kMovedA) + "+OK\r\n" + std::string(kMovedA) + "+OK\r\n");
}

TEST_CASE("cluster port: CLUSTER lists each master with its ranges of slots") {
  ClusterTalk talk;
  const std::string here = "000000000000000a" + std::string(24, '0');
  const std::string there = "000000000000000b" + std::string(24, '0');
  CHECK(talk.say("CLUSTER SLOTS\r\n") ==
        "*2\r\n*3\r\n:0\r\n:8191\r\n*4\r\n$8\r\n10.0.0.1\r\n:7301\r\n$40\r\n" + here +
            "\r\n*0\r\n*3\r\n:8192\r\n:16383\r\n*4\r\n$13\r\nthere.example\r\n:7302\r\n$40\r\n" +
            there + "\r\n*0\r\n");
  CHECK(talk.say("CLUSTER NODES\r\n")
            .contains(here + " 10.0.0.1:7301@0 myself,master - 0 0 7 connected 0-8191\n" + there +
                      " there.example:7302@0 master - 0 0 7 connected 8192-16383\n"));
  CHECK(talk.say("CLUSTER SHARDS\r\n").contains("slots\r\n*2\r\n:8192\r\n:16383\r\n"));
  CHECK(talk.say("CLUSTER INFO\r\n").contains("cluster_known_nodes:2\r\ncluster_size:2\r\n"));
  CHECK(talk.say("CLUSTER MYID\r\n") == "$40\r\n" + here + "\r\n");

  talk.node.masters = std::make_shared<const node::SlotMasters>();
  CHECK(talk.say("CLUSTER SLOTS\r\n").starts_with("-CLUSTERDOWN"));
  CHECK(talk.say("CLUSTER INFO\r\n").contains("cluster_state:fail"));
}

}  // namespace
}  // namespace torc::resp::cluster_commands_test
