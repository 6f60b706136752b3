// Stories of transactions over several keys.
#include <algorithm>
#include <memory>
#include <string>

#include "storage/decision_slots.h"
#include "tests/scenarios/story.h"
#include "tests/sim/append_history.h"
#include "tests/sim/calls.h"
#include "tests/sim/simulation.h"

namespace torc::sim::transaction_test {
namespace {

using node::Rule;
using node::RuleSet;
using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct TransactionStory : Story {
  explicit TransactionStory(RuleSet rules = {}, size_t nodes = 3)
      : Story(ClusterOptions{.nodes = nodes, .rules = rules}) {
    form();
    view = newest_view();
  }

  static node::Request set_both(const std::string& value) {
    return request_on({"a", "b"}, {call_step({"MSET", "a", value, "b", value})});
  }
  std::string run(size_t i, node::Request request) {
    const auto reply = call(i, std::move(request));
    const auto* const done = reply ? std::get_if<node::AtomicReply>(&*reply) : nullptr;
    if (done == nullptr) return heard(reply);
    return done->outcome.is_changed() ? "changed"
                                      : words_in(done->outcome.steps(0).value()).front();
  }

  // As the disk of node i has it.
  template <typename Test>
  bool stored(size_t i, const std::string& key, Test test) {
    const auto encoded = node(i).disk().read(storage::data_key(view->partition_of(key), key));
    return encoded && test(*storage::RecordView::parse(*encoded));
  }
  bool is_locked(size_t i, const std::string& key) {
    return stored(i, key, [](const storage::RecordView& record) { return !record.lock.empty(); });
  }
  bool has_decision(size_t i, std::optional<pb::Decision::State> state = {}) {
    for (uint32_t slot = 0; slot < storage::kSlots; ++slot) {
      const auto is_meant = [&](const storage::RecordView& record) {
        pb::Decision decision;
        return is_key(record) && decision.ParseFromString(std::string(record.value)) &&
               (!state || decision.state() == state);
      };
      if (stored(i, storage::slot_key(slot), is_meant)) return true;
    }
    return false;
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
    begin(std::move(request), [this] { return is_locked(1, "a") && is_locked(1, "b"); });
    crash(0);
    REQUIRE_FALSE(has_decision(1, pb::Decision::COMMITTED));
  }
  void commit_and_die(node::Request request) {
    begin(std::move(request), [this] {
      return has_decision(1, pb::Decision::COMMITTED) || has_decision(2, pb::Decision::COMMITTED);
    });
    crash(0);
    REQUIRE((is_locked(1, "a") || is_locked(2, "a")));
  }
  Words scan(size_t i) {
    Words keys = std::get<node::ScanReply>(*call(i, node::KeysRequest{"*", {}})).keys;
    std::ranges::sort(keys);
    return keys;
  }

  std::shared_ptr<const node::ClusterView> view;
};

TEST_CASE("transactions: all daemons see all of one, and no scan shows its slot") {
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
    for (const size_t i : {1, 2}) {
      CHECK_FALSE(story.has_decision(i));
      CHECK_FALSE(story.is_locked(i, "a"));
      CHECK_FALSE(story.is_locked(i, "b"));
    }
    const bool has_happened = story.read(1, "a") == "new";
    CHECK(story.read(2, "b") == (has_happened ? "new" : "(nothing)"));
    CHECK((has_happened || !is_answered));
    happened += has_happened;
  }
  CHECK(happened > 1);
  CHECK(happened < tried);
}

TEST_CASE("transactions: under a pending lock a read takes the old value, and a write aborts it") {
  TransactionStory story;
  REQUIRE(story.set(1, "a", "old") == "OK");
  story.lock_both_and_die(story.set_both("new"));
  CHECK(story.read(1, "a") == "old");
  CHECK(story.scan(2) == Words{"a"});
  const Instant began = story.now();
  CHECK(story.set(2, "b", "other") == "OK");
  CHECK(story.now() - began >= seconds(2));
  CHECK(story.has_decision(1, pb::Decision::ABORTED));
  CHECK(story.read(1, "a") == "old");
}

TEST_CASE("transactions: a scan and a read find what is committed and not yet applied") {
  TransactionStory story;
  story.commit_and_die(story.set_both("new"));
  SUBCASE("scan") {
    CHECK(story.scan(1) == Words{"a", "b"});
  }
  SUBCASE("read") {
    CHECK(story.read(1, "a") == "new");
    CHECK(story.read(2, "b") == "new");
  }
}

TEST_CASE("transactions: without keeping the decision a committed value is lost") {
  TransactionStory story(RuleSet::all_but(Rule::kKeepDecision));
  story.commit_and_die(story.set_both("new"));
  CHECK(story.read(1, "a") == "new");
  story.run_for(seconds(40));
  CHECK(story.read(1, "b") == "(nothing)");
}

TEST_CASE("transactions: a locked key does not expire, and does once it is let go") {
  for (const bool has_rule : {true, false}) {
    TransactionStory story(has_rule ? RuleSet() : RuleSet::all_but(Rule::kLockHoldsExpiry));
    REQUIRE(heard(story.call(1, put_request("a", "old", 500))) == "OK");
    story.lock_both_and_die(story.set_both("new"));
    story.run_for(seconds(3));
    const auto at_one = story.call(1, node::GetRequest{"a", {node::Level::kOne}});
    if (has_rule) CHECK(std::get<node::GetReply>(*at_one).expires_at_ms != 0);
    CHECK(story.read(1, "a") == "old");
    pb::AtomicStep get;
    get.set_kind(pb::AtomicStep::GET);
    const auto by_step = story.call(1, request_on({"a"}, {get}));
    CHECK(std::get<node::AtomicReply>(*by_step).outcome.steps(0).existed() == has_rule);
    story.run_for(seconds(40));
    CHECK(story.read(1, "a") == "(nothing)");
  }
}

TEST_CASE("transactions: a write ends a WATCH, and a lock alone does not") {
  TransactionStory story;
  REQUIRE(story.set(0, "a", "old") == "OK");
  const auto read = std::get<node::GetReply>(*story.get(0, "a"));
  node::Request watching = story.set_both("new");
  pb::AtomicCommand& watch = std::get<node::TransactionRequest>(watching).keys[0].watch;
  watch.set_is_watched(true);
  watch.set_watched_hlc(read.changed);
  watch.set_watched_at(read.read_at);
  watch.set_had_value(true);
  CHECK(story.run(1, request_on({"a", "b"}, {call_step({"MGET", "a", "b"})})) == "old");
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
                   done += std::holds_alternative<node::AtomicReply>(*reply);
                 });
  }
  story.run_for(seconds(6));
  CHECK(done == 60);
  CHECK(story.read(0, "a") == "60");
  CHECK(story.read(0, "b") == "-60");
}

