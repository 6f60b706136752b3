// OldDiskStory: a cluster whose disks can be copied and put back. For the scenarios.
#pragma once

#include <map>
#include <string>

#include "tests/scenarios/story.h"

namespace torc::sim {

struct OldDiskStory : Story {
  // Beside the daemons there are as many machines that never run, and keep copies of their disks.
  explicit OldDiskStory(size_t nodes, uint64_t seed = 1)
      : OldDiskStory(ClusterOptions{.seed = seed, .nodes = nodes, .spares = nodes}) {}
  explicit OldDiskStory(const ClusterOptions& options) : Story(options), daemons(options.nodes) {
    form();
  }

  void write(size_t i, const std::string& key, const std::string& value) {
    REQUIRE(set(i, key, value) == "OK");
    written[key] = value;
  }
  // Through n1: k<first> to k<end - 1>.
  void write_keys(int first, int end, const std::string& value) {
    for (int k = first; k < end; ++k) write(0, "k" + std::to_string(k), value);
  }
  void erase(size_t i, const std::string& key) {
    REQUIRE(heard(del(i, key)) == "OK");
    written[key] = "(nothing)";
  }
  void keep_copy(size_t i) { copy_disk(i, daemons + i); }
  // It is killed, and starts again with the copy.
  void go_back(size_t i) {
    crash(i);
    copy_disk(daemons + i, i);
    start(i);
  }
  // A read is right or refused, never old.
  void check_all(size_t i, bool may_be_refused = false) {
    for (const auto& [key, value] : written) {
      const std::string answer = read(i, key);
      if (may_be_refused && (refused(answer) || answer == "(died)")) continue;
      CHECK_MESSAGE(answer == value, "n", i + 1, " ", key);
    }
  }

  const size_t daemons;
  std::map<std::string, std::string> written;  // what a read must return
};

}  // namespace torc::sim
