// LossStory: three members with 60 keys that purge soon, and an operator who accepts losses.
#pragma once

#include <string>

#include "tests/scenarios/old_disk_story.h"

namespace torc::sim {

inline void spoil_key(Story& story, size_t i, const std::string& key) {
  story.spoil(i, std::get<node::OwnersReply>(*story.call(i, node::OwnersRequest{key})).partition,
              key);
}

struct LossStory : OldDiskStory {
  using Seconds = std::chrono::seconds;

  explicit LossStory(uint64_t seed, uint32_t partitions = 4)
      : OldDiskStory(ClusterOptions{.seed = seed,
                                    .spares = 3,
                                    .partitions = partitions,
                                    .copy_block_bytes = 128,
                                    .repair = {.pass_interval = Seconds(5),
                                               .pass_delay = Seconds(1),
                                               .purge_age = Seconds(1),
                                               .scrub_interval = Seconds(300)}}) {
    write_keys(0, 60, "v");
    run_for(Seconds(10));
  }

  // n2 and n3 keep copies of their disks. Then k0 to k19 are deleted, and their tombstones purged.
  void purge_behind_copies() {
    keep_copy(1);
    keep_copy(2);
    for (int k = 0; k < 20; ++k) erase(0, "k" + std::to_string(k));
    REQUIRE(run_until([&] { return node(0).metrics().purged_records == 20; }, Seconds(120)));
    run_for(Seconds(2));
  }
  // Through node `at`, of node `i`.
  void accept(size_t at, size_t i) {
    const auto reply = call(at, node::AcceptLossRequest{"n" + std::to_string(i + 1)});
    REQUIRE(reply);
    REQUIRE(std::holds_alternative<node::TextReply>(*reply));
  }
  void check_ending() {
    settle();
    for (size_t i = 0; i < 3; ++i) check_all(i);
    run_for(Seconds(30));
    check_all(0);
  }
};

}  // namespace torc::sim
