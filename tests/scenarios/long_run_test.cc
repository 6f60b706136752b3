// Stories of runs that wait where they are: for pages, keys, answers and their turn.
#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/waiter.h"
#include "tests/scenarios/transaction_story.h"

namespace torc::sim::long_run_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A script looks at the clock every thousand instructions, in void runs too.
struct WorkCounter {
  static inline uint64_t looks = 0;

  WorkCounter() {
    looks = 0;
    node::thread_time_ns = [] { return ++looks; };
  }
  ~WorkCounter() { node::thread_time_ns = nullptr; }
  WorkCounter(const WorkCounter&) = delete;
  WorkCounter& operator=(const WorkCounter&) = delete;
};

struct RunStory : Story {
  using Answer = std::shared_ptr<std::string>;

  explicit RunStory(size_t nodes = 3) : Story(nodes) { form(); }
  explicit RunStory(ClusterOptions options) : Story(std::move(options)) { form(); }

  std::string eval(size_t i, const std::string& script, const Words& keys = {}) {
    return heard_of(call(i, request_on(keys, {script_step(script, keys)})));
  }
  Answer begin(size_t i, const std::string& script, const Words& keys = {}) {
    const auto answer = std::make_shared<std::string>();
    submit(i, request_on(keys, {script_step(script, keys)}), [answer](const node::Reply* reply) {
      *answer = reply != nullptr ? heard_of(*reply) : "(died)";
    });
    return answer;
  }
  std::string await(const Answer& answer) {
    run_until([&] { return !answer->empty(); }, seconds(600));
    return *answer;
  }
};

// So that each step of a loop is worth several looks at the clock.
const std::string kBusy = " for _ = 1, 10000 do end ";
constexpr uint64_t kLooksPerStep = 10;
// 3 million instructions.
const std::string kTurns = " for _ = 1, 3e6 do end ";

TEST_CASE("long runs: a script that goes through uncached pages does its work once") {
  constexpr uint64_t kFields = 200;
  const std::string scan =
      "local cursor, n = '0', 0 repeat local step = redis.call('HSCAN', 'c', "
      "cursor, 'COUNT', 1) cursor = step[1] for i = 2, #step[2], 2 do" +
      kBusy + "n = n + step[2][i] end until cursor == '0' return n";
  const std::string pop = "local n = 0 for i = 1, 200 do" + kBusy +
                          "n = n + redis.call('LMOVE', 'c', 'to', 'LEFT', 'RIGHT') end return n";
  for (const bool is_list : {false, true}) {
    RunStory story;
    const std::string add = is_list ? "'RPUSH', 'c', i" : "'HSET', 'c', i, i";
    story.eval(0, "for i = 1, 200 do redis.call(" + add + ") end", {"c"});
    story.run_for(seconds(1));
    const WorkCounter counter;
    CHECK(story.eval(1, is_list ? pop : scan, is_list ? Words{"c", "to"} : Words{"c"}) == "20100");
    CHECK(WorkCounter::looks > kFields * kLooksPerStep);
    CHECK(WorkCounter::looks < 3 * kFields * kLooksPerStep);
  }
}

TEST_CASE("long runs: so does a transaction whose steps each need the page behind the last") {
  constexpr int kPops = 200;
  RunStory story;
  story.eval(0, "for i = 1, 400 do redis.call('RPUSH', 'c', i) end", {"c"});
  story.run_for(seconds(1));
  std::vector<pb::Step> steps;
  for (int i = 0; i < kPops; ++i)
    steps.append_range(std::vector{call_step({"LPOP", "c"}), script_step(kBusy + "return 0")});
  const WorkCounter counter;
  CHECK(heard_of(story.call(1, request_on({"c"}, steps))).ends_with("199 0 200 0"));
  CHECK(WorkCounter::looks < 3 * kPops * kLooksPerStep);
}

TEST_CASE("long runs: a chain of undeclared keys takes a few runs, also on other daemons' keys") {
  constexpr uint64_t kLinks = 100;
  for (const bool are_large : {false, true}) {
    RunStory story(6);
    const std::string link = are_large ? "'RPUSH', i, i + 1, ('x'):rep(40)" : "'SET', i, i + 1";
    const std::string follow = are_large ? "'LINDEX', at, 0" : "'GET', at";
    story.eval(0, "for i = 1, 100 do redis.call(" + link + ") end");
    story.run_for(seconds(1));
    const WorkCounter counter;
    const auto end =
        story.begin(1, "local at = 1 while true do" + kBusy + "local to = redis.call(" + follow +
                           ") if not to then break end at = to end " +
                           "return redis.call('INCRBY', 'sum', at)");
    CHECK(story.await(end) == "101");
    CHECK(WorkCounter::looks < 5 * kLinks * kLooksPerStep);
  }
}

