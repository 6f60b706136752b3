// CausalWorkload: clients of causal keys, beside those of plain ones. Each reads a key through a
// random node, and then mostly writes a value of its own with the context of this or an earlier
// read, or of none, or deletes what it saw. Some keys are also used below a majority. Results go to
// a CausalHistory. Driven by the cluster's event queue.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "tests/sim/causal_history.h"
#include "tests/sim/cluster.h"
#include "tests/sim/random.h"

namespace torc::sim {

class CausalWorkload {
 public:
  CausalWorkload(Cluster& cluster, size_t clients, Random random)
      : cluster_(cluster), clients_(clients), random_(random) {}

  // Members lose partitions, and machines die for good; `destroyed` counts these.
  void expect_attrition(std::function<uint64_t()> destroyed) { destroyed_ = std::move(destroyed); }
  void start();
  // Begins no more requests.
  void stop() { stopped_ = true; }
  size_t requests_running() const { return running_; }
  // Reads every key at node i. REQUIRES: the copies of keys() are equal, and nobody keeps a write.
  void read_all(size_t i);

  std::vector<std::string> keys() const;

  uint64_t writes() const { return writes_; }    // acknowledged
  uint64_t reads() const { return reads_; }      // answered
  uint64_t refused() const { return refused_; }  // answered with an error

 private:
  static constexpr size_t kKeys = 4;
  static constexpr size_t kFirstWeakKey = 2;
  static constexpr size_t kNoClient = SIZE_MAX;

  // What a client keeps of its last read of each key.
  struct Client {
    node::CausalReply known[kKeys];
  };

  // A write below a majority, and how things stood when it began.
  struct WeakWrite {
    std::vector<CausalHistory::Id> ids;
    node::Level::Kind level;
    size_t coordinator;
    uint64_t life;
    uint64_t destroyed;
  };

  bool may_be_lost(const WeakWrite& write) const;
  void think(size_t client);
  void act(size_t client);
  void read(size_t i, size_t key, size_t client);
  void write(size_t i, size_t key, size_t client);
  // True: it was acknowledged.
  bool hear_write(const std::vector<CausalHistory::Id>& ids, const node::Reply* reply);
  void check();

  Cluster& cluster_;
  std::vector<Client> clients_;
  Random random_;
  CausalHistory history_;
  std::set<std::string> weak_values_;
  std::set<std::string> open_weak_values_;  // whose writes are running
  std::vector<WeakWrite> weak_writes_;      // they count as acknowledged from read_all() on
  std::function<uint64_t()> destroyed_;
  uint64_t values_ = 0;
  uint64_t writes_ = 0;
  uint64_t reads_ = 0;
  uint64_t refused_ = 0;
  size_t running_ = 0;
  bool stopped_ = false;
};

}  // namespace torc::sim
