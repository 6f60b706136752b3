// Stories of keyspace notifications: their order across daemons, faults, and keys that expire
// unread.
#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <string>
#include <vector>

#include "daemon/node/values/key_events.h"
#include "tests/scenarios/move_story.h"
#include "tests/sim/calls.h"

namespace torc::sim::notifications_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Counts each key up, and spells the count in events: its bits, the lowest first, and an end.
constexpr const char* kCount = R"(
  for _, key in ipairs(KEYS) do
    local n = redis.call('INCR', key)
    while n > 0 do
      if n % 2 == 1 then redis.call('APPEND', key, '') else redis.call('INCRBYFLOAT', key, 0) end
      n = math.floor(n / 2)
    end
  end)";

struct NotificationsStory : MoveStory {
  explicit NotificationsStory(const ClusterOptions& options) : MoveStory(options) {
    begin(options.nodes, 0);
    on_message = [this](size_t node, uint32_t, const node::MessageReply& message) {
      const std::string& key = message.publication->key();
      events[node][key].push_back(message.publication->payload());
      heard_at[key] = now();
    };
  }

  void configure(size_t i, std::string_view letters) {
    REQUIRE(heard(call(i, node::NotificationsRequest{node::parse_event_classes(letters)})) == "OK");
  }
  std::string letters(size_t i) {
    const auto reply = call(i, node::ConfigRequest{.names = {node::ConfigRequest::kEvents}});
    return reply ? words_in(std::get<node::TextReply>(*reply).text).at(1) : "(died)";
  }
  void subscribe(size_t i) {
    using node::SubscribeRequest;
    const auto reply = call(i,
                            SubscribeRequest{SubscribeRequest::Verb::kAdd,
                                             node::TopicKind::kPattern,
                                             node::Protocol::kResp2,
                                             {"__keyspace@0__:*"}},
                            7);
    REQUIRE(std::holds_alternative<node::SubscribeReply>(reply.value_or(node::ErrorReply())));
  }
  void send(size_t i, node::Request request) {
    submit(i, std::move(request), [](const node::Reply*) {});
  }
  // Through all daemons at once, alone and in transactions. `fault` comes before each write.
  void count(size_t writes, const std::function<void(size_t)>& fault) {
    Random random = Cluster::random();
    for (size_t n = 0; n < writes; ++n) {
      fault(n);
      const Words keys = std::vector<Words>{{"a"}, {"b"}, {"a", "b"}}[random.below(3)];
      send(random.below(3), request_on(keys, {script_step(kCount, keys)}));
      run_for(milliseconds(random.below(8)));
    }
  }
  std::vector<int> counts(size_t i, const std::string& key) {
    std::vector<int> found;
    int bit = 1;
    for (const std::string& event : events[i][key]) {
      if (event == "incrby") {
        found.push_back(0);
        bit = 1;
        continue;
      }
      REQUIRE(!found.empty());
      found.back() += event == "append" ? bit : 0;
      bit *= 2;
    }
    return found;
  }
  Words set_expiring(size_t keys, Duration lifetime) {
    Words names;
    for (size_t k = 0; k < keys; ++k) {
      const std::string& key = names.emplace_back("e" + std::to_string(k));
      due_at[key] = now() + lifetime;
      REQUIRE(heard(call(k % 3, put_request(key, "v", lifetime / milliseconds(1)))) == "OK");
    }
    return names;
  }
  void check_expired(size_t i, Duration limit) {
    for (const auto& [key, due] : due_at) {
      CAPTURE(key);
      CHECK(events[i][key] == Words{"expired"});
      CHECK(heard_at[key] >= due - milliseconds(5));
      CHECK(heard_at[key] <= due + limit);
    }
  }

  std::map<size_t, std::map<std::string, Words>> events;  // by node and key
  std::map<std::string, Instant> heard_at;
  std::map<std::string, Instant> due_at;
};

TEST_CASE("notifications: a daemon that drains waits for a subscriber's daemon that has paused") {
  constexpr size_t kWrites = 20;
  NotificationsStory story({});
  story.configure(0, "KA");
  story.subscribe(1);
  story.node(1).pause();
  for (size_t n = 0; n < kWrites; ++n) REQUIRE(story.set(0, "k", "v") == "OK");
  story.node(0).drain();
  SUBCASE("it comes back") {
    story.run_for(seconds(1));
    story.node(1).resume();
    story.run_for(milliseconds(500));
    CHECK(story.events[1]["k"] == Words(kWrites, "set"));
  }
  SUBCASE("it stays away") {
    story.run_for(seconds(5));
  }
  CHECK_FALSE(story.node(0).running());
}

TEST_CASE("notifications: the setting holds at all daemons, and outlasts them") {
  NotificationsStory story({});
  REQUIRE(story.set(0, "k", "v") == "OK");
  story.configure(1, "Exg");
  for (size_t i = 0; i < 3; ++i) CHECK(story.letters(i) == "gxE");
  CHECK(story.read(2, "k") == "v");
  REQUIRE(heard(story.call(0, node::FlushRequest{})) == "OK");
  for (size_t i = 0; i < 3; ++i) story.crash(i);
  story.start_all();
  story.settle();
  CHECK(story.letters(2) == "gxE");
}

