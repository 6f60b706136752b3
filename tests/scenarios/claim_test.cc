// How a plain key becomes atomic, and when it does not.
#include <algorithm>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "tests/scenarios/story.h"

namespace torc::sim::claim_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct ClaimStory : Story {
  ClaimStory() {
    form();
    run_for(seconds(10));
    key = key_of("n1");
  }

  node::AtomicRequest step(pb::AtomicStep::Kind kind) const {
    node::AtomicRequest request{.key = key, .command = {}};
    pb::AtomicStep& step = *request.command.add_steps();
    step.set_kind(kind);
    step.set_number(1);
    return request;
  }
  void read_linear() {
    REQUIRE(std::holds_alternative<node::AtomicReply>(*call(0, step(pb::AtomicStep::GET))));
  }
  void begin_increment() {
    submit(0, step(pb::AtomicStep::ADD), [this](const node::Reply*) { is_answered = true; });
  }
  // Those that n1 reaches have only the claim. They have restarted, and n1 is down.
  void leave_value_with_leader() {
    const uint64_t merges = node(0).metrics().replica_merges;
    for (const size_t i : {1, 2}) network().clog(i, 0, milliseconds(100));
    begin_increment();
    REQUIRE(run_until([&] { return node(0).metrics().replica_merges > merges; }, seconds(1)));
    run_for(milliseconds(50));
    for (const size_t i : {1, 2}) network().cut(0, i);
    REQUIRE(run_until([&] { return node(0).metrics().replica_merges > merges + 1; }, seconds(1)));
    run_for(milliseconds(50));
    for (const size_t i : {0, 1, 2}) crash(i);
    heal_network();
    for (const size_t i : {1, 2}) start(i);
    run_for(seconds(20));
  }
  std::string read_afterwards() {
    heal_network();
    REQUIRE(run_until([this] { return is_answered; }, seconds(10)));
    return read(1, key);
  }

  std::string key = "k";  // n1 leads it
  bool is_answered = false;
};

TEST_CASE("claim: an atomic command that writes nothing leaves a key plain") {
  ClaimStory story;
  CHECK(story.set(0, story.key, "word") == "OK");
  story.run_for(seconds(1));
  SUBCASE("a read") {
    story.read_linear();
  }
  SUBCASE("a refused change") {
    story.call(0, story.step(pb::AtomicStep::ADD));
  }
  story.run_for(seconds(1));
  story.crash(0);
  story.crash(1);
  auto put = std::get<node::PutRequest>(put_request(story.key, "new"));
  put.level = {node::Level::kCount, 1};
  CHECK(heard(story.call(2, put)) == "OK");
}

TEST_CASE("claim: that of an absent key deletes no plain write that its leader has missed") {
  ClaimStory story;
  const int64_t before_ms = std::get<node::IntegerReply>(*story.call(1, node::TimeRequest{})).value;
  story.run_for(milliseconds(100));
  story.read_linear();
  story.run_for(milliseconds(100));
  story.isolate(0);
  auto put = std::get<node::PutRequest>(put_request(story.key, "5"));
  SUBCASE("the promises give way") {}
  SUBCASE("they are forgotten") {
    for (const size_t i : {1, 2}) story.crash(i);
    for (const size_t i : {1, 2}) story.start(i);
    story.run_for(seconds(3));
    SUBCASE("and the write is newer") {}
    SUBCASE("and the write is older than the ballot") {
      put.written_at_ms = before_ms;
    }
  }
  REQUIRE(heard(story.call(1, put)) == "OK");
  story.begin_increment();
  story.run_for(milliseconds(100));
  CHECK(story.read_afterwards() == "6");
}

TEST_CASE("claim: an owner that its leader has not heard does not count") {
  ClaimStory story;
  CHECK(story.set(0, story.key, "1") == "OK");
  story.run_for(seconds(1));
  story.network().clog(0, 2, milliseconds(300));
  story.read_linear();
  story.network().clog(1, 0, milliseconds(900));
  // n2 takes it after its promise, n3 before.
  REQUIRE(story.set(1, story.key, "5") == "OK");
  story.begin_increment();
  story.run_for(milliseconds(800));
  CHECK(story.read_afterwards() == "6");
}

TEST_CASE("claim: it does not wait for a silent owner that an earlier read has heard") {
  ClaimStory story;
  CHECK(story.set(0, story.key, "1") == "OK");
  story.run_for(seconds(1));
  story.network().clog(0, 2, milliseconds(50));
  story.read_linear();
  story.run_for(milliseconds(100));
  story.network().clog(1, 0, seconds(10));
  story.begin_increment();
  CHECK(story.run_until([&] { return story.is_answered; }, seconds(1)));
  CHECK(story.read(0, story.key) == "2");
}

