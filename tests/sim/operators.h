// Operators: simulated operators that change the topology while clients work, through random nodes
// and several at once: weights, racks, replication, leaving and joining again. Each change
// must get an answer, and no two changes may be reported as the same epoch. Driven by the cluster's
// event queue.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "daemon/node/base/interface/request.h"
#include "tests/sim/cluster.h"
#include "tests/sim/random.h"

namespace torc::sim {

struct OperatorsConfig {
  size_t operators = 3;
  Duration think_min = std::chrono::milliseconds(20);
  Duration think_max = std::chrono::milliseconds(1500);
  // Per million.
  uint32_t leaves = 150'000;     // of all changes
  uint32_t elsewhere = 300'000;  // plans committed at another node
  uint32_t forgotten = 50'000;   // plans never committed
  uint32_t aborts = 60'000;
  uint32_t removes = 300'000;    // when a node is down
  uint32_t lost_disks = 30'000;  // one at a time, each replaced under its name
  // Some data has a single copy: no disk is lost, and nobody removes a member that is dead.
  bool single_copies = false;
};

struct OperatorsFigures {
  uint64_t plans = 0;
  uint64_t committed = 0;
  uint64_t plan_changed = 0;
  uint64_t refused = 0;  // by a plan or a commit, for any other reason; nothing changed
  uint64_t unavailable = 0;
  uint64_t unknown = 0;
  uint64_t rejoined = 0;
  uint64_t aborted = 0;
  uint64_t disks_lost = 0;
  uint64_t disks_old = 0;
};

class Operators {
 public:
  Operators(Cluster& cluster, OperatorsConfig config, Random random)
      : cluster_(cluster), config_(config), random_(random) {}

  void start();
  // Begins nothing more.
  void stop() { stopped_ = true; }
  // Whoever has left by now, or does so from now on, is not set up anew any more.
  void end() { ended_ = true; }
  size_t requests_running() const { return running_; }

  // The cluster, once settled, is what the newest change that was acknowledged made it, unless a
  // later epoch may have changed it again. Empty, or what is wrong.
  std::string check(const std::string& status_json) const;

  // Every machine is a member, and every member a machine that runs.
  bool is_whole();

  const OperatorsFigures& figures() const { return figures_; }

 private:
  static constexpr size_t kNobody = SIZE_MAX;  // has no next thought

  struct Attempt {
    size_t node = 0;
    node::ChangeSteps steps{};
    std::string plan{};
  };

  void think(size_t one);
  void act(size_t one);
  void ask_plan(size_t one, Attempt attempt);
  node::ChangeSteps pick_change();
  void hear_plan(size_t one, Attempt attempt, const node::Reply* reply);
  void ask_commit(size_t one, Attempt attempt);
  void hear_commit(const Attempt& attempt, const node::Reply* reply);
  void hear_error(const node::ErrorReply& error);
  void ask_abort(size_t one);
  // A machine comes back with an empty disk and takes over its own name.
  void lose_disk();
  // A copy of its disk is put back some seconds after it was made.
  void age_disk(size_t i);
  void put_back(size_t i, std::shared_ptr<const Disk::Copy> copy);
  // Looks after the cluster as people do: sets machines up anew that were told to go, aborts what
  // waits for a disk that is lost, and removes members that are dead for good.
  void look_after();
  void expect_drops();
  void abort_what_waits();
  void remove_dead();

  Cluster& cluster_;
  const OperatorsConfig config_;
  Random random_;
  OperatorsFigures figures_;
  std::map<uint64_t, node::ChangeSteps> committed_;  // by epoch
  std::optional<size_t> lost_;    // whose disk was lost, until it has its data again
  uint32_t unsettled_looks_ = 0;  // in a row
  size_t running_ = 0;
  bool stopped_ = false;
  bool ended_ = false;
};

}  // namespace torc::sim
