// Stories of client-side caching: a client is told within 2 s of a change to what it has cached,
// whatever fails but its own daemon.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "tests/scenarios/move_story.h"
#include "tests/sim/calls.h"
#include "tests/sim/faults.h"

namespace torc::sim::tracking_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Verb = node::TrackRequest::Verb;

constexpr uint32_t kClient = 7;
constexpr Duration kPromise = seconds(2);

node::Request tracked_get(const std::string& key) {
  return node::RecordRequest{.key = key, .level = {}, .chain = {.is_tracked = true}};
}

pb::Step tracked(pb::Step step) {
  step.set_is_tracked(true);
  return step;
}

// One client, at n1.
struct TrackingStory : Story {
  explicit TrackingStory(const node::TrackRequest& request = {Verb::kOn}) {
    form();
    on_message = [this](size_t, uint32_t, const node::MessageReply& message) {
      const auto& keys = message.publication->invalidation().keys();
      told.insert(told.end(), keys.begin(), keys.end());
      if (keys.empty()) told.emplace_back("(all)");
    };
    REQUIRE(call(0, request, kClient));
  }

  std::string cache(const std::string& key) { return heard(call(0, tracked_get(key), kClient)); }
  Words told_within(Duration time) {
    run_for(time);
    return std::exchange(told, {});
  }

  Words told;
};

TEST_CASE("tracking: a reader is told once, of the keys that it has read") {
  TrackingStory story;
  story.set(1, "read", "old");
  CHECK(story.cache("read") == "old");
  CHECK(story.cache("absent") == "(nothing)");
  CHECK(story.told_within(seconds(10)).empty());
  for (const char* key : {"other", "read", "read", "absent"}) story.set(2, key, "new");
  CHECK(story.told_within(milliseconds(50)) == Words{"read", "absent"});
}

TEST_CASE("tracking: transactions and scripts track what they read, declared or not") {
  TrackingStory story;
  const auto script =
      script_step("redis.call('SET', KEYS[1], 1) return redis.call('GET', 'c')", {"written"});
  story.call(0,
             request_on({"a", "b", "written"}, {tracked(call_step({"HLEN", "a"})),
                                                call_step({"GET", "b"}), tracked(script)}),
             kClient);
  story.told_within(seconds(1));
  for (const char* key : {"a", "b", "c", "written"}) story.set(1, key, "new");
  CHECK(story.told_within(milliseconds(50)) == Words{"a", "c"});

  // On one key it becomes a transaction only when it meets the other.
  story.call(0, request_on({"written"}, {tracked(script)}), kClient);
  story.set(1, "c", "newer");
  CHECK(story.told_within(milliseconds(50)) == Words{"c"});
}

TEST_CASE("tracking: the owners tell of a write whose daemon dies right after the store") {
  TrackingStory story;
  story.cache("k");
  bool is_stored = false;
  story.node(1).set_sieve([&](const pb::Envelope& message) {
    is_stored |= message.batch_reply().has_stored();
    return is_stored;
  });
  story.submit(1, put_request("k", "new"), [](const node::Reply*) {});
  while (!is_stored) story.queue().run_one(story.now() + milliseconds(1));
  story.crash(1);
  CHECK(story.told_within(milliseconds(50)) == Words{"k"});
}

TEST_CASE("tracking: all is invalid once when an owner dies, and caching goes on without it") {
  TrackingStory story;
  story.cache("k");
  story.crash(2);
  CHECK(story.told_within(kPromise) == Words{"(all)"});
  story.cache("k");
  CHECK(story.told_within(seconds(20)).empty());
  story.set(1, "k", "new");
  CHECK(story.told_within(milliseconds(50)) == Words{"k"});
}

TEST_CASE("tracking: all is invalid when an owner has restarted, however quickly") {
  TrackingStory story;
  story.node(2).crash();
  story.start(2);
  CHECK(story.told_within(kPromise) == Words{"(all)"});
}

TEST_CASE("tracking: a daemon that is cut off invalidates all") {
  TrackingStory story;
  story.cache("k");
  story.isolate(0);
  CHECK(std::ranges::count(story.told_within(kPromise), "(all)") > 0);
}

