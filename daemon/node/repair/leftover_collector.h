// LeftoverCollector: finishes what coordinators have left in the partitions whose first living
// owner this daemon is: intents, decisions, the pages of collections that are gone and of spills
// that have failed, and the values in the log of a deleted causal key. It learns of them from the
// digests that are read anyway.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/repair/healer.h"
#include "storage/requests/partition_digest.h"

namespace torc::node {

class LeftoverCollector {
 public:
  LeftoverCollector(Runtime& runtime, const ClusterState& cluster, Healer& healer)
      : runtime_(runtime), cluster_(cluster), healer_(healer) {}

  // What the partition has held when it was last read.
  void note(uint32_t partition, storage::Leftovers found);

 private:
  static constexpr size_t kRunningMax = 128;  // commands
  using Keys = std::vector<std::string>;
  // Generations and spills whose pages no root can name any more, by their keys among the
  // leftovers.
  using Dead = std::set<std::string>;
  // Of a pass: the last leftover that it has taken.
  struct Place {
    uint32_t partition = 0;
    std::optional<std::string> key{};
  };

  Task<> make_passes();
  // The next old leftovers that go together, all of one kind. None: the pass is over.
  Keys take_next(Place& place);
  // False, for all of these: it has to be tried again.
  Task<bool> finish(uint32_t partition, Keys keys);
  Task<bool> rewrite_all(Keys keys);
  Task<bool> finish_decision(std::string key);
  Task<bool> finish_pages(uint32_t partition, Keys pages);
  // Adds those of the spills to `dead` that the generation's root does not name.
  Task<bool> judge_spills(storage::Generation generation, std::set<uint64_t> spills, Dead& dead);
  Task<bool> delete_pages(uint32_t partition, Dead dead);
  Command fence(const std::string& key) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  Healer& healer_;
  std::map<uint32_t, storage::Leftovers> found_;  // by partition
  // The spills whose roots have won, by partition. Their pages stay, and each digest lists them.
  std::map<uint32_t, std::set<std::string>> won_;
  TaskGroup passes_{runtime_};
};

}  // namespace torc::node
