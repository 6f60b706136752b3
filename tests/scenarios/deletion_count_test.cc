// What DEL answers when the deletion has to be sent again.
#include "tests/scenarios/move_story.h"
#include "tests/scenarios/step_requests.h"

namespace torc::sim::deletion_count_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("deletion count: at level sloppy, owners that answer late still count the value") {
  Story story;
  story.form();
  REQUIRE(story.set(0, "k", "v") == "OK");
  story.run_for(seconds(1));
  story.node(0).disk().config().slowdown = 500;
  for (const size_t i : {1, 2}) story.network().clog(i, 0, milliseconds(400));
  node::Request request = delete_request("k");
  std::get<node::PutRequest>(request).level = {node::Level::kSloppy};
  const auto reply = story.call(0, request);
  REQUIRE(heard(reply) == "OK");
  CHECK(std::get<node::PutReply>(*reply).existed);
}

TEST_CASE("deletion count: it is right while the owners change") {
  MoveStory story(4);
  story.form();
  for (int k = 0; k < 400; ++k) REQUIRE(story.set(0, "k" + std::to_string(k), "v") == "OK");
  for (size_t i = 1; i < 4; ++i) story.network().clog(i, 0, milliseconds(50));
  story.node(0).disk().config().slowdown = 50;
  int answered = 0;
  int counted = 0;
  const auto count = [&](const node::Reply* reply) {
    ++answered;
    counted += std::get<node::PutReply>(*reply).existed;
  };
  const auto planned = story.call(1, node::PlanRequest{{.weights = {{"n4", 0}}}});
  const auto plan = nlohmann::json::parse(std::get<node::TextReply>(*planned).text);
  story.submit(1, node::CommitRequest{plan["plan"]}, [](const node::Reply*) {});
  for (int k = 0; k < 400; ++k) {
    story.submit(0, delete_request("k" + std::to_string(k)), count);
    story.run_for(milliseconds(5));
  }
  REQUIRE(story.run_until([&] { return answered == 400; }, seconds(10)));
  CHECK(counted == 400);
}

TEST_CASE("deletion count: it is right while another command takes promises") {
  enum class Missed { kNothing, kValue, kDeletion };  // by n1
  for (const Missed missed : {Missed::kNothing, Missed::kValue, Missed::kDeletion}) {
    for (int k = 0; k < 63; ++k) {
      CAPTURE(missed);
      CAPTURE(k);
      Story story;
      story.form();
      story.run_for(seconds(5));
      const std::string key = story.key_of(k % 2 == 0 ? "n2" : "n3");
      if (missed == Missed::kValue) story.isolate(0);
      REQUIRE(story.set(1, key, "v") == "OK");
      story.run_for(milliseconds(20));
      if (missed == Missed::kDeletion) {
        story.isolate(0);
        REQUIRE(heard(story.del(1, key)) == "OK");
      }
      // The deletion reaches n1 first, and the others when they have promised the key.
      std::optional<node::Reply> deleted;
      story.submit(0, delete_request(key), [&](const node::Reply* reply) { deleted = *reply; });
      story.run_for(milliseconds(k % 7));
      story.heal_network();
      story.node(k % 2 == 0 ? 2 : 1).disk().config().slowdown = 100;  // so that n2 hears n1
      for (const size_t i : {1, 2}) story.network().clog(0, i, milliseconds(k % 9 * 3));
      REQUIRE(story.call(1, vain_request(key)));
      REQUIRE(story.run_until([&] { return deleted.has_value(); }, seconds(10)));
      CHECK(std::get<node::PutReply>(*deleted).existed == (missed != Missed::kDeletion));
    }
  }
}

TEST_CASE("deletion count: it goes by the newest expiry, which an owner has missed") {
  for (int k = 0; k < 63; ++k) {
    CAPTURE(k);
    Story story;
    story.form();
    story.run_for(seconds(5));
    const std::string key = story.key_of("n2");
    REQUIRE(heard(story.call(0, put_request(key, "v", 100'000))) == "OK");
    story.run_for(milliseconds(20));
    story.network().clog(2, 1, milliseconds(500));
    REQUIRE(heard_of(story.call(2, pexpire_request(key, 1))) == "1");
    story.run_for(milliseconds(100));
    REQUIRE(story.read(2, key) == "(nothing)");

    story.network().clog(0, 2, milliseconds(200));
    story.network().clog(0, 1, milliseconds(1 + k % 9 * 3));
    std::optional<node::Reply> deleted;
    story.submit(0, delete_request(key), [&](const node::Reply* reply) { deleted = *reply; });
    story.run_for(milliseconds(k % 7));
    REQUIRE(story.call(1, vain_request(key)));
    REQUIRE(story.run_until([&] { return deleted.has_value(); }, seconds(10)));
    CHECK_FALSE(std::get<node::PutReply>(*deleted).existed);
  }
}

}  // namespace
}  // namespace torc::sim::deletion_count_test
