// SlotSweeper: frees the slots whose first living owner this daemon is. A decision that it finds
// twice in a row is older than any request. It aborts that if it is pending, unlocks its keys, with
// their values if it is committed, and then frees the slot. Driven by its timer.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/runtime.h"
#include "daemon/node/transactions/window.h"

namespace torc::node {

class SlotSweeper final : public Part {
 public:
  SlotSweeper(Runtime& runtime, const ClusterState& cluster)
      : runtime_(runtime), cluster_(cluster) {}

  // REQUIRES: the view is set.
  void start();
  // Looks at its own copies, which costs no message as long as they are free.
  void on_deadline(uint64_t cookie) override;
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  struct Seen {
    std::string lock{};
    uint32_t looks = 0;  // have found it again
  };
  struct Finishing {
    pb::Decision decision{};
    Window window{};
    bool has_failed = false;
  };

  void look_at(uint32_t slot);
  void finish(uint32_t slot, const std::string& lock);
  void unlock_all(uint32_t slot, pb::Decision decision);
  void free(uint32_t slot, const std::string& lock);

  Runtime& runtime_;
  const ClusterState& cluster_;
  std::vector<uint32_t> reading_;  // the slots that storage was asked for
  std::map<uint32_t, Seen> seen_;
  std::map<uint32_t, Finishing> finishing_;
  std::set<uint32_t> busy_;  // it looks at them, or finishes them
};

}  // namespace torc::node
