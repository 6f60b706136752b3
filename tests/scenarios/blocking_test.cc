// Stories of commands that wait for a key.
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "tests/scenarios/write_story.h"

namespace torc::sim::blocking_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct BlockingStory : WriteStory {
  Answer block(size_t i, const Words& words, const Words& keys, node::Level level = {}) {
    Answer answer = std::make_shared<std::string>();
    const auto sink = [answer](const node::Reply* reply) {
      const bool is_null = reply != nullptr && std::holds_alternative<node::TextReply>(*reply);
      *answer = reply == nullptr ? "(died)" : is_null ? "(null)" : heard_of(*reply);
    };
    node::BlockingRequest request = blocking_request(words, keys, 600'000);
    request.attempt.level = level;
    submit(i, request, sink, ++connection);
    run_for(milliseconds(100));
    return answer;
  }
  Answer pop(size_t i) { return block(i, {"BLPOP", "q", "0"}, {"q"}); }
  void push(const std::string& job) {
    REQUIRE_FALSE(refused(run(kY, calls_on({"q"}, {{"RPUSH", "q", job}}))));
  }
  std::string in_a_second(const Answer& answer) {
    run_until([&] { return !answer->empty(); }, seconds(1));
    return *answer;
  }

  uint32_t connection = 0;
};

TEST_CASE("blocking: a lost wake-up or a dead owner delays a pop by at most a second") {
  for (const bool loses_owner : {false, true}) {
    BlockingStory story;
    story.node(WriteStory::kX).set_sieve(&pb::Envelope::has_publications);
    for (int round = 0; round < 10; ++round) {
      const auto answer = story.pop(WriteStory::kX);
      story.run_for(milliseconds(170 * round));
      if (loses_owner && round == 3) story.crash(WriteStory::kA);
      story.push("job");
      CHECK(story.in_a_second(answer) == "q job");
    }
  }
}

TEST_CASE("blocking: so does a move of its key") {
  BlockingStory story;
  plan_and_commit(story, WriteStory::kA, {.weights = {{"n1", 0}, {"n6", 1}}});
  do {
    const auto answer = story.pop(WriteStory::kX);
    story.push("job");
    CHECK(story.in_a_second(answer) == "q job");
  } while (!story.settled());
}

TEST_CASE("blocking: a waiter whose try finds nothing is not overtaken meanwhile") {
  for (const Words& words : {Words{"BLPOP", "q", "0"}, Words{"BLPOP", "other", "q", "0"}}) {
    const Words keys(words.begin() + 1, words.end() - 1);
    BlockingStory story;
    std::deque<BlockingStory::Answer> line;
    for (int round = 0; round < 600; ++round) {
      while (line.size() < 3) line.push_back(story.block(WriteStory::kX, words, keys));
      // One or two are woken in vain, and the next push comes at any moment of their tries.
      story.begin(WriteStory::kY,
                  calls_on({"q"}, {round % 2 == 0 ? Words{"RPUSH", "q", "x"}
                                                  : Words{"RPUSH", "q", "x", "x"}}));
      story.begin(WriteStory::kY, calls_on({"q"}, {{"LPOP", "q", "2"}}));
      story.run_for(std::chrono::microseconds(25 * round));
      story.begin(WriteStory::kZ, calls_on({"q"}, {{"RPUSH", "q", "job"}}));
      story.run_for(milliseconds(300));
      while (!line.empty() && !line.front()->empty()) line.pop_front();
      for (const auto& answer : line) REQUIRE_MESSAGE(answer->empty(), "round ", round);
    }
    CHECK(story.connection > 500);  // most pushes have served a waiter
  }
}

TEST_CASE("blocking: nor does a newcomer overtake it") {
  BlockingStory story;
  const auto first = story.pop(WriteStory::kX);
  // It is woken in vain, and learns that only after the next push.
  std::vector<pb::Envelope> late;
  story.node(WriteStory::kX).set_sieve([&](const pb::Envelope& message) {
    if (message.has_batch_reply()) late.push_back(message);
    return message.has_batch_reply();
  });
  story.begin(WriteStory::kY, calls_on({"q"}, {{"RPUSH", "q", "x"}}));
  story.run(WriteStory::kY, calls_on({"q"}, {{"LPOP", "q"}}));
  story.run_for(milliseconds(20));
  story.push("job");
  story.run_for(milliseconds(10));
  const auto second = story.pop(WriteStory::kX);
  story.node(WriteStory::kX).set_sieve({});
  for (const pb::Envelope& message : late) story.node(WriteStory::kX).hand_over(message);
  CHECK(story.in_a_second(first) == "q job");
  CHECK(second->empty());
}

TEST_CASE("blocking: a try that is held up pops nothing for a client that has gone") {
  for (const Words& keys : {Words{"q"}, Words{"other", "q"}}) {
    BlockingStory story;
    story.push("job");
    story.delay_all(WriteStory::kX, {WriteStory::kA, WriteStory::kB, WriteStory::kC});
    const auto answer = story.block(WriteStory::kX, {"BLPOP", keys.front(), "q", "0"}, keys);
    story.call(WriteStory::kX,
               node::UnblockRequest{node::UnblockRequest::Verb::kTimeout, story.connection});
    CHECK(story.finish(WriteStory::kX, answer) == "(null)");
    CHECK(story.run(WriteStory::kY, calls_on({"q"}, {{"LLEN", "q"}})) == "1");
  }
}

TEST_CASE("blocking: a waiter that cannot be served does not hold up those behind it") {
  BlockingStory story;
  const auto first = story.block(WriteStory::kX, {"BLPOP", "q", "0"}, {"q"}, {node::Level::kAll});
  story.crash(WriteStory::kA);
  story.run_for(seconds(20));
  for (int round = 0; round < 10; ++round) {
    const auto second = story.pop(WriteStory::kX);
    story.push("job");
    CHECK(story.in_a_second(second) == "q job");
    story.run_for(milliseconds(700));
  }
  story.start(WriteStory::kA);
  story.run_for(seconds(5));
  story.push("last");
  CHECK(story.await(first) == "q last");
}

TEST_CASE("blocking: a daemon that is cut off refuses its waiters, and says that it is loading") {
  BlockingStory story;
  const auto is_loading = [&] {
    const auto info = story.call(WriteStory::kX, node::InfoRequest{{"persistence"}});
    return std::get<node::TextReply>(*info).text.contains("loading:1");
  };
  const std::vector waiters = {story.pop(WriteStory::kX), story.pop(WriteStory::kX),
                               story.block(WriteStory::kX, {"BLPOP", "q", "r", "0"}, {"q", "r"})};
  CHECK_FALSE(is_loading());
  story.isolate(WriteStory::kX);
  REQUIRE(story.run_until([&] { return !story.node(WriteStory::kX).metrics().is_useful(); },
                          seconds(20)));
  for (const auto& answer : waiters) CHECK(story.in_a_second(answer) == "UNAVAILABLE");
  CHECK(story.await(story.pop(WriteStory::kX)) == "UNAVAILABLE");
  CHECK(is_loading());
  story.heal_network();
  story.run_for(seconds(20));
  CHECK_FALSE(is_loading());
}

TEST_CASE("blocking: a reader of new entries that cannot tell which are new gets an error") {
  BlockingStory story;
  story.delay_key(WriteStory::kX, "s");
  const auto answer =
      story.block(WriteStory::kX, {"XREAD", "BLOCK", "0", "STREAMS", "s", "$"}, {"s"});
  CHECK(refused(story.await(answer)));
}

TEST_CASE("streams: ids rise, whatever the clocks of the daemons that take the writes") {
  BlockingStory story;
  story.node(WriteStory::kX).wall().jump(3'600'000);
  story.node(WriteStory::kY).wall().jump(-3'600'000);
  story.run_for(seconds(5));
  std::pair<uint64_t, uint64_t> last;
  for (size_t round = 0; round < 30; ++round) {
    const std::string id =
        story.run(3 + round % 3, calls_on({"s"}, {{"XADD", "s", "*", "f", "v"}}));
    const std::pair<uint64_t, uint64_t> next{std::stoull(id),
                                             std::stoull(id.substr(id.find('-') + 1))};
    CHECK(std::exchange(last, next) < next);
  }
}

}  // namespace
}  // namespace torc::sim::blocking_test
