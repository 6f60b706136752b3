// RackCheck: refuses the start of a member whose machine names a new rack that the topology does
// not have for it, since copies and votes would be placed by the wrong one. A rack that the machine
// has named before may have been overruled by `torc rack`, and gets only a warning. Driven by its
// Node.
#pragma once

#include <string>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class RackCheck {
 public:
  RackCheck(Runtime& runtime, const ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  bool is_due() const { return verdict_ == Verdict::kOpen; }
  // REQUIRES: is_due(), and the view is as new as the members know: the rack may have been changed
  // while this daemon was down.
  void judge();
  // The next start gets it as NodeConfig::former_rack.
  const std::string& accepted() const {
    return verdict_ == Verdict::kAccepted ? runtime_.config.rack : runtime_.config.former_rack;
  }

 private:
  enum class Verdict { kOpen, kAccepted, kRefused };

  Runtime& runtime_;
  const ClusterState& cluster_;
  Verdict verdict_ = Verdict::kOpen;
};

}  // namespace torc::node