TEST_CASE("transactions: the simulator notices each of the other rules missing") {
  for (const Rule rule :
       {Rule::kLockBlocksWrites, Rule::kReadAsksDecision, Rule::kAbortFirst, Rule::kOwnLockOnly}) {
    const SimulationOptions options{
        .time = seconds(10), .rules = RuleSet::all_but(rule), .transactions = true};
    bool is_noticed = false;
    for (uint64_t seed = 1; seed <= 100 && !is_noticed; ++seed)
      is_noticed = simulate(seed, options).outcome == Outcome::kWrong;
    CHECK_MESSAGE(is_noticed, static_cast<int>(rule));
  }
}

TEST_CASE("transactions: a large read under a lock does not pass the read before it") {
  TransactionStory story;
  REQUIRE(story.set(1, "b", std::string(150, 'o')) == "OK");
  story.commit_and_die(story.set_both("new"));
  std::optional<bool> is_final;
  node::GetRequest first{.key = "a", .level = {}, .bytes_max = 1000, .chain = {.has_next = true}};
  story.submit(1, first, [](const node::Reply*) {});
  story.submit(1, node::GetRequest{.key = "b", .level = {}, .bytes_max = 150},
               [&](const node::Reply* reply) { is_final = node::is_final(*reply); });
  story.run_for(seconds(3));
  CHECK(is_final == false);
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
