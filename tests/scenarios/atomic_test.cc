// Stories of commands that read a key and change it.
#include <functional>
#include <string>
#include <vector>

#include "daemon/resp/transaction.h"
#include "storage/keys/key_codec.h"
#include "tests/scenarios/step_requests.h"

namespace torc::sim::atomic_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct AtomicStory : Story {
  explicit AtomicStory(size_t nodes = 3, uint64_t seed = 1) : Story(nodes, seed) { form(); }

  std::string increment(size_t i, const std::string& key) {
    return heard_of(call(i, incr_request(key)));
  }
  // Stores "k" again and changes nothing: the coordinator of a transaction dies before its commit.
  void rewrite() {
    const std::string stored = storage::data_key(newest_view()->partition_of("k"), "k");
    const auto has_intent_at = [&](size_t i) {
      const std::string held = node(i).disk().read(stored).value_or("");
      return !storage::RecordView::parse(held)->lock.empty();
    };
    // It goes to only a majority of the owners.
    const auto has_intent = [&] { return has_intent_at(0) || has_intent_at(1); };
    node::Request request = calls_on({"k", "other"}, {{"MSET", "k", "lost", "other", "lost"}});
    // So its intents alone are no commit.
    std::get<node::TransactionRequest>(request).level = {node::Level::kAll};
    submit(2, std::move(request), [](const node::Reply*) {});
    for (const Instant end = now() + seconds(1); !has_intent() && now() < end;)
      run_for(std::chrono::microseconds(20));
    REQUIRE(has_intent());
    crash(2);
    REQUIRE(read(1, "k") != "lost");
    start(2);
    settle();
  }
  // Whether another daemon's request counts as a change of "k" for a client that watches it.
  bool ends_watch(node::Request meanwhile) {
    return ends_watch([&] { REQUIRE(call(1, std::move(meanwhile))); });
  }
  bool ends_watch(const std::function<void()>& meanwhile) {
    resp::Transaction watching;
    watching.on_watched("k", std::get<node::RecordReply>(*get(0, "k")));
    meanwhile();
    const auto reply = call(0, *watching.take_request());
    return std::get<node::StepsReply>(*reply).outcome.is_changed();
  }
};

TEST_CASE("atomic: every daemon counts on") {
  AtomicStory story;
  for (int k = 1; k <= 30; ++k) {
    CHECK(story.increment(k % 3, "n") == std::to_string(k));
    CHECK(story.read((k + 1) % 3, "n") == std::to_string(k));
  }
}

TEST_CASE("atomic: SET, DEL and INCR take turns on one key") {
  AtomicStory story;
  CHECK(story.set(0, "n", "41") == "OK");
  CHECK(story.increment(1, "n") == "42");
  CHECK(story.set(2, "n", "7") == "OK");
  CHECK(story.read(0, "n") == "7");
  CHECK(story.increment(0, "n") == "8");
  CHECK(heard(story.del(1, "n")) == "OK");
  CHECK(story.read(2, "n") == "(nothing)");
  CHECK(story.increment(2, "n") == "1");
}

TEST_CASE("atomic: a key that is used again after it was deleted has a version for every reader") {
  AtomicStory story;
  story.increment(0, "k");
  CHECK(heard(story.del(0, "k")) == "OK");
  for (const size_t i : {0, 1}) {
    story.crash(i);
    story.start(i);
  }
  story.settle();
  story.run_for(seconds(300));  // until the deletion is purged
  CHECK(story.set(0, "k", "v") == "OK");
  const auto first = story.get(0, "k");
  const storage::Version version = std::get<node::RecordReply>(*first).version;
  CHECK(version);
  for (size_t i = 0; i < story.size(); ++i) {
    const auto read = story.get(i, "k");
    CHECK(std::get<node::RecordReply>(*read).version == version);
  }
}

TEST_CASE("atomic: a watched key has changed when it was written, be it the same value") {
  AtomicStory story;
  story.increment(0, "k");
  CHECK_FALSE(story.ends_watch(call_request({"GET", "k"})));
  CHECK(story.ends_watch(call_request({"SET", "k", "1"})));
  CHECK(story.ends_watch(call_request({"APPEND", "k", ""})));
  CHECK(story.ends_watch(call_request({"DEL", "k"})));
  CHECK_FALSE(story.ends_watch(call_request({"DEL", "k"})));
}

