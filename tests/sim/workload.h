// Workload: clients that put (sometimes with an expiry), get, delete and expire some hot and some
// cold keys at level quorum through random nodes, one request at a time each, and report requests
// and answers to the History. Every value is unique; a missing answer is an unknown outcome. Driven
// by the cluster's event queue.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "tests/sim/cluster.h"
#include "tests/sim/history.h"
#include "tests/sim/lifetimes.h"
#include "tests/sim/random.h"

namespace torc::sim {

struct WorkloadConfig {
  size_t clients = 6;
  size_t hot_keys = 3;
  size_t cold_keys = 12;
  Duration think_min = std::chrono::milliseconds(1);
  Duration think_max = std::chrono::milliseconds(120);
  // Per million requests.
  uint32_t puts = 400'000;
  uint32_t deletes = 80'000;
  uint32_t expires = 80'000;  // EXPIRE and PERSIST; the rest are gets
  uint32_t hot = 700'000;
  uint32_t expiring = 250'000;  // of the puts
  int64_t expires_in_ms_max = 3000;
  int64_t expires_in_ms_long = 25'000;  // some, to live through restarts
  uint32_t abandoned = 5'000;           // the client leaves before the answer
  uint64_t sloppy_every = 40;           // one put in so many is at level sloppy
};

struct WorkloadFigures {
  uint64_t puts = 0;     // acknowledged
  uint64_t deletes = 0;  // acknowledged
  uint64_t expires = 0;  // acknowledged
  uint64_t gets_found = 0;
  uint64_t gets_absent = 0;  // gets_expired among them
  uint64_t gets_expired = 0;
  uint64_t unavailable = 0;
  uint64_t timeouts = 0;
  uint64_t errors = 0;
  uint64_t unknown = 0;  // the node died with the request, or the client left
  uint64_t not_connected = 0;
};

class Workload {
 public:
  Workload(Cluster& cluster, History& history, WorkloadConfig config, Random random);

  void start();
  // Begins no more requests.
  void stop() { stopped_ = true; }
  size_t requests_running() const { return running_; }

  // Gets or puts `key` at node i, at level quorum, beside whatever the clients do.
  void get(size_t i, const std::string& key);
  void put(size_t i, const std::string& key);

  const WorkloadFigures& figures() const { return figures_; }

 private:
  void think(size_t client);
  void act(size_t client);
  std::string pick_key();
  // `client` thinks again when the answer is there; kNoClient does not.
  void ask_get(size_t i, const std::string& key, size_t client);
  void ask_put(size_t i, const std::string& key, size_t client);
  // Whatever the answer, it may take effect later, or never.
  void ask_sloppy_put(size_t i, const std::string& key, std::string value, size_t client);
  // Reads the key several times about when its value expires.
  void watch_end(const std::string& key, int64_t expires_in_ms);
  void ask_delete(size_t i, const std::string& key, size_t client);
  void ask_expire(size_t i, const std::string& key, size_t client);
  int64_t pick_lifetime_ms();
  node::RequestId ask(size_t i, node::Request request, History::OperationId id, size_t client);
  void maybe_abandon(node::RequestId request, size_t client);
  void hear(History::OperationId id, Instant asked_at, const node::Reply* reply);
  void hear_get(History::OperationId id, Instant asked_at, const node::RecordReply& reply);
  void hear_error(History::OperationId id, const node::ErrorReply& reply);

  static constexpr int kReadsAtEnd = 6;
  static constexpr size_t kNoClient = static_cast<size_t>(-1);

  Cluster& cluster_;
  History& history_;
  Lifetimes lifetimes_{cluster_};
  WorkloadConfig config_;
  Random random_;
  WorkloadFigures figures_;
  std::vector<size_t> favourite_;  // the node each client mostly talks to
  uint64_t values_ = 0;
  size_t running_ = 0;
  bool stopped_ = false;
};

}  // namespace torc::sim
