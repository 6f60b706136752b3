// Streams that carry less than clients ask of them.
#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "tests/scenarios/move_story.h"
#include "tests/sim/calls.h"
#include "tests/sim/copies.h"

namespace torc::sim::slow_link_test {
namespace {

using node::Channel;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kValueBytes = 15'000;
constexpr size_t kBytesPerMs = 250;  // 2 Mbit/s

using MakeRequest = std::function<node::Request(std::string key)>;

node::Request write(std::string key) {
  return put_request(std::move(key), std::string(kValueBytes, 'v'));
}

// Unlike a PutRequest, it has the owners read the key.
node::Request write_by_step(std::string key) {
  return call_request({"SET", std::move(key), std::string(kValueBytes, 'v')});
}

// Clients of node 0, each with a key of its own and one request at a time.
struct SlowLink : Story {
  explicit SlowLink(size_t nodes = 3, uint32_t replication = 3)
      : Story(ClusterOptions{.nodes = nodes,
                             .replication = replication,
                             .summary_bytes_min = node::kSmallBytesMax}) {
    form();
  }

  void slow_down() { network().config().stream_bytes_per_ms = kBytesPerMs; }
  // Each asks once, and again until then.
  void start_clients(int count, const MakeRequest& make, Instant until = {}) {
    for (int i = 0; i < count; ++i) ask(key_for(i), make, until);
  }
  // With four members it is one that node 0 does not own, so that its reads cross a link, too.
  std::string key_for(int client) {
    const auto is_owned = [this](const std::string& key) {
      const auto reply = std::get<node::OwnersReply>(*call(0, node::OwnersRequest{key}));
      return std::ranges::any_of(reply.owners, [](const auto& one) { return one.name == "n1"; });
    };
    std::string key = std::to_string(client);
    while (size() > 3 && is_owned(key)) key += "k";
    return key;
  }
  void ask(const std::string& key, const MakeRequest& make, Instant until) {
    submit(0, make(key), [=, this](const node::Reply* reply) {
      ++(std::holds_alternative<node::ErrorReply>(*reply) ? failed : served);
      if (now() < until) queue().after(milliseconds(10), [=, this] { ask(key, make, until); });
    });
  }
  // A subcase for each. So many keys are there to be read.
  MakeRequest writes_or_reads(int keys) {
    MakeRequest make = write;
    SUBCASE("writes") {}
    SUBCASE("reads") {
      start_clients(keys, write);
      run_for(seconds(1));
      make = get_request;
    }
    return make;
  }
  void write_small_until(Instant end) {
    while (now() < end) {
      REQUIRE(set(0, "small", "v") == "OK");
      run_for(milliseconds(200));
    }
  }
  Duration lag(size_t from, size_t to) {
    return milliseconds(network().bytes_under_way(from, to) / kBytesPerMs);
  }
  bool status_has(std::string_view words) {
    return std::get<node::TextReply>(*call(0, node::StatusRequest{})).text.contains(words);
  }

