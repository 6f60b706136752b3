// CausalWorkload: clients of causal keys, beside those of plain ones. Each reads a key through a
// random node, and then mostly writes a value of its own with the context of this or an earlier
// read, or of none, or deletes what it saw. Some keys are also used below a majority. Results go to
// a CausalHistory. Driven by the cluster's event queue.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/base/request.h"
#include "tests/sim/causal_history.h"
#include "tests/sim/cluster.h"
#include "tests/sim/random.h"

namespace torc::sim {

class CausalWorkload {
 public:
  CausalWorkload(Cluster& cluster, size_t clients, Random random)
      : cluster_(cluster), clients_(clients), random_(random) {}

  // Machines die for good, and a write below a majority can die with them.
  void expect_destruction() { may_lose_weak_ = true; }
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

  void think(size_t client);
  void act(size_t client);
  void read(size_t i, size_t key, size_t client);
  void write(size_t i, size_t key, size_t client);
  void hear_write(CausalHistory::Id id, bool is_weak, const node::Reply* reply);
  void check();

  Cluster& cluster_;
  std::vector<Client> clients_;
  Random random_;
  CausalHistory history_;
  std::set<std::string> weak_values_;
  uint64_t values_ = 0;
  uint64_t writes_ = 0;
  uint64_t reads_ = 0;
  uint64_t refused_ = 0;
  size_t running_ = 0;
  bool stopped_ = false;
  bool may_lose_weak_ = false;
};

}  // namespace torc::sim
