// ExpiryStory: a cluster whose keys have lifetimes. For the scenarios.
#pragma once

#include <string>

#include "tests/scenarios/step_requests.h"

namespace torc::sim {

constexpr int64_t kHourMs = 3'600'000;

// Answers OK if it was taken. With the condition XX it is a renewal.
inline node::StepsRequest take_lock(int lock, int64_t ms, const char* condition = "NX") {
  return call_request(
      {"SET", "lock" + std::to_string(lock), "mine", "PX", std::to_string(ms), condition});
}

struct ExpiryStory : Story {
  explicit ExpiryStory(size_t nodes = 3) : Story(nodes) { form(); }
  explicit ExpiryStory(const ClusterOptions& options) : Story(options) { form(); }
  void set_for(size_t i, const std::string& key, int64_t ms) {
    CHECK(heard(call(i, put_request(key, "v", ms))) == "OK");
  }
  // All clocks are so far ahead while a key expires, and then right again.
  void gain_lead(int64_t ms, Duration before_key) {
    for (size_t i = 0; i < size(); ++i) node(i).wall().jump(ms);
    run_for(before_key);
    set_for(0, "old", 100);
    run_for(std::chrono::seconds(1));
    for (size_t i = 0; i < size(); ++i) {
      if (node(i).running()) CHECK(read(i, "old") == "(nothing)");
    }
    for (size_t i = 0; i < size(); ++i) node(i).wall().correct();
  }
  // Likewise only those of n1 and n2, while n3 is away.
  void gain_an_hour_without_n3(Duration before_key) {
    for (const size_t i : {0, 1}) node(i).wall().jump(kHourMs);
    run_for(before_key);
    set_for(0, "old", 100);
    run_for(std::chrono::seconds(1));
    REQUIRE(read(0, "old") == "(nothing)");
    for (const size_t i : {0, 1}) node(i).wall().correct();
  }
  // What every daemon says.
  void check_all(const std::string& key, const std::string& what) {
    for (size_t i = 0; i < size(); ++i) CHECK(read(i, key) == what);
  }
};

}  // namespace torc::sim
