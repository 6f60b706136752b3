// Stories of clients that find their daemon as through a Redis Sentinel.
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/scenarios/move_story.h"

namespace torc::sim::sentinel_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kNone = SIZE_MAX;
constexpr uint32_t kClients = 24;

Address client_address(uint32_t c) {
  return Address::parse("192.168.0." + std::to_string(c) + ":40000").value();
}
std::string words_of(size_t i) {
  return "10.0.0." + std::to_string(i + 1) + " 7001";
}
std::string switch_of(size_t from, size_t to, const std::string& master = "torc") {
  return master + " " + words_of(from) + " " + words_of(to) + ";";
}
node::SubscribeRequest subscription(uint32_t c) {
  return {node::SubscribeRequest::Verb::kAdd,
          node::TopicKind::kChannel,
          node::Protocol::kResp2,
          {"+switch-master", "+sdown"},
          client_address(c)};
}

// Client c has an IP address of its own, and subscribes as connection c.
struct SentinelStory : MoveStory {
  SentinelStory(size_t nodes, uint64_t seed) : MoveStory(nodes, seed) {
    on_message = [this](size_t i, uint32_t c, const node::MessageReply& message) {
      const bool switches = message.publication->channel() == node::kSwitchChannel;
      const std::string& payload = message.publication->payload();
      if (switches && payload.starts_with("torc-")) {
        announced[{i, c}][payload.substr(0, payload.find(' '))] += payload + ";";
      } else {
        (switches ? switched : hinted)[{i, c}] += payload + ";";
      }
    };
    form();
    run_for(seconds(1));
  }

  // The node that node i names to client c.
  size_t named(size_t i, uint32_t c, const std::string& master = "torc",
               uint32_t connection = 999) {
    const auto reply = call(
        i, node::SentinelRequest{node::SentinelRequest::Verb::kAddress, master, client_address(c)},
        connection);
    const std::string& text = std::get<node::TextReply>(reply.value()).text;
    return text == "*-1\r\n" ? kNone : std::stoul(text.substr(text.rfind('.') + 1)) - 1;
  }
  uint32_t client_of(size_t daemon) {
    for (uint32_t c = 1; c < 256; ++c) {
      if (named(0, c) == daemon) return c;
    }
    FAIL("it is named to no client");
    return 0;
  }
  std::string master_at(size_t daemon, size_t asked) {
    for (int number = 1; number <= 16; ++number) {
      const std::string master = "torc-" + std::to_string(number);
      if (named(asked, 1, master) == daemon) return master;
    }
    FAIL("it is named for no master");
    return "";
  }
  // As Jedis does with each Sentinel. Returns the answer.
  size_t ask_and_subscribe(size_t i, uint32_t c) {
    const size_t answer = named(i, c, "torc", c);
    subscribe(i, c);
    return answer;
  }
  void subscribe(size_t i, uint32_t c) { call(i, subscription(c), c); }
  // What node i has sent client c on +switch-master, within so long.
  std::string next_switch(size_t i, uint32_t c, Duration limit = seconds(10)) {
    run_until([&] { return switched.contains({i, c}); }, limit);
    const auto found = switched.extract({i, c});
    return found.empty() ? "" : found.mapped();
  }

  std::map<std::pair<size_t, uint32_t>, std::string> switched;  // by node and client
  std::map<std::pair<size_t, uint32_t>, std::string> hinted;    // on other channels
  // On +switch-master, by the name of a numbered master.
  std::map<std::pair<size_t, uint32_t>, std::map<std::string, std::string>> announced;
};

TEST_CASE("sentinel: when a daemon falls silent its clients are moved, and no others") {
  for (const size_t nodes : {3U, 5U}) {
    CAPTURE(nodes);
    SentinelStory story(nodes, nodes);
    std::map<uint32_t, size_t> daemons;
    for (uint32_t c = 1; c <= kClients; ++c) {
      daemons[c] = story.named(0, c);
      for (size_t i = 0; i < nodes; ++i) {
        CHECK(story.named(i, c) == daemons[c]);
        story.subscribe(i, c);
      }
    }
    const size_t silent = daemons[1];
    story.node(silent).pause();
    story.run_for(seconds(9));
    for (const auto& [c, daemon] : daemons) {
      for (size_t i = 0; i < nodes; ++i) {
        if (i == silent) continue;
        const size_t next = story.named(i, c);
        CHECK(next != silent);
        CHECK(story.next_switch(i, c, {}) == (next == daemon ? "" : switch_of(silent, next)));
        CHECK(story.hinted.contains({i, c}) == (daemon == silent));
      }
    }
    story.node(silent).resume();
    story.settle();
    story.run_for(seconds(5));
    for (const auto& [c, daemon] : daemons) {
      CHECK(story.named(0, c) == daemon);
      for (size_t i = 0; i < nodes; ++i) {
        if (i != silent || daemon != silent) CHECK(story.next_switch(i, c, {}).empty());
      }
    }
  }
}

