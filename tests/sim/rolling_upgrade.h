// RollingUpgrade: an operator who takes the daemons of a cluster forward and back between the
// previous release and this one, and tries to finalize the upgrade, while faults strike. Until the
// first attempt every daemon must be able to go back, and once it is finalized none. Driven by the
// cluster's event queue.
#pragma once

#include "tests/sim/cluster.h"
#include "tests/sim/random.h"

namespace torc::sim {

class RollingUpgrade {
 public:
  // The first daemon, which may found the cluster, begins with the previous release, and others
  // may. Without `restarts` a daemon changes its release only when a fault restarts it.
  RollingUpgrade(Cluster& cluster, bool restarts, Random random);

  void start();
  // Upgrades the daemons that are left. REQUIRES: all faults have ended.
  void stop();
  // Finalizes the upgrade, which must succeed. REQUIRES: it is stopped, and the cluster is healthy.
  void finish();

 private:
  void act();
  void restart(size_t i);
  void check_marks();

  Cluster& cluster_;
  const bool restarts_;
  Random random_;
  bool is_stopped_ = false;
  bool may_be_marked_ = false;  // the upgrade was to be finalized, or the cluster has begun so
};

}  // namespace torc::sim