TEST_CASE("claim: beside a full disk, a slow owner that alone has the newest value is heard") {
  ClaimStory story;
  CHECK(story.set(0, story.key, "1") == "OK");
  story.run_for(seconds(1));
  story.read_linear();  // so that the owners' clocks cover the next ballot
  story.run_for(milliseconds(20));
  story.node(1).tell_disk_space({.free = 0, .total = uint64_t{1} << 40});
  story.network().config().stream_loss = 1'000'000;
  auto put = std::get<node::PutRequest>(put_request(story.key, "5"));
  put.level = {node::Level::kCount, 1};
  REQUIRE(heard(story.call(2, put)) == "OK");
  story.network().config().stream_loss = 0;
  story.network().clog(2, 0, milliseconds(10));
  story.begin_increment();
  CHECK(story.run_until([&] { return story.is_answered; }, milliseconds(200)));
  CHECK(story.read_afterwards() == "6");
}

TEST_CASE("claim: it keeps out a plain change of the expiry, also after a restart") {
  ClaimStory story;
  CHECK(story.set(0, story.key, "1") == "OK");
  story.run_for(seconds(1));
  story.leave_value_with_leader();
  const auto before = std::get<node::GetReply>(*story.get(1, story.key));
  REQUIRE(before.value() == "1");
  auto expire = std::get<node::PutRequest>(put_request(story.key, "1", 3'600'000));
  expire.expiry_of = before.version;
  REQUIRE(heard(story.call(1, expire)) == "OK");
  story.start(0);
  story.run_for(seconds(10));
  CHECK(std::get<node::GetReply>(*story.get(0, story.key)).expires_at_ms != 0);
}

node::Request causal_write(const std::string& key) {
  return node::CausalPutRequest{.key = key, .values = {"v"}, .context = {}};
}

TEST_CASE("claim: it keeps out a causal write, also after a restart") {
  ClaimStory story;
  story.leave_value_with_leader();
  CHECK(heard(story.call(1, causal_write(story.key))).contains("plain value"));
}

TEST_CASE("claim: a causal write that is refused for an atomic key is stored nowhere") {
  ClaimStory story;
  story.isolate(2);
  story.call(0, story.step(pb::AtomicStep::ADD));
  REQUIRE(heard(story.del(0, story.key)) == "OK");
  story.heal_network();
  CHECK(heard(story.call(2, causal_write(story.key))).contains("plain value"));
  story.run_for(seconds(5));
  const auto read = story.call(2, node::GetRequest{story.key, {}, node::ValueKind::kCausal});
  CHECK(std::get<node::CausalReply>(*read).values.empty());
}

TEST_CASE("claim: of a causal write and an atomic command at the same time, at most one succeeds") {
  ClaimStory story;
  int writes = 0;
  int increments = 0;
  for (int k = 0; k < 600; ++k) {
    CAPTURE(k);
    story.key = std::to_string(k);
    int answered = 0;
    bool is_counted = false;
    bool is_written = false;
    const auto write = [&] {
      story.submit(k % 3, causal_write(story.key), [&](const node::Reply* reply) {
        ++answered;
        is_written = heard(*reply) == "OK";
      });
    };
    if (k < 100) write();
    story.submit(0, story.step(pb::AtomicStep::ADD), [&](const node::Reply* reply) {
      ++answered;
      is_counted = std::holds_alternative<node::AtomicReply>(*reply);
    });
    story.run_for(std::chrono::microseconds(k * 10));
    if (k >= 100) write();
    REQUIRE(story.run_until([&] { return answered == 2; }, seconds(10)));
    CHECK_FALSE((is_counted && is_written));
    writes += is_written;
    increments += is_counted;
    if (!is_written) continue;
    const auto read = story.call(1, node::GetRequest{story.key, {}, node::ValueKind::kCausal});
    CHECK(std::get<node::CausalReply>(*read).values.size() == 1);
    // A claim that has lost leaves no promise that makes plain writes end in TIMEOUT.
    story.run_for(seconds(6));
    story.call(0, story.step(pb::AtomicStep::ADD));
    story.run_for(std::chrono::milliseconds(50));
    const auto put = story.put(k % 3, story.key, "plain");
    CHECK(std::get<node::ErrorReply>(*put).code == node::ErrorReply::kWrongType);
  }
  CHECK(writes > 50);
  CHECK(increments > 50);
}

TEST_CASE("claim: a reader does not open the way for causal writes while the round runs") {
  ClaimStory story;
  story.network().clog(0, 2, seconds(2));
  story.network().clog(2, 0, seconds(2));
  story.read_linear();  // so that n1 has the promise of n2
  story.run_for(milliseconds(20));
  const auto ignore = [](const node::Reply*) {};
  // n3 reads n2 before the claim, and writes after it: it alone has the value.
  story.network().clog(1, 2, milliseconds(50));
  story.submit(2, causal_write(story.key), ignore);
  story.run_for(milliseconds(10));
  story.network().clog(1, 0, milliseconds(20));
  const uint64_t merges = story.node(1).metrics().replica_merges;
  std::optional<node::Reply> counted;
  story.submit(0, story.step(pb::AtomicStep::ADD),
               [&](const node::Reply* reply) { counted = *reply; });
  REQUIRE(story.run_until([&] { return story.node(1).metrics().replica_merges > merges; },
                          milliseconds(40)));
  story.network().clog(0, 1, milliseconds(500));  // n1 alone has the atomic value
  story.run_for(milliseconds(100));
  story.submit(2, node::GetRequest{story.key, {}, node::ValueKind::kCausal}, ignore);
  story.run_for(milliseconds(150));
  CHECK(heard(story.call(2, causal_write(story.key))) != "OK");
  story.heal_network();
  REQUIRE(story.run_until([&] { return counted.has_value(); }, seconds(10)));
  CHECK(std::holds_alternative<node::AtomicReply>(*counted));
}

