// Stories of the hold that makes a backup one moment.
#include <map>
#include <string>
#include <vector>

#include "daemon/ctl/backup/stored_keys.h"
#include "storage/keys/key_codec.h"
#include "storage/records/reconcile.h"
#include "tests/scenarios/move_story.h"
#include "tests/scenarios/story.h"
#include "tests/sim/calls.h"

namespace torc::sim::backup_hold_test {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

struct HoldStory : Story {
  explicit HoldStory(size_t nodes = 3) : Story(nodes) { form(); }

  std::string ask(size_t i, node::BackupRequest request) {
    const auto reply = call(i, std::move(request));
    const auto* const text = reply ? std::get_if<node::TextReply>(&*reply) : nullptr;
    return text != nullptr ? text->text : heard(reply);
  }
  std::string hold(size_t i, int64_t id) { return ask(i, {.id = id, .hold_ms = 500}); }
  std::string release(size_t i, int64_t id) { return ask(i, {.id = id, .hold_ms = 0}); }

  // Its answer arrives in `answer`.
  void begin_write() {
    submit(0, put_request("k", "new"),
           [this](const node::Reply* reply) { answer = heard(*reply); });
  }
  std::string answer;
};

TEST_CASE("backup hold: when the tool dies, a write waits for the hold to lapse, and succeeds") {
  HoldStory story;
  REQUIRE(story.set(0, "k", "old") == "OK");
  REQUIRE(story.set(0, "other", "old") == "OK");
  for (size_t i = 0; i < 3; ++i) REQUIRE(story.hold(i, 7) == "OK");
  story.begin_write();
  story.run_for(milliseconds(300));
  CHECK(story.read(1, "other") == "old");
  CHECK(story.answer.empty());
  story.run_for(milliseconds(250));
  CHECK(story.answer == "OK");
  CHECK(story.ask(0, {.step = {storage::BackupStep::kCreate, "late"}, .id = 7})
            .ends_with("has lapsed"));
  story.settle();
}

TEST_CASE("backup hold: it is neither prolonged, nor ended by another run") {
  HoldStory story;
  for (size_t i = 0; i < 3; ++i) REQUIRE(story.hold(i, 7) == "OK");
  story.begin_write();
  for (size_t i = 0; i < 3; ++i) {
    CHECK(story.hold(i, 7).ends_with("is being made"));
    CHECK(story.ask(i, {.step = {storage::BackupStep::kCreate, "other"}, .id = 8})
              .ends_with("is being made"));
    story.release(i, 8);
  }
  story.run_for(milliseconds(100));
  CHECK(story.answer.empty());
  for (size_t i = 0; i < 2; ++i) story.release(i, 7);
  story.run_for(milliseconds(50));
  CHECK(story.answer == "OK");
  story.settle();
}

TEST_CASE("backup hold: during a move only a tool that knows moves gets a part") {
  MoveStory story(4);
  story.begin(4);
  story.pause_moves(0, true);
  story.change(0, {.leaves = {"n4"}});
  REQUIRE(story.run_until([&] { return story.node(0).metrics().partitions_moving > 0; },
                          std::chrono::seconds(30)));
  const auto create = [&](bool knows_moves) {
    return heard(story.call(0, node::BackupRequest{.step = {storage::BackupStep::kCreate, "part"},
                                                   .knows_moves = knows_moves}));
  };
  CHECK(create(false).contains("data is moving"));
  // The request reaches the simulated store, which makes no checkpoints.
  CHECK(create(true).contains("this store has no backups"));
}

// Transactions give four keys one value after the other. The fifth member runs, and has no part.
struct TransactionsStory : HoldStory {
  static constexpr size_t kParts = 4;
  TransactionsStory() : HoldStory(kParts + 1) {}

  void work_for(Duration time) {
    for (const Instant end = now() + time; now() < end; run_for(microseconds(100))) {
      if (std::exchange(is_running, true)) continue;
      const std::string value = std::to_string(++begun);
      submit(
          begun % size(),
          request_on(keys, {call_step({"MSET", "a", value, "b", value, "c", value, "d", value})}),
          [this](const node::Reply* reply) {
            CHECK(std::holds_alternative<node::StepsReply>(*reply));
            is_running = false;
          });
    }
  }

  // Takes the parts one after the other, and joins them as a restore does.
  bool is_backup_whole(bool holds) {
    for (size_t i = 0; i < kParts && holds; ++i) {
      work_for(microseconds(begun * 773 % 5000));
      REQUIRE(hold(i, 7) == "OK");
    }
    std::map<std::string, std::string> joined;
    for (size_t i = 0; i < kParts; ++i) {
      work_for(milliseconds(15));
      for (const storage::Mutation& stored : node(i).disk().copy()) {
        if (const auto name = storage::decode_data_key(stored.key))
          REQUIRE(storage::join_into(joined[std::string(name->key)], *stored.value).ok());
      }
      release(i, 7);
    }
    Words values;
    const ctl::BackupReader::Visitor collect = [&](const ctl::BackupKey& key) {
      values.push_back(key.values.front());
      return ctl::StoredKeys::Outcome();
    };
    ctl::StoredKeys stored(0, collect);
    for (const auto& [name, record] : joined)
      REQUIRE(stored.add(name, *storage::RecordView::parse(record)));
    REQUIRE(stored.finish());
    REQUIRE(values.size() == keys.size());
    return values == Words(keys.size(), values.front());
  }

  const Words keys{"a", "b", "c", "d"};
  size_t begun = 0;
  bool is_running = false;
};

TEST_CASE("backup hold: with it the parts have each transaction wholly or not at all") {
  for (const bool holds : {true, false}) {
    TransactionsStory story;
    story.work_for(milliseconds(500));
    int torn = 0;
    for (int backup = 0; backup < 100; ++backup) torn += story.is_backup_whole(holds) ? 0 : 1;
    CHECK(story.begun > 50);
    CHECK((torn == 0) == holds);
    story.settle();
  }
}

}  // namespace
}  // namespace torc::sim::backup_hold_test
