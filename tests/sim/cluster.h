// Cluster: several SimNodes on one virtual clock, with one network and one trace. It checks that
// every request is answered in time and that no epoch has two digests; the first failure is its
// verdict. Scenarios, clients and faults use the simulator through it; one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/node_config.h"
#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/state/cluster_view.h"
#include "tests/sim/event_queue.h"
#include "tests/sim/network.h"
#include "tests/sim/random.h"
#include "tests/sim/sim_node.h"
#include "tests/sim/trace.h"
#include "tests/sim/verdict.h"

namespace torc::sim {

struct ClusterOptions {
  uint64_t seed = 1;
  size_t nodes = 3;
  size_t spares = 0;                 // machines behind them that are no members and stand still
  size_t dataless = 0;               // the last so many of the nodes have weight 0
  std::vector<std::string> racks{};  // of the machines in order; a short list is repeated
  // Not 0: all nodes have this --bootstrap-expect, and all of them in --join.
  uint32_t bootstrap_expect = 0;
  uint32_t partitions = 16;
  uint32_t replication = 3;
  bool is_grouped = false;  // it has that policy, and each daemon has a cluster port
  size_t copy_block_bytes = 1 << 20;
  size_t summary_bytes_min = 200;  // so that the workload has small values, and large ones
  size_t piece_bytes = 64 << 10;
  size_t permit_bytes = node::NodeConfig().permit_bytes;
  size_t promise_slots = 1024;
  storage::TreeLimits tree = storage::TreeLimits::tiny();
  size_t transaction_keys_max = node::NodeConfig().transaction_keys_max;
  size_t page_cache_bytes = node::NodeConfig().page_cache_bytes;
  size_t eviction_bytes = node::NodeConfig().eviction_bytes;
  membership::GossipConfig gossip{};
  DiskConfig disk{};
  node::RepairConfig repair{};
  Duration out_after = node::NodeConfig().out_after;
  PlantedBug bug = PlantedBug::kNone;
  node::RuleSet rules{};
  bool verbose = false;
};

node::Request put_request(std::string key, std::string value,
                          std::optional<int64_t> expires_in_ms = {});
node::Request get_request(std::string key);
node::Request delete_request(std::string key);

class Cluster : private SimNodeHost {
 public:
  // Null if the process died before it answered: the outcome is unknown.
  using ReplySink = std::function<void(const node::Reply*)>;

  // Without `bootstrap_expect` node 0 creates the cluster, and the others join through all nodes
  // before them. No node runs yet.
  explicit Cluster(ClusterOptions options);

  size_t size() const { return nodes_.size(); }
  SimNode& node(size_t i) { return *nodes_[i]; }
  EventQueue& queue() { return queue_; }
  Network& network() { return network_; }
  Trace& trace() { return trace_; }
  Verdict& verdict() { return verdict_; }
  const Random& random() const { return random_; }
  Instant now() const { return queue_.now(); }
  // For a scenario that forks the history on purpose.
  void forget_epochs() { epochs_.clear(); }
  // Writes a line into the story and into the trace.
  void note(size_t node, std::string_view text);

  void start(size_t i);
  void start_all();
  // The machine is killed, and start() does nothing until it is switched on again.
  void switch_off(size_t i);
  void switch_on(size_t i);
  // The machine gets an empty disk and is to join through all others. REQUIRES: it does not run.
  void set_up_anew(size_t i, bool replace, std::string repairs = {});
  // The machine gets an empty disk, and keeps its command line. REQUIRES: it does not run.
  void wipe(size_t i);
  // The machine gets another address, and joins through `join`. REQUIRES: it does not run.
  void move(size_t i, std::vector<Address> join);
  static Address new_address(size_t i);
  // The disk of node `from`, as it is now, is copied to node `to`, which may then be started beside
  // it. From now on either may be refused for the other, and stop. REQUIRES: `to` does not run.
  void copy_disk(size_t from, size_t to);
  // Cuts the link between the two in both directions.
  void separate(size_t one, size_t other) {
    network().cut(one, other);
    network().cut(other, one);
  }
  // Its disk becomes what it was when this copy was made. REQUIRES: it does not run.
  void put_back(size_t i, const Disk::Copy& copy);
  // A bad block: node i cannot read this key any more.
  void spoil(size_t i, uint32_t partition, std::string_view key) {
    node(i).disk().spoil(partition, key);
    aged_.insert(i);
  }
  // From now on node i may find out that it is no member any more, and stop.
  void may_be_removed(size_t i) { removable_.insert(i); }
  // It did.
  bool is_gone(size_t i) const { return gone_.contains(i); }
  // How often a machine has lost data, and began with an empty disk by itself.
  size_t repairs() const { return repairs_; }
  // The machine fails, and refuses no connection. SimNode::crash() kills only the process.
  void crash(size_t i);
  // Cuts both ways between the nodes of `group` and all others.
  void partition(const std::vector<size_t>& group);
  void isolate(size_t i) { partition({i}); }
  // Ends every fault of the network; nodes stay as they are.
  void heal_network();