TEST_CASE("tracking: what is read from owners whose journals are not heard is invalid") {
  TrackingStory story;
  story.node(0).set_sieve([](const pb::Envelope& message) { return message.has_journal_reply(); });
  story.told_within(seconds(3));
  story.cache("k");
  CHECK(story.told_within(milliseconds(200)) == Words{"k", "(all)"});
}

TEST_CASE("tracking: a read whose reply comes behind the news of its key is invalid") {
  TrackingStory story;
  std::vector<pb::Envelope> kept;
  story.node(0).set_sieve([&](const pb::Envelope& message) {
    if (message.batch_reply().has_records()) kept.push_back(message);
    return message.batch_reply().has_records();
  });
  story.submit(
      0, tracked_get("k"), [&](const node::Reply* reply) { story.told.push_back(heard(*reply)); },
      kClient);
  story.run_for(milliseconds(3));
  story.set(1, "k", "new");
  story.run_for(milliseconds(10));
  REQUIRE(!kept.empty());
  story.node(0).set_sieve({});
  story.node(0).hand_over(kept.front());
  CHECK(story.told_within(milliseconds(50)) == Words{"(nothing)", "k"});
}

TEST_CASE("tracking: expiry and flushes invalidate") {
  TrackingStory story;
  story.call(1, put_request("string", "v", 3000));
  story.call(1, request_on({"hash"}, {call_step({"HSET", "hash", "f", "v"}),
                                      call_step({"PEXPIRE", "hash", "4000"})}));
  story.cache("string");
  story.call(0, request_on({"hash"}, {tracked(call_step({"HGETALL", "hash"}))}), kClient);
  CHECK(story.told_within(milliseconds(2700)).empty());
  CHECK(story.told_within(milliseconds(500)) == Words{"string"});
  CHECK(story.told_within(seconds(1)) == Words{"hash"});
  story.call(2, node::FlushRequest{});
  CHECK(story.told_within(milliseconds(50)) == Words{"(all)"});
}

TEST_CASE("tracking: the setting of notifications invalidates nothing") {
  TrackingStory story;
  REQUIRE(story.set(1, "k", "v") == "OK");
  story.cache("k");
  REQUIRE(heard(story.call(1, node::NotificationsRequest{0})) == "OK");
  CHECK(story.told_within(kPromise).empty());
}

TEST_CASE("tracking: the expiry of a field invalidates") {
  TrackingStory story;
  story.call(1, request_on({"hash"}, {call_step({"HSET", "hash", "f", "v", "g", "v"}),
                                      call_step({"HEXPIRE", "hash", "3", "FIELDS", "1", "f"})}));
  story.call(0, request_on({"hash"}, {tracked(call_step({"HGETALL", "hash"}))}), kClient);
  CHECK(story.told_within(milliseconds(2700)).empty());
  CHECK(story.told_within(milliseconds(500)) == Words{"hash"});
}

TEST_CASE("tracking: a daemon that does not hear of a flush invalidates all") {
  TrackingStory story;
  story.node(0).set_sieve([](const pb::Envelope& message) {
    return message.has_topology() || message.has_agreement();
  });
  const uint64_t epoch = story.node(0).metrics().epoch;
  story.submit(1, node::FlushRequest{}, [](const node::Reply*) {});
  REQUIRE(story.run_until([&] { return story.node(1).metrics().epoch > epoch; }, seconds(10)));
  CHECK(std::ranges::count(story.told_within(kPromise), "(all)") > 0);
  CHECK(story.node(0).metrics().epoch == epoch);
}

TEST_CASE("tracking: BCAST tells once of each write with a prefix, and of its expiry") {
  TrackingStory story({.verb = Verb::kOn, .prefixes = {"a:", "b"}});
  story.set(1, "a", "v");
  story.set(1, "a:1", "v");
  story.call(2, request_on({"b1", "c"}, {call_step({"MSET", "b1", "v", "c", "v"})}));
  story.call(1, put_request("b2", "v", 2000));
  CHECK(story.told_within(seconds(1)) == Words{"a:1", "b1", "b2"});
  CHECK(story.told_within(seconds(2)) == Words{"b2"});
}