TEST_CASE("claim: while an owner is down, a reader outlasts one that loses to causal values") {
  ClaimStory story;
  story.crash(2);
  story.run_for(seconds(30));
  story.read_linear();
  // n2 stores the value after 100 ms. The read finds it there, and the claim comes later.
  story.network().clog(0, 1, milliseconds(100));
  story.submit(1, causal_write(story.key), [](const node::Reply*) {});
  story.run_for(milliseconds(30));
  std::optional<node::Reply> read;
  story.submit(0, node::GetRequest{story.key, {}, node::ValueKind::kCausal},
               [&](const node::Reply* reply) { read = *reply; });
  story.run_for(milliseconds(30));
  story.begin_increment();
  REQUIRE(story.run_until([&] { return read.has_value(); }, seconds(2)));
  CHECK(std::get<node::CausalReply>(*read).values == std::vector<std::string>{"v"});
}

// Sends the requests at once, to any daemons, while some links are slow. Returns their replies.
std::vector<node::Reply> race(ClaimStory& story, std::mt19937& random,
                              const std::vector<node::Request>& requests) {
  std::vector<node::Reply> replies(requests.size());
  size_t answered = 0;
  for (size_t i = 0; i < requests.size(); ++i) {
    story.submit(random() % 3, requests[i], [&, i](const node::Reply* reply) {
      replies[i] = *reply;
      ++answered;
    });
  }
  for (int steps = 0; steps < 10'000 && answered < requests.size(); ++steps) {
    const size_t from = random() % 3;
    story.network().clog(from, (from + 1 + random() % 2) % 3,
                         std::chrono::microseconds(random() % 6000));
    story.run_for(std::chrono::microseconds(random() % 2000));
  }
  REQUIRE(answered == requests.size());
  return replies;
}

TEST_CASE("claim: beside readers, too, causal writes and an atomic command do not both succeed") {
  ClaimStory story;
  std::mt19937 random(1);
  for (int k = 0; k < 3000; ++k) {
    CAPTURE(k);
    const std::string& key = story.key = std::to_string(k);
    std::vector<node::Request> requests(4, causal_write(key));
    requests.insert(requests.end(), 4, node::GetRequest{key, {}, node::ValueKind::kCausal});
    requests.emplace_back(story.step(pb::AtomicStep::ADD));
    const auto replies = race(story, random, requests);
    const auto is_stored = [](const node::Reply& reply) {
      return std::holds_alternative<node::PutReply>(reply);
    };
    if (std::ranges::none_of(replies, is_stored)) continue;
    CHECK_FALSE(std::holds_alternative<node::AtomicReply>(replies.back()));
    CHECK(std::holds_alternative<node::CausalReply>(*story.call(k % 3, requests[4])));
  }
}

TEST_CASE(
    "claim: a plain end of a value does not end the one that an atomic command has put there") {
  ClaimStory story;
  std::mt19937 random(1);
  int afterwards = 0;
  for (int k = 0; k < 300; ++k) {
    CAPTURE(k);
    const std::string& key = story.key = std::to_string(k);
    REQUIRE(story.set(0, key, "5") == "OK");
    auto expire = std::get<node::PutRequest>(put_request(key, "5"));
    expire.expiry_of = std::get<node::GetReply>(*story.get(0, key)).version;
    expire.expires_at_ms = 1;
    const auto replies = race(story, random, {expire, story.step(pb::AtomicStep::ADD)});
    if (std::get<node::AtomicReply>(replies[1]).outcome.steps(0).number() != 1) continue;
    ++afterwards;
    CHECK(story.read(0, key) == "1");
  }
  CHECK(afterwards > 30);
}

TEST_CASE("claim: a new expiry that reaches the leader after the end of the value is no success") {
  ClaimStory story;
  REQUIRE(heard(story.call(0, put_request(story.key, "v", 500))) == "OK");
  story.run_for(milliseconds(50));
  story.read_linear();
  node::Request renewal = put_request(story.key, "v", 100'000);
  std::get<node::PutRequest>(renewal).expiry_of =
      std::get<node::GetReply>(*story.get(0, story.key)).version;
  story.run_for(seconds(1));
  CHECK(heard(story.call(0, renewal)) == "(nothing)");
  CHECK(story.read(1, story.key) == "(nothing)");
}

}  // namespace
}  // namespace torc::sim::claim_test
