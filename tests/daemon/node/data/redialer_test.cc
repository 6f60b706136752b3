// Members considered dead are contacted before a client is told that too few replicas are
// reachable.
#include "daemon/node/data/redialer.h"

#include <doctest/doctest.h>

#include "tests/daemon/node/data/data_env.h"

namespace torc::node::redialer_test {
namespace {

// Gossip knows all members.
struct Acquainted : DataEnv {
  Acquainted() {
    for (int i = 0; i < 3; ++i) rest();
    called.clear();
  }
  // Long enough for gossip to begin one more exchange.
  void rest() {
    run_gossip();
    wait_ms(200);
  }
};

// n2 and n3 are considered dead.
struct Story : Acquainted {
  Story() {
    set_liveness(2, pb::DEAD);
    set_liveness(3, pb::DEAD);
  }
  size_t calls() {
    rest();
    rest();
    return called.size();
  }
};

TEST_CASE("redialer: one that lives after all answers the call, and the request is served") {
  Story story;
  const RequestId get = story.get("k");
  CHECK_FALSE(story.answered(get));
  CHECK(story.calls() == 2);
  CHECK(story.sent.empty());  // no request is sent before a member is known to be alive
  story.set_liveness(2, pb::ALIVE);
  story.coordinator->on_liveness_changed();
  story.run_storage();
  story.reply_read(2, story.take_read(2).operation(), "");
  CHECK(story.told(get) == "-");
}

TEST_CASE("redialer: a write is sent to nobody before enough owners live, so it can be refused") {
  Story story;
  const RequestId put = story.put("k", "v");
  CHECK_FALSE(story.answered(put));
  CHECK(story.submitted.empty());
  SUBCASE("one answers") {
    story.set_liveness(3, pb::ALIVE);
    story.coordinator->on_liveness_changed();
    story.run_storage();
    story.reply_merge(3, story.take_merge(3).operation());
    CHECK(story.reply<PutReply>(put) != nullptr);
  }
  SUBCASE("nobody answers") {
    story.wait_ms(999);
    CHECK_FALSE(story.answered(put));
    story.wait_ms(1);
    story.error(put, ErrorReply::kUnavailable);
    CHECK(story.sent.empty());
    CHECK(story.submitted.empty());
  }
}

TEST_CASE("redialer: streams that are refused end the waiting, also for those who come next") {
  Story story;
  const RequestId get = story.get("k");
  const RequestId all = story.get("k", {.kind = Level::kOne, .count = 0});
  story.lose_stream(2);
  CHECK_FALSE(story.answered(get));  // n3 may yet answer
  story.lose_stream(3);
  CHECK(story.error(get, ErrorReply::kUnavailable).message.find("needs 2 of 3") == 0);
  story.run_storage();
  CHECK(story.told(all) == "-");
  const RequestId next = story.put("k", "v");
  story.error(next, ErrorReply::kUnavailable);
  CHECK(story.coordinator->running() == 0);
}

TEST_CASE("redialer: nobody is called more than once a second") {
  Story story;
  story.get("k");
  CHECK(story.calls() == 2);
  story.get("l");
  CHECK(story.calls() == 2);
  story.wait_ms(1000);
  story.get("k");
  CHECK(story.calls() == 4);
}

TEST_CASE("redialer: strangers are not called, and the living have no need of it") {
  Acquainted env;
  CHECK_FALSE(env.redialer.redial(id_of(77)));
  env.redialer.redial(id_of(2));
  env.rest();
  CHECK(env.called.empty());
}

}  // namespace
}  // namespace torc::node::redialer_test