TEST_CASE("tracking: BCAST tells of the expiry of an older key that is read at another daemon") {
  constexpr uint32_t kListener = kClient + 1;
  // The owners' journals are followed before the client in mode BCAST begins, or not.
  for (const Verb before : {Verb::kOff, Verb::kOn}) {
    TrackingStory story({before});
    story.call(1, put_request("string", "v", 5000));
    story.call(1, put_request("large", std::string(1000, 'v'), 6000));
    story.call(1, call_request({"HSET", "hash", "lasting", "v"}));
    story.call(1, call_request({"HSETEX", "hash", "EX", "7", "FIELDS", "1", "f", "v"}));
    story.call(1, put_request("in script", "v", 8000));
    story.run_for(seconds(1));
    REQUIRE(story.call(0, node::TrackRequest{.verb = Verb::kOn, .prefixes = {""}}, kListener));
    story.read(2, "string");
    story.read(2, "large");
    story.call(2, call_request({"HGETALL", "hash"}));
    const Words keys{"in script", "other"};
    story.call(2, request_on(keys, {script_step("return redis.call('GET', KEYS[1])", keys)}));
    CHECK(story.told_within(seconds(3)).empty());
    CHECK(story.told_within(seconds(6)) == Words{"string", "large", "hash", "in script"});
  }
}

