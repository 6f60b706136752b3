// Stories of publish and subscribe, and of the scripts that a cluster knows.
#include <algorithm>
#include <map>
#include <memory>
#include <string>

#include "tests/scenarios/story.h"
#include "tests/sim/calls.h"

namespace torc::sim::pubsub_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Verb = node::SubscribeRequest::Verb;

struct PubsubStory : Story {
  explicit PubsubStory(uint64_t seed = 1) : Story(3, seed) {
    form();
    on_message = [this](size_t node, uint32_t, const node::MessageReply& message) {
      received[node].push_back(message.publication->payload());
    };
  }

  void subscribe(size_t i, Verb verb = Verb::kAdd, node::TopicKind kind = node::TopicKind::kChannel,
                 const std::string& name = "news") {
    const auto reply =
        call(i, node::SubscribeRequest{verb, kind, node::Protocol::kResp2, {name}}, 7);
    REQUIRE(std::holds_alternative<node::SubscribeReply>(*reply));
  }
  int64_t publish(size_t i, const std::string& payload) {
    auto publication = std::make_shared<pb::Publication>();
    publication->set_channel("news");
    publication->set_payload(payload);
    return std::get<node::IntegerReply>(*call(i, node::PublishRequest{std::move(publication)}))
        .value;
  }
  void restart(size_t i) {
    crash(i);
    start(i);
    settle();
  }
  std::string run_by_digest(size_t i, const std::string& script) {
    pb::Step step = script_step(script, {"k"});
    step.clear_script();
    const pb::StepOutcome outcome =
        std::get<node::StepsReply>(*call(i, request_on({"k"}, {step}))).outcome.steps(0);
    return outcome.error().empty() ? outcome.value() : outcome.error().substr(0, 8);
  }

  std::map<size_t, Words> received;  // by node
};

TEST_CASE("pubsub: messages of all sizes come once and in order, whatever the streams do") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    PubsubStory story(seed);
    story.subscribe(1);
    story.subscribe(2, Verb::kAdd, node::TopicKind::kPattern, "n*");
    NetworkConfig& network = story.network().config();
    network.stream_loss = network.stream_duplicate = network.stream_reorder = 50'000;
    network.stream_break = 10'000;
    Words sent;
    for (size_t i = 0; i < 200; ++i) {
      CHECK(story.publish(0, sent.emplace_back(std::to_string(i) + std::string(i % 5 * 90, '.'))) ==
            2);
      story.run_for(milliseconds(i % 3));
    }
    story.run_for(seconds(30));
    CHECK(story.received[1] == sent);
    CHECK(story.received[2] == sent);
  }
}

TEST_CASE("pubsub: a message goes only to members with a subscriber") {
  PubsubStory story;
  story.subscribe(1);
  story.publish(0, "first");  // node 0 does not know yet what node 2 wants
  story.run_for(milliseconds(50));
  story.network().stall_streams(0, 2, milliseconds(200));
  story.publish(0, "second");
  CHECK(story.network().bytes_under_way(0, 1) > 0);
  CHECK(story.network().bytes_under_way(0, 2) == 0);
  story.subscribe(1, Verb::kRemove);
  story.run_for(milliseconds(300));
  CHECK(story.publish(0, "nobody") == 0);
  CHECK(story.network().bytes_under_way(0, 1) == 0);
}

TEST_CASE("pubsub: a restart of either side loses nothing that is published after SUBSCRIBE") {
  PubsubStory story;
  story.subscribe(1);
  story.restart(0);
  story.publish(0, "from a new publisher");
  story.run_for(milliseconds(50));
  story.restart(1);
  story.subscribe(1);
  CHECK(story.publish(0, "to a new subscriber") == 1);
  story.run_for(milliseconds(50));
  CHECK(story.received[1] == Words{"from a new publisher", "to a new subscriber"});
}

TEST_CASE("pubsub: SUBSCRIBE waits for a member that has yet to hear of the restart") {
  PubsubStory story;
  story.crash(1);
  story.run_for(seconds(30));
  const Instant hears_at = story.now() + milliseconds(600);
  story.node(0).set_sieve([&](const pb::Envelope& message) {
    return story.now() < hears_at && (message.has_gossip() || message.has_push_pull());
  });
  story.start(1);
  story.run_for(milliseconds(300));
  story.subscribe(1);
  CHECK(story.publish(0, "news") == 1);
  story.run_for(milliseconds(50));
  CHECK(story.received[1] == Words{"news"});
}