TEST_CASE("long runs: one that outlasts the deadline keeps its keys, and counts once") {
  for (const Words& keys : {Words{}, Words{"k"}, Words{"other"}, Words{"k", "other"}}) {
    RunStory story;
    story.node(0).disk().config().script_time = seconds(3);
    CHECK(story.await(story.begin(0, kTurns + "return redis.call('INCR', 'k')", keys)) == "1");
    CHECK(story.read(1, "k") == "1");
  }
}

TEST_CASE("long runs: a short script passes more long ones than may pause, and all end") {
  RunStory story;
  story.node(0).disk().config().script_time = milliseconds(500);
  std::vector<RunStory::Answer> slow;
  slow.reserve(20);
  for (int i = 0; i < 20; ++i) {
    slow.push_back(
        story.begin(0, kTurns + "return redis.call('INCR', KEYS[1])", {"k" + std::to_string(i)}));
  }
  story.run_for(milliseconds(600));
  CHECK(story.eval(0, "for _ = 1, 5e5 do end return 7", {"short"}) == "7");
  CHECK(std::ranges::all_of(slow, [](const auto& answer) { return answer->empty(); }));
  for (const auto& answer : slow) CHECK(story.await(answer) == "1");
}

TEST_CASE("long runs: scripts with much memory run one after the other") {
  RunStory story;
  story.node(0).disk().config().script_time = seconds(1);
  const std::string script = "local s = ('x'):rep(1e3):rep(3e4)" + kTurns + "return #s";
  const auto first = story.begin(0, script, {"a"});
  const auto second = story.begin(0, script, {"b"});
  story.run_until([&] { return !first->empty() || !second->empty(); }, seconds(60));
  story.run_for(seconds(2));
  CHECK(*first + *second == "30000000");
  CHECK(story.await(first) == story.await(second));
}

TEST_CASE("long runs: a script that pauses with many pages holds up no large read of another key") {
  RunStory story(ClusterOptions{.permit_bytes = 2 << 20, .page_cache_bytes = 0});
  for (const char* const key : {"own", "other"})
    story.eval(0, "for i = 1, 60 do redis.call('RPUSH', KEYS[1], ('x'):rep(2e4)) end", {key});
  story.run_for(seconds(1));
  // The script takes some twenty turns after it has its pages, and a few before.
  story.node(1).disk().config().script_time = seconds(2);
  const auto slow =
      story.begin(1, "redis.call('LPOS', 'own', 'none') for _ = 1, 2e7 do end return 1", {"own"});
  story.run_for(seconds(25));
  CHECK(heard_of(story.call(1, request_on({"other"}, {call_step({"LPOS", "other", "none"})}))) ==
        "nil");
  CHECK(slow->empty());
  CHECK(story.await(slow) == "1");
}

