// Joiner: runs on a daemon that wants to join a cluster. It asks the configured daemons, and
// those it has heard of since, one after another until the topology names it or it is refused. It
// never gives up by itself, since a majority of the cluster may be down. Driven by its Node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"

namespace torc::node {

class Joiner final : public Part {
 public:
  static constexpr Duration kAskInterval = kJoinInterval;
  static constexpr uint32_t kAsksPerLogLine = 20;  // about ten seconds
  static constexpr size_t kSeedsMax = 64;          // more are not learnt
  // Members call their seeds more often than this while they miss another one.
  static constexpr Duration kCallerKeptMax = std::chrono::minutes(1);
  // An obstacle that does not pass within this time ends the attempt. It leaves time to find out
  // that a member whose name is to be taken over is dead.
  static constexpr Duration kRefusedMax = std::chrono::seconds(10);

  Joiner(Runtime& runtime, const ClusterState& cluster) : runtime_(runtime), cluster_(cluster) {}

  // Stops the daemon if it was given neither another daemon nor a host name, which may get an
  // address later. `stored`: DurableState::addresses().
  void start(const std::string& stored = {});
  void on_refused(const pb::Envelope& message);
  // The sender of a ping for this daemon's id holds an epoch that names it. Any gossip of its
  // former cluster tells where that is, if nobody answers where it was.
  void on_gossip(const pb::Envelope& message);
  // A name in --join has this address now. If need be, it displaces one that no name has.
  void on_seed_found(const Address& seed);
  // One more address to ask.
  void learn(const Address& member);
  void on_deadline(uint64_t cookie) override;
  // It has --bootstrap-expect, and no member of a cluster has answered so far.
  bool may_found() const { return runtime_.config.bootstrap_expect > 0 && cluster_id_ == 0; }
  // This daemon has become a member.
  void finish();

 private:
  void ask();
  void ask_next_seed();
  void store_seeds();
  void request(const Address& member);

  Runtime& runtime_;
  const ClusterState& cluster_;
  std::vector<Address> seeds_;
  size_t seeds_kept_ = 0;               // so many of them will be known after a restart
  std::map<Address, Instant> callers_;  // of its former cluster, with their last call
  uint64_t cluster_id_ = 0;             // as a member told; 0 until one has answered
  uint32_t asked_ = 0;
  uint32_t turns_without_seeds_ = 0;
  std::set<std::string> logged_reasons_;  // since the last reminder that it waits
  std::optional<Instant> refused_since_;
  Deadlines::Handle timer_ = 0;  // 0: not joining
};

}  // namespace torc::node
