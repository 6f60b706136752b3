// Stories of the lifetimes of the fields of a hash.
#include <doctest/doctest.h>

#include <map>
#include <random>
#include <string>

#include "storage/tree/node.h"
#include "tests/scenarios/expiry_story.h"
#include "tests/scenarios/write_story.h"

namespace torc::sim::field_expiry_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct FieldStory : ExpiryStory {
  using ExpiryStory::ExpiryStory;

  std::string run(size_t i, const Words& words) { return heard_of(call(i, call_request(words))); }
  void set_field(size_t i, const std::string& name, int64_t ms) {
    REQUIRE(run(i, {"HSETEX", "h", "PX", std::to_string(ms), "FIELDS", "1", name, "v"}) == "1");
  }
  // Of the values of all records, on all disks.
  size_t stored_bytes() {
    size_t bytes = 0;
    for (size_t i = 0; i < size(); ++i) {
      for (const storage::Mutation& held : node(i).disk().copy()) {
        if (!storage::decode_data_key(held.key)) continue;
        if (const auto record = node(i).disk().read(held.key))
          bytes += storage::RecordView::parse(*record)->value.size();
      }
    }
    return bytes;
  }
};

TEST_CASE("fields: a renewal that one owner has would bring back what was found expired") {
  constexpr size_t kHeldBytesMax = 16 << 10;  // a story cannot hold the store of a large record
  for (const bool is_transaction : {false, true}) {
    const auto tell = [&](WriteStory& story) {
      const node::Request fill = calls_on({"h"}, {{"HSET", "h", "f", "v", "lasting", "v"},
                                                  {"HPEXPIRE", "h", "500", "FIELDS", "1", "f"}});
      REQUIRE(story.run(WriteStory::kA, fill) == "2 1");
      story.run_for(milliseconds(50));
      story.leave_with(WriteStory::kA, WriteStory::kX,
                       call_request({"HPERSIST", "h", "FIELDS", "1", "f"}));
      story.run_for(seconds(1));
      const node::Request read =
          calls_on(is_transaction ? Words{"h", "other"} : Words{"h"}, {{"HGET", "h", "f"}});
      return Answers{story.run_without({WriteStory::kA}, WriteStory::kY, read),
                     story.run_without({WriteStory::kC}, WriteStory::kZ, read)};
    };
    check_needed(node::Rule::kEndIsWritten, {"nil, nil", "nil, v"}, tell,
                 ClusterOptions().promise_slots, Duration(std::chrono::hours(1)), kHeldBytesMax);
  }
}

TEST_CASE("fields: a hash is gone with its last one, and keeps an expiry of its own") {
  FieldStory story;
  story.set_field(0, "early", 1000);
  story.set_field(1, "late", 3000);
  CHECK(std::get<node::RecordReply>(*story.get(2, "h")).expires_at_ms == 0);
  CHECK(story.run(2, {"PEXPIREAT", "h", "4102444800123"}) == "1");
  CHECK(heard_of(story.call(0, calls_on({"h", "copy"}, {{"COPY", "h", "copy"}}))) == "1");
  story.run_for(seconds(2));
  CHECK(story.run(0, {"HKEYS", "h"}) == "late");
  CHECK(story.run(1, {"HPERSIST", "copy", "FIELDS", "2", "early", "late"}) == "-2 1");
  story.run_for(seconds(2));
  story.check_all("h", "(nothing)");
  CHECK(story.run(2, {"PEXPIRETIME", "copy"}) == "4102444800123");
  CHECK(story.run(2, {"HKEYS", "copy"}) == "late");
}

TEST_CASE("fields: the end of one ends a WATCH, and a lifetime that was renewed does not") {
  for (const bool renews : {false, true}) {
    FieldStory story;
    story.set_field(0, "lasting", kHourMs);
    story.set_field(0, "f", 1000);
    if (renews) story.set_field(0, "f", kHourMs);
    node::StepsRequest exec = call_request({"HLEN", "h"});
    exec.command.set_is_watched(true);
    exec.command.set_had_value(true);
    exec.command.set_watched_hlc(std::get<node::RecordReply>(*story.get(1, "h")).changed);
    story.run_for(seconds(2));
    CHECK(heard_of(story.call(1, exec)) == (renews ? "2" : "changed"));
  }
}

