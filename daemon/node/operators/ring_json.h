// The ring of a daemon's epoch, in a transition the one it leads to, as JSON, the answer to
// TORC.RING: what TORC.STATUS says of the epoch, the members the ring was made for, and for each
// partition its owners as positions in that list. The format is the one `torc placement check`
// reads. What is the same for a whole epoch is made once: many clients may ask.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class RingJson {
 public:
  RingJson(const Runtime& runtime, const ClusterState& cluster)
      : runtime_(runtime), cluster_(cluster) {}

  // About 12 bytes per partition with three owners: 0.8 MB for 65536 partitions. REQUIRES: the view
  // is set.
  std::string text(bool shows_seed = false);
  // Like text(), but a partition that has not moved yet has the owners that it moves from. Only
  // these are sure to have its data.
  std::string present_text();

 private:
  const Runtime& runtime_;
  const ClusterState& cluster_;
  std::optional<uint64_t> made_for_{};  // the digest of the topology that the rest is of
  std::string table_digest_;
  std::string owners_;
};

}  // namespace torc::node
