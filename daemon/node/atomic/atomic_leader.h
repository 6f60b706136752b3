// AtomicLeader: leads atomic keys: carries out the commands that other daemons and this one send
// it, one round per key at a time (atomic_round.h), with all commands that wait for the key. The
// daemons send them to the first sound owner; should two lead a key at once, that costs time and
// nothing else. Used by the AtomicDesk.
#pragma once

#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "daemon/node/atomic/atomic_round.h"
#include "daemon/node/base/cluster_state.h"
#include "daemon/node/base/generations.h"
#include "daemon/node/base/key_hash.h"
#include "daemon/node/data/coordinator.h"

namespace torc::node {

class AtomicLeader {
 public:
  AtomicLeader(const ClusterState& cluster, Coordinator& coordinator)
      : cluster_(cluster), coordinator_(coordinator) {}

  // A second copy of a message is ignored. REQUIRES: the key is not too long.
  void add(Bundle bundle);
  // The bundles whose reply is complete.
  std::vector<Bundle> take_done();
  // No further round begins. Bundles that wait or arrive are answered with BUSY, so their senders
  // ask again, and ask another owner as soon as this daemon has left.
  void stop() { is_stopped_ = true; }
  bool has_rounds() const { return !waiting_.empty(); }

 private:
  // Keys that were led lately, and larger records of them are not remembered.
  static constexpr size_t kLeadsYoungMax = 32 * 1024;
  static constexpr size_t kRecordBytesMax = 1024;
  static constexpr size_t kAnsweredYoungMax = 32 * 1024;

  // Whether it may be carried out. If not, it is a copy, or is answered with BUSY.
  bool is_new(Bundle& bundle);
  void refuse(Bundle& bundle);
  // The sender takes what it was told as final, though no record holds it.
  void note_answered(const Bundle& bundle);
  void start(const std::string& key, std::vector<Bundle> bundles);

  const ClusterState& cluster_;
  Coordinator& coordinator_;
  // Keys with a round that runs, and what waits for the next: at most one bundle of each daemon.
  std::unordered_map<std::string, std::vector<Bundle>, KeyHash> waiting_;
  Generations<Lead> leads_{kLeadsYoungMax};
  std::vector<KeyWork> done_;
  std::vector<Bundle> refused_;
  // Ids of bundles, by their sender and key.
  Generations<uint64_t> answered_{kAnsweredYoungMax};
  uint64_t newest_answered_ = 0;
  uint64_t forgotten_ = 0;  // none above it was forgotten
  bool is_stopped_ = false;
};

}  // namespace torc::node