TEST_CASE("fields: those that expire give their space back unread") {
  for (const size_t count : {3, 700}) {
    FieldStory story;
    story.run(0, {"HSET", "h", "lasting", "v"});
    Words words{"HSETEX", "h", "EX", "90", "FIELDS", std::to_string(count)};
    for (size_t i = 0; i < count; ++i)
      words.insert(words.end(), {std::to_string(i), std::string(3000 / count, 'v')});
    REQUIRE(story.run(1, words) == "1");
    story.run_for(seconds(80));  // the copies are found equal
    CHECK(story.stored_bytes() > 9000);
    story.run_for(seconds(90));
    CHECK(story.stored_bytes() < 1000);
    CHECK(story.run(2, {"HGETALL", "h"}) == "lasting v");
  }
}

TEST_CASE("fields: writers that never pause cannot outrun the removal of those that have ended") {
  constexpr size_t kFields = 3000;
  constexpr size_t kRounds = 8;
  for (const bool is_transaction : {false, true}) {
    CAPTURE(is_transaction);
    Story story({.summary_bytes_min = node::kSmallBytesMax, .tree = {}});
    story.form();
    story.run_for(seconds(10));
    const auto run = [&](const Words& words) {
      // The second change of a transaction works on layers.
      const Words touch{"HINCRBY", "h", "lasting", "1"};
      return heard_of(story.call(0, is_transaction ? calls_on({"h", "other"}, {touch, touch, words})
                                                   : calls_on({"h"}, {touch, words})));
    };
    for (size_t round = 0; round < kRounds; ++round) {
      // Half the names are new, and the others replace fields of the round before, which have
      // ended.
      Words words{"HSETEX", "h", "PX", "1", "FIELDS", std::to_string(kFields)};
      for (size_t i = 0; i < kFields; ++i)
        words.insert(words.end(), {std::to_string(round * kFields / 2 + i), "v"});
      REQUIRE(run(words).ends_with(" 1"));
      const auto root = std::get<node::RecordReply>(*story.get(0, "h"));
      CHECK(storage::tree::lifetimes_in(root.value()).count <= kFields);
      story.run_for(milliseconds(200));
    }
    CHECK(heard_of(story.call(1, call_request({"HKEYS", "h"}))) == "lasting");
  }
}

TEST_CASE("fields: under crashes, cuts and a wrong clock, each lives as long as it was told") {
  constexpr auto kSlack = milliseconds(300);
  struct Lifetime {
    Instant earliest_end{};
    Instant latest_end{};
    bool is_seen_over = false;
  };
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    FieldStory story(ClusterOptions{.seed = seed, .nodes = 3});
    std::mt19937_64 random(seed);
    story.run(0, {"HSET", "h", "lasting", "v"});
    story.node(seed % 3).wall().jump(seed % 2 == 0 ? kHourMs : -kHourMs);
    std::map<std::string, Lifetime> lifetimes;
    size_t seen_alive = 0;
    size_t seen_over = 0;
    for (int step = 0; step < 150; ++step) {
      const size_t victim = random() % 3;
      if (step % 15 == 5) random() % 2 == 0 ? story.crash(victim) : story.isolate(victim);
      for (size_t i = 0; i < 3 && step % 15 == 12; ++i) {
        story.heal_network();
        if (!story.node(i).running()) story.start(i);
      }
      const std::string name = std::to_string(random() % 8);
      const milliseconds length(500 + random() % 6000);
      const std::string ms = std::to_string(length.count());
      const uint64_t kind = random() % 4;
      const Instant began = story.now();
      const std::string answer = story.run(
          random() % 3, kind == 0   ? Words{"HSETEX", "h", "PX", ms, "FIELDS", "1", name, "1"}
                        : kind == 1 ? Words{"HGETEX", "h", "PX", ms, "FIELDS", "1", name}
                                    : Words{"HGET", "h", name});
      Lifetime& lifetime = lifetimes[name];
      if (answer == "nil") {
        CHECK(story.now() + kSlack >= lifetime.earliest_end);
        lifetime.is_seen_over = true;
        ++seen_over;
      } else if (answer == "1" && kind != 0) {
        CHECK_FALSE(lifetime.is_seen_over);
        CHECK(began <= lifetime.latest_end + kSlack);
        ++seen_alive;
      }
      if (kind < 2 && answer == "1") {
        lifetime = {began + length, story.now() + length};
      } else if (kind < 2 && answer != "nil") {  // it may have happened
        lifetime = {std::min(lifetime.earliest_end, began + length),
                    std::max(lifetime.latest_end, story.now() + length),
                    lifetime.is_seen_over && kind != 0};
      }
      story.run_for(milliseconds(random() % 400));
    }
    CHECK(seen_alive > 5);
    CHECK(seen_over > 5);
    story.node(seed % 3).wall().correct();
    story.settle();
    story.run_for(seconds(10));
    CHECK(story.run(0, {"HGETALL", "h"}) == "lasting v");
  }
}

}  // namespace
}  // namespace torc::sim::field_expiry_test