TEST_CASE("pubsub: a daemon that has restarted counts the subscribers of others") {
  PubsubStory story;
  story.subscribe(1);
  story.restart(0);
  story.run_for(seconds(2));
  CHECK(story.publish(0, "first") == 1);
}

TEST_CASE("scripts: endless ones run beside other requests, and end") {
  PubsubStory story;
  std::vector<std::string> keys;
  SUBCASE("without a key") {}
  SUBCASE("with one") {
    keys = {"k"};
  }
  const node::Request endless = request_on(keys, {script_step("while true do end", keys)});
  story.call(0, endless);
  // A simulated job takes as long as a read.
  DiskConfig& disk = story.node(0).disk().config();
  disk.read_min = disk.read_max = milliseconds(200);
  bool has_ended = false;
  story.submit(0, endless, [&](const node::Reply*) { has_ended = true; });
  story.run_for(milliseconds(100));
  CHECK(story.publish(0, "meanwhile") == 0);
  CHECK_FALSE(has_ended);
  CHECK(story.run_until([&] { return has_ended; }, seconds(60)));
}

TEST_CASE("pubsub: a member that was cut off learns of a subscription afterwards") {
  PubsubStory story;
  story.publish(0, "before");
  story.run_for(milliseconds(50));
  story.isolate(0);
  story.subscribe(1);
  story.run_for(seconds(20));
  story.heal_network();
  story.settle();
  story.run_for(seconds(10));
  CHECK(story.publish(0, "after") == 1);
  story.run_for(milliseconds(50));
  CHECK(story.received[1] == Words{"after"});
}

TEST_CASE("scripts: all daemons know one, also after restarts, until SCRIPT FLUSH") {
  PubsubStory story;
  CHECK(story.run_by_digest(1, "return 1") == "NOSCRIPT");
  story.call(0, node::ScriptRequest{node::ScriptRequest::Verb::kLoad, {"return 1"}});
  story.call(0, request_on({"k"}, {script_step("return 2", {"k"})}));
  CHECK(story.run_by_digest(1, "return 1") == ":1\r\n");
  for (size_t i = 0; i < 3; ++i) story.restart(i);
  CHECK(story.run_by_digest(2, "return 2") == ":2\r\n");
  story.call(0, node::ScriptRequest{node::ScriptRequest::Verb::kFlush});
  CHECK(story.run_by_digest(2, "return 2") == "NOSCRIPT");
}

TEST_CASE("functions: no daemon runs replaced code, not even one that cannot read the new") {
  PubsubStory story;
  const auto load = [&story](const std::string& result) {
    const std::string code =
        "#!lua name=mine\nserver.register_function('f', function() return " + result + " end)";
    const auto reply = story.call(
        0, node::ScriptRequest{
               node::ScriptRequest::Verb::kLoadLibrary, {code}, pb::LibraryChange::REPLACE});
    CHECK(std::get<node::TextReply>(*reply).text == "$4\r\nmine\r\n");
  };
  // Without keys it needs no other daemon.
  const auto run = [&story](size_t i) -> std::string {
    pb::Step step = script_step("", {});
    step.clear_script();
    step.set_function("f");
    const auto reply = story.call(i, request_on({}, {step}));
    const auto* const done = std::get_if<node::StepsReply>(&*reply);
    return done != nullptr ? done->outcome.steps(0).value() : "refused";
  };
  load("1");
  CHECK(run(1) == ":1\r\n");
  load("2");
  CHECK(run(1) == ":2\r\n");
  CHECK(run(2) == ":2\r\n");
  story.isolate(2);
  load("3");
  for (int attempt = 0; attempt < 2; ++attempt) CHECK(run(2) == "refused");
  story.heal_network();
  story.settle();
  for (size_t i = 0; i < 3; ++i) story.restart(i);
  CHECK(run(2) == ":3\r\n");
}

}  // namespace
}  // namespace torc::sim::pubsub_test
