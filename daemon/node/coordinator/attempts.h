// Attempts: what commands remember of the batches in which they have run before. Plain values.
#pragma once

#include <cstdint>
#include <vector>

#include "daemon/node/coordinator/command.h"

namespace torc::node {

struct Attempts {
  // A store that changes its key may take effect even though the owners have refused it.
  struct SentStore {
    uint64_t ballot;
    std::vector<Outcome> outcomes;  // The commands get these if the store has taken effect.
  };

  uint32_t tries = 0;
  uint32_t overtaken = 0;    // So many runs have needed a page that a later write had replaced.
  bool lacked_time = false;  // A run could not tell whether a value had expired.
  Duration pause{};          // The next batch waits so long before it asks.

  std::vector<SentStore> sent{};
  uint64_t flush = 0;  // This was the last flush of the key's database before the first store.

  // These are set if the commands belong to a pipeline that has held all its keys.
  uint64_t hold = 0;              // The pipeline has taken effect under this ballot.
  std::vector<NodeId> holders{};  // These owners have granted the hold.
  std::vector<NodeId> keepers{};  // These holders have also taken its store.

  // Once a store may have taken effect, the commands of its key must stay together, and no others
  // may join them, until the outcome is known.
  bool is_bound() const { return !sent.empty() || hold != 0; }
};

}  // namespace torc::node
