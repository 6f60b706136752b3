// Stories of transactions over several keys.
#include <algorithm>
#include <map>
#include <memory>
#include <string>

#include "storage/keys/placed_keys.h"
#include "storage/transactions/decision.h"
#include "storage/upgrade/old_record.pb.h"
#include "tests/scenarios/step_requests.h"
#include "tests/scenarios/write_story.h"
#include "tests/sim/append_history.h"
#include "tests/sim/calls.h"
#include "tests/sim/copies.h"

namespace torc::sim::transaction_test {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct TransactionStory : Story {
  TransactionStory() {
    form();
    view = newest_view();
  }

  static node::Request set_both(const std::string& value) {
    return request_on({"a", "b"}, {call_step({"MSET", "a", value, "b", value})});
  }
  std::string run(size_t i, node::Request request) { return heard_of(call(i, std::move(request))); }

  // As the disk of node i has it.
  template <typename Test>
  bool stored(size_t i, const std::string& key, Test test) {
    const auto encoded = node(i).disk().read(storage::data_key(view->partition_of(key), key));
    return encoded && test(*storage::RecordView::parse(*encoded));
  }
  bool is_locked(size_t i, const std::string& key) {
    return stored(i, key, [](const storage::RecordView& record) { return !record.lock.empty(); });
  }
  bool has_commit(size_t i) {
    return std::ranges::any_of(node(i).disk().copy(), [](const storage::Mutation& held) {
      const auto name = storage::decode_data_key(held.key);
      if (!name || !storage::is_decision_key(name->key)) return false;
      const storage::RecordView record = *storage::RecordView::parse(*held.value);
      return is_key(record) && !storage::is_undecided(name->key, record.value);
    });
  }

  // Node 0 begins it, and runs until `is_far_enough`.
  template <typename Done>
  void begin(node::Request request, Done is_far_enough) {
    submit(0, std::move(request), [](const node::Reply*) {});
    const Instant end = now() + seconds(1);
    while (!is_far_enough() && now() < end) run_for(microseconds(50));
    REQUIRE(is_far_enough());
  }
  void lock_both_and_die(node::Request request) {
    // So its intents alone are no commit.
    std::get<node::TransactionRequest>(request).level = {node::Level::kAll};
    network().cut(0, 2);  // only a majority gets the intents
    begin(std::move(request), [this] { return is_locked(1, "a") && is_locked(1, "b"); });
    crash(0);
    heal_network();
    REQUIRE_FALSE(has_commit(1));
  }
  void commit_and_die(node::Request request) {
    begin(std::move(request), [this] { return has_commit(1) || has_commit(2); });
    crash(0);
    REQUIRE((is_locked(1, "a") || is_locked(2, "a")));
  }
  // All daemons stop, and then find these records on their disks.
  void restart_with(const std::map<std::string, std::string>& records) {
    run_for(seconds(1));
    for (size_t i = 0; i < size(); ++i) crash(i);
    for (size_t i = 0; i < size(); ++i) {
      Disk::Copy copy = node(i).disk().copy();
      for (const auto& [key, record] : records)
        copy.push_back({storage::data_key(view->partition_of(key), key), record});
      node(i).disk().restore(copy);
    }
    start_all();
    settle();
  }
  Words scan(size_t i) {
    Words keys = std::get<node::ScanReply>(*call(i, node::KeysRequest{"*", {}})).keys;
    std::ranges::sort(keys);
    return keys;
  }