TEST_CASE("notifications: each comes once, in the order of its key, though one daemon lags") {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    NotificationsStory story({.seed = seed});
    story.configure(0, "K$");
    story.subscribe(1);
    story.subscribe(2);
    story.count(150, [&](size_t n) {
      if (n % 50 == 10) story.network().stall_streams(0, 2, milliseconds(100));
    });
    story.run_for(milliseconds(1500));
    for (const std::string key : {"a", "b"}) {
      std::vector<int> all(std::stoi(story.read(0, key)));
      std::ranges::iota(all, 1);
      CHECK(all.size() > 50);
      CHECK(story.counts(1, key) == all);
      CHECK(story.counts(2, key) == all);
    }
  }
}

TEST_CASE("notifications: under faults they keep their order, come at most once, and go on") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    NotificationsStory story({.seed = seed});
    story.configure(0, "K$");
    story.subscribe(2);
    NetworkConfig& network = story.network().config();
    const NetworkConfig sound = network;
    network.stream_loss = network.stream_duplicate = network.stream_reorder = 20'000;
    network.stream_break = 2000;
    story.count(300, [&](size_t n) {
      if (n == 60) story.crash(seed % 2);
      if (n == 90) story.start(seed % 2);
      if (n == 180) story.network().stall_streams(0, 2, seconds(3));
      if (n % 30 == 0) story.run_for(milliseconds(600));
    });
    network = sound;
    story.run_for(seconds(10));
    story.settle();
    REQUIRE(story.call(0, request_on({"a", "b"}, {script_step(kCount, {"a", "b"})})));
    story.run_for(seconds(3));
    for (const std::string key : {"a", "b"}) {
      const std::vector<int> counts = story.counts(2, key);
      REQUIRE(counts.size() > 30);
      CHECK(std::ranges::adjacent_find(counts, std::greater_equal()) == counts.end());
      CHECK(std::to_string(counts.back()) == story.read(0, key));
    }
  }
}

TEST_CASE("notifications: a key expires once and in time, whoever meets it") {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    NotificationsStory story({.seed = seed});
    story.configure(0, "Kx");
    story.subscribe(2);
    const Words keys = story.set_expiring(60, seconds(2));
    REQUIRE(story.call(0, call_request({"PERSIST", keys.back()})));
    story.due_at.erase(keys.back());
    if (seed == 4) story.crash(0);
    // The first half is read and written from all sides while it ends, and the second by nobody.
    for (size_t k = 0; k < 30; ++k) {
      story.run_for(std::max(story.due_at[keys[k]] + milliseconds(3) - story.now(), Duration()));
      for (size_t i = 0; i < 3; ++i) {
        const Words both{keys[k], "other"};
        if (k % 3 == 0) story.send(i, get_request(keys[k]));
        if (k % 3 == 1) story.send(i, call_request({"INCR", keys[k]}));
        if (k % 3 == 2) story.send(i, request_on(both, {call_step({"INCR", "other"})}));
      }
    }
    story.run_for(seconds(20));
    story.check_expired(2, seconds(2));
    CHECK(story.events[2][keys.back()].empty());
  }
}

TEST_CASE("notifications: keys expire in time though their queue has room for few") {
  NotificationsStory story({.repair = {.expiry_queue_bytes = 4000}});
  story.configure(0, "Kx");
  story.subscribe(1);
  story.set_expiring(200, seconds(30));
  story.run_for(seconds(40));
  story.check_expired(1, seconds(2));
}

TEST_CASE("notifications: what has expired while all daemons were down is told, not purged") {
  NotificationsStory story({});
  story.configure(0, "Kx");
  story.set_expiring(40, seconds(10));
  for (size_t i = 0; i < 3; ++i) story.crash(i);
  story.run_for(seconds(100));
  story.start_all();
  story.run_for(seconds(10));
  story.subscribe(0);
  story.run_for(seconds(50));
  story.check_expired(0, seconds(150));
}

TEST_CASE("notifications: a field ends in time also if its lifetime is only on disk") {
  for (const char* const letters : {"KA", "Kgh"}) {
    NotificationsStory story({.nodes = 3});
    story.call(0, request_on({"h"}, {call_step({"HSET", "h", "stays", "1", "ends", "1"}),
                                     call_step({"HEXPIRE", "h", "4", "FIELDS", "1", "ends"})}));
    story.configure(0, letters);
    story.subscribe(1);
    story.run_for(seconds(6));
    const bool has_expiry = letters == std::string_view("KA");
    CHECK(story.events[1]["h"].size() == (has_expiry ? 1 : 0));
    story.call(2, call_request({"HDEL", "h", "stays"}));
    story.run_for(milliseconds(100));
    CHECK(story.events[1]["h"] ==
          (has_expiry ? Words{"hexpired", "hdel", "del"} : Words{"hdel", "del"}));
  }
}

TEST_CASE("notifications: the new owner of a key tells of its end") {
  NotificationsStory story({.spares = 1, .replication = 1});
  story.configure(0, "Kx");
  story.subscribe(0);
  story.set_expiring(60, seconds(60));
  story.start(3);
  REQUIRE(story.run_until([&] { return story.is_at_rest(0, 4); }, seconds(50)));
  story.run_for(seconds(70));
  story.check_expired(0, seconds(2));
}

}  // namespace
}  // namespace torc::sim::notifications_test