TEST_CASE("long runs: those that wait behind an oversized script hold up no smaller work") {
  RunStory story(ClusterOptions{.permit_bytes = 2 << 20, .page_cache_bytes = 0});
  const auto fill = [&](const std::string& key, int elements) {
    const std::string push = " do redis.call('RPUSH', KEYS[1], ('x'):rep(2e4)) end";
    story.eval(0, "for i = 1, " + std::to_string(elements) + push, {key});
  };
  fill("huge", 200);
  fill("large", 60);
  story.run_for(seconds(1));
  story.node(1).disk().config().script_time = seconds(1);
  const std::string hoard = "local s = ('x'):rep(1e3):rep(6e3) ";
  const auto slow = story.begin(1, hoard + "for _ = 1, 2e7 do end return 1", {"a"});
  story.run_for(seconds(4));
  // Its next turn takes ten seconds, and those of all other scripts no time.
  story.node(1).disk().config().script_time = seconds(10);
  story.run_for(seconds(2));
  story.node(1).disk().config().script_time = {};

  // The commands need one page after the other, so they have a permit when they outgrow it.
  std::vector<pb::Step> steps;
  steps.reserve(200);
  for (int i = 0; i < 200; ++i) steps.push_back(call_step({"LINDEX", "huge", std::to_string(i)}));
  std::string elements;
  story.submit(1, request_on({"huge"}, steps),
               [&](const node::Reply* reply) { elements = heard_of(*reply); });
  std::vector<RunStory::Answer> waiting;
  waiting.reserve(16);
  for (int i = 0; i < 16; ++i)
    waiting.push_back(story.begin(1, hoard + "return #s", {"b" + std::to_string(i)}));
  story.run_for(seconds(5));

  CHECK(heard_of(story.call(1, request_on({"large"}, {call_step({"LPOS", "large", "none"})}))) ==
        "nil");
  CHECK(story.await(story.begin(1, kTurns + "return 2", {"c"})) == "2");
  CHECK(slow->empty());
  CHECK(elements.empty());
  CHECK(story.await(slow) == "1");
  for (const auto& answer : waiting) CHECK(story.await(answer) == "6000000");
  story.run_until([&] { return !elements.empty(); }, seconds(60));
  CHECK(std::ranges::count(elements, 'x') == 200 * 20'000);
}

TEST_CASE("long runs: a script that follows a chain of keys gives up its locks after 30 s") {
  RunStory story(6);
  story.eval(0, "for i = 1, 4000 do redis.call('SET', i, i + 1) end");
  story.run_for(seconds(1));
  // The reads are quick enough to renew the deadline, and half of the keys need one.
  story.network().config().stream_delay = milliseconds(10);
  const auto end = story.begin(
      1, "redis.call('SET', 'k', 1) local at = 1 while at do at = redis.call('GET', at) end",
      {"k"});
  CHECK(story.await(end).contains("take more than 30 s"));
  CHECK(story.read(2, "k") == "(nothing)");
}

TEST_CASE("long runs: a runaway is too big however long it takes, and writes nothing") {
  RunStory story;
  story.node(0).disk().config().script_time = seconds(1);
  CHECK(story.await(story.begin(0, "redis.call('SET', 'k', 1) while true do end", {"k"}))
            .starts_with("TOOBIG the script takes more than"));
  story.node(0).disk().config().script_time = {};
  story.node(0).disk().config().read_min = story.node(0).disk().config().read_max =
      milliseconds(100);
  CHECK(story
            .await(story.begin(0,
                               "redis.call('SET', 'k', 1) while true do redis.call('KEYS', "
                               "'*') end",
                               {"k"}))
            .contains("take more than 30 s"));
  CHECK(story.read(1, "k") == "(nothing)");
}

TEST_CASE("long runs: one that has paused ends with its batch, or its daemon") {
  constexpr size_t kX = WriteStory::kX;
  WriteStory story;
  const auto on_list = [](const std::string& script) {
    return request_on({"c"}, {script_step(script, {"c"})});
  };
  story.run(WriteStory::kY, on_list("for i = 1, 200 do redis.call('RPUSH', 'c', i) end"));
  story.node(kX).disk().config().script_time = milliseconds(500);
  const auto answer = story.begin(kX, on_list(kTurns + "return redis.call('LPOP', 'c', 100)"));
  story.run_for(milliseconds(700));
  SUBCASE("no owner sends its pages") {
    story.delay_all(kX, {WriteStory::kA, WriteStory::kB, WriteStory::kC});
    CHECK(story.await(answer) == "UNAVAILABLE");
  }
  SUBCASE("it crashes") {
    story.crash(kX);
  }
  story.run_for(seconds(5));
  CHECK(story.run(WriteStory::kY, on_list("return redis.call('LLEN', 'c')")) == "200");
}

// ---- Questions

const std::string kSorted = "local function sorted(t) table.sort(t) return t end ";
const std::string kScan =
    "local function scan(...) local cursor, all = '0', {} repeat "
    "local step = redis.call('SCAN', cursor, 'COUNT', 1, ...) cursor = step[1] "
    "for _, key in ipairs(step[2]) do all[#all + 1] = key end until cursor == '0' "
    "return sorted(all) end ";

TEST_CASE("questions: a script sees its own writes") {
  const std::string writes =
      "redis.call('DEL', 'a:gone') redis.call('SET', 'a:new', 1) redis.call('SET', 'b:new', 1) "
      "redis.call('APPEND', 'a:kept', 1) redis.call('DEL', 'a:list') "
      "redis.call('RPUSH', 'a:list', 1) ";
  for (const auto& [question, answer] : std::vector<std::pair<std::string, std::string>>{
           {"sorted(redis.call('KEYS', 'a:*'))", "a:kept a:list a:new a:old"},
           {"scan('MATCH', 'a:*')", "a:kept a:list a:new a:old"},
           {"scan('TYPE', 'list')", "a:list"},
           {"scan('TYPE', 'string')", "a:kept a:new a:old b:new"},
           {"redis.call('DBSIZE')", "5"},
           {"redis.call('SELECT', 1) and redis.call('KEYS', '*')", "(empty)"}}) {
    for (const Words& keys : {Words{}, Words{"a:gone"}}) {
      CAPTURE(question);
      RunStory story;
      for (const char* const key : {"a:gone", "a:kept", "a:list", "a:old"}) story.set(0, key, "v");
      story.run_for(seconds(3));
      CHECK(story.eval(1, kSorted + kScan + writes + "return " + question, keys) == answer);
    }
  }
}

TEST_CASE("questions: RANDOMKEY, INFO and PUBSUB") {
  RunStory story;
  const std::string random = " return redis.call('RANDOMKEY')";
  CHECK(story.eval(0, random) == "nil");
  CHECK(story.eval(0, "redis.call('SET', 'a', 1)" + random) == "a");
  CHECK(story.eval(1, random) == "a");
  CHECK(story.eval(1, "redis.call('RENAME', 'a', 'b')" + random) == "b");
  CHECK(story.eval(2, "redis.call('DEL', 'b')" + random) == "nil");
  CHECK(story.eval(0, "return redis.call('INFO', 'server')").contains("redis_version:"));
  CHECK(story.eval(0, "return redis.call('PUBSUB', 'NUMSUB', 'c')") == "c 0");
}

TEST_CASE("questions: PUBLISH in a script counts the receivers, in a short run and in a long one") {
  using node::TopicKind;
  RunStory story;
  story.on_message = [](size_t, uint32_t, const node::MessageReply&) {};
  const auto subscribe = [&](size_t i, TopicKind kind, const std::string& name) {
    const auto verb = node::SubscribeRequest::Verb::kAdd;
    story.call(i, node::SubscribeRequest{verb, kind, node::Protocol::kResp2, {name}}, 7);
  };
  subscribe(0, TopicKind::kChannel, "news");
  subscribe(1, TopicKind::kPattern, "n*");
  subscribe(2, TopicKind::kShardChannel, "news");
  const std::string counts =
      "return {redis.call('PUBLISH', 'news', 1), redis.call('SPUBLISH', 'news', 2), "
      "redis.call('PUBLISH', 'other', 3), redis.call('PUBLISH', 'news', 4)}";
  for (const Words& keys : {Words{}, Words{"a"}, Words{"a", "b"}}) {
    CHECK(story.eval(0, counts, keys) == "2 1 0 2");
    CHECK(story.eval(0, kTurns + counts, keys) == "2 1 0 2");
  }
}

TEST_CASE("questions: a user hears only of its keys") {
  RunStory story;
  for (const char* const key : {"own:1", "foreign"}) story.set(0, key, "v");
  const auto ask = [&](const std::string& question, bool may_read = true) {
    pb::Step step = script_step(kSorted + kScan + "return " + question);
    step.set_denies_channels(true);
    step.set_denies_read(!may_read);
    step.add_key_patterns("own:*");
    return heard_of(story.call(0, request_on({}, {step})));
  };
  for (const char* const question :
       {"redis.call('KEYS', '*')", "scan()", "redis.call('RANDOMKEY')"}) {
    CHECK(ask(question) == "own:1");
    CHECK(ask(question, false).starts_with("NOPERM"));
  }
  CHECK(ask("redis.call('PUBSUB', 'NUMSUB', 'foreign')").starts_with("NOPERM"));
}

TEST_CASE("questions: a scan waits for no lock of its own script") {
  for (const Words& keys : {Words{}, Words{"a", "b"}}) {
    WriteStory story;
    // The keys stay intents, of which the owners have only a notice.
    const auto stalled = stall(story, set_both("new"), [](const Entry& entry) {
      return entry.head.verb == node::Verb::kRewrite;
    });
    const auto answer = story.begin(
        WriteStory::kY,
        request_on(keys,
                   {script_step("redis.call('DEL', 'a') return redis.call('KEYS', '*')", keys)}));
    CHECK(story.await(answer) == "b");
  }
}

TEST_CASE("questions: a script sees the transactions before it in its pipeline") {
  WriteStory story;
  const auto answers = story.begin_all(
      WriteStory::kX,
      {set_both("v"), request_on({}, {script_step("return #redis.call('KEYS', '*')")})});
  CHECK(story.await(answers.front()) == "OK");
  const std::string heard = story.await(answers.back());
  CHECK_MESSAGE((heard == "2" || heard == "(returned)"), heard);
}

}  // namespace
}  // namespace torc::sim::long_run_test
