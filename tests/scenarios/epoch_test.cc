// Stories of daemons that live in different epochs.
#include <doctest/doctest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tests/scenarios/story.h"

namespace torc::sim::epoch_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// n2 hears nothing of the epochs in which two others join and get their data, and n1, who does,
// hears nothing of what is written then. In n2's epoch it owns every key, with n1 and n3.
// Once the network is whole and n1 runs anew, n2 reads, before it can have stored a newer epoch.
// What it finds.
std::vector<std::string> reads_from_the_past(uint64_t seed) {
  Cluster story(ClusterOptions{.seed = seed, .nodes = 5, .replication = 3});
  for (size_t i = 0; i < 3; ++i) story.start(i);
  const auto is_at_rest = [&](size_t i, uint64_t members) {
    const node::NodeMetrics metrics = story.node(i).metrics();
    return metrics.members_alive == members && metrics.partitions_moving == 0;
  };
  CHECK(story.run_until([&] { return is_at_rest(0, 3) && is_at_rest(1, 3); }, seconds(30)));
  story.isolate(1);
  for (size_t i = 3; i < 5; ++i) story.start(i);
  CHECK(story.run_until([&] { return story.everybody_joined(); }, seconds(10)));
  CHECK(story.run_until([&] { return is_at_rest(0, 4); }, seconds(60)));
  story.isolate(0);
  std::vector<std::string> keys;  // what n1 and n2 own cannot be written now
  for (int k = 0; k < 60; ++k) {
    const std::string key = "k" + std::to_string(k);
    story.submit(2, put_request(key, "v"), [&keys, key](const node::Reply* reply) {
      if (heard(*reply) == "OK") keys.push_back(key);
    });
  }
  story.run_for(milliseconds(500));
  // What stands on n1's old stream would bring n2 the epoch before anything else.
  story.crash(0);
  story.heal_network();
  story.start(0);
  while (story.node(0).metrics().epoch == 0) story.queue().run_one(story.now() + seconds(1));
  std::vector<std::string> words;
  for (const std::string& key : std::vector<std::string>(keys)) {
    story.submit(1, get_request(key),
                 [&words](const node::Reply* reply) { words.push_back(heard(*reply)); });
    story.run_for(std::chrono::microseconds(300));
  }
  story.run_for(seconds(6));
  CHECK(words.size() > 5);
  return words;
}

TEST_CASE(
    "cluster: a daemon that lags behind an epoch cannot read from those who owned before it") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    for (const std::string& word : reads_from_the_past(seed)) CHECK(word == "v");
  }
}

// Two members hear nothing of the world while the others remove them and write. Together they own a
// majority of some keys, which nobody else can write until they are back to hand them over.
// What n4, one of them, then reads of keys that were written.
std::vector<std::string> reads_of_the_removed() {
  Cluster story(ClusterOptions{.seed = 1, .nodes = 5, .replication = 3});
  story.form();
  story.partition({3, 4});
  story.may_be_removed(3);
  story.may_be_removed(4);
  story.run_for(seconds(60));
  const auto planned = story.call(0, node::PlanRequest{{.removes = {"n4", "n5"}}});
  REQUIRE(planned);
  const std::string plan =
      nlohmann::json::parse(std::get<node::TextReply>(*planned).text)["plan"].get<std::string>();
  REQUIRE(std::holds_alternative<node::TextReply>(*story.call(0, node::CommitRequest{plan})));
  std::vector<std::string> keys;
  for (int k = 0; k < 20; ++k) {
    const std::string key = "k" + std::to_string(k);
    if (heard(story.put(0, key, "v")) == "OK") keys.push_back(key);
  }
  CHECK(keys.size() > 5);
  std::vector<std::string> words;
  for (const std::string& key : keys) words.push_back(heard(story.get(3, key)));
  story.heal_network();
  CHECK(story.run_until([&] { return story.is_gone(3) && story.is_gone(4); }, seconds(60)));
  CHECK(story.verdict().message() == "");
  return words;
}

TEST_CASE("cluster: removed members that know of nothing do not tell each other that nothing is") {
  for (const std::string& word : reads_of_the_removed()) CHECK(refused(word));
}

}  // namespace
}  // namespace torc::sim::epoch_test