TEST_CASE("atomic: a watched key has not changed when it is only stored again") {
  AtomicStory story;
  CHECK(story.set(0, "k", "1") == "OK");
  CHECK_FALSE(story.ends_watch([&] { story.rewrite(); }));
  CHECK(story.ends_watch(incr_request("k")));
  for (int i = 0; i < 2; ++i) CHECK_FALSE(story.ends_watch([&] { story.rewrite(); }));
}

TEST_CASE("atomic: a watched key has changed when it got an expiry") {
  AtomicStory story;
  CHECK(story.set(0, "k", "v") == "OK");
  CHECK(story.ends_watch(pexpire_request("k", 60'000)));
}

TEST_CASE("atomic: a new expiry after the end of the value is no success") {
  AtomicStory story;
  REQUIRE(heard(story.call(0, put_request("k", "v", 500))) == "OK");
  story.run_for(seconds(1));
  CHECK(heard_of(story.call(0, pexpire_request("k", 100'000))) == "0");
  CHECK(story.read(1, "k") == "(nothing)");
}

TEST_CASE("atomic: a kept write loses only to what a client wrote after it") {
  AtomicStory story;
  story.increment(0, "k");
  bool is_step = false;
  SUBCASE("as a hand-off sends it") {}
  SUBCASE("as a restore does") {
    is_step = true;
  }
  const auto kept_now = [&](const std::string& value) -> node::Request {
    story.run_for(seconds(1));
    const auto version = std::get<node::PutReply>(*story.put(0, "clock", "")).version;
    node::Request put = put_request("k", value);
    std::get<node::PutRequest>(put).kept_under = version;
    if (!is_step) return put;
    node::StepsRequest request = call_request({"SET", "k", value});
    request.command.set_kept_hlc(version.hlc);
    return request;
  };
  const auto after = [&](const node::Request& request) {
    REQUIRE(story.call(0, request));
    return story.read(1, "k");
  };
  const node::Request kept[] = {kept_now("10"), kept_now("20"), kept_now("30"), kept_now("40")};
  story.rewrite();
  CHECK(after(kept[0]) == "10");
  CHECK(after(kept[2]) == "30");
  CHECK(after(kept[1]) == "30");
  CHECK(story.increment(0, "k") == "31");
  CHECK(after(kept[3]) == "31");
}

TEST_CASE("atomic: an answer that comes late does not hide what a later sending has done") {
  AtomicStory story;
  for (int k = 0; k < 10; ++k) {
    const std::string key = "lock" + std::to_string(k);
    CHECK(story.set(1, key, "mine") == "OK");
    story.network().clog(1, 0, milliseconds(400));
    story.network().clog(2, 0, milliseconds(400));
    // The first sending finds the key; the second one, 250 ms later, does not.
    std::optional<node::Reply> answer;
    story.submit(0, setnx_request(key, "yours"),
                 [&](const node::Reply* reply) { answer = *reply; });
    story.run_for(milliseconds(100));
    CHECK(heard(story.del(1, key)) == "OK");
    REQUIRE(story.run_until([&] { return answer.has_value(); }, seconds(10)));
    story.network().mend_all();
    const bool is_taken = heard_of(answer) == "1";
    CHECK(story.read(0, key) == (is_taken ? "yours" : "(nothing)"));
  }
}

TEST_CASE("atomic: keys that a daemon with a fast clock owns can be counted") {
  AtomicStory story;
  story.node(1).wall().jump(60'000);
  story.run_for(seconds(5));
  for (int k = 0; k < 20; ++k) CHECK(story.increment(0, "k" + std::to_string(k)) == "1");
}

TEST_CASE("atomic: a daemon that restarts alone, an hour ahead, gives away no lock") {
  AtomicStory story;
  const auto take = [&](size_t i, int k) {
    return call_request(
        {"SET", "lock" + std::to_string(k), "n" + std::to_string(i), "NX", "PX", "600000"});
  };
  constexpr int kLocks = 50;
  for (int k = 0; k < kLocks; ++k) story.call(1, take(1, k));
  story.crash(0);
  story.node(0).wall().jump(3'600'000);
  story.isolate(0);
  story.start(0);
  story.run_for(seconds(6));
  // Asked before it hears any clock.
  int answered = 0;
  for (int k = 0; k < kLocks; ++k) {
    story.submit(0, take(0, k), [&](const node::Reply*) { ++answered; });
  }
  story.heal_network();
  CHECK(story.run_until([&] { return answered == kLocks; }, seconds(10)));
  for (int k = 0; k < kLocks; ++k) CHECK(story.read(1, "lock" + std::to_string(k)) == "n1");
}

TEST_CASE("atomic: an owner that has died is not waited for") {
  for (size_t victim = 0; victim < 3; ++victim) {
    AtomicStory story;
    const size_t other = (victim + 1) % 3;
    CHECK(story.increment(other, "n") == "1");
    story.crash(victim);
    const Instant before = story.now();
    CHECK(story.increment(other, "n") == "2");
    CHECK(story.now() - before < milliseconds(100));
  }
}

TEST_CASE("atomic: counting goes on when an owner dies, and when it is back") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    AtomicStory story(3, seed);
    int count = 0;
    for (size_t victim = 0; victim < 3; ++victim) {
      const size_t other = (victim + 1) % 3;
      CHECK(story.increment(other, "n") == std::to_string(++count));
      story.crash(victim);
      for (int k = 0; k < 5; ++k) CHECK(story.increment(other, "n") == std::to_string(++count));
      story.start(victim);
      story.settle();
      CHECK(story.read(victim, "n") == std::to_string(count));
    }
  }
}

TEST_CASE("atomic: a command that would return more than its limit does not happen") {
  AtomicStory story;
  story.set(0, "k", "12345");
  constexpr size_t kReplyBytes = 11;  // with the framing of RESP
  node::StepsRequest take = call_request({"GETDEL", "k"});
  take.command.set_returned_bytes_max(kReplyBytes - 1);
  for (size_t i = 0; i < 3; ++i) {
    CHECK(std::get<node::LargeReply>(*story.call(i, take)).bytes == kReplyBytes);
  }
  take.command.set_returned_bytes_max(kReplyBytes);
  CHECK(heard_of(story.call(0, take)) == "12345");
  // What it writes itself counts, too.
  node::StepsRequest both = call_request({"SET", "k", "12345"});
  both.command.MergeFrom(take.command);
  CHECK(std::get<node::LargeReply>(*story.call(0, both)).bytes > kReplyBytes);
  CHECK(story.read(1, "k") == "(nothing)");
}

TEST_CASE("atomic: commands on large values take turns, and those on small ones pass them") {
  AtomicStory story;
  const std::vector<std::string> keys{"a", "b", "c", "d", "e", "f"};
  for (const std::string& key : keys) story.set(0, key, std::string(9 << 20, 'v'));
  story.run_for(seconds(1));
  std::vector<std::string> done;
  for (const std::string& key : keys) {
    story.submit(0, call_request({"EXPIRE", key, "1000"}), [&done, key](const node::Reply* reply) {
      if (std::holds_alternative<node::StepsReply>(*reply)) done.push_back(key);
    });
  }
  CHECK(story.increment(0, "small") == "1");
  CHECK(done.size() < 3);
  story.run_for(seconds(5));
  CHECK(std::ranges::is_permutation(done, keys));
}

TEST_CASE("atomic: WATCH of an absent key notices a value that came and was purged") {
  AtomicStory story;
  SUBCASE("it was deleted") {
    story.del(0, "k");
  }
  SUBCASE("it was never written") {}
  resp::Transaction watching;
  watching.on_watched("k", std::get<node::RecordReply>(*story.get(0, "k")));
  story.set(1, "k", "v");
  story.del(1, "k");
  REQUIRE(
      story.run_until([&] { return story.node(0).metrics().purged_records > 0; }, seconds(200)));
  story.run_for(seconds(1));
  story.rewrite();
  const auto reply = story.call(0, *watching.take_request());
  CHECK(std::get<node::StepsReply>(*reply).outcome.is_changed());
  story.run_for(seconds(100));
  CHECK_FALSE(story.ends_watch(get_request("k")));
}

TEST_CASE("atomic: counters go on when one owner has restarted and the next one stops") {
  AtomicStory story;
  story.run_for(std::chrono::seconds(10));
  for (int k = 0; k < 12; ++k) REQUIRE(story.increment(0, std::to_string(k)) == "1");
  story.crash(1);
  story.start(1);
  story.run_for(std::chrono::seconds(10));
  story.node(2).stop();
  story.run_for(std::chrono::seconds(1));
  for (int k = 0; k < 12; ++k) CHECK(story.increment(0, std::to_string(k)) == "2");
}

}  // namespace
}  // namespace torc::sim::atomic_test
