// CacheWorkload: clients that write far more than fits into two databases with a limit, of which
// one is a cache. A key has one client, which waits for each answer, so it knows what the key may
// hold. Only the cache may lose a value, and no value comes back. Driven by the cluster's event
// queue.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/random.h"

namespace torc::sim {

class CacheWorkload {
 public:
  CacheWorkload(Cluster& cluster, size_t clients, Random random);

  void start();
  // Begins no more requests.
  void stop() { is_stopped_ = true; }
  size_t requests_running() const { return running_; }
  // Writes all keys once more, and checks that each database then has the size of its limit.
  // REQUIRES: the cluster is healed, and no request runs.
  void check();

  // Returns the keys as they are stored.
  std::vector<std::string> keys() const;
  uint64_t evictions_seen() const { return evictions_seen_; }
  uint64_t refusals_seen() const { return refusals_seen_; }

 private:
  // The empty value stands for an absent key.
  struct Key {
    storage::Database database;
    std::string name;
    std::string value{};
    std::set<std::string> in_doubt{};  // These writes had no answer, and may yet take effect.

    std::string stored() const { return storage::stored_key(database, name); }
  };

  void think(size_t client);
  void act(size_t client, size_t i);
  void change_limits();
  std::string new_value();
  void on_written(Key& key, const std::string& value, const node::Reply* reply);
  void on_read(Key& key, const node::Reply* reply);
  void fail(const std::string& why);

  Cluster& cluster_;
  const size_t clients_;
  Random random_;
  std::vector<Key> keys_;  // Those of one client and one database stand together.
  uint64_t values_ = 0;
  uint64_t evictions_seen_ = 0;
  uint64_t refusals_seen_ = 0;
  size_t running_ = 0;
  bool is_stopped_ = false;
};

}  // namespace torc::sim