TEST_CASE("tracking: BCAST tells of the expiry of a key that is read again after all was invalid") {
  TrackingStory story({.verb = Verb::kOn, .prefixes = {""}});
  story.call(1, put_request("k", "v", 20'000));
  story.node(1).stop();
  story.start(1);
  REQUIRE(std::ranges::count(story.told_within(seconds(10)), "(all)") > 0);
  CHECK(story.read(2, "k") == "v");
  CHECK(story.told_within(seconds(9)).empty());
  CHECK(story.told_within(seconds(1) + kPromise) == Words{"k"});
}

TEST_CASE("tracking: NOLOOP spares a client its own writes, but none that it shares") {
  for (const Words& prefixes : {Words{}, Words{""}}) {
    TrackingStory story({.verb = Verb::kOn, .is_noloop = true, .prefixes = prefixes});
    story.run_for(seconds(11));
    story.cache("k");
    story.call(0, put_request("k", "own"), kClient);
    story.call(0, call_request({"APPEND", "k", "own"}), kClient);
    CHECK(story.told_within(seconds(1)).empty());
    for (const uint32_t connection : {kClient, kClient + 1, kClient})
      story.submit(0, call_request({"APPEND", "k", "."}), [](const node::Reply*) {}, connection);
    CHECK(std::ranges::count(story.told_within(seconds(1)), "k") > 0);
  }
}

TEST_CASE("tracking: daemons say nothing of it once no client tracks") {
  TrackingStory story;
  story.call(0, node::TrackRequest{Verb::kOff}, kClient);
  story.run_for(seconds(1));
  size_t messages = 0;
  for (size_t i = 0; i < story.size(); ++i) {
    story.node(i).set_sieve([&](const pb::Envelope& message) {
      messages += message.has_journal_request() || message.has_journal_reply() ? 1 : 0;
      return false;
    });
  }
  story.set(1, "k", "v");
  story.run_for(seconds(5));
  CHECK(messages == 0);
}

// Each daemon has a client that caches counters. Others raise them, so seldom that no change hides
// one that was missed, and read them, which shows writes that had no answer.
class Caches {
 public:
  Caches(Cluster& cluster, size_t daemons)
      : cluster_(cluster), random_(cluster.random().fork("caches")), clients_(daemons) {
    cluster.on_message = [this](size_t i, uint32_t, const node::MessageReply& message) {
      const auto& keys = message.publication->invalidation().keys();
      if (keys.empty()) clients_[i].cache.clear();
      for (const std::string& key : keys) clients_[i].cache.erase(key);
    };
    step();
  }

  size_t cached = 0;  // summed over all looks
  size_t changes = 0;
  std::string stale;

 private:
  static constexpr uint64_t kKeys = 12;

  struct Client {
    uint64_t life = UINT64_MAX;  // of its daemon
    bool is_waiting = false;
    std::map<std::string, int64_t> cache{};
  };

  std::string any_key() { return "counter" + std::to_string(random_.below(kKeys)); }

  // Of the first step; nullopt after an error.
  std::optional<int64_t> see(const std::string& key, const node::Reply* reply) {
    std::string text;
    if (const auto* const got = std::get_if<node::RecordReply>(reply)) {
      text = got->found ? got->value() : "nil";
    } else if (const auto* const done = std::get_if<node::StepsReply>(reply)) {
      text = words_in(done->outcome.steps(0).value()).at(0);
    } else {
      return std::nullopt;
    }
    const int64_t value = text == "nil" ? 0 : std::stoll(text);
    changes += first_seen_[key].try_emplace(value, cluster_.now()).second ? 1 : 0;
    return value;
  }

  void step() {
    for (size_t i = 0; i < clients_.size(); ++i) serve(i);
    const std::string key = any_key();
    const std::string other = any_key();
    node::Request request = get_request(key);
    if (random_.chance(60'000)) request = call_request({"INCR", key});
    if (random_.chance(30'000))
      request = request_on({key, other}, {call_step({"INCR", key}), call_step({"INCR", other})});
    cluster_.submit(random_.below(clients_.size()), std::move(request),
                    [this, key](const node::Reply* reply) { see(key, reply); });
    cluster_.queue().after(milliseconds(40), [this] { step(); });
  }

  void serve(size_t i) {
    Client& client = clients_[i];
    const SimNode& daemon = cluster_.node(i);
    if (!daemon.takes_commands() || daemon.paused()) return;
    if (client.life != daemon.life()) {
      client = {.life = daemon.life(), .is_waiting = true};
      const node::TrackRequest request{.verb = Verb::kOn, .prefixes = Words(i % 2, "counter")};
      cluster_.submit(
          i, request, [&client](const node::Reply*) { client.is_waiting = false; }, kClient);
    }
    for (const auto& [key, value] : client.cache) {
      ++cached;
      const auto newer = first_seen_[key].upper_bound(value);
      if (newer != first_seen_[key].end() &&
          cluster_.now() > std::max(newer->second, daemon.awake_since()) + kPromise) {
        stale = "n" + std::to_string(i + 1) + " has " + key + " at " + std::to_string(value);
      }
    }
    const std::string key = any_key();
    if (client.is_waiting || client.cache.contains(key)) return;
    client.is_waiting = true;
    cluster_.submit(
        i,
        random_.coin() ? tracked_get(key)
                       : request_on({key, any_key()}, {tracked(call_step({"GET", key}))}),
        [this, &client, key](const node::Reply* reply) {
          client.is_waiting = false;
          if (const auto value = see(key, reply)) client.cache[key] = *value;
        },
        kClient);
  }

  Cluster& cluster_;
  Random random_;
  std::vector<Client> clients_;
  std::map<std::string, std::map<int64_t, Instant>> first_seen_;  // of each value of each key
};

TEST_CASE("tracking: under random faults no cache has a value 2 s after it has changed") {
  size_t cached = 0;
  size_t changes = 0;
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    Story story(seed % 2 == 0 ? 3 : 5, seed);
    story.form();
    Caches caches(story, story.size());
    Faults faults(story, FaultSet::all(), story.random().fork("faults"));
    faults.start();
    story.run_for(seconds(30));
    faults.heal();
    story.run_for(seconds(5));
    CHECK(caches.stale == "");
    CHECK_MESSAGE(story.verdict().clean(), story.verdict().message());
    cached += caches.cached;
    changes += caches.changes;
  }
  CHECK(cached > 50'000);
  CHECK(changes > 300);
}

TEST_CASE("tracking: caches follow their keys to new owners") {
  MoveStory story(ClusterOptions{.nodes = 4, .replication = 1});
  story.begin(2);
  Caches caches(story, 2);
  story.run_for(seconds(2));
  story.start(2);
  story.start(3);
  REQUIRE(story.run_until([&] { return story.is_at_rest(0, 4); }, seconds(60)));
  const size_t changes = caches.changes;
  story.run_for(seconds(10));
  CHECK(caches.stale == "");
  CHECK(caches.changes > changes + 10);
}

}  // namespace
}  // namespace torc::sim::tracking_test