  void run_for(Duration time);
  // Runs until `done` or `limit`, looking every few milliseconds; true when done.
  bool run_until(const std::function<bool()>& done, Duration limit);
  // Starts all and waits until they are one settled cluster; a failure to is a stuck verdict.
  void form();
  // All nodes that are not gone run, are members, see each other alive and hold one epoch, in which
  // no data moves.
  bool settled();

  // Asks node i; `sink` is called once, not before this returns, and must not submit. A node that
  // does not run is as one that died.
  node::RequestId submit(size_t i, node::Request request, ReplySink sink, uint32_t connection = 0);
  // Gets the messages for subscribers.
  std::function<void(size_t node, uint32_t connection, const node::MessageReply&)> on_message;
  // The client goes away and hears nothing; false when it had its answer.
  bool abandon(node::RequestId id);
  // Asks and waits; nullopt when the node died with it.
  std::optional<node::Reply> call(size_t i, node::Request request, uint32_t connection = 0);
  std::optional<node::Reply> put(size_t i, std::string key, std::string value);
  std::optional<node::Reply> get(size_t i, std::string key);
  std::optional<node::Reply> del(size_t i, std::string key);

  // Some node's epoch names all nodes; the others may not know it yet.
  bool everybody_joined();
  // The newest that any disk holds; null if none has one.
  std::shared_ptr<const node::ClusterView> newest_view();
  // The newest epoch any node ever spoke of.
  uint64_t newest_epoch() const { return epochs_.empty() ? 0 : epochs_.rbegin()->first; }

  // The longest a request may run, and how much later its answer may come.
  static constexpr Duration kRequestTimeout = std::chrono::milliseconds(5000);
  static constexpr Duration kAnswerMargin = std::chrono::milliseconds(500);
  static constexpr Duration kFormLimit = std::chrono::seconds(120);

  // For the answers to later requests, in stories of commands that run long.
  Duration more_time{};

 private:
  struct Pending {
    size_t node;
    Duration limit;  // to its answer
    ReplySink sink;
  };

  void on_answer(size_t node, node::RequestId id, node::Reply reply) override;
  void on_epoch_spoken(size_t node, uint64_t epoch, uint64_t digest) override;
  void on_process_ended(size_t node, const std::string& reason) override;
  void on_data_lost(size_t node, const std::string& reason) override;
  void on_violation(size_t node, std::string message) override;
  void watch(node::RequestId id, Instant from);

  ClusterOptions options_;
  Random random_;
  EventQueue queue_;
  Trace trace_;
  Verdict verdict_;
  Network network_;
  std::vector<std::unique_ptr<SimNode>> nodes_;
  std::map<node::RequestId, Pending> pending_;
  std::set<node::RequestId> abandoned_;
  node::RequestId last_request_ = 0;
  size_t repairs_ = 0;
  std::set<size_t> removable_;
  std::set<size_t> copied_;  // whose node id is on several disks
  std::set<size_t> aged_;    // whose disk is an old copy, or damaged
  std::set<size_t> gone_;
  std::set<size_t> off_;
  std::map<uint64_t, uint64_t> epochs_;  // epoch -> digest, as reported by any node
  std::vector<uint64_t> spoken_;         // the newest epoch each node spoke of
};

}  // namespace torc::sim