TEST_CASE("sentinel: a subscriber stays where it was sent, until that daemon goes") {
  SentinelStory story(3, 1);
  const uint32_t c = story.client_of(1);
  for (const size_t i : {0U, 2U}) story.subscribe(i, c);
  story.crash(1);
  story.run_for(seconds(10));
  const size_t second = story.named(0, c);
  const size_t witness = 2 - second;
  CHECK(story.next_switch(witness, c) == switch_of(1, second));
  const auto restart = [&] {
    story.start(1);
    story.settle();
    story.run_for(seconds(2));
    story.hinted.clear();
  };
  restart();

  // A library that has asked again is at the first daemon, and is told to ask once more.
  CHECK(story.named(witness, c) == 1);
  story.crash(1);
  CHECK(story.next_switch(witness, c).empty());
  CHECK(story.hinted[{witness, c}] == "master torc " + words_of(1) + ";");
  restart();

  story.crash(second);
  CHECK(story.next_switch(witness, c) == switch_of(second, 1));
}

TEST_CASE("sentinel: a daemon that is cut off names none, and moves no client of the others") {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    const size_t nodes = seed % 2 == 0 ? 3 : 5;
    SentinelStory story(nodes, seed);
    std::map<uint32_t, size_t> daemons;
    for (uint32_t c = 1; c <= kClients; ++c) {
      daemons[c] = story.named(0, c);
      if (daemons[c] == 0) continue;
      story.subscribe(0, c);
      story.subscribe(1, c);
    }
    story.isolate(0);
    CHECK(story.run_until([&] { return !story.hinted.empty(); }, milliseconds(3100)));
    story.run_for(seconds(60));
    CHECK(story.named(0, 1) == kNone);
    for (const auto& [subscriber, hints] : story.hinted) {
      CHECK(subscriber.first == 0);
      CHECK(hints.starts_with("sentinel n1 " + words_of(0) + " @ torc "));
    }

    // It hears the others again one by one.
    story.heal_network();
    for (const Instant end = story.now() + seconds(40); story.now() < end;
         story.run_for(milliseconds(100))) {
      const uint32_t c = story.hinted.begin()->first.second;
      const size_t answer = story.named(0, c);
      CHECK((answer == kNone || answer == daemons[c]));
    }
    CHECK(story.switched.empty());
    for (const auto& [c, daemon] : daemons) CHECK(story.named(0, c) == daemon);
  }
}

