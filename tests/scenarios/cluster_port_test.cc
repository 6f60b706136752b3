// Stories of a grouped cluster, whose clients send each key to the master of its slot.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/key_events.h"
#include "placement/compat/redis_slots.h"
#include "tests/scenarios/move_story.h"
#include "tests/sim/master_check.h"

namespace torc::sim::cluster_port_test {
namespace {

using placement::compat::redis_slot;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr uint32_t kPartitions = 64;

struct SlotStory : MoveStory {
  explicit SlotStory(size_t nodes, size_t spares = 0)
      : MoveStory(ClusterOptions{
            .nodes = nodes, .spares = spares, .partitions = kPartitions, .is_grouped = true}) {
    form();
    run_for(seconds(5));
  }

  static size_t index_of(const node::SlotMasters::Member& member) {
    return std::stoul(member.host.substr(member.host.rfind('.') + 1)) - 1;
  }
  // The node that node i names as the master of the key.
  size_t master(size_t i, const std::string& key) {
    const node::SlotMasters& table = *node(i).slot_masters();
    return index_of(
        table.members[table.partitions[redis_slot(key) / table.slots_per_partition()].master]);
  }
  // The node to which node i sends a client with this slot; i itself if it serves the client.
  size_t redirect(size_t i, uint16_t slot) {
    const auto* const to = node(i).slot_masters()->redirect_for(slot);
    return to != nullptr ? index_of(*to) : i;
  }
  std::vector<size_t> owners(const std::string& key, size_t asked = 0) {
    std::vector<size_t> all;
    const auto reply = call(asked, node::OwnersRequest{key});
    for (const auto& owner : std::get<node::OwnersReply>(reply.value()).owners)
      all.push_back(std::stoul(owner.name.substr(1)) - 1);
    return all;
  }
  // Follows MOVED from each daemon for each partition, and returns whether a client would come back
  // to a daemon that has sent it away.
  bool has_loop() {
    const auto answers = [&](size_t i) { return node(i).running() && node(i).slot_masters(); };
    for (uint32_t slot = 0; slot < 16'384; slot += 16'384 / kPartitions) {
      for (size_t first = 0; first < size(); ++first) {
        std::set<size_t> seen;
        for (size_t at = first; answers(at);) {
          if (!seen.insert(at).second) return true;
          const size_t next = redirect(at, static_cast<uint16_t>(slot));
          if (std::exchange(at, next) == next) break;
        }
      }
    }
    return false;
  }
  void run_without_loop(Duration time) {
    CHECK_FALSE(run_until([&] { return has_loop(); }, time));
  }
  std::set<std::string> write_keys(int count) {
    std::set<std::string> keys;
    for (int k = 0; k < count; ++k)
      REQUIRE(set(0, *keys.insert("k" + std::to_string(k)).first, "v") == "OK");
    run_for(seconds(3));
    return keys;
  }
};

TEST_CASE("grouped: keys with one hash tag share their owners, in every database") {
  SlotStory story(6);
  const auto partition_of = [&](const std::string& key) {
    return std::get<node::OwnersReply>(*story.call(0, node::OwnersRequest{key})).partition;
  };
  CHECK(redis_slot("foo") == 12'182);
  CHECK(partition_of("foo") == 12'182 / (16'384 / kPartitions));
  CHECK(partition_of("{foo}:a") == partition_of("foo"));
  CHECK(partition_of(storage::stored_key(7, "b:{foo}")) == partition_of("foo"));
  CHECK(partition_of(storage::stored_key(7, "foo")) == partition_of("foo"));
  const auto ring = story.call(0, node::RingRequest{.shows_seed = true});
  CHECK(std::get<node::TextReply>(*ring).text.contains(R"("hash":"redis-slot","owners")"));
}

TEST_CASE("cluster port: a slot's master is its first owner, and the next one while that is down") {
  SlotStory story(6);
  const std::vector<size_t> owners = story.owners("k");
  const size_t other = owners[2];
  const uint16_t slot = redis_slot("k");
  CHECK(compare_masters(story).empty());
  for (size_t i = 0; i < story.size(); ++i) CHECK(story.redirect(i, slot) == owners[0]);

  story.crash(owners[0]);
  REQUIRE(story.run_until([&] { return story.master(other, "k") != owners[0]; }, seconds(20)));
  CHECK(story.master(other, "k") == owners[1]);
  story.run_for(milliseconds(2900));
  CHECK(story.redirect(other, slot) == other);
  story.run_for(milliseconds(200));
  CHECK(story.redirect(other, slot) == owners[1]);
  CHECK(compare_masters(story).empty());

  story.start(owners[0]);
  story.run_without_loop(seconds(20));
  for (size_t i = 0; i < story.size(); ++i) CHECK(story.redirect(i, slot) == owners[0]);
}

TEST_CASE("cluster port: MOVED does not loop through a pause, a cut, a join and a leave") {
  SlotStory story(6, 1);
  story.node(1).pause();
  story.run_without_loop(seconds(12));
  story.node(1).resume();
  story.run_without_loop(seconds(8));
  story.partition({0, 4});
  story.run_without_loop(seconds(20));
  story.heal_network();
  story.run_without_loop(seconds(20));
  story.start(6);
  story.run_without_loop(seconds(20));
  REQUIRE(story.is_at_rest(0, 7));
  const node::SlotMasters& table = *story.node(6).slot_masters();
  const auto own = std::ranges::count(table.partitions, 0, &node::SlotMasters::Partition::master);
  CHECK(own >= kPartitions / 7 / 2);
  story.may_be_removed(2);
  story.change(0, {.leaves = {"n3"}});
  story.run_without_loop(seconds(20));
  CHECK(story.is_gone(2));
  CHECK(compare_masters(story).empty());
}

TEST_CASE("cluster port: a daemon that is cut off names no master, and redirects no client") {
  SlotStory story(5);
  story.isolate(0);
  story.run_for(seconds(20));
  const node::SlotMasters& table = *story.node(0).slot_masters();
  CHECK_FALSE(table.is_trusted);
  CHECK(std::ranges::none_of(table.partitions, &node::SlotMasters::Partition::redirects));
}

TEST_CASE("cluster port: only a member that has the port is a master") {
  SlotStory story(6);
  for (const size_t i : story.owners("k")) {
    story.node(i).stop();
    story.node(i).set_cluster_port(0);
    story.start(i);
    story.settle();
  }
  story.run_for(seconds(5));
  const std::vector<size_t> owners = story.owners("k");
  std::set<size_t> masters;
  for (size_t i = 0; i < story.size(); ++i) {
    if (std::ranges::contains(owners, i)) continue;
    masters.insert(story.master(i, "k"));
    CHECK(story.redirect(i, redis_slot("k")) == i);
  }
  REQUIRE(masters.size() == 1);
  CHECK_FALSE(std::ranges::contains(owners, *masters.begin()));
}

TEST_CASE("cluster port: the scans and counts of all masters add up to each key once") {
  SlotStory story(6);
  const std::set<std::string> keys = story.write_keys(300);
  std::multiset<std::string> scanned;
  std::multiset<std::string> listed;
  int64_t counted = 0;
  for (size_t i = 0; i < story.size(); ++i) {
    node::ScanRequest scan{.count = 7, .level = {}, .is_cluster_port = true};
    do {
      const auto reply = std::get<node::ScanReply>(*story.call(i, scan));
      scanned.insert_range(reply.keys);
      scan.cursor = reply.cursor;
    } while (scan.cursor != 0);
    const node::KeysRequest all{.pattern = "*", .level = {}, .is_cluster_port = true};
    const std::vector<std::string> own = std::get<node::ScanReply>(*story.call(i, all)).keys;
    listed.insert_range(own);
    for (const std::string& key : own) CHECK(story.master(i, key) == i);
    const node::SizeRequest size{.is_cluster_port = true};
    counted += std::get<node::IntegerReply>(*story.call(i, size)).value;

    std::set<std::string> drawn;
    for (int draw = 0; draw < 40; ++draw) {
      const node::RandomKeyRequest random{.level = {}, .is_cluster_port = true};
      drawn.insert_range(std::get<node::ScanReply>(*story.call(i, random)).keys);
    }
    CHECK(drawn.size() >= 10);
    for (const std::string& key : drawn) CHECK(story.master(i, key) == i);
  }
  CHECK(std::ranges::equal(scanned, keys));
  CHECK(std::ranges::equal(listed, keys));
  CHECK(counted == 300);
  CHECK(std::get<node::IntegerReply>(*story.call(0, node::SizeRequest{})).value == 300);
}

TEST_CASE("cluster port: a client that listens at all masters hears of each write once") {
  constexpr uint32_t kSubscriber = 1;
  constexpr uint32_t kTracker = 2;
  SlotStory story(4);
  std::map<uint32_t, std::multiset<std::string>> heard_keys;
  story.on_message = [&](size_t, uint32_t connection, const node::MessageReply& message) {
    const pb::Publication& news = *message.publication;
    if (news.has_key()) heard_keys[connection].insert(news.key());
    heard_keys[connection].insert_range(news.invalidation().keys());
  };
  story.call(0, node::NotificationsRequest{node::parse_event_classes("E$")});
  story.run_for(seconds(1));
  for (size_t i = 0; i < story.size(); ++i) {
    story.call(i,
               node::SubscribeRequest{.verb = node::SubscribeRequest::Verb::kAdd,
                                      .names = {"__keyevent@0__:set"},
                                      .is_cluster_port = true},
               kSubscriber);
    story.call(
        i,
        node::TrackRequest{
            .verb = node::TrackRequest::Verb::kOn, .prefixes = {""}, .is_cluster_port = true},
        kTracker);
  }
  const std::set<std::string> keys = story.write_keys(40);
  CHECK(std::ranges::equal(heard_keys[kSubscriber], keys));
  CHECK(std::ranges::equal(heard_keys[kTracker], keys));

  const node::TopicsRequest count{.verb = node::TopicsRequest::Verb::kCountSubscribers,
                                  .words = {"__keyevent@0__:set"},
                                  .is_cluster_port = true};
  CHECK(std::get<node::TextReply>(*story.call(0, count)).text.ends_with(":1\r\n"));
}

TEST_CASE("cluster port: a cache hears of a key for as long as its daemon serves that key") {
  SlotStory story(4);
  const std::vector<size_t> owners = story.owners("k");
  const size_t stand_in = owners[1];
  story.node(owners[0]).stop();
  story.run_for(seconds(5));
  std::vector<std::string> heard_keys;
  story.on_message = [&](size_t, uint32_t, const node::MessageReply& message) {
    const auto& keys = message.publication->invalidation().keys();
    heard_keys.push_back(keys.empty() ? "all" : keys[0]);
  };
  story.call(stand_in,
             node::TrackRequest{
                 .verb = node::TrackRequest::Verb::kOn, .prefixes = {""}, .is_cluster_port = true},
             1);
  story.start(owners[0]);
  REQUIRE(story.run_until([&] { return story.master(stand_in, "k") == owners[0]; }, seconds(20)));
  story.run_for(seconds(2));
  heard_keys.clear();
  REQUIRE(story.set(stand_in, "k", "new") == "OK");
  story.run_for(milliseconds(500));
  CHECK(heard_keys == std::vector<std::string>{"k"});
  story.run_for(seconds(1));
  CHECK(heard_keys == std::vector<std::string>{"k", "all"});
}

TEST_CASE("cluster port: a flush that is sent to all masters at once succeeds at each") {
  SlotStory story(24);
  story.network().config().latency_max = milliseconds(5);
  story.write_keys(20);
  std::vector<std::string> answers;
  for (size_t i = 0; i < story.size(); ++i) {
    story.submit(i, node::FlushRequest{},
                 [&](const node::Reply* reply) { answers.push_back(heard(*reply)); });
  }
  REQUIRE(story.run_until([&] { return answers.size() == story.size(); }, seconds(30)));
  CHECK(std::ranges::count(answers, "OK") == 24);
  CHECK(story.read(0, "k1") == "(nothing)");
}

TEST_CASE("cluster port: a daemon does not serve it in a cluster of another policy") {
  Story story(3);
  story.form();
  story.node(2).stop();
  story.node(2).set_cluster_port(7301);
  story.start(2);
  story.run_for(seconds(1));
  CHECK_FALSE(story.node(2).running());
  CHECK(story.verdict().message().contains("--policy grouped"));
}

TEST_CASE("grouped: no cluster is founded together with a daemon of the previous release") {
  Story story(ClusterOptions{.bootstrap_expect = 3, .is_grouped = true});
  story.node(1).install_previous_release(true);
  story.start_all();
  story.run_for(seconds(20));
  CHECK(story.newest_view() == nullptr);
  CHECK(story.verdict().message().contains("needs this release on all machines"));
}

// Each member gets 16 writes every 2 ms, of keys whose first owner it is. All messages count, also
// those of gossip and repair.
double messages_per_write(size_t members, bool is_grouped) {
  constexpr size_t kAtOnce = 16;
  constexpr size_t kRounds = 25;
  Story story(ClusterOptions{.nodes = members, .partitions = 1024, .is_grouped = is_grouped});
  story.start_all();
  REQUIRE(story.run_until([&] { return story.settled(); }, seconds(600)));
  story.run_for(seconds(5));

  const auto view = story.newest_view();
  std::vector<std::vector<std::string>> keys(members);
  for (size_t k = 0, full = 0; full < members; ++k) {
    const std::string key = "k" + std::to_string(k);
    const NodeId first = view->owners(view->partition_of(key)).front();
    auto& own = keys[std::stoul(view->topology().find(first)->name().substr(1)) - 1];
    own.push_back(key);
    full += own.size() == kAtOnce * kRounds ? 1 : 0;
  }
  size_t acknowledged = 0;
  const uint64_t before = story.network().figures().sent;
  for (size_t round = 0; round < kRounds; ++round) {
    for (size_t n = 0; n < members * kAtOnce; ++n) {
      const size_t i = n / kAtOnce;
      story.submit(
          i, put_request(keys[i][round * kAtOnce + n % kAtOnce], "v"),
          [&](const node::Reply* reply) { acknowledged += heard(*reply) == "OK" ? 1 : 0; });
    }
    story.run_for(milliseconds(2));
  }
  REQUIRE(story.run_until([&] { return acknowledged == members * kAtOnce * kRounds; }, seconds(5)));
  return static_cast<double>(story.network().figures().sent - before) /
         static_cast<double>(acknowledged);
}

TEST_CASE("grouped: the messages of a write grow by at most a fifth from 12 to 96 members") {
  const double of_12 = messages_per_write(12, true);
  const double of_96 = messages_per_write(96, true);
  const double of_12_balanced = messages_per_write(12, false);
  MESSAGE("messages for one write: ", of_12, " with 12 members, ", of_96, " with 96, ",
          of_12_balanced, " with 12 of the policy balanced");
  CHECK(of_96 <= 1.2 * of_12);
  CHECK(of_12_balanced >= 2 * of_12);
}

}  // namespace
}  // namespace torc::sim::cluster_port_test
