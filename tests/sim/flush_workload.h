// FlushWorkload: clients that count and append in a database of their own, while others flush it.
// For each key a flush is one deletion between its call and its answer, and the key's history must
// be linearizable. Driven by the cluster's event queue.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/calls.h"
#include "tests/sim/cluster.h"
#include "tests/sim/linear_history.h"
#include "tests/sim/random.h"

namespace torc::sim {

class FlushWorkload {
 public:
  FlushWorkload(Cluster& cluster, size_t clients, Random random)
      : cluster_(cluster), clients_(clients), random_(random) {}

  void start();
  // Begins no more requests.
  void stop() { stopped_ = true; }
  size_t requests_running() const { return running_; }
  void read_all(size_t i);
  // REQUIRES: no request runs.
  void check();

  // As they are stored.
  std::vector<std::string> keys() const;
  uint64_t flushes() const { return flushes_; }

 private:
  static constexpr size_t kKeys = 24;
  struct Use {
    size_t key;
    LinearHistory::Id id;
  };

  void think(bool flushes);
  void act(size_t i);
  void flush(size_t i);
  // One command for each key, all at one moment.
  void call(size_t i, const std::vector<size_t>& keys, const Words& words, bool thinks);
  // False: it has no answer, or an error.
  bool has_happened(const node::Reply* reply, const std::vector<Use>& uses);

  Cluster& cluster_;
  const size_t clients_;
  Random random_;
  std::vector<LinearHistory> histories_{kKeys};
  uint64_t commands_ = 0;
  uint64_t flushes_ = 0;  // that were answered with OK
  size_t running_ = 0;
  bool stopped_ = false;
};

}  // namespace torc::sim
