// Pauses while keys expire ahead of the clocks.
#include <string>
#include <vector>

#include "tests/scenarios/expiry_story.h"

namespace torc::sim::lead_pause_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// All clocks were an hour ahead, so keys expire by the floors.
struct LeadStory : ExpiryStory {
  explicit LeadStory(const ClusterOptions& options = {.nodes = 3}, int64_t lead_ms = kHourMs)
      : ExpiryStory(options) {
    gain_lead(lead_ms, seconds(8));
    run_for(seconds(15));
  }
};

TEST_CASE("expiry: pauses take nothing from a lifetime, also where no datagrams pass") {
  LeadStory story;
  story.network().config().datagram_loss = 1'000'000;
  for (int pauses = 0; pauses < 3; ++pauses) {
    story.node(0).pause();
    story.run_for(seconds(8));
    story.node(0).resume();
    story.run_for(seconds(6));
  }
  story.set_for(0, "k", 20'000);
  story.run_for(seconds(18));
  story.check_all("k", "v");
}

TEST_CASE("expiry: nor does a pause after which the network returns late") {
  ClusterOptions options{.nodes = 3};
  int64_t lead_ms = kHourMs;
  std::vector<size_t> paused{2};
  SUBCASE("of one member") {}
  SUBCASE("that is longer than the lead") {
    lead_ms = 10'000;
  }
  SUBCASE("of a member that does not own the key") {
    options.replication = 1;
  }
  SUBCASE("of two members of five, which hear each other") {
    options.nodes = 5;
    paused.push_back(3);
  }
  LeadStory story(options, lead_ms);
  const std::string key = story.key_of("n1");
  story.partition(paused);
  for (const size_t i : paused) story.node(i).pause();
  story.run_for(milliseconds(8500));
  for (const size_t i : paused) story.node(i).resume();
  story.run_for(milliseconds(2500));
  story.submit(2, put_request(key, "v", 10'000), [](const node::Reply*) {});
  story.run_for(milliseconds(500));
  story.heal_network();
  story.run_for(seconds(8));
  story.check_all(key, "v");
}

TEST_CASE("expiry: nor does a start beside a member that was paused and is cut off") {
  ExpiryStory story(5);
  SUBCASE("of a daemon that knew the lead") {}
  SUBCASE("of one that was down while it arose") {
    story.crash(2);
  }
  story.gain_lead(kHourMs, seconds(8));
  story.run_for(seconds(15));
  story.partition({2, 3});
  if (story.node(2).running()) story.crash(2);
  story.node(3).pause();
  story.run_for(milliseconds(8500));
  story.node(3).resume();
  story.start(2);
  story.run_for(seconds(3));
  story.submit(2, put_request("k", "v", 10'000), [](const node::Reply*) {});
  story.run_for(milliseconds(500));
  story.heal_network();
  story.run_for(seconds(8));
  story.check_all("k", "v");
}

TEST_CASE(
    "expiry: a daemon that was cut off while the lead arose grants no lifetime that is over") {
  ExpiryStory story;
  std::vector<node::Request> requests;
  for (int k = 0; k < 60; ++k) {
    const node::StepsRequest lock = call_request({"SETEX", std::to_string(k), "100", "v"});
    if (k % 3 == 0) REQUIRE(story.call(2, lock));  // the key exists
    requests.push_back(k % 3 == 2 ? node::Request(put_request(lock.key, "v", 100'000)) : lock);
  }
  story.isolate(2);
  story.gain_an_hour_without_n3(seconds(8));
  story.run_for(seconds(40));

  std::vector<std::string> granted;
  for (size_t k = 0; k < requests.size(); ++k) {
    if (k == 30) story.heal_network();
    story.submit(2, requests[k], [&granted, k](const node::Reply* reply) {
      if (!std::holds_alternative<node::ErrorReply>(*reply)) granted.push_back(std::to_string(k));
    });
    story.run_for(milliseconds(20));
  }
  story.run_for(seconds(10));
  CHECK(granted.size() >= 20);
  for (const std::string& key : granted) CHECK(story.read(0, key) == "v");
}

TEST_CASE("expiry: once the lead has ended, lifetimes begin without a majority") {
  LeadStory story({.nodes = 5, .replication = 1}, 10'000);
  const std::string key = story.key_of("n1");
  for (const size_t i : {2, 3, 4}) story.crash(i);
  story.node(1).pause();
  story.run_for(seconds(3));
  story.node(1).resume();
  story.run_for(seconds(90));
  story.set_for(1, key, 10'000);
}

TEST_CASE("expiry: a daemon that stalls every three seconds still sets lifetimes") {
  LeadStory story;
  int done = 0;
  for (int round = 0; round < 20; ++round) {
    story.node(2).pause();
    story.run_for(milliseconds(1100));
    story.node(2).resume();
    story.submit(2, put_request("k", "v", 10'000),
                 [&](const node::Reply* reply) { done += heard(*reply) == "OK"; });
    story.run_for(milliseconds(1800));
  }
  story.run_for(seconds(5));
  CHECK(done >= 15);
}

}  // namespace
}  // namespace torc::sim::lead_pause_test