  size_t served = 0;
  size_t failed = 0;
};

constexpr std::string_view kSlowWords = "messages take over a second, or large ones are lost";

TEST_CASE("slow link: little of what still waits in a stream is sent again") {
  SlowLink story(4);
  const MakeRequest make = story.writes_or_reads(30);
  story.slow_down();
  story.served = 0;
  story.start_clients(30, make);  // 1.8 s of the link
  story.run_for(milliseconds(2500));
  CHECK(story.served == 30);
  for (size_t other = 1; other < story.size(); ++other) {
    CHECK(story.lag(0, other) < seconds(1));
    CHECK(story.lag(other, 0) < milliseconds(200));
  }
}

TEST_CASE("slow link: a large record that is alone in its stream crosses it once") {
  SlowLink story(2, 1);
  const std::string key = story.key_of("n2");
  const std::string value(500'000, 'v');  // 2 s of the link
  REQUIRE(story.set(1, key, value) == "OK");
  story.run_for(seconds(1));
  story.slow_down();
  story.network().clog(0, 1, milliseconds(100));  // the first question takes longer than the next
  story.queue().after(milliseconds(1), [&] { story.network().clog(0, 1, {}); });
  CHECK(story.read(0, key) == value);
  story.run_for(milliseconds(300));
  CHECK(story.lag(1, 0) < milliseconds(200));
}

TEST_CASE("slow link: a store that waits in a stream is not sent again") {
  SlowLink story(2, 1);
  story.slow_down();
  int answered = 0;
  for (int i = 0; i < 60; ++i) {
    story.submit(0, write_by_step(std::to_string(i)), [&](const node::Reply* reply) {
      answered += std::holds_alternative<node::StepsReply>(*reply);
    });
  }
  story.run_for(seconds(1));
  REQUIRE(story.lag(0, 1) > milliseconds(700));
  REQUIRE(story.run_until([&] { return answered == 60; }, seconds(4)));
  story.run_for(milliseconds(300));
  CHECK(story.lag(0, 1) < milliseconds(200));
}

TEST_CASE("slow link: an owner whose promise is late is sent the value all the same") {
  SlowLink story;
  for (size_t i = 0; i < story.size(); ++i) {
    for (size_t to = 0; to < story.size(); ++to) {
      story.network().clog(i, to, milliseconds(i + to == 1 ? 150 : 400));
    }
  }
  const std::string key = story.key_of("n1");
  REQUIRE(std::holds_alternative<node::StepsReply>(*story.call(0, write_by_step(key))));
  story.run_for(milliseconds(500));
  CHECK(story.node(2).metrics().replica_merges >= story.node(0).metrics().replica_merges);
}

TEST_CASE("slow link: under overload small requests pass, and it ends with its load") {
  SlowLink story(4);
  const MakeRequest make = story.writes_or_reads(150);
  story.slow_down();
  const Instant end = story.now() + seconds(30);
  story.start_clients(150, make, end);  // 9 s of the link
  story.write_small_until(end - seconds(5));
  CHECK(story.status_has(kSlowWords));
  story.run_for(seconds(5));
  story.network().config().stream_bytes_per_ms = 0;
  for (size_t i = 1; i < story.size(); ++i) {
    CHECK(story.run_until([&] { return story.lag(0, i) + story.lag(i, 0) < seconds(1); },
                          seconds(600)));
  }
  story.run_for(seconds(15));
  CHECK_FALSE(story.status_has(kSlowWords));
  story.settle();
}

TEST_CASE("slow link: the first burst after a calm time does not hold up small requests") {
  SlowLink story;
  story.start_clients(300, write);
  story.run_for(seconds(1));
  MakeRequest make = write;
  SUBCASE("of writes") {}
  SUBCASE("of long keys") {
    make = [](const std::string& key) { return get_request(key + std::string(kValueBytes, 'k')); };
  }
  story.slow_down();
  story.start_clients(300, make);  // 18 s of the link
  story.write_small_until(story.now() + seconds(20));
}

TEST_CASE("slow link: scans leave room for small requests, and their load ends with them") {
  SlowLink story;
  for (int i = 0; i < 200; ++i) story.set(0, std::to_string(i) + std::string(1000, 'k'), "v");
  const MakeRequest scan = [](std::string) {
    return node::KeysRequest{.pattern = "*", .level = {}};
  };
  story.slow_down();

  SUBCASE("two") {  // 1.8 s of the link
    story.start_clients(2, scan);
    story.run_for(milliseconds(2500));
    CHECK(story.served == 2);
    CHECK(story.lag(1, 0) < milliseconds(500));
  }
  SUBCASE("too many") {
    const Instant end = story.now() + seconds(40);
    story.start_clients(10, scan, end);
    story.run_for(seconds(15));
    story.write_small_until(end + seconds(10));
  }
}

TEST_CASE("slow link: members whose answers come too late for any request count as down") {
  SlowLink story;
  story.network().config().stream_delay = seconds(3);
  story.run_for(seconds(25));
  CHECK(story.node(0).metrics().members_alive == 3);
  CHECK(story.set(0, "k", "v") == "UNAVAILABLE");
  CHECK(story.node(0).metrics().partitions_unavailable > 0);
  story.network().config().stream_delay = {};
  story.run_for(seconds(10));
  CHECK(story.node(0).metrics().partitions_unavailable == 0);
}

TEST_CASE("slow link: an alarm stands while only a stream for larger values fails") {
  SlowLink story;
  story.run_for(seconds(30));
  CHECK_FALSE(story.status_has(kSlowWords));
  SUBCASE("medium") {
    story.network().config().dead_stream = Channel::kMedium;
  }
  SUBCASE("bulk") {
    story.network().config().dead_stream = Channel::kBulk;
  }
  story.run_for(seconds(25));
  for (int i = 0; i < 20; ++i) {
    CHECK(story.status_has(std::string(kSlowWords) + ", between this daemon and n2, n3"));
    story.run_for(seconds(1));
  }
  CHECK(story.node(0).metrics().partitions_unavailable == 0);
  CHECK(story.node(0).metrics().failures_survived == 0);
  CHECK(story.status_has("requests at quorum can time out: n2, n3 get messages late"));
  CHECK(story.status_has(R"("needs_bad_link":true)"));
  CHECK(story.status_has(R"("serves_all":false)"));
  story.network().config().dead_stream.reset();
  story.run_for(seconds(3));
  CHECK(story.node(0).metrics().failures_survived == 1);
  CHECK_FALSE(story.status_has(kSlowWords));
}

TEST_CASE("slow link: nobody counts on one between two other members") {
  SlowLink story;
  story.network().config().dead_stream = Channel::kMedium;
  story.network().config().dead_link = {1, 2};
  story.run_for(seconds(30));
  for (size_t i = 0; i < story.size(); ++i) CHECK(story.node(i).metrics().failures_survived == 0);
  CHECK(story.status_has("n3 has a bad link to another member, but all keys"));
  story.network().config().dead_stream.reset();
  story.run_for(seconds(5));
  CHECK(story.node(0).metrics().failures_survived == 1);
}

TEST_CASE("slow link: commands need no link between the owners") {
  Story story(4);
  story.form();
  story.crash(3);
  story.network().config().dead_stream = Channel::kBulk;
  SUBCASE("one direction") {
    story.network().config().dead_link = {1, 2};
  }
  SUBCASE("the other") {
    story.network().config().dead_link = {2, 1};
  }
  story.run_for(seconds(40));
  for (int k = 0; k < 80; ++k) {
    CAPTURE(k);
    const node::StepsRequest request =
        call_request({"GETSET", std::to_string(k / 2), std::string(20'000, 'x')});
    const Instant began = story.now();
    REQUIRE(std::holds_alternative<node::StepsReply>(*story.call(0, request)));
    REQUIRE(story.now() - began < seconds(1));
  }
}

constexpr size_t kHugeBytes = 8000 * kBytesPerMs;  // more than a request has time for

TEST_CASE("slow link: a member gets the values that it has missed, however long each one takes") {
  SlowLink story;
  const std::vector<std::string> keys{story.key_of("n1"), story.key_of("n2"), story.key_of("n3")};
  story.crash(2);
  story.run_for(seconds(20));
  for (const std::string& key : keys)
    REQUIRE(story.set(0, key, std::string(kHugeBytes, 'v')) == "OK");
  SUBCASE("by hints") {}
  SUBCASE("by comparison") {
    story.crash(0);
    story.start(0);
  }
  story.run_for(seconds(60));  // the values are older than the fences
  story.slow_down();
  story.start(2);
  story.run_for(seconds(60));
  CHECK(compare_copies(story, keys, false) == "");
  story.run_for(seconds(10));  // a second owner may just have begun to send the last one, too
  for (const size_t i : {0, 1}) CHECK(story.lag(i, 2) < milliseconds(200));
}

TEST_CASE("slow link: a value that would not cross it in time can be deleted") {
  SlowLink story;
  const node::Request request = call_request({"SETNX", "k", std::string(kHugeBytes, 'v')});
  REQUIRE(std::holds_alternative<node::StepsReply>(*story.call(0, request)));
  story.run_for(seconds(1));
  for (size_t i = 0; i < story.size(); ++i) story.crash(i);
  story.form();
  story.slow_down();
  CHECK(heard(story.del(0, "k")) == "OK");
  CHECK(story.read(1, "k") == "(nothing)");
}

TEST_CASE("slow link: a block of moving data crosses it once") {
  MoveStory story(2);
  story.begin(1, 0);
  REQUIRE(story.set(0, "k", std::string(kHugeBytes, 'v')) == "OK");
  story.network().config().stream_bytes_per_ms = kBytesPerMs;
  story.start(1);
  REQUIRE(story.run_until([&] { return story.is_at_rest(0, 2); }, seconds(60)));
  CHECK(story.node(0).metrics().served_bytes / kHugeBytes == 1);
}

}  // namespace
}  // namespace torc::sim::slow_link_test
