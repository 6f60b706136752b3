// QueueWorkload: producers that push unique jobs to a few lists and a stream, and workers that
// block for them, each command through a random daemon. No job may be taken twice, or vanish
// without a pop whose outcome is unknown; and no worker may sleep beside a job. Driven by the
// cluster's event queue.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/calls.h"
#include "tests/sim/cluster.h"
#include "tests/sim/random.h"

namespace torc::sim {

class QueueWorkload {
 public:
  QueueWorkload(Cluster& cluster, size_t workers, Random random)
      : cluster_(cluster), workers_(workers), random_(random) {}

  void start();
  // Begins no more requests.
  void stop() { is_stopped_ = true; }
  size_t requests_running() const { return running_; }
  // Takes what is left, then has a worker at each daemon wait for a push: first with wake-ups, then
  // without. Lets time pass, and makes links and disks fast. REQUIRES: it is stopped, no request
  // runs, the cluster is healthy, and its purge age is longer than a request.
  void check();

  bool has_workers() const { return workers_ > 0; }
  uint64_t jobs_taken() const { return taken_.size(); }

 private:
  void produce();
  void work();
  void later(void (QueueWorkload::*act)(), Duration pause_max);
  void push(size_t i, const std::string& queue, size_t jobs);
  void pop(size_t i, const Words& queues, int64_t timeout_ms);
  void on_popped(const node::Reply* reply);
  void take_leftovers(size_t i, const std::string& queue);
  // A worker at each member waits for up to `idle_max`, and must have a job `limit` after the push.
  void check_wakeups(const std::vector<size_t>& members, const std::string& queue,
                     Duration idle_max, Duration limit, std::string_view failure);
  bool finish(Duration limit);

  Cluster& cluster_;
  size_t workers_;
  Random random_;
  uint64_t jobs_ = 0;
  uint32_t connections_ = 0;
  std::set<std::string> accepted_;
  std::set<std::string> taken_;
  size_t unknown_pops_ = 0;
  size_t running_ = 0;
  bool is_stopped_ = false;
};

}  // namespace torc::sim