TEST_CASE("sentinel: a member that runs and cannot serve is not named") {
  SentinelStory story(3, 1);
  const uint32_t c = story.client_of(1);
  story.subscribe(0, c);
  story.node(1).wall().jump(60'000);
  REQUIRE(story.run_until([&] { return !story.node(1).metrics().ready; }, seconds(30)));
  const std::string told = story.next_switch(0, c, milliseconds(100));
  CHECK(story.node(0).metrics().members_alive == 3);
  CHECK(told == switch_of(1, story.named(0, c)));
  CHECK(story.named(1, c) == story.named(0, c));

  story.node(1).wall().jump(-60'000);
  CHECK(story.run_until([&] { return story.named(0, c) == 1; }, seconds(30)));
}

TEST_CASE("sentinel: a member with no room for more clients keeps those that it has") {
  SentinelStory story(3, 1);
  const uint32_t c = story.client_of(1);
  story.subscribe(0, c);
  story.node(1).tell_symptom(node::Symptom::kTooManyClients, true);
  CHECK(story.next_switch(0, c).empty());
  CHECK_FALSE(story.node(1).metrics().ready);
}

TEST_CASE("sentinel: after a restart of all, a member that stays down is never named") {
  SentinelStory story(3, 1);
  const uint32_t c = story.client_of(2);
  for (const size_t i : {0, 1, 2}) story.crash(i);
  for (const size_t i : {0, 1}) story.start(i);
  for (int i = 0; i < 100; ++i, story.run_for(milliseconds(100))) CHECK(story.named(0, c) != 2);
  CHECK(story.named(0, c) < 2);
}

TEST_CASE("sentinel: a member that leaves gets no new client, and keeps those that it has") {
  SentinelStory story(4, 1);
  const uint32_t c = story.client_of(3);
  story.subscribe(0, c);
  story.pause_moves(0, true);
  story.may_be_removed(3);
  story.change(0, {.leaves = {"n4"}});
  CHECK(story.next_switch(0, c).empty());
  const size_t next = story.named(0, c);
  CHECK(next != 3);
  story.pause_moves(0, false);
  CHECK(story.next_switch(0, c, seconds(60)) == switch_of(3, next));
}

TEST_CASE("sentinel: a silent member holds up no subscriber, and costs none its message") {
  SentinelStory story(5, 1);
  const uint32_t c = story.client_of(1);
  story.node(2).pause();
  const Instant began = story.now();
  story.subscribe(0, c);
  CHECK(story.now() - began < milliseconds(50));

  // A pattern is for other channels too, so all members are told first.
  node::SubscribeRequest pattern = subscription(c);
  pattern.kind = node::TopicKind::kPattern;
  pattern.names = {"[-+]sdown"};
  bool is_answered = false;
  story.submit(0, pattern, [&](const node::Reply*) { is_answered = true; }, 300);
  story.node(1).drain();
  CHECK(!story.next_switch(0, c).empty());
  CHECK(!is_answered);
  CHECK(!story.hinted.contains({0, 300}));
  CHECK(story.run_until([&] { return story.hinted.contains({0, 300}); }, seconds(2)));
  CHECK(is_answered);
}

TEST_CASE("sentinel: a subscriber that asks each Sentinel is told when a returned daemon dies") {
  SentinelStory story(3, 1);
  const uint32_t c = story.client_of(1);
  for (const size_t i : {0U, 2U}) CHECK(story.ask_and_subscribe(i, c) == 1);
  story.crash(1);
  story.run_for(seconds(10));
  const size_t second = story.named(0, c);
  for (const size_t i : {0U, 2U}) CHECK(story.next_switch(i, c) == switch_of(1, second));

  // It connects to that Sentinel again, and goes where it says. The others do not see that.
  story.start(1);
  story.settle();
  story.run_for(seconds(5));
  CHECK(story.ask_and_subscribe(1, c) == 1);
  story.run_for(seconds(3));
  CHECK(story.switched.empty());
  story.crash(1);
  for (const size_t i : {0U, 2U}) CHECK(story.next_switch(i, c) == switch_of(1, second));
}

TEST_CASE("sentinel: a subscriber that has asked in vain is told the first answer") {
  SentinelStory story(3, 1);
  const uint32_t c = story.client_of(2);
  const std::string master = story.master_at(2, 0);
  for (const size_t i : {1U, 2U}) story.crash(i);
  story.run_for(seconds(20));
  CHECK(story.ask_and_subscribe(0, c) == kNone);
  story.subscribe(0, 200);
  story.start(1);
  const std::string told = story.next_switch(0, c, seconds(30));
  const size_t daemon = story.named(0, c);
  CHECK(told == switch_of(daemon, daemon));
  const size_t shared = story.named(0, c, master);
  CHECK(story.announced[{0, c}][master] == switch_of(shared, shared, master));

  // One that has not asked here has its daemon from another Sentinel.
  CHECK_FALSE(story.switched.contains({0, 200}));
  CHECK_FALSE(story.announced.contains({0, 200}));
}

TEST_CASE("sentinel: the clients of a numbered master move together, and back after a return") {
  SentinelStory story(5, 2);
  std::map<std::string, size_t> daemons;
  for (int number = 1; number <= 16; ++number) {
    const std::string master = "torc-" + std::to_string(number);
    daemons[master] = story.named(0, 1, master);
    for (uint32_t i = 0; i < 5; ++i) CHECK(story.named(i, 1 + i, master) == daemons[master]);
  }
  const size_t lost = daemons["torc-1"];
  for (uint32_t i = 0; i < 5; ++i) {
    if (i != lost) story.subscribe(i, 1 + i);
  }
  story.crash(lost);
  story.run_for(seconds(15));
  std::map<std::string, std::string> away;
  std::map<std::string, std::string> back;
  for (const auto& [master, daemon] : daemons) {
    const size_t next = story.named((lost + 1) % 5, 1, master);
    CHECK((next != daemon) == (daemon == lost));
    if (daemon != lost) continue;
    away[master] = switch_of(lost, next, master);
    back[master] = switch_of(next, lost, master);
  }
  const auto all_have_heard = [&](const std::map<std::string, std::string>& messages) {
    CHECK(story.announced.size() == 4);
    for (const auto& [subscriber, heard] : std::exchange(story.announced, {}))
      CHECK(heard == messages);
  };
  all_have_heard(away);

  story.start(lost);
  story.settle();
  story.run_for(seconds(10));
  all_have_heard(back);
  for (uint32_t i = 0; i < 5; ++i) CHECK(story.named(i, 9, "torc-1") == lost);
}

TEST_CASE("sentinel: a short silence moves a numbered master's clients only if some have left") {
  SentinelStory story(3, 1);
  const std::string master = story.master_at(1, 0);
  for (const size_t i : {0U, 2U}) story.subscribe(i, 1);
  story.node(1).pause();
  size_t stand_in = 1;
  for (int i = 0; i < 100 && stand_in == 1; ++i) {
    story.run_for(milliseconds(100));
    stand_in = story.named(0, 1, master);
  }
  REQUIRE(story.node(0).metrics().members_suspect == 1);
  CHECK(story.announced.empty());

  // Only node 0 has sent a client to the stand-in, and only for this master.
  story.node(1).resume();
  story.run_for(seconds(10));
  CHECK(story.announced.size() == 1);
  CHECK(story.announced[{0, 1}].size() == 1);
  CHECK(story.announced[{0, 1}][master] == switch_of(stand_in, 1, master));
}

TEST_CASE("sentinel: a numbered master passes on once, when its member begins to leave") {
  SentinelStory story(4, 1);
  const std::string master = story.master_at(3, 1);
  story.subscribe(0, 1);
  story.pause_moves(0, true);
  story.may_be_removed(3);
  story.change(0, {.leaves = {"n4"}});
  story.run_for(seconds(2));
  const std::string told = story.announced[{0, 1}][master];
  CHECK(told == switch_of(3, story.named(1, 1, master), master));
  story.pause_moves(0, false);
  story.run_for(seconds(60));
  CHECK(story.announced[{0, 1}][master] == told);
}

TEST_CASE("sentinel: +sdown of a numbered master goes only to those that asked, at a failure") {
  SentinelStory story(3, 1);
  const std::string master = story.master_at(1, 2);
  const uint32_t asker = story.client_of(0);
  const uint32_t bystander = story.client_of(2);
  story.named(0, asker, master);
  for (const uint32_t c : {asker, bystander}) {
    node::SubscribeRequest request = subscription(c);
    request.names = {"+sdown", "-sdown"};
    story.call(0, request, c);
  }
  story.crash(1);
  story.run_for(seconds(10));
  story.start(1);
  story.settle();
  story.run_for(seconds(5));
  CHECK(story.hinted[{0, asker}] == "master " + master + " " + words_of(1) + ";");
  CHECK_FALSE(story.hinted.contains({0, bystander}));
}

TEST_CASE("sentinel: a subscriber at the Sentinel port hears the Sentinel, and no publisher") {
  SentinelStory story(3, 1);
  const uint32_t c = story.client_of(1);
  node::SubscribeRequest request = subscription(c);
  request.kind = node::TopicKind::kPattern;
  request.names = {"*"};
  request.is_sentinel_port = true;
  story.call(0, request, c);
  story.run_for(seconds(1));
  auto publication = std::make_shared<pb::Publication>();
  publication->set_channel("news");
  for (const size_t i : {0U, 2U}) {
    const auto receivers = story.call(i, node::PublishRequest{publication});
    CHECK(std::get<node::IntegerReply>(receivers.value()).value == 0);
  }
  story.crash(1);
  CHECK_FALSE(story.next_switch(0, c).empty());
  CHECK(story.hinted[{0, c}] == "master torc " + words_of(1) + ";");
}

}  // namespace
}  // namespace torc::sim::sentinel_test
