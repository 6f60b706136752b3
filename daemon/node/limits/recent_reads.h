// RecentReads: remembers when the keys of caches were last read. No owner sees all reads of a key,
// so the coordinators report them to all owners. The table has a fixed size, and each key has two
// places in it: keys that share both seem to be read more often, but no read is forgotten. Used by
// Limits.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class RecentReads {
 public:
  // A read counts as so much later than it was, as an HLC. Its report takes some time, in which a
  // small cache can be overwritten several times, and a key that is read all the time must stay.
  static constexpr uint64_t kLead = storage::Hlc::from_ms(1000);

  RecentReads(Runtime& runtime, const ClusterState& cluster)
      : runtime_(runtime), cluster_(cluster) {}

  // A table of another size forgets all reads. With 0 bytes there is none.
  void resize(size_t bytes);

  // A client of this daemon has read the key. The owners hear of it with the next send().
  void note(std::string_view key);
  void send();
  void on_report(const pb::ReadReport& report);

  // Returns an HLC, or 0 if the key was never read. REQUIRES: there is a table.
  uint64_t last_read_of(std::string_view key) const;

 private:
  static constexpr size_t kUnsentMax = 1024;

  std::array<size_t, 2> places_of(uint32_t position) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  std::vector<std::pair<uint32_t, uint32_t>> unsent_;  // Each is a partition and a position.
  std::vector<uint64_t> table_;
};

}  // namespace torc::node