  std::shared_ptr<const node::ClusterView> view;
};

TEST_CASE("transactions: all daemons see all of one, and no scan shows its decision") {
  TransactionStory story;
  CHECK(story.run(0, story.set_both("1")) == "OK");
  CHECK(story.run(1, request_on({"a", "c"}, {call_step({"RENAME", "a", "c"})})) == "OK");
  CHECK(story.read(2, "a") == "(nothing)");
  CHECK(story.read(2, "c") == "1");
  CHECK(story.scan(0) == Words{"b", "c"});
}

TEST_CASE(
    "transactions: wherever the coordinator dies, it happens wholly or not, and the rest is swept "
    "up") {
  size_t happened = 0;
  size_t tried = 0;
  for (bool is_answered = false; !is_answered; ++tried) {
    TransactionStory story;
    REQUIRE(story.set(1, "a", "old") == "OK");
    story.submit(0, story.set_both("new"),
                 [&](const node::Reply* reply) { is_answered = reply != nullptr; });
    story.run_for(microseconds(500) * tried);
    story.crash(0);
    story.run_for(seconds(40));  // nobody asks for the keys
    CHECK(find_leftover(story) == "");
    const bool has_happened = story.read(1, "a") == "new";
    CHECK(story.read(2, "b") == (has_happened ? "new" : "(nothing)"));
    CHECK((has_happened || !is_answered));
    happened += has_happened;
  }
  CHECK(happened > 1);
  CHECK(happened < tried);
}

TEST_CASE("transactions: whoever meets an intent that is not committed finds the old state") {
  TransactionStory story;
  REQUIRE(story.set(1, "a", "old") == "OK");
  story.lock_both_and_die(story.set_both("new"));
  CHECK(heard(story.call(1, node::RecordRequest{"a", {node::Level::kOne}})) == "old");
  CHECK(story.scan(2) == Words{"a"});
  CHECK(story.read(1, "a") == "old");
  CHECK(story.run(2, incr_request("b")) == "1");
}

TEST_CASE("transactions: a scan and a read find what is committed and not yet applied") {
  TransactionStory story;
  story.commit_and_die(story.set_both("new"));
  SUBCASE("scan") {
    CHECK(story.scan(1) == Words{"a", "b"});
  }
  const auto keys_of_type = [&](node::ValueType type) {
    const node::ScanRequest all{.count = 1000, .level = {}, .type = type};
    return std::get<node::ScanReply>(*story.call(1, all)).keys.size();
  };
  SUBCASE("scan for their type") {
    CHECK(keys_of_type(node::ValueType::kString) == 2);
  }
  SUBCASE("scan for another type") {
    CHECK(keys_of_type(node::ValueType::kList) == 0);
  }
  SUBCASE("read") {
    CHECK(story.read(1, "a") == "new");
    CHECK(story.read(2, "b") == "new");
  }
}

TEST_CASE("transactions: a value that has expired under an intent is gone, unless that renews it") {
  for (const bool commits : {true, false}) {
    TransactionStory story;
    REQUIRE(heard(story.call(1, put_request("a", "old", 500))) == "OK");
    const auto renewal = calls_on({"a", "b"}, {{"PERSIST", "a"}, {"SET", "b", "new"}});
    commits ? story.commit_and_die(renewal) : story.lock_both_and_die(renewal);
    story.run_for(seconds(3));
    CHECK(story.read(1, "a") == (commits ? "old" : "(nothing)"));
  }
}

TEST_CASE("transactions: a lock of format 3 goes by its slot") {
  for (const auto state : {pb::OldDecision::PENDING, pb::OldDecision::COMMITTED}) {
    TransactionStory story;
    pb::OldLock lock;
    lock.set_slot(7);
    pb::OldDecision slot;
    slot.set_lock(lock.SerializeAsString());
    slot.set_state(state);
    for (const char* const key : {"a", "b", "c"}) {
      REQUIRE(story.set(0, key, "1") == "OK");
      slot.add_keys()->set_name(key);
      slot.mutable_keys()->rbegin()->mutable_written()->set_value("5");
    }
    const auto version = std::get<node::RecordReply>(*story.get(0, "c")).version;
    const storage::OldForm form{.ballot = {version.hlc - 1, version.node}};
    const std::string locked =
        storage::encode({.version = version, .value = "1", .lock = slot.lock(), .old = form});
    const std::string decided =
        storage::encode({.version = version, .value = slot.SerializeAsString(), .old = form});
    story.restart_with({{"a", locked},
                        {"b", locked},
                        {"c", locked},
                        {std::string(storage::kReservedPrefix) + "slot7", decided}});
    const bool is_committed = state == pb::OldDecision::COMMITTED;
    CHECK(story.read(0, "a") == (is_committed ? "5" : "1"));
    CHECK(story.run(1, incr_request("b")) == (is_committed ? "6" : "2"));
    story.run_for(seconds(40));
    CHECK(find_leftover(story) == "");
    CHECK(story.read(2, "c") == (is_committed ? "5" : "1"));
  }
}

TEST_CASE("transactions: a write ends a WATCH, and a lock alone does not") {
  TransactionStory story;
  REQUIRE(story.set(0, "a", "old") == "OK");
  const auto read = std::get<node::RecordReply>(*story.get(0, "a"));
  node::Request watching = story.set_both("new");
  pb::StepList& watch = std::get<node::TransactionRequest>(watching).keys[0].watch;
  watch.set_is_watched(true);
  watch.set_watched_hlc(read.changed);
  watch.set_watched_at(read.read_at);
  watch.set_had_value(true);
  CHECK(story.run(1, request_on({"a", "b"}, {call_step({"MGET", "a", "b"})})) == "old nil");
  CHECK(story.run(0, watching) == "OK");
  CHECK(story.run(0, watching) == "changed");
}

TEST_CASE("transactions: daemons that want the same keys all get them") {
  TransactionStory story;
  size_t done = 0;
  for (size_t i = 0; i < 60; ++i) {
    story.submit(i % 3,
                 request_on({"a", "b"}, {call_step({"INCR", "a"}), call_step({"DECR", "b"})}),
                 [&](const node::Reply* reply) {
                   done += std::holds_alternative<node::StepsReply>(*reply);
                 });
  }
  story.run_for(seconds(6));
  CHECK(done == 60);
  CHECK(story.read(0, "a") == "60");
  CHECK(story.read(0, "b") == "-60");
}

TEST_CASE("transactions: none starves beside a stream of SETs on its keys from other daemons") {
  TransactionStory story;
  size_t sent = 0;
  size_t served = 0;
  const auto send = [&](size_t i, node::Request request) {
    ++sent;
    story.submit(i, std::move(request), [&, began = story.now()](const node::Reply* reply) {
      served += !refused(heard_of(*reply)) && story.now() - began < seconds(1) ? 1 : 0;
    });
  };
  for (int round = 0; round < 3000; ++round) {
    send(1, put_request(round % 2 == 0 ? "a" : "b", "1"));
    send(2, put_request(round % 2 == 0 ? "b" : "a", "2"));
    if (round % 50 == 0) send(0, calls_on({"a", "b"}, {{"INCR", "a"}, {"INCR", "b"}}));
    if (round % 50 == 25) send(0, calls_on({"a", "b"}, {{"MGET", "a", "b"}}));
    story.run_for(microseconds(500));
  }
  story.run_for(seconds(6));
  CHECK(served == sent);
}

TEST_CASE("transactions: a large read of an intent does not pass the read before it") {
  TransactionStory story;
  REQUIRE(story.set(1, "b", std::string(150, 'o')) == "OK");
  story.commit_and_die(story.set_both("new"));
  std::optional<bool> is_final;
  node::RecordRequest first{
      .key = "a", .level = {}, .bytes_max = 1000, .chain = {.has_next = true}};
  story.submit(1, first, [](const node::Reply*) {});
  story.submit(1, node::RecordRequest{.key = "b", .level = {}, .bytes_max = 150},
               [&](const node::Reply* reply) { is_final = node::is_final(*reply); });
  story.run_for(seconds(3));
  CHECK(is_final == false);
}

TEST_CASE("transactions: those of a pipeline run in order, in the time of one") {
  WriteStory story;
  const auto time_of = [&](size_t count) {
    const Instant began = story.now();
    const std::vector requests(count, calls_on({"a", "b"}, {{"INCR", "a"}, {"DEL", "b"}}));
    const auto answers = story.begin_all(WriteStory::kX, requests);
    const int first = std::stoi(story.await(answers.front()));
    for (size_t i = 1; i < count; ++i) CHECK(*answers[i] == std::to_string(first + i) + " 0");
    return story.now() - began;
  };
  const Duration of_one = time_of(1);
  CHECK(time_of(50) < 4 * of_one);
}

TEST_CASE("transactions: one that comes while another waits for their key joins it") {
  WriteStory story;
  story.delay_key(WriteStory::kX, "a");
  const auto first = story.begin(WriteStory::kX, calls_on({"a", "b"}, {{"INCR", "a"}}));
  story.run_for(milliseconds(10));
  const auto second =
      story.begin(WriteStory::kX, calls_on({"a", "c"}, {{"INCR", "a"}, {"INCR", "c"}}));
  story.run_for(milliseconds(10));
  CHECK(story.finish(WriteStory::kX, first) == "1");
  CHECK(*second == "2 1");
}

TEST_CASE("transactions: one that joins a later one keeps its deadline") {
  WriteStory story;
  story.cut_short(WriteStory::kY, TransactionStory::set_both("1"),
                  [](size_t, const Entry& entry) { return storage::is_decision_key(entry.key); });
  const Instant began = story.now();
  // Its look meets the intents while the other waits for the keys. Nothing is ever stored.
  story.delay_if(WriteStory::kX, [&](size_t, const Entry& entry) {
    if (entry.head.verb == node::Verb::kRead) return story.now() < began + seconds(2);
    return entry.head.verb == node::Verb::kIntend || story.now() < began + seconds(3);
  });
  const auto older = story.begin(WriteStory::kX, calls_on({"a", "b"}, {{"MGET", "a", "b"}}));
  story.run_for(milliseconds(1500));
  story.begin(WriteStory::kX, TransactionStory::set_both("2"));
  story.run_for(Cluster::kRequestTimeout - milliseconds(1400));
  CHECK(refused(*older));
}

TEST_CASE("transactions: those behind one that needs room for its reply are returned") {
  WriteStory story;
  story.prepare("b", std::string(100, 'b'));
  const node::Request count = calls_on({"a", "b"}, {{"INCR", "a"}});
  node::Request read = calls_on({"a", "b"}, {{"GET", "b"}});
  node::command_of(read)->set_returned_bytes_max(50);
  const auto answers = story.begin_all(WriteStory::kX, {count, read, count});
  CHECK(story.await(answers[0]) == "1");
  CHECK(story.await(answers[1]) == "(returned)");
  CHECK(story.await(answers[2]) == "(returned)");
  CHECK(story.read(WriteStory::kY, "a") == "1");
}

TEST_CASE("transactions: the first of a pipeline does not get the error of a later one's key") {
  WriteStory story;
  story.delay_key(WriteStory::kX, "silent");
  const auto answers = story.begin_all(
      WriteStory::kX,
      {calls_on({"a", "b"}, {{"INCR", "a"}}), calls_on({"a", "silent"}, {{"INCR", "a"}})});
  CHECK(story.await(answers[0]) == "1");
  CHECK(story.await(answers[1]) == "(returned)");
}

TEST_CASE("append history: what no serial order explains is found") {
  AppendHistory history;
  const auto whole = [&](const std::vector<AppendHistory::Step>& steps) {
    history.end(history.begin(steps), steps);
  };
  const auto together = [&](const std::vector<AppendHistory::Step>& a,
                            const std::vector<AppendHistory::Step>& b) {
    const size_t first = history.begin(a);
    whole(b);
    history.end(first, a);
  };
  bool is_sound = false;
  SUBCASE("one after the other") {
    together({{"x", "1"}, {"y"}}, {{"y", "2"}, {"x", "", {"1"}}});
    is_sound = true;
  }
  SUBCASE("write skew") {
    together({{"x", "1"}, {"y"}}, {{"y", "2"}, {"x"}});
  }
  SUBCASE("a stale read") {
    whole({{"x", "1"}, {"y", "2"}});
    whole({{"x"}});
  }
  SUBCASE("half of one") {
    history.begin({{"x", "1"}, {"y", "2"}, {"y", "3"}});
  }
  SUBCASE("a refused one") {
    history.refuse(history.begin({{"x", "1"}, {"y", "2"}}));
  }
  whole({{"x", "", {"1"}}, {"y", "", {"2"}}});
  CHECK(history.check().empty() == is_sound);
}

}  // namespace
}  // namespace torc::sim::transaction_test
